// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/naming/beats.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "base/status.h"
#include "server/api/lease_service.h"
#include "server/features/nacos/configs.h"
#include "server/features/nacos/naming/naming.h"
#include "server/features/nacos/naming/writes.h"
#include "server/replica/errors.h"
#include "store/format/state_format.h"
#include "store/kv/view.h"

namespace nacos {
namespace {

constexpr int64_t kBeatTimeMaxMs = int64_t{24} * 3600 * 1000;
constexpr int64_t kFirstBeatOfNodeMs = 10'000;
constexpr int64_t kFirstBeatSlackMs = 2000;

std::chrono::seconds TtlOf(int64_t ms) {
  return std::chrono::ceil<std::chrono::seconds>(std::chrono::milliseconds(ms));
}

// Reads the +beat and +healthy keys, gives each a living lease, and writes what has changed.
class BeatCall : public std::enable_shared_from_this<BeatCall> {
 public:
  BeatCall(Naming* naming, const Client& client, BeatRequest request, Client::Done<BeatTimes> done)
      : parts_(naming->parts),
        cache_(naming->cache),
        grace_(naming->grace),
        client_(client.shared_from_this()),
        service_(std::move(request.service)),
        instance_(std::move(request.instance)),
        kind_(request.kind),
        is_of_mirror_(request.is_of_mirror),
        has_cluster_(request.names_cluster),
        done_(std::move(done)),
        says_ephemeral_(std::exchange(instance_.ephemeral, true)),
        fits_(WithinLimit(EncodeMetadata(instance_.metadata)).status()) {
    // The call may wait long, and a map of short entries takes many times their text.
    if (!fits_.ok()) instance_.metadata.clear();
  }

  void Begin() {
    if (++attempts_ > kAttemptsMax)
      return done_(absl::AbortedError("datum: others keep changing this instance"));
    PermitRead(*client_, service_.Prefix(), std::bind_front(&BeatCall::GoOn, shared_from_this()),
               kind_ == BeatKind::kRegister ? Reader::kQuery : Reader::kBeat);
  }

 private:
  struct Leased {
    std::string key;
    std::string value;
    int64_t revision = 0;
    int64_t lease = 0;
    std::chrono::seconds ttl{};
    bool is_wanted = true;
    bool is_new = false;
    bool is_granted = false;
  };

  void GoOn(const absl::StatusOr<store::Caller>& caller) {
    if (grace_.CoversRefusal(*client_, caller.status())) grace_.RenewBeats(service_, instance_);
    const absl::Status planned = caller.ok() ? Plan(*caller) : caller.status();
    if (planned.ok()) return Lease(0);
    if (!caller.ok() || !IsRefusal(planned)) return done_(planned);
    // Makes a call that is refused too, because the audit log records only calls.
    client_->Call<etcdserverpb::TxnResponse>(
        kTxnMethod, CheckOfWriteRights({keys_[0].key, keys_[1].key}),
        [done = done_, planned](const auto&) { done(planned); });
  }

  // The cluster in which the address has registered last. Empty if it is in no cluster.
  absl::StatusOr<std::string> NewestCluster() const {
    ASSIGN_OR_RETURN(const ServiceRef service, cache_.Get(service_.Prefix()));
    const std::vector<const AddressEntry*> entries = service->FindInClusters(instance_);
    return entries.empty() ? "" : entries.front()->hosts.front().cluster;
  }

  // A beat without a cluster may bring back an expired instance. Chooses the cluster that has the
  // instance's overlay, so that an operator's changes apply again. A disabling overlay goes first.
  absl::Status FollowOverlay(const store::View& view) {
    std::pair<bool, int64_t> best;
    Instance candidate = instance_;
    for (const std::string& cluster : {instance_.cluster, std::string(kClusterOfPython)}) {
      candidate.cluster = cluster;
      const auto take = [&](const store::Datum& datum) {
        const std::pair rank(Overlay::Decode(datum.value).enabled == false,
                             datum.mod_revision.main);
        if (rank > best) std::tie(best, instance_.cluster) = std::tie(rank, cluster);
      };
      RETURN_IF_ERROR(
          view.keys().Get(candidate.Key(service_) + kOverlaySuffix, store::kNewest, take).status());
    }
    return absl::OkStatus();
  }

  absl::Status ChooseCluster() {
    ASSIGN_OR_RETURN(std::string newest, NewestCluster());
    if (newest.empty())
      return server::FromStore(
          parts_.state->WithView([this](const auto& view) { return FollowOverlay(*view); }));
    instance_.cluster = std::move(newest);
    return absl::OkStatus();
  }

  absl::Status Read(const store::Caller& caller) {
    keys_ = {{{instance_.Key(service_) + kBeatSuffix}, {instance_.Key(service_) + kHealthySuffix}}};
    return server::FromStore(
        parts_.state->WithView([&](const std::shared_ptr<const store::View>& view) {
          for (Leased& one : keys_) {
            RETURN_IF_ERROR(store::Access(*view->auth, caller).CheckWrite(one.key, ""));
            RETURN_IF_ERROR(view->keys()
                                .Get(one.key, store::kNewest,
                                     [&](const store::Datum& datum) {
                                       one = {one.key, std::string(datum.value),
                                              datum.mod_revision.main, datum.lease};
                                     })
                                .status());
          }
          overlay_ = {};
          const auto take = [&](const store::Datum& datum) {
            overlay_ = Overlay::Decode(datum.value);
          };
          RETURN_IF_ERROR(view->keys()
                              .Get(instance_.Key(service_) + kOverlaySuffix, store::kNewest, take)
                              .status());
          if (kind_ != BeatKind::kFull || keys_[0].lease != 0) return absl::OkStatus();
          // An ephemeral beat may replace only a persistent instance that is enabled and unhealthy.
          const auto note = [&](const store::Datum& persistent) {
            const Json json = Json::Parse(persistent.value).value_or(Json());
            is_persistent_ = !says_ephemeral_ || json["enabled"].text == "false" ||
                             json["healthy"].text != "false";
          };
          return view->keys().Get(instance_.Key(service_), store::kNewest, note).status();
        }));
  }

  absl::Status Plan(const store::Caller& caller) {
    if (!std::exchange(has_cluster_, true)) RETURN_IF_ERROR(ChooseCluster());
    RETURN_IF_ERROR(Read(caller));
    auto& [beat, healthy] = keys_;
    const absl::StatusOr<Instance> stored = Instance::Of(Json::Parse(beat.value).value_or(Json()));
    // A mirror renews only its copies, and a provider that a copy has replaced must register again.
    const bool is_known = beat.lease != 0 && stored.ok() &&
                          (is_of_mirror_ ? stored->metadata.contains(kCopyMark)
                                         : !stored->metadata.contains(kSourceMark));
    // A beat must not register over a persistent instance, which the ephemeral one would hide.
    if ((kind_ == BeatKind::kLight || is_persistent_) && !is_known)
      return absl::NotFoundError("no matched ip found");
    const bool registers = !is_known || kind_ == BeatKind::kRegister;
    const Instance& wanted = registers ? instance_ : *stored;
    ASSIGN_OR_RETURN(times_, BeatTimes::Of(wanted.metadata));
    const int64_t first_beat_ms = std::max(times_.interval_ms, kFirstBeatOfNodeMs);
    if (follows_overlay_ && !overlay_.metadata.empty()) {
      Instance listed = wanted;
      overlay_.ApplyTo(&listed);
      times_ = BeatTimes::Of(listed.metadata).value_or(times_);
    }
    // Only a registration writes the value. A beat must need no space, even after an upgrade.
    if (registers) {
      RETURN_IF_ERROR(fits_);
      ASSIGN_OR_RETURN(const std::string value, WithinLimit(wanted.Encode(service_)));
      // A new value may have other timeouts, so both keys get new leases.
      if (std::exchange(beat.value, value) != value) beat.lease = healthy.lease = 0;
    }
    // Beats without a cluster go to the newest key, so write this key again if another is newer.
    if (kind_ == BeatKind::kRegister && beat.lease != 0) {
      ASSIGN_OR_RETURN(const std::string newest, NewestCluster());
      beat.is_new = !newest.empty() && newest != instance_.cluster;
    }
    // The first beat tells the client the interval, and moves the keys to shorter leases.
    const int64_t least_ms = kind_ == BeatKind::kRegister ? first_beat_ms + kFirstBeatSlackMs : 0;
    beat.ttl = TtlOf(std::max(times_.delete_ms, least_ms));
    healthy.ttl = TtlOf(std::max(times_.unhealthy_ms, least_ms));
    healthy.is_wanted = wanted.healthy || kind_ != BeatKind::kRegister;
    return absl::OkStatus();
  }

  void Lease(size_t index) {
    if (index == keys_.size() || !keys_[index].is_wanted) return Write();
    Leased& one = keys_[index];
    if (one.lease == 0) {
      return GrantLease(
          *client_, one.ttl,
          [self = shared_from_this(), &one, index](const absl::StatusOr<int64_t>& lease) {
            if (!lease.ok()) return self->OnFailure(lease.status());
            one.lease = *lease;
            one.is_new = one.is_granted = true;
            self->Lease(index + 1);
          });
    }
    parts_.leases->KeepAlive(
        one.lease, parts_.gate->Now() + parts_.gate->options().request_timeout,
        [self = shared_from_this(), index](const absl::StatusOr<int64_t>& ttl) {
          if (!ttl.ok()) return self->done_(ttl.status());
          *ttl == 0 ? self->Begin() : self->OnRenewed(index, *ttl);
        });
  }

  // An operator may have changed the times. The key then moves to a new lease.
  void OnRenewed(size_t index, int64_t ttl) {
    const int64_t wanted = keys_[index].ttl.count();
    if (!follows_overlay_ || ttl == wanted ||
        std::max(ttl, wanted) <= server::LeaseTtlMin(parts_.gate->options().election_timeout))
      return Lease(index + 1);
    changes_times_ = true;
    keys_[index].lease = 0;
    Lease(index);
  }

  void Write() {
    etcdserverpb::TxnRequest txn;
    for (const Leased& one : keys_) {
      if (one.is_new) *txn.add_success() = PutOp(one.key, one.value, one.lease);
      if (!one.is_wanted && one.revision != 0) *txn.add_success() = DeleteOp(one.key);
    }
    if (txn.success().empty()) return done_(times_);
    // A beat must not undo a registration or its end.
    if (kind_ != BeatKind::kRegister || !keys_[0].is_new)
      RequireRevision(keys_[0].key, keys_[0].revision, &txn);
    client_->Call<etcdserverpb::TxnResponse>(
        kTxnMethod, txn,
        [self = shared_from_this()](const auto& written) {
          if (IsLeaseGone(written.status()) || (written.ok() && !written->succeeded()))
            return self->Begin();
          if (!written.ok()) return self->OnFailure(written.status());
          self->done_(self->times_);
        },
        Room::kWithMargin);
  }

  // Each refused call would otherwise leave two leases behind, which may last for a day.
  void RevokeNewLeases(const absl::Status& failure) const {
    if (IsInDoubt(failure)) return;
    for (const Leased& one : keys_) {
      if (one.is_granted) RevokeAsServer(*parts_.gate, one.lease, [](const absl::Status&) {});
    }
  }

  // If only space is lacking, the server writes the +healthy key itself. So a registered instance
  // becomes healthy again in a full store.
  void OnFailure(const absl::Status& failure) {
    // If the move to new timeouts has failed, keep the present leases, which need no space.
    if (changes_times_ && std::exchange(follows_overlay_, false)) {
      RevokeNewLeases(failure);
      return Begin();
    }
    auto& [beat, healthy] = keys_;
    if (!absl::IsResourceExhausted(failure) || beat.lease == 0 || beat.is_new ||
        !healthy.is_wanted || !HasRoomForHealth(parts_) ||
        parts_.gate->options().format() < store::kFormatOfWiderRegistry) {
      RevokeNewLeases(failure);
      return done_(failure);
    }
    etcdserverpb::InternalRaftRequest command;
    const bool has_lease = healthy.lease != 0;
    if (has_lease) {
      RequireRevision(beat.key, beat.revision, command.mutable_txn());
      *command.mutable_txn()->add_success() = PutOp(healthy.key, "", healthy.lease);
    } else {
      // This id is as random as the +beat lease's. If it is taken, the next beat tries again.
      healthy.lease = std::max<int64_t>(beat.lease ^ parts_.state->revision(), 1);
      command.mutable_lease_grant()->set_id(healthy.lease);
      command.mutable_lease_grant()->set_ttl(std::max(
          healthy.ttl.count(), server::LeaseTtlMin(parts_.gate->options().election_timeout)));
    }
    KeepAsServer(*parts_.gate, std::move(command),
                 [self = shared_from_this(), has_lease, failure](const absl::Status& written) {
                   if (!written.ok()) return self->done_(written);
                   has_lease ? self->done_(self->times_) : self->OnFailure(failure);
                 });
  }

  const NamingParts& parts_;
  ServiceCache& cache_;
  const Grace& grace_;
  const std::shared_ptr<const Client> client_;
  const ServiceId service_;
  Instance instance_;
  const BeatKind kind_;
  const bool is_of_mirror_;
  bool has_cluster_;
  const Client::Done<BeatTimes> done_;
  const bool says_ephemeral_;
  const absl::Status fits_;
  int attempts_ = 0;
  bool is_persistent_ = false;
  Overlay overlay_;
  bool follows_overlay_ = true;
  bool changes_times_ = false;
  BeatTimes times_;
  // The +beat key and the +healthy key.
  std::array<Leased, 2> keys_;
};

}  // namespace

absl::StatusOr<BeatTimes> BeatTimes::Of(const Metadata& metadata) {
  BeatTimes times;
  const auto read = [&metadata](const char* name, int64_t* field) {
    const auto found = metadata.find(name);
    int64_t ms = 0;
    // Nacos ignores what is no number.
    if (found != metadata.end() && absl::SimpleAtoi(found->second, &ms) && ms > 0)
      *field = std::min(ms, kBeatTimeMaxMs);
  };
  read(kBeatIntervalName, &times.interval_ms);
  read(kBeatTimeoutName, &times.unhealthy_ms);
  read(kDeleteTimeoutName, &times.delete_ms);
  if (times.interval_ms <= std::min(times.unhealthy_ms, times.delete_ms)) return times;
  return absl::InvalidArgumentError(
      "Param 'metadata' is illegal, the interval of beats must not exceed their timeouts");
}

void Beat(Naming* naming, const Client& client, BeatRequest request, Client::Done<BeatTimes> done) {
  if (const absl::Status format = CheckEphemeralFormat(*naming->parts.gate); !format.ok())
    return done(format);
  std::make_shared<BeatCall>(naming, client, std::move(request), std::move(done))->Begin();
}

}  // namespace nacos
