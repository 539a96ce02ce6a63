// SPDX-License-Identifier: Apache-2.0
//
// listening.h: runs the thread that tells Nacos's listeners of changed configurations.
//
// Listen() first calls the method Nacos/Listen, which checks rights and waits for all committed
// changes. So these changes are queued before the job that adds the listener.
//
// Threads: any. Callbacks and the functions of a Listener run on the thread, and must not block.

#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "base/batch_queue.h"
#include "base/named_thread.h"
#include "server/features/nacos/client.h"
#include "server/features/nacos/listener_index.h"
#include "server/methods/method_registry.h"
#include "server/replica/gate.h"
#include "server/replica/replica.h"
#include "store/engine/engine.h"

namespace nacos {

inline constexpr char kListenMethod[] = "/datum.nacos.Nacos/Listen";
inline constexpr char kBeatMethod[] = "/datum.nacos.Nacos/Beat";
inline constexpr size_t kInterestsMax = 10'000;

// Collects the configurations of one listen. Clients put those of all their listeners into one
// request, so an illegal name must not silence the others.
class Interests {
 public:
  void Add(const ConfigId& id, std::string md5);
  // Errors: InvalidArgument if there are too many, or only illegal names.
  absl::StatusOr<std::vector<Interest>> Take();

 private:
  std::vector<Interest> legal_;
  absl::Status illegal_;
};

class Listening {
 public:
  // Adds the method Listen, and starts the thread. The pointers must outlive this object.
  Listening(const server::Gate* gate, const server::State* state, server::MethodRegistry* registry);
  ~Listening() { Stop(); }

  // Ends all listeners. Later ones are refused.
  void Stop();

  // `done` gets the interests whose md5 differs now. The listener is kept until Drop, or ends with
  // OK at `until`. Unreadable interests are left out, and the call fails if none is readable.
  void Listen(const Client& client, std::shared_ptr<Listener> listener,
              std::vector<Interest> interests, base::TimePoint until,
              const Client::Done<std::vector<Interest>>& done);
  void Unlisten(std::shared_ptr<Listener> listener, std::vector<Interest> interests,
                const std::function<void()>& done);
  void Drop(std::shared_ptr<Listener> listener);
  void EndAll(const absl::Status& why);

  // Adds the listeners of a key to `list`.
  void List(std::string key, int entries_max, datum::console::MemberWatchers list,
            const std::function<void(const datum::console::MemberWatchers&)>& done);

  // For the apply thread.
  void OnCommit(std::span<const store::WriteOperation> batch);
  void OnInstalled();

 private:
  using Job = std::function<void()>;
  using Deadlines = std::multimap<base::TimePoint, Listener*>;
  struct Kept {
    std::shared_ptr<Listener> listener;
    Deadlines::iterator deadline;
  };

  void CheckRights(const rpc::Call& call, const std::string& request,
                   const rpc::UnaryDone& done) const;
  // Returns false after Stop.
  bool Post(Job job) { return jobs_.TryPush(&job); }
  void Run();
  void Refresh(const std::function<absl::Status(const store::View& view)>& refresh);
  void Forget(Listener* listener);
  void EndEach(const absl::Status& why);

  const server::Gate* const gate_;
  const server::State* const state_;
  // Jobs of clients are bounded by the claims of their requests, and changes by changed_bytes_.
  base::BatchQueue<Job> jobs_;
  std::atomic<size_t> changed_bytes_ = 0;
  std::atomic<bool> refreshes_all_ = false;
  std::atomic<bool> has_listeners_ = false;

  // Used by the thread only.
  ListenerIndex index_;
  absl::flat_hash_map<Listener*, Kept> kept_;
  Deadlines deadlines_;

  base::NamedThread thread_;
};

}  // namespace nacos
