// SPDX-License-Identifier: Apache-2.0
//
// listener_index.h: who listens to which configuration on this member.
//
// A topic is a configuration that somebody listens to. The topic has the md5 of each release, so
// comparing a listener needs no read of the store. Adding and comparing a listener are one step,
// and changes come in the same queue. So no change falls between the two.
//
// Threads: one. Memory: all of it is claimed on the accounts of the clients.

#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/status/statusor.h"
#include "proto/console.pb.h"
#include "rpc/client_memory.h"
#include "server/features/nacos/stored.h"
#include "store/kv/view.h"

namespace nacos {

// What a client asks to hear of.
struct Interest {
  std::string key;
  // The md5 of the content that the client has. Empty if it has none.
  std::string md5;
  // The client has called the default namespace "", and not "public".
  bool omits_namespace = false;
};

// Requires: the key belongs to a configuration.
ConfigId IdOf(const Interest& interest);
// The topic that a key belongs to. Empty for other keys.
std::string_view TopicOf(std::string_view key);
// The end of the keys of a configuration, or of a service's prefix.
std::string EndOfTopic(std::string_view topic);

class Listener {
 public:
  struct Identity {
    std::string peer;
    std::string user_agent;
    Audience audience;
    std::shared_ptr<rpc::MemoryAccount> account;
    // A long poll ends with its first answer, so the index answers only if the md5 differs.
    bool is_poll = false;
  };

  explicit Listener(Identity identity)
      : identity_(std::move(identity)), memory_(identity_.account) {}
  virtual ~Listener() = default;

  // These must not call the index.
  virtual void OnConfig(const Interest& changed) = 0;
  // The listener will be told of no more changes.
  virtual void OnEnd(const absl::Status& why) = 0;

  const Identity& identity() const { return identity_; }
  const Audience& audience() const { return identity_.audience; }

 private:
  friend class ListenerIndex;
  friend class Listening;
  struct Topic;
  struct Entry {
    size_t md5_hash = 0;
    // A client may listen by both names of the default namespace.
    bool omits_namespace = false;
    bool names_namespace = false;
  };

  const Identity identity_;
  rpc::MemoryClaim memory_;
  store::Caller caller_;
  // The listener has gone, so a request that was under way must not add it to the index again.
  bool is_dropped_ = false;
  absl::flat_hash_map<Topic*, Entry> entries_;
};

void DescribeListener(const Listener::Identity& who, const store::Caller& caller,
                      datum::console::Watcher* watcher);

class ListenerIndex {
 public:
  ListenerIndex();
  ~ListenerIndex();

  // Returns the interests whose md5 differs now. Requires: `caller` may read them all; Remove is
  // called before the listener is destroyed. Errors: ResourceExhausted, and those of the store.
  absl::StatusOr<std::vector<Interest>> Add(const store::View& view, Listener* listener,
                                            store::Caller caller,
                                            const std::vector<Interest>& interests);
  void Remove(Listener* listener, const std::vector<Interest>& interests);
  void Remove(Listener* listener);

  // Reads the topic again, if it exists, and tells its listeners what has changed.
  absl::Status Refresh(const store::View& view, std::string_view topic);
  absl::Status RefreshAll(const store::View& view);

  void List(std::string_view topic, int entries_max, datum::console::MemberWatchers* list) const;

 private:
  using Topic = Listener::Topic;

  absl::StatusOr<Topic*> Enter(const store::View& view, const std::string& key,
                               const Listener& listener);
  void Leave(Topic* topic, Listener* listener);
  static absl::Status Refresh(const store::View& view, Topic* topic);
  static void Tell(const Topic& topic, Listener* listener, Listener::Entry* entry);

  // The keys point into the topics.
  absl::flat_hash_map<std::string_view, std::unique_ptr<Topic>> topics_;
};

}  // namespace nacos
