// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/session.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>

#include "absl/strings/numbers.h"
#include "glog/logging.h"
#include "proto/nacos.pb.h"
#include "server/http/respond.h"

namespace nacos {
namespace {

// A call waits so long for its stream. The refusal must arrive before the client's own timeout.
constexpr base::Duration kSetupWait = std::chrono::seconds(2);
// A refusal in a session's first 10 s can end the session, but only after those 10 s. This also
// slows the reconnects of a client that never gets a valid token.
constexpr base::Duration kSessionStart = std::chrono::seconds(10);
// A client that leaves so much unread is disconnected, and compares everything when it is back.
constexpr size_t kUnreadBytesMax = 8 << 20;
// Later messages only acknowledge pushes.
constexpr size_t kSetupBytesMax = 32 << 10;
constexpr size_t kUnansweredBytes = 256;
constexpr size_t kMissingRightsBytesMax = 256 << 10;
// Counted from the first push.
constexpr std::array<base::Duration, 3> kRepeatAfter = {
    std::chrono::milliseconds(500), std::chrono::seconds(2), std::chrono::seconds(6)};

// Returns the number of the push that the message acknowledges, or 0.
int64_t AcknowledgedIn(const std::string& message) {
  datum::nacos::Payload payload;
  if (message.size() > kSetupBytesMax || !rpc::Parse(message, &payload)) return 0;
  const Json json = Json::Parse(payload.body().value()).value_or(Json());
  int64_t push = 0;
  return absl::SimpleAtoi(json["requestId"].text, &push) ? push : 0;
}

}  // namespace

std::string PayloadOf(const std::string& type, std::string json) {
  datum::nacos::Payload payload;
  payload.mutable_metadata()->set_type(type);
  payload.mutable_body()->set_value(std::move(json));
  return payload.SerializeAsString();
}

void Session::AcknowledgeSetup() {
  JsonObject json;
  Push("SetupAckRequest", &json.Raw("abilityTable", "{}").Text("module", "internal"));
}

void Session::OnConfig(const Interest& changed) {
  const std::lock_guard lock(mutex_);
  unanswered_[{changed.key, changed.omits_namespace}] = {clock_->Now()};
  ClaimUnanswered();
  PushConfig(changed);
}

void Session::OnListen(const std::vector<Interest>& interests) {
  const std::lock_guard lock(mutex_);
  if (unanswered_.empty()) return;
  for (const Interest& interest : interests)
    unanswered_.erase({interest.key, interest.omits_namespace});
  ClaimUnanswered();
}

void Session::RepeatPushes() {
  const std::lock_guard lock(mutex_);
  if (unanswered_.empty()) return;
  const base::TimePoint now = clock_->Now();
  for (auto& [config, push] : unanswered_) {
    if (now < push.pushed_at + kRepeatAfter[push.repeats]) continue;
    ++push.repeats;
    PushConfig({.key = config.first, .omits_namespace = config.second});
  }
  std::erase_if(unanswered_,
                [](const auto& one) { return one.second.repeats == kRepeatAfter.size(); });
  ClaimUnanswered();
}

void Session::ClaimUnanswered() { unanswered_memory_.Set(kUnansweredBytes * unanswered_.size()); }

void Session::PushConfig(const Interest& changed) {
  const ConfigId id = IdOf(changed);
  JsonObject json;
  json.Text("dataId", id.data_id).Text("group", id.group).Text("tenant", id.tenant);
  Push("ConfigChangeNotifyRequest", &json.Text("module", "config"));
}

int64_t Session::PushService(JsonObject json) {
  has_service_pushes_ = true;
  const std::lock_guard lock(mutex_);
  return *unacknowledged_.insert(Push("NotifySubscriberRequest", &json.Text("module", "naming")))
              .first;
}

bool Session::TakeUnacknowledged(int64_t push) {
  const std::lock_guard lock(mutex_);
  return unacknowledged_.erase(push) > 0;
}

bool Session::IsUnacknowledged(int64_t push) {
  const std::lock_guard lock(mutex_);
  return unacknowledged_.contains(push);
}

void Session::Probe() {
  JsonObject json;
  Push("ClientDetectionRequest", &json.Text("module", "internal"));
}

void Session::Hear(int64_t push) {
  heard_at_ = clock_->Now();
  TakeUnacknowledged(push);
}

void Session::NoteFailure(const Client& client, const absl::Status& failure, const Need& need) {
  // An older session has instances that the client could not register again.
  if (!IsRefusal(failure) || clock_->Now() >= opened_at_ + kSessionStart) return;
  if (IsRefusalOfToken(failure)) {
    must_start_again_ = true;
    return;
  }
  // A Listen without keys only returns the name of the user.
  client.Call<datum::nacos::ListenResponse>(
      kListenMethod, datum::nacos::ListenRequest(),
      [self = shared_from_this(), need](const auto& known) {
        if (known.ok()) self->AddMissingRight(known->user(), need);
      },
      Room::kUncounted);
}

void Session::AddMissingRight(const std::string& user, const Need& need) {
  const std::lock_guard lock(mutex_);
  if (missing_rights_bytes_ > kMissingRightsBytesMax || !missing_rights_.emplace(user, need).second)
    return;
  missing_rights_bytes_ += sizeof(*missing_rights_.begin()) + user.size();
  for (const auto& range : need.ranges)
    missing_rights_bytes_ += sizeof range + range.first.size() + range.second.size();
  missing_rights_memory_.Set(missing_rights_bytes_);
  missing_at_ = 0;
}

bool Session::MustStartAgain(const store::AuthView& rights) {
  if (clock_->Now() < opened_at_ + kSessionStart) return false;
  if (must_start_again_) return true;
  const std::lock_guard lock(mutex_);
  const auto has_come = [&](const auto& missing) {
    const store::Access access(rights, {.user = missing.first});
    return std::ranges::all_of(missing.second.ranges, [&](const auto& range) {
      const auto& [key, end] = range;
      return (missing.second.writes ? access.CheckWrite(key, end) : access.CheckRead(key, end))
          .ok();
    });
  };
  return std::exchange(missing_at_, rights.revision) != rights.revision &&
         std::ranges::any_of(missing_rights_, has_come);
}

int64_t Session::Push(const char* type, JsonObject* json) {
  const int64_t number = ++last_push_;
  json->Text("requestId", std::to_string(number)).Raw("headers", "{}");
  if (stream_->Write(PayloadOf(type, json->Finish())) > kUnreadBytesMax) {
    OnEnd(absl::ResourceExhaustedError("datum: the client does not read its pushes"));
  }
  return number;
}

void Session::OnEnd(const absl::Status& why) {
  was_ended_by_server_ = true;
  stream_->Abort(why);
}

class Sessions::Reader final : public rpc::StreamHandler {
 public:
  Reader(Sessions* sessions, std::shared_ptr<rpc::Stream> stream)
      : sessions_(*sessions), stream_(std::move(stream)) {}

  void OnMessage(std::string message) override {
    if (session_ != nullptr) return session_->Hear(AcknowledgedIn(message));
    datum::nacos::Payload payload;
    if (message.size() > kSetupBytesMax || !rpc::Parse(message, &payload) ||
        payload.metadata().type() != "ConnectionSetupRequest") {
      return stream_->Abort(absl::InvalidArgumentError(
          "datum: the stream must begin with a ConnectionSetupRequest of up to 32 KiB"));
    }
    const Json setup = Json::Parse(payload.body().value()).value_or(Json());
    const std::string& address = payload.metadata().client_ip();
    session_ = std::make_shared<Session>(
        Listener::Identity{.peer = stream_->peer(),
                           .user_agent = setup["clientVersion"].text,
                           .audience = {address.empty() ? AddressOfPeer(stream_->peer()) : address,
                                        setup["labels"]["Vipserver-Tag"].text},
                           .account = stream_->account()},
        stream_, sessions_.backend_.clock);
    sessions_.Add(stream_->account().get(), session_);
    // An empty table counts too.
    if (!setup["abilityTable"].name.empty()) session_->AcknowledgeSetup();
  }
  void OnHalfClose() override { stream_->Finish(absl::OkStatus()); }
  void OnDone() override {
    if (session_ != nullptr) sessions_.Remove(stream_->account().get(), session_);
  }

 private:
  Sessions& sessions_;
  const std::shared_ptr<rpc::Stream> stream_;
  std::shared_ptr<Session> session_;
};

std::unique_ptr<rpc::StreamHandler> Sessions::Open(std::shared_ptr<rpc::Stream> stream) {
  const absl::Status serving = backend_.check_serving();
  if (serving.ok()) return std::make_unique<Reader>(this, std::move(stream));
  stream->Finish(serving);
  return server::IgnoreBody();
}

std::shared_ptr<Session> Sessions::Find(const Client& client) const {
  const std::lock_guard lock(mutex_);
  const auto found = sessions_.find(client.account().get());
  return found == sessions_.end() ? nullptr : found->second;
}

void Sessions::Await(const Client& client, Found found) {
  std::unique_lock lock(mutex_);
  const auto known = sessions_.find(client.account().get());
  if (known == sessions_.end()) {
    waiting_.emplace(client.account().get(),
                     Waiting{backend_.clock->Now() + kSetupWait, std::move(found)});
    lock.unlock();
    // The server may have begun to stop, after which no periodic Check would end this wait.
    if (const absl::Status serving = backend_.check_serving(); !serving.ok()) Check(serving);
    return;
  }
  std::shared_ptr<Session> session = known->second;
  lock.unlock();
  found(std::move(session));
}

void Sessions::Add(Connection connection, const std::shared_ptr<Session>& session) {
  std::vector<Found> waited;
  {
    const std::lock_guard lock(mutex_);
    const std::shared_ptr<Session> earlier = std::exchange(sessions_[connection], session);
    // A call does not name its stream, so it counts for the newest one.
    LOG_IF_EVERY_N(WARNING, earlier != nullptr && !earlier->was_ended_by_server(), 100)
        << "nacos clients may share a connection client=" << session->identity().peer
        << " help=\"they would replace each other's instances. Let proxies forward TCP, not "
           "HTTP/2\"";
    while (auto next = waiting_.extract(connection))
      waited.push_back(std::move(next.mapped().found));
  }
  for (const Found& found : waited) found(session);
}

void Sessions::Remove(Connection connection, const std::shared_ptr<Session>& session) {
  session->is_closed_ = true;
  on_closed_(session);
  const std::lock_guard lock(mutex_);
  // A later stream of the connection may have taken its place.
  const auto found = sessions_.find(connection);
  if (found != sessions_.end() && found->second == session) sessions_.erase(found);
}

void Sessions::Check(const absl::Status& serving) {
  const auto rights = serving.ok() ? backend_.rights() : nullptr;
  std::vector<Found> overdue;
  {
    const std::lock_guard lock(mutex_);
    for (auto next = waiting_.begin(); next != waiting_.end();) {
      const auto one = next++;
      if (serving.ok() && one->second.until > backend_.clock->Now()) continue;
      overdue.push_back(std::move(waiting_.extract(one).mapped().found));
    }
    for (const auto& [connection, session] : sessions_) {
      if (!serving.ok()) {
        session->OnEnd(serving);
      } else if (session->MustStartAgain(*rights)) {
        session->OnEnd(
            absl::UnavailableError("datum: connect again, and repeat the refused calls"));
      } else {
        session->RepeatPushes();
      }
    }
  }
  for (const Found& found : overdue) found(nullptr);
}

}  // namespace nacos
