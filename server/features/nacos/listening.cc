// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/listening.h"

#include <utility>

#include "base/status.h"
#include "proto/nacos.pb.h"
#include "server/replica/errors.h"

namespace nacos {
namespace {

using datum::nacos::ListenRequest;
using datum::nacos::ListenResponse;

// If more changes wait, all topics are read again instead.
constexpr size_t kChangedBytesMax = 8 << 20;
constexpr size_t kChangeBytes = 64;

absl::Status TooManyInterests() {
  return absl::InvalidArgumentError("datum: one request can listen to 10000 keys");
}

void KeysOfListen(const ListenRequest& request, server::RequestKeys* keys) {
  for (const std::string& topic : request.keys()) keys->AddRange(topic, EndOfTopic(topic));
}

constexpr server::Method kListen = {
    .path = kListenMethod,
    .right = server::MethodRight::kUser,
    .keys = server::kKeysBy<ListenRequest, KeysOfListen>,
    .audited_fields = "keys",
};

constexpr server::Method kBeat = {
    .path = kBeatMethod,
    .right = server::MethodRight::kUser,
    .keys = kListen.keys,
    .rate_limit = server::RateLimit::kNever,
    .audited_fields = "keys",
};

}  // namespace

void Interests::Add(const ConfigId& id, std::string md5) {
  const absl::Status checked = id.Check();
  illegal_.Update(checked);
  if (checked.ok() && legal_.size() <= kInterestsMax) {
    legal_.push_back({id.Key(), std::move(md5), id.tenant.empty()});
  }
}

absl::StatusOr<std::vector<Interest>> Interests::Take() {
  if (legal_.size() > kInterestsMax) return TooManyInterests();
  if (legal_.empty()) RETURN_IF_ERROR(illegal_);
  return std::move(legal_);
}

Listening::Listening(const server::Gate* gate, const server::State* state,
                     server::MethodRegistry* registry)
    : gate_(gate), state_(state) {
  const auto permit = [this](const rpc::Call& call, std::string request, rpc::UnaryDone done) {
    // `call` is valid until `done` is called.
    gate_->Read(call, /*serializable=*/false,
                [this, &call, request = std::move(request),
                 done = std::move(done)](const absl::Status& ready) {
                  if (!ready.ok()) return done(ready, "");
                  CheckRights(call, request, done);
                });
  };
  for (const server::Method* method : {&kListen, &kBeat}) registry->AddUnary(*method, permit);
  thread_.Start("nacos listeners", [this] { Run(); });
}

void Listening::CheckRights(const rpc::Call& call, const std::string& request,
                            const rpc::UnaryDone& done) const {
  ListenResponse response;
  const auto check = [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const ListenRequest decoded, rpc::Decode<ListenRequest>(request));
    // Not all requests come from Interests: any client can call the method.
    if (std::cmp_greater(decoded.keys_size(), kInterestsMax)) return TooManyInterests();
    ASSIGN_OR_RETURN(const store::Caller caller, gate_->CallerOf(call));
    // A listener outlives this call, and nothing would end it when an outside token expires.
    if (caller.is_outside()) {
      return absl::PermissionDeniedError(
          "datum: Nacos's listeners and service lookups need a local user");
    }
    const auto rights = state_->auth();
    const store::Access access(*rights, caller);
    for (int i = 0; i < decoded.keys_size() && !access.has_all_keys(); ++i) {
      const std::string& key = decoded.keys(i);
      const absl::Status allowed = access.CheckRead(key, EndOfTopic(key));
      if (allowed.ok()) continue;
      response.add_refused(i);
      if (response.refused_size() == decoded.keys_size()) return server::FromStore(allowed);
    }
    response.set_user(caller.user);
    response.set_token_revision(caller.token_revision);
    return absl::OkStatus();
  };
  const absl::Status allowed = check();
  rpc::Reply(done, allowed, response);
}

void Listening::Stop() {
  jobs_.Close();
  thread_.Join();
}

void Listening::Run() {
  for (bool stops = false; !stops;) {
    jobs_.Wait(deadlines_.empty() ? base::kForever : deadlines_.begin()->first);
    stops = jobs_.closed();
    for (Job& job : jobs_.TakeNow()) std::exchange(job, nullptr)();
    while (!deadlines_.empty() && deadlines_.begin()->first <= gate_->Now()) {
      deadlines_.begin()->second->OnEnd(absl::OkStatus());
      Forget(deadlines_.begin()->second);
    }
  }
  EndEach(server::ErrorStatus(server::WireError::kStopped));
}

void Listening::Listen(const Client& client, std::shared_ptr<Listener> listener,
                       std::vector<Interest> interests, base::TimePoint until,
                       const Client::Done<std::vector<Interest>>& done) {
  ListenRequest request;
  for (const Interest& interest : interests) request.add_keys(interest.key);
  const auto memory = std::make_shared<rpc::MemoryClaim>(client.account());
  const absl::Status claimed =
      memory->TrySet(interests.capacity() * sizeof(Interest) + 3 * request.ByteSizeLong());
  if (!claimed.ok()) return done(claimed);
  // Shared, because functions are copied on their way.
  const auto add = std::make_shared<std::function<void(const ListenResponse&)>>(
      [this, listener = std::move(listener), interests = std::move(interests), until, memory,
       done](const ListenResponse& allowed) mutable {
        const store::Caller caller = {.user = allowed.user(),
                                      .token_revision = allowed.token_revision()};
        for (const int refused : allowed.refused()) interests[refused].key.clear();
        std::erase_if(interests, [](const Interest& one) { return one.key.empty(); });
        if (listener->is_dropped_) return done(absl::CancelledError("the client has gone"));
        if (!kept_.contains(listener.get())) {
          kept_[listener.get()] = {listener, deadlines_.emplace(until, listener.get())};
        }
        has_listeners_ = true;
        absl::StatusOr<std::vector<Interest>> changed;
        const absl::Status read = state_->WithView([&](const auto& view) {
          changed = index_.Add(*view, listener.get(), caller, interests);
          return changed.status();
        });
        if (!read.ok()) return done(server::FromStore(read));
        done(std::move(changed));
      });
  client.Call<ListenResponse>(kListenMethod, request,
                              [this, add, done](const absl::StatusOr<ListenResponse>& allowed) {
                                if (!allowed.ok()) return done(allowed.status());
                                if (!Post([add, allowed] { (*add)(*allowed); }))
                                  done(server::ErrorStatus(server::WireError::kStopped));
                              });
}

void Listening::Unlisten(std::shared_ptr<Listener> listener, std::vector<Interest> interests,
                         const std::function<void()>& done) {
  const bool posted =
      Post([this, listener = std::move(listener), interests = std::move(interests), done] {
        index_.Remove(listener.get(), interests);
        done();
      });
  if (!posted) done();
}

void Listening::Drop(std::shared_ptr<Listener> listener) {
  Post([this, listener = std::move(listener)] { Forget(listener.get()); });
}

void Listening::Forget(Listener* listener) {
  listener->is_dropped_ = true;
  const auto kept = kept_.extract(listener);
  if (!kept) return;
  index_.Remove(listener);
  deadlines_.erase(kept.mapped().deadline);
  has_listeners_ = !kept_.empty();
}

void Listening::EndAll(const absl::Status& why) {
  Post([this, why] { EndEach(why); });
}

void Listening::EndEach(const absl::Status& why) {
  while (!deadlines_.empty()) {
    deadlines_.begin()->second->OnEnd(why);
    Forget(deadlines_.begin()->second);
  }
}

void Listening::List(std::string key, int entries_max, datum::console::MemberWatchers list,
                     const std::function<void(const datum::console::MemberWatchers&)>& done) {
  const bool posted = Post([this, key = std::move(key), entries_max, list, done]() mutable {
    index_.List(key, entries_max, &list);
    done(list);
  });
  if (!posted) done(list);
}

void Listening::OnCommit(std::span<const store::WriteOperation> batch) {
  // A listener that comes later reads a state that has this batch.
  if (!has_listeners_) return;
  std::vector<std::string> topics;
  size_t bytes = 0;
  for (const store::WriteOperation& write : batch) {
    if (write.family != store::Family::kDatum) continue;
    const std::string_view topic = TopicOf(write.key);
    if (topic.empty() || (!topics.empty() && topics.back() == topic)) continue;
    topics.emplace_back(topic);
    bytes += kChangeBytes + topic.size();
    if (changed_bytes_ + bytes > kChangedBytesMax) return OnInstalled();
  }
  if (topics.empty()) return;
  changed_bytes_ += bytes;
  Post([this, topics = std::move(topics), bytes] {
    Refresh([&](const store::View& view) {
      for (const std::string& topic : topics) RETURN_IF_ERROR(index_.Refresh(view, topic));
      return absl::OkStatus();
    });
    changed_bytes_ -= bytes;
  });
}

void Listening::OnInstalled() {
  if (refreshes_all_.exchange(true)) return;
  Post([this] {
    refreshes_all_ = false;
    Refresh([this](const store::View& view) { return index_.RefreshAll(view); });
  });
}

void Listening::Refresh(const std::function<absl::Status(const store::View& view)>& refresh) {
  const absl::Status read = state_->WithView([&](const auto& view) { return refresh(*view); });
  // The listeners might miss a change, so they must go to another member.
  if (!read.ok()) EndEach(server::ErrorStatus(server::WireError::kStateLost));
}

}  // namespace nacos
