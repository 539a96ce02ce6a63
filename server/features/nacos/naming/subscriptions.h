// SPDX-License-Identifier: Apache-2.0
//
// subscriptions.h: pushes the lists of services to their subscribers.
//
// One thread sends a subscriber's pushes and the answers to its requests, so it never sends an
// older list after a newer one.
//
// Threads: any. Memory: each subscription is claimed on the account of its client.

#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "proto/console.pb.h"
#include "server/features/nacos/naming/change_loop.h"
#include "server/features/nacos/naming/service_cache.h"
#include "server/features/nacos/session.h"

namespace nacos {

class Subscriptions {
 public:
  // Gets Nacos's ServiceInfo.
  using Done = Client::Done<std::string>;
  enum class Action { kQuery, kSubscribe, kUnsubscribe };

  // The pointers must outlive this object.
  Subscriptions(ServiceCache* cache, const server::State* state, const base::Clock* clock);

  // A client subscribes to a service once for each text of `filter.clusters`.
  void Serve(const Client& client, std::shared_ptr<Session> session, const ServiceId& id,
             InstanceFilter filter, Action action, Done done);
  void Drop(const std::shared_ptr<Session>& session);

  // Adds the subscribers of a prefix to `list`.
  void List(std::string prefix, int entries_max, datum::console::MemberWatchers list,
            const std::function<void(const datum::console::MemberWatchers&)>& done);

  // The owner starts the loop, and tells it the prefixes of changed services.
  ChangeLoop& loop() { return loop_; }

 private:
  struct Subscription {
    base::TimePoint made_at;
    // The number of the last push, and the hash of its list.
    int64_t push = 0;
    size_t list_hash = 0;
    // When the push is repeated, unless the client has acknowledged it.
    base::TimePoint repeat_at = base::kForever;
    int repeats = 0;
    // The client may handle the older answer to its subscribe after this push, so repeat the push.
    bool may_be_overtaken = false;
    // A push had to wait.
    bool is_owed = false;
  };

  struct Subscriber {
    explicit Subscriber(const std::shared_ptr<Session>& of)
        : session(of), memory(of->identity().account) {}

    std::shared_ptr<Session> session;
    store::Caller caller;
    // Prefixes and clusters.
    std::set<std::pair<std::string, std::string>> subscribed;
    size_t bytes = 0;
    rpc::MemoryClaim memory;
  };

  struct Topic {
    // Sorted by the filter of clusters, so that each list is rendered only once.
    std::map<std::pair<std::string, Subscriber*>, Subscription> subscriptions;
    bool has_changed = false;
    int64_t revision = 0;
    // Changes are gathered until then.
    base::TimePoint rests_until = base::TimePoint::min();
    // The topic's time in due_.
    base::TimePoint due_at = base::kForever;
  };

  struct Rendered {
    std::string clusters;
    std::string info;
    size_t list_hash = 0;
  };

  static Rendered Render(const Service& service, const InstanceFilter& filter);

  absl::Status Subscribe(const std::shared_ptr<Session>& session, const store::Caller& caller,
                         const Service& service, const Rendered& list);
  void Unsubscribe(Subscriber* subscriber, const std::string& prefix, const std::string& clusters);
  void Push(const ServiceId& id, const Rendered& list, Session* session,
            Subscription* subscription);
  void Schedule(const std::string& prefix, Topic* topic, base::TimePoint at);
  void OnChanges(const std::vector<std::string>& prefixes);
  base::TimePoint Step();
  bool NeedsRepeat(Session* session, Subscription* subscription) const;
  absl::Status Refresh(const std::string& prefix, Topic* topic);

  ServiceCache* const cache_;
  const server::State* const state_;
  const base::Clock* const clock_;
  // Used by the thread only.
  std::map<const Session*, Subscriber> subscribers_;
  absl::flat_hash_map<std::string, Topic> topics_;
  std::set<std::pair<base::TimePoint, std::string>> due_;
  ChangeLoop loop_;
};

}  // namespace nacos
