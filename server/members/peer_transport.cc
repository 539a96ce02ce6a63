// SPDX-License-Identifier: Apache-2.0

#include "server/members/peer_transport.h"
#include "base/log_values.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/calendar.h"
#include "base/hex.h"
#include "base/status.h"
#include "glog/logging.h"
#include "rpc/frames.h"
#include "rpc/tls/certificate.h"
#include "server/replica/membership.h"

namespace server {
namespace {

constexpr char kMethod[] = "/datum.Peer/Messages";
constexpr char kClusterName[] = "datum-cluster";
constexpr char kFromName[] = "datum-from";
constexpr char kToName[] = "datum-to";
constexpr char kUuidName[] = "datum-uuid";
constexpr char kToUuidName[] = "datum-to-uuid";
constexpr char kUrlsName[] = "datum-urls";
constexpr char kTrailField[] = "datum-trail";
constexpr char kTimeField[] = "datum-time";
constexpr char kLearnerField[] = "datum-learner";
constexpr char kForkText[] =
    " have committed different entries, as if disks had gone back to older copies. `datumctl "
    "inspect DIR` compares the data";

// Empty if the sender did not send this field.
std::string FieldOf(const rpc::Call& call, std::string_view name) {
  return std::string(call.Metadata(name).value_or(""));
}

uint64_t SenderOf(const rpc::Call& call) {
  uint64_t id = 0;
  return absl::SimpleHexAtoi(FieldOf(call, kFromName), &id) ? id : 0;
}

std::string UuidOf(const rpc::Call& call) { return base::BytesOfHex(FieldOf(call, kUuidName)); }

// Empty if the sender is of an older release.
store::Trail TrailOf(const rpc::Call& call) {
  store::Trail trail;
  if (!trail.ParseFromString(base::BytesOfHex(FieldOf(call, kTrailField)))) trail.Clear();
  return trail;
}

// The dialer says what is wrong with a bad URL.
std::string DialAddressOf(const std::string& text) {
  const auto url = ParseUrl(text);
  return url.ok() ? url->DialAddress() : text;
}

// The handler of a refused stream.
class Refused final : public rpc::StreamHandler {
 public:
  void OnMessage(std::string) override {}
  void OnHalfClose() override {}
};

}  // namespace

class PeerTransport::Receiver final : public rpc::StreamHandler {
 public:
  Receiver(PeerTransport* transport, uint64_t from, std::shared_ptr<rpc::Stream> stream,
           std::shared_ptr<const std::function<void(std::string_view)>> receive)
      : transport_(transport),
        from_(from),
        traffic_(transport->TrafficWith(from)),
        stream_(std::move(stream)),
        receive_(std::move(receive)) {}

  void OnMessage(std::string message) override {
    traffic_->received_bytes.Add(message.size());
    const absl::Status status = rpc::ForEachFrame(message, *receive_);
    if (status.ok()) return;
    traffic_->received_failures.Add();
    stream_->Finish(status);
  }
  void OnHalfClose() override { stream_->Finish(absl::OkStatus()); }
  void OnDone() override {
    transport_->Forget(stream_.get());
    if (transport_->hooks_.lost) transport_->hooks_.lost(from_);
  }

 private:
  PeerTransport* const transport_;
  const uint64_t from_;
  const std::shared_ptr<PeerTraffic> traffic_;
  const std::shared_ptr<rpc::Stream> stream_;
  const std::shared_ptr<const std::function<void(std::string_view)>> receive_;
};

PeerTransport::PeerTransport(PeerIdentity identity, const base::Clock* clock, rpc::Dialer* dialer,
                             Hooks hooks)
    : identity_(std::move(identity)), clock_(clock), dialer_(dialer), hooks_(std::move(hooks)) {}

PeerTransport::~PeerTransport() { Disconnect(); }

// This finds a member that was given the certificate of another one. It does not stop an attacker,
// who can claim any URL. Only rpc::TlsOptions::verify_source checks where a call comes from.
absl::Status PeerTransport::CheckCertificate(const rpc::Call& call) const {
  const std::shared_ptr<const rpc::Certificate> certificate = call.certificate();
  if (hooks_.any_certificate || certificate == nullptr || !certificate->names_hosts()) {
    return absl::OkStatus();
  }
  const std::string claimed = FieldOf(call, kUrlsName);
  std::vector<std::string> urls = absl::StrSplit(claimed, ',', absl::SkipEmpty());
  {
    // A member that has moved announces its old URLs until it has received the update.
    std::shared_lock lock(mutex_);
    const auto known = peers_.find(SenderOf(call));
    if (known != peers_.end()) {
      const std::vector<std::string>& registered = known->second->address.peer_urls;
      urls.insert(urls.end(), registered.begin(), registered.end());
    }
  }
  for (const std::string& url : urls) {
    const auto parsed = ParseUrl(url);
    if (parsed.ok() && certificate->IsFor(parsed->HostName())) return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      absl::StrCat("the certificate \"", certificate->common_name(), "\" of member ",
                   base::Hex(SenderOf(call)), " is not for a host of its peer URLs (", claimed,
                   "); --peer-skip-client-san-verification accepts it"));
}

absl::Status PeerTransport::CheckSender(const rpc::Call& call) const {
  if (call.Metadata(kClusterName) != base::Hex(identity_.cluster_id)) {
    return absl::FailedPreconditionError("etcdserver: cluster ID mismatch");
  }
  const std::string to = FieldOf(call, kToName);
  if (to != base::Hex(identity_.self)) {
    return absl::FailedPreconditionError(absl::StrCat("this is member ", base::Hex(identity_.self),
                                                      ", not ",
                                                      to.empty() ? "the requested member" : to));
  }
  const std::string to_uuid = FieldOf(call, kToUuidName);
  if (!to_uuid.empty() && base::BytesOfHex(to_uuid) != identity_.data_dir_uuid) {
    return absl::FailedPreconditionError(
        absl::StrCat("member ", base::Hex(identity_.self),
                     " was started with another data directory than the requested one"));
  }
  const uint64_t from = SenderOf(call);
  if (from == 0 || from == identity_.self) {
    return absl::FailedPreconditionError("the sender is not another member");
  }
  RETURN_IF_ERROR(CheckCertificate(call));
  if (hooks_.check) RETURN_IF_ERROR(hooks_.check(from, UuidOf(call)));
  const std::string who = "member " + base::Hex(from);
  RETURN_IF_ERROR(CheckKnowsFormat(who, BuildOfSender(call).newest_format, format()));
  return CheckSameFirstState(who, call, first_state());
}

absl::Status PeerTransport::CheckTrail(uint64_t from, const store::Trail& theirs) const {
  if (!hooks_.may_have_forked || !hooks_.may_have_forked(theirs)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("members ", base::Hex(from), " and ", base::Hex(identity_.self), kForkText));
}

void PeerTransport::EndStreamsFrom(uint64_t peer) const {
  std::vector<std::weak_ptr<rpc::Stream>> streams;
  {
    std::lock_guard lock(incoming_mutex_);
    for (const auto& [raw, incoming] : incoming_) {
      if (incoming.from == peer) streams.push_back(incoming.stream);
    }
  }
  for (const auto& open : streams) {
    if (const auto stream = open.lock())
      stream->Finish(absl::AbortedError("the trail of this stream is outdated"));
  }
}

rpc::UnaryHandler PeerTransport::ForMembers(rpc::UnaryHandler handler) const {
  return [this, handler = std::move(handler)](const rpc::Call& call, std::string request,
                                              rpc::UnaryDone done) {
    const absl::Status allowed = CheckSender(call);
    if (!allowed.ok()) return done(allowed, "");
    handler(call, std::move(request), std::move(done));
  };
}

std::map<std::string, std::string> PeerTransport::MetadataFor(uint64_t peer) const {
  std::map<std::string, std::string> metadata = {
      {kClusterName, base::Hex(identity_.cluster_id)},
      {kFromName, base::Hex(identity_.self)},
      {kToName, base::Hex(peer)},
      {kUuidName, absl::BytesToHexString(identity_.data_dir_uuid)},
      {kUrlsName, absl::StrJoin(identity_.peer_urls, ",")}};
  const std::string to_uuid = hooks_.uuid_of ? hooks_.uuid_of(peer) : "";
  if (!to_uuid.empty()) metadata[kToUuidName] = absl::BytesToHexString(to_uuid);
  AddBuild(OwnBuild(identity_.began_cluster), first_state(), &metadata);
  return metadata;
}

void PeerTransport::Register(rpc::Registry* registry,
                             std::function<void(std::string_view)> receive) {
  auto shared = std::make_shared<const std::function<void(std::string_view)>>(std::move(receive));
  registry->AddStream(
      kMethod,
      [this, shared](std::shared_ptr<rpc::Stream> stream) -> std::unique_ptr<rpc::StreamHandler> {
        const uint64_t from = SenderOf(*stream);
        const store::Trail trail = TrailOf(*stream);
        absl::Status status = CheckSender(*stream);
        // A removal on another branch must not end the sender.
        if (status.ok() || status.message() == kRemovedText) {
          if (absl::Status forked = CheckTrail(from, trail); !forked.ok()) status = forked;
        }
        if (!status.ok()) {
          LOG_EVERY_N(WARNING, 20)
              << "peer refused address=" << stream->peer() << " member=" << base::Hex(from)
              << " error=" << base::Quoted(status.message());
          stream->Finish(status);
          return std::make_unique<Refused>();
        }
        if (int64_t time_ms = 0;
            hooks_.clock_read && absl::SimpleAtoi(FieldOf(*stream, kTimeField), &time_ms))
          hooks_.clock_read(from, time_ms);
        if (hooks_.accepted)
          hooks_.accepted(from, trail, stream->Metadata(kLearnerField).has_value());
        const std::string urls = FieldOf(*stream, kUrlsName);
        if (!urls.empty() && hooks_.learn) {
          hooks_.learn(from, {"", absl::StrSplit(urls, ',', absl::SkipEmpty())});
        }
        {
          std::lock_guard lock(incoming_mutex_);
          incoming_[stream.get()] = {from, UuidOf(*stream), stream, BuildOfSender(*stream), trail};
        }
        ConnectNow(from);
        return std::make_unique<Receiver>(this, from, std::move(stream), shared);
      });
}

// A peer that has just started can be reached before the next attempt is due.
void PeerTransport::ConnectNow(uint64_t id) const {
  std::shared_lock lock(mutex_);
  const auto found = peers_.find(id);
  if (found != peers_.end()) found->second->ConnectNow();
}

void PeerTransport::Forget(const rpc::Stream* stream) {
  std::lock_guard lock(incoming_mutex_);
  incoming_.erase(stream);
}

std::shared_ptr<PeerTransport::Peer> PeerTransport::Open(uint64_t id, const PeerPlace& address) {
  auto peer = std::make_shared<Peer>();
  peer->id = id;
  peer->address = address;
  peer->traffic = TrafficWith(id);
  rpc::SendStreamOptions options = StreamOptionsOf(*peer);
  peer->data = std::make_unique<rpc::SendStream>(
      dialer_, options,
      [raw = peer.get(), failures = 0](bool connected, const std::string& why) mutable {
        failures = connected || raw->connected_since == 0 ? 0 : failures + 1;
        LOG_IF(WARNING, failures == 3)
            << "peer takes no second connection member=" << base::Hex(raw->id)
            << " error=" << base::Quoted(why);
      });
  options.queue_bytes_max = 1 << 20;
  options.on_round_trip = [traffic = peer->traffic](base::Duration duration) {
    traffic->round_trip.Add(duration);
  };
  // The peer outlives its stream, so the reports may use it.
  peer->control = std::make_unique<rpc::SendStream>(
      dialer_, options, [this, raw = peer.get()](bool connected, const std::string& detail) {
        Report(raw, connected, detail);
      });
  return peer;
}

std::vector<std::string> PeerTransport::AddressesOf(const Peer& peer) const {
  std::vector<std::string> places = peer.address.peer_urls;
  const auto last = last_urls_.find(peer.id);
  if (last != last_urls_.end() && std::ranges::count(places, last->second) == 0)
    places.push_back(last->second);
  std::ranges::transform(places, places.begin(), DialAddressOf);
  return places;
}

bool PeerTransport::SetLastUrl(const Peer& peer, const std::string& address) {
  const auto url = std::ranges::find(peer.address.peer_urls, address, DialAddressOf);
  if (url == peer.address.peer_urls.end()) return false;
  last_urls_[peer.id] = *url;
  return true;
}

rpc::SendStreamOptions PeerTransport::StreamOptionsOf(const Peer& peer) const {
  rpc::SendStreamOptions options;
  options.addresses = [this, &peer] {
    std::shared_lock lock(mutex_);
    return AddressesOf(peer);
  };
  options.method = kMethod;
  options.fresh_metadata = [this, id = peer.id] {
    std::map<std::string, std::string> metadata = MetadataFor(id);
    metadata[kTrailField] = absl::BytesToHexString(trail().SerializeAsString());
    metadata[kTimeField] = absl::StrCat(base::CalendarMs());
    if (hooks_.is_learner && hooks_.is_learner()) metadata[kLearnerField] = "true";
    return metadata;
  };
  return options;
}

bool PeerTransport::Reaches(raft::NodeId peer) const {
  if (!KnowsFormat(peer.value())) return false;
  std::shared_lock lock(mutex_);
  const auto found = peers_.find(peer.value());
  return found != peers_.end() && found->second->connected_since != 0 &&
         found->second->data->connected();
}

void PeerTransport::Report(Peer* peer, bool connected, const std::string& detail) {
  std::unique_lock lock(mutex_);
  const bool is_at_former_url = connected && !SetLastUrl(*peer, detail);
  const std::string who =
      base::Quoted(absl::StrCat(peer->address.name, "(", base::Hex(peer->id), ")"));
  lock.unlock();
  const std::string why = connected ? "" : detail;
  const bool was_up = peer->reported_connected;
  // A peer that was down may refuse this member when it is back. That is another reason.
  const bool changed =
      !peer->reported || peer->reported_connected != connected || peer->reported_why != why;
  peer->reported = true;
  peer->reported_why = why;
  peer->reported_connected = connected;
  peer->connected_since = connected ? clock_->Now().time_since_epoch().count() : 0;
  if (changed && connected)
    LOG(INFO) << "peer connected peer=" << who << " address=" << base::Quoted(detail);
  if (changed && !connected)
    LOG(WARNING) << "peer disconnected peer=" << who << " error=" << base::Quoted(why);
  LOG_IF(WARNING, changed && is_at_former_url)
      << "peer answers only at a former URL peer=" << who << " help=\"check `member list`\"";
  peer->sees_fork = why.ends_with(kForkText);
  if (connected) return peer->data->ConnectNow();
  // The peer's own stream may have its trail from before the fork.
  if (peer->sees_fork) EndStreamsFrom(peer->id);
  if (was_up) peer->traffic->disconnects.Add();
  if (was_up && hooks_.lost) hooks_.lost(peer->id);
  if (hooks_.refused) hooks_.refused(peer->id, why);
}

void PeerTransport::SetPeers(const std::map<uint64_t, PeerPlace>& peers) {
  std::vector<std::shared_ptr<Peer>> gone;
  std::unique_lock lock(mutex_);
  for (const auto& [id, address] : peers) {
    if (const auto found = peers_.find(id); found == peers_.end()) {
      lock.unlock();
      std::shared_ptr<Peer> opened = Open(id, address);
      lock.lock();
      peers_[id] = std::move(opened);
    } else if (std::exchange(found->second->address, address) != address) {
      // An open stream stays. A member that moves restarts, and so ends it.
      found->second->ConnectNow();
    }
  }
  std::erase_if(peers_, [&](auto& item) {
    if (peers.count(item.first) > 0) return false;
    gone.push_back(item.second);
    traffic_.erase(item.first);
    last_urls_.erase(item.first);
    return true;
  });
  lock.unlock();
  for (const std::shared_ptr<Peer>& peer : gone) peer->Close();
  EndUnwantedStreams();
}

void PeerTransport::EndUnwantedStreams() {
  if (!hooks_.check) return;
  std::vector<std::pair<std::shared_ptr<rpc::Stream>, absl::Status>> unwanted;
  {
    std::lock_guard lock(incoming_mutex_);
    for (const auto& [raw, incoming] : incoming_) {
      absl::Status status = CheckTrail(incoming.from, incoming.trail);
      status.Update(hooks_.check(incoming.from, incoming.uuid));
      status.Update(CheckKnowsFormat("member " + base::Hex(incoming.from),
                                     incoming.build.newest_format, format()));
      auto stream = incoming.stream.lock();
      if (!status.ok() && stream != nullptr) unwanted.push_back({std::move(stream), status});
    }
  }
  for (const auto& [stream, status] : unwanted) stream->Finish(status);
}

void PeerTransport::Disconnect() {
  std::map<uint64_t, std::shared_ptr<Peer>> gone;
  {
    std::unique_lock lock(mutex_);
    gone.swap(peers_);
  }
  for (auto& [id, peer] : gone) peer->Close();
}

void PeerTransport::Send(raft::NodeId to, absl::Cord bytes, bool urgent) {
  // Only messages that are not urgent carry entries. The peer may have been started with an older
  // release since its last stream ended.
  const bool may_send = urgent || KnowsFormat(to.value());
  std::shared_lock lock(mutex_);
  const auto found = peers_.find(to.value());
  if (found == peers_.end()) return;
  PeerTraffic& traffic = *found->second->traffic;
  const size_t size = bytes.size();
  if (may_send && (urgent ? found->second->control : found->second->data)->Send(std::move(bytes))) {
    traffic.sent_bytes.Add(size);
  } else {
    traffic.sent_failures.Add();
  }
}

std::shared_ptr<PeerTraffic> PeerTransport::TrafficWith(uint64_t id) {
  std::unique_lock lock(mutex_);
  std::shared_ptr<PeerTraffic>& traffic = traffic_[id];
  if (traffic == nullptr) traffic = std::make_shared<PeerTraffic>();
  return traffic;
}

std::map<uint64_t, std::shared_ptr<const PeerTraffic>> PeerTransport::traffic() const {
  std::shared_lock lock(mutex_);
  return {traffic_.begin(), traffic_.end()};
}

std::optional<base::TimePoint> PeerTransport::ConnectedSince(uint64_t peer) const {
  std::shared_lock lock(mutex_);
  const auto found = peers_.find(peer);
  const auto since = found == peers_.end() ? 0 : found->second->connected_since.load();
  if (since == 0) return std::nullopt;
  return base::TimePoint(base::Duration(since));
}

bool PeerTransport::KnowsFormat(uint64_t peer) const {
  const base::Format needed = format();
  if (needed == base::kUnstatedFormat) return true;
  const std::optional<PeerBuild> build = BuildOf(peer);
  return build && build->newest_format >= needed;
}

std::optional<PeerBuild> PeerTransport::BuildOf(uint64_t peer) const {
  std::lock_guard lock(incoming_mutex_);
  std::optional<PeerBuild> oldest;
  // The stream of an earlier process may still seem to be open.
  for (const auto& [raw, incoming] : incoming_) {
    if (incoming.from != peer) continue;
    if (!oldest || incoming.build.newest_format < oldest->newest_format) oldest = incoming.build;
  }
  return oldest;
}

std::optional<std::string> PeerTransport::IncomingUuid(uint64_t peer) const {
  std::lock_guard lock(incoming_mutex_);
  for (const auto& [raw, incoming] : incoming_) {
    if (incoming.from == peer && !incoming.uuid.empty()) return incoming.uuid;
  }
  return std::nullopt;
}

std::string PeerTransport::AddressOf(uint64_t peer) const {
  std::shared_lock lock(mutex_);
  const auto found = peers_.find(peer);
  if (found == peers_.end()) return "";
  const auto last = last_urls_.find(peer);
  const bool is_connected = found->second->connected_since != 0 && last != last_urls_.end();
  return is_connected ? DialAddressOf(last->second) : AddressesOf(*found->second).at(0);
}

std::map<uint64_t, std::string> PeerTransport::last_urls() const {
  std::shared_lock lock(mutex_);
  return last_urls_;
}

void PeerTransport::set_last_urls(std::map<uint64_t, std::string> urls) {
  std::unique_lock lock(mutex_);
  last_urls_ = std::move(urls);
}

bool PeerTransport::IsAtFormerUrl(uint64_t peer) const {
  std::shared_lock lock(mutex_);
  return peers_.contains(peer) && last_urls_.contains(peer) &&
         std::ranges::count(peers_.at(peer)->address.peer_urls, last_urls_.at(peer)) == 0;
}

void PeerTransport::NoteAnswer(uint64_t peer, const std::string& address) {
  if (!IsAtFormerUrl(peer)) return;
  std::unique_lock lock(mutex_);
  // The address has no scheme, so it cannot show that the peer has changed only that.
  if (!peers_.contains(peer) ||
      absl::StripPrefix(DialAddressOf(last_urls_[peer]), "https://") == address)
    return;
  for (const char* scheme : {"", "https://"}) SetLastUrl(*peers_.at(peer), scheme + address);
}

bool PeerTransport::SeesFork(uint64_t peer) const {
  std::shared_lock lock(mutex_);
  return peers_.contains(peer) && peers_.at(peer)->sees_fork;
}

}  // namespace server
