// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/naming/subscriptions.h"

#include <algorithm>
#include <chrono>
#include <optional>

#include "absl/hash/hash.h"
#include "absl/status/statusor.h"
#include "base/status.h"
#include "server/replica/errors.h"

namespace nacos {
namespace {

constexpr base::Duration kGatherPause = std::chrono::milliseconds(20);
// One busy service may take a fifth of the thread's time.
constexpr int kRestPerWork = 4;
constexpr base::Duration kOvertakeWindow = std::chrono::seconds(1);
constexpr base::Duration kAcknowledgePatience = std::chrono::seconds(5);
constexpr base::Duration kRepeatSlack = std::chrono::milliseconds(250);
constexpr int kRepeatsMax = 3;

size_t BytesOfSubscription(const std::string& prefix, const std::string& clusters) {
  return 512 + 3 * prefix.size() + 2 * clusters.size();
}

// Large lists must not pile up at a slow client, nor at all clients together.
bool MustWait(Session* session, int64_t last_push, size_t bytes) {
  constexpr size_t kLargeBytes = 32 << 10;
  return bytes > kLargeBytes &&
         (session->IsUnacknowledged(last_push) ||
          !rpc::MemoryClaim(session->identity().account).TrySet(2 * bytes).ok());
}

}  // namespace

Subscriptions::Subscriptions(ServiceCache* cache, const server::State* state,
                             const base::Clock* clock)
    : cache_(cache),
      state_(state),
      clock_(clock),
      loop_({std::bind_front(&Subscriptions::OnChanges, this), [this] { return Step(); }}) {}

Subscriptions::Rendered Subscriptions::Render(const Service& service,
                                              const InstanceFilter& filter) {
  const HostList list = service.List(filter);
  return {filter.clusters, service.Info(filter, list),
          absl::HashOf(list.json, list.is_protected, service.begun_at_ms)};
}

void Subscriptions::Serve(const Client& client, std::shared_ptr<Session> session,
                          const ServiceId& id, InstanceFilter filter, Action action, Done done) {
  const std::string prefix = id.Prefix();
  // Unsubscribe before the read, which could end after the read of a later subscribe.
  if (action == Action::kUnsubscribe) {
    loop_.Post([=, this] {
      const auto found = subscribers_.find(session.get());
      if (found != subscribers_.end()) Unsubscribe(&found->second, prefix, filter.clusters);
    });
  }
  const bool is_ordered =
      action == Action::kSubscribe || (session != nullptr && session->has_service_pushes());
  auto answer = [this, prefix, action, session = std::move(session), filter = std::move(filter)](
                    const store::Caller& caller) -> absl::StatusOr<std::string> {
    ASSIGN_OR_RETURN(const ServiceRef service, cache_->Get(prefix));
    if (action != Action::kSubscribe) return service->Info(filter, service->List(filter));
    Rendered list = Render(*service, filter);
    RETURN_IF_ERROR(Subscribe(session, caller, *service, list));
    return std::move(list.info);
  };
  PermitRead(
      client, prefix,
      [this, is_ordered, answer = std::move(answer),
       done = std::move(done)](const absl::StatusOr<store::Caller>& caller) {
        if (!caller.ok()) return done(caller.status());
        if (!is_ordered) return done(answer(*caller));
        if (!loop_.Post([=] { done(answer(*caller)); }))
          done(server::ErrorStatus(server::WireError::kStopped));
      },
      action == Action::kSubscribe ? Reader::kSubscription : Reader::kQuery);
}

absl::Status Subscriptions::Subscribe(const std::shared_ptr<Session>& session,
                                      const store::Caller& caller, const Service& service,
                                      const Rendered& list) {
  if (session->is_closed()) return absl::UnavailableError("datum: the stream has ended");
  const std::string prefix = service.id.Prefix();
  Subscriber& subscriber = subscribers_.try_emplace(session.get(), session).first->second;
  subscriber.caller = caller;
  if (!subscriber.subscribed.contains({prefix, list.clusters})) {
    const size_t bytes = subscriber.bytes + BytesOfSubscription(prefix, list.clusters);
    RETURN_IF_ERROR(subscriber.memory.TrySet(bytes));
    subscriber.bytes = bytes;
    subscriber.subscribed.emplace(prefix, list.clusters);
  }
  Topic& topic = topics_.try_emplace(prefix, Topic{.revision = service.revision}).first->second;
  Subscription& subscription = topic.subscriptions[{list.clusters, &subscriber}];
  // Java's client ignores the answer when it subscribes again on a new connection.
  Push(service.id, list, session.get(), &subscription);
  subscription.made_at = clock_->Now();
  Schedule(prefix, &topic, subscription.repeat_at);
  return absl::OkStatus();
}

void Subscriptions::Unsubscribe(Subscriber* subscriber, const std::string& prefix,
                                const std::string& clusters) {
  if (subscriber->subscribed.erase({prefix, clusters}) == 0) return;
  subscriber->memory.Set(subscriber->bytes -= BytesOfSubscription(prefix, clusters));
  Topic& topic = topics_.at(prefix);
  subscriber->session->TakeUnacknowledged(
      topic.subscriptions.extract({clusters, subscriber}).mapped().push);
  if (!topic.subscriptions.empty()) return;
  due_.erase({topic.due_at, prefix});
  topics_.erase(prefix);
}

void Subscriptions::Drop(const std::shared_ptr<Session>& session) {
  loop_.Post([this, session] {
    const auto found = subscribers_.find(session.get());
    if (found == subscribers_.end()) return;
    for (const auto& [prefix, clusters] : std::set(found->second.subscribed))
      Unsubscribe(&found->second, prefix, clusters);
    subscribers_.erase(found);
  });
}

void Subscriptions::Push(const ServiceId& id, const Rendered& list, Session* session,
                         Subscription* subscription) {
  const base::TimePoint now = clock_->Now();
  session->TakeUnacknowledged(subscription->push);
  subscription->may_be_overtaken =
      subscription->push != 0 && now < subscription->made_at + kOvertakeWindow;
  subscription->repeat_at =
      now + (subscription->may_be_overtaken ? kOvertakeWindow : kAcknowledgePatience);
  const bool is_repeat = std::exchange(subscription->list_hash, list.list_hash) == list.list_hash;
  subscription->repeats = is_repeat ? subscription->repeats + 1 : 0;
  JsonObject json;
  json.Text("namespace", id.tenant).Text("groupName", id.group).Text("serviceName", id.name);
  json.Raw("serviceInfo", list.info);
  subscription->push = session->PushService(std::move(json));
}

void Subscriptions::Schedule(const std::string& prefix, Topic* topic, base::TimePoint at) {
  if (at >= topic->due_at) return;
  due_.erase({std::exchange(topic->due_at, at), prefix});
  due_.emplace(at, prefix);
}

void Subscriptions::OnChanges(const std::vector<std::string>& prefixes) {
  const auto note = [this](const std::string& prefix, Topic* topic) {
    topic->has_changed = true;
    Schedule(prefix, topic, std::max(topic->rests_until, clock_->Now()));
  };
  for (const std::string& prefix : prefixes) {
    if (const auto found = topics_.find(prefix); found != topics_.end())
      note(prefix, &found->second);
  }
  if (!prefixes.empty()) return;
  for (auto& [prefix, topic] : topics_) note(prefix, &topic);
}

base::TimePoint Subscriptions::Step() {
  const base::TimePoint now = clock_->Now();
  // The loop ends after kGatherPause, so that requests get their turn in between.
  while (!due_.empty() && due_.begin()->first <= now && clock_->Now() < now + kGatherPause) {
    const std::string prefix = due_.extract(due_.begin()).value().second;
    Topic& topic = topics_.at(prefix);
    topic.due_at = base::kForever;
    if (Refresh(prefix, &topic).ok()) continue;
    // The subscribers would miss a change, so they must go to another member.
    for (const auto& [key, subscription] : topic.subscriptions)
      key.second->session->OnEnd(server::ErrorStatus(server::WireError::kStateLost));
  }
  return due_.empty() ? base::kForever : due_.begin()->first;
}

bool Subscriptions::NeedsRepeat(Session* session, Subscription* subscription) const {
  if (clock_->Now() < subscription->repeat_at) return false;
  subscription->repeat_at = base::kForever;
  return subscription->may_be_overtaken ||
         (session->TakeUnacknowledged(subscription->push) && subscription->repeats < kRepeatsMax);
}

absl::Status Subscriptions::Refresh(const std::string& prefix, Topic* topic) {
  const base::TimePoint began = clock_->Now();
  const bool has_changed = std::exchange(topic->has_changed, false);
  const std::string end = EndOfTopic(prefix);
  ServiceRef service;
  std::shared_ptr<const store::AuthView> rights;
  std::optional<Rendered> list;
  for (auto& [key, subscription] : topic->subscriptions) {
    const auto& [clusters, subscriber] = key;
    Session* const session = subscriber->session.get();
    const bool repeats = NeedsRepeat(session, &subscription);
    if (has_changed || repeats || subscription.is_owed) {
      if (service == nullptr) {
        ASSIGN_OR_RETURN(service, cache_->Get(prefix));
        rights = state_->auth();
      }
      subscription.is_owed = MustWait(session, subscription.push, service->json_bytes);
      if (subscription.is_owed) {
        if (repeats) subscription.list_hash = 0;
        // A lost acknowledgement must not stop this subscriber's pushes for good.
        subscription.repeat_at = std::min(subscription.repeat_at, began + kAcknowledgePatience);
        subscription.may_be_overtaken = false;
        Schedule(prefix, topic, began + 2 * kGatherPause);
        continue;
      }
      if (!list || list->clusters != clusters) list = Render(*service, {clusters});
      if (const absl::Status allowed = rights->CheckRead(subscriber->caller, prefix, end);
          !allowed.ok()) {
        session->OnEnd(server::FromStore(allowed));
      } else if (repeats || list->list_hash != subscription.list_hash) {
        Push(service->id, *list, session, &subscription);
      }
    }
    // The repeat comes a little late, so that one pass over the topic serves many subscribers.
    if (subscription.repeat_at != base::kForever)
      Schedule(prefix, topic, subscription.repeat_at + kRepeatSlack);
  }
  if (!has_changed) return absl::OkStatus();
  topic->revision = service->revision;
  topic->rests_until =
      clock_->Now() + std::clamp<base::Duration>(kRestPerWork * (clock_->Now() - began),
                                                 kGatherPause, std::chrono::milliseconds(500));
  return absl::OkStatus();
}

void Subscriptions::List(std::string prefix, int entries_max, datum::console::MemberWatchers list,
                         const std::function<void(const datum::console::MemberWatchers&)>& done) {
  const bool posted =
      loop_.Post([this, prefix = std::move(prefix), entries_max, list, done]() mutable {
        const auto found = topics_.find(prefix);
        if (found == topics_.end()) return done(list);
        const Topic& topic = found->second;
        list.set_count(list.count() + static_cast<int64_t>(topic.subscriptions.size()));
        for (const auto& [key, subscription] : topic.subscriptions) {
          if (list.watchers_size() >= entries_max) break;
          datum::console::Watcher* const watcher = list.add_watchers();
          DescribeListener(key.second->session->identity(), key.second->caller, watcher);
          watcher->mutable_range()->set_key(prefix);
          watcher->set_sent_revision(topic.revision);
          watcher->set_nacos_md5("");
        }
        done(list);
      });
  if (!posted) done(list);
}

}  // namespace nacos
