// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/listener_index.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/status.h"
#include "base/utf8.h"
#include "server/replica/errors.h"
#include "store/format/keys.h"

namespace nacos {
namespace {

// The slots in both hash tables, which are between 7/16 and 7/8 full.
constexpr size_t kEntryBytes = 56;
constexpr size_t kListenerBytes = 512;
constexpr size_t kAgentBytesMax = 256;
constexpr size_t kTopicBytes = 512;
constexpr size_t kReleaseBytes = 256;

size_t HashOf(std::string_view md5) { return std::hash<std::string_view>()(md5); }

}  // namespace

struct Listener::Topic {
  // These let Refresh tell a rewrite of the same content, which needs no push, from a change and
  // its undo, which does.
  struct Versions {
    int64_t created = 0;
    int64_t timestamp = 0;
    int64_t newest_gray = 0;
    size_t grays = 0;
  };

  Topic(std::string name, std::shared_ptr<rpc::MemoryAccount> account)
      : key(std::move(name)), memory(std::move(account)) {}

  std::string_view Md5For(const Audience& audience) const {
    const Release* const release = stored.For(audience);
    return release == nullptr ? std::string_view() : release->md5;
  }

  absl::Status Read(const store::View& view) {
    stored = {};
    versions = {};
    revision = view.numbers.revision;
    const auto add = [this](std::string_view name, const store::Datum& datum) {
      const std::string_view suffix = name.substr(key.size());
      if (suffix == kMetaSuffix) return true;
      stored.Add(suffix, datum.value, datum.mod_revision.main, 0);
      if (suffix.empty()) {
        versions.created = datum.create_revision;
        versions.timestamp = datum.timestamp;
      } else {
        versions.newest_gray = std::max(versions.newest_gray, datum.mod_revision.main);
        ++versions.grays;
      }
      // Only the md5 is kept.
      const auto added = stored.releases.find(suffix);
      if (added != stored.releases.end()) std::string().swap(added->second.content);
      return true;
    };
    RETURN_IF_ERROR(view.keys().Scan({key, EndOfTopic(key)}, store::kNewest, add));
    size_t bytes = kTopicBytes + key.size();
    for (const auto& [suffix, release] : stored.releases)
      bytes += kReleaseBytes + release.ips.size();
    memory.Set(bytes);
    return absl::OkStatus();
  }

  const std::string key;
  // The topic's memory is claimed on the account of its first listener.
  rpc::MemoryClaim memory;
  Stored stored;
  Versions versions;
  int64_t revision = 0;
  absl::flat_hash_set<Listener*> listeners;
};

ConfigId IdOf(const Interest& interest) {
  ConfigId id = ConfigId::OfKey(interest.key).value();
  if (interest.omits_namespace) id.tenant.clear();
  return id;
}

std::string_view TopicOf(std::string_view key) {
  return key.starts_with(kConfigPrefix) ? ContentKeyOf(key) : std::string_view();
}

std::string EndOfTopic(std::string_view topic) {
  return topic.ends_with('/') ? store::EndOfPrefix(topic) : EndOfConfig(topic);
}

void DescribeListener(const Listener::Identity& who, const store::Caller& caller,
                      datum::console::Watcher* watcher) {
  watcher->set_client(base::Printable(who.peer));
  watcher->set_user(base::Printable(caller.user));
  watcher->set_user_agent(base::Printable(who.user_agent.substr(0, kAgentBytesMax)));
}

ListenerIndex::ListenerIndex() = default;
ListenerIndex::~ListenerIndex() = default;

absl::StatusOr<std::vector<Interest>> ListenerIndex::Add(const store::View& view,
                                                         Listener* listener, store::Caller caller,
                                                         const std::vector<Interest>& interests) {
  auto& entries = listener->entries_;
  const Listener::Identity& who = listener->identity_;
  const size_t own_bytes = kListenerBytes + who.user_agent.size() + who.audience.address.size() +
                           who.audience.tag.size();
  RETURN_IF_ERROR(
      listener->memory_.TrySet(own_bytes + kEntryBytes * (entries.size() + interests.size())));
  listener->caller_ = std::move(caller);
  if (entries.empty()) entries.reserve(interests.size());
  std::vector<Interest> changed;
  for (const Interest& interest : interests) {
    ASSIGN_OR_RETURN(Topic* const topic, Enter(view, interest.key, *listener));
    topic->listeners.insert(listener);
    Listener::Entry& entry = entries[topic];
    entry.md5_hash = HashOf(interest.md5);
    (interest.omits_namespace ? entry.omits_namespace : entry.names_namespace) = true;
    if (topic->Md5For(listener->identity_.audience) != interest.md5) changed.push_back(interest);
  }
  listener->memory_.Set(own_bytes + kEntryBytes * entries.size());
  return changed;
}

absl::StatusOr<ListenerIndex::Topic*> ListenerIndex::Enter(const store::View& view,
                                                           const std::string& key,
                                                           const Listener& listener) {
  if (const auto found = topics_.find(key); found != topics_.end()) return found->second.get();
  auto topic = std::make_unique<Topic>(key, listener.identity_.account);
  RETURN_IF_ERROR(topic->memory.TrySet(kTopicBytes + key.size()));
  RETURN_IF_ERROR(topic->Read(view));
  const std::string_view name = topic->key;
  return topics_.emplace(name, std::move(topic)).first->second.get();
}

void ListenerIndex::Leave(Topic* topic, Listener* listener) {
  topic->listeners.erase(listener);
  if (topic->listeners.empty()) topics_.erase(topics_.find(topic->key));
}

void ListenerIndex::Remove(Listener* listener, const std::vector<Interest>& interests) {
  for (const Interest& interest : interests) {
    const auto topic = topics_.find(interest.key);
    if (topic == topics_.end()) continue;
    const auto found = listener->entries_.find(topic->second.get());
    if (found == listener->entries_.end()) continue;
    Listener::Entry& entry = found->second;
    (interest.omits_namespace ? entry.omits_namespace : entry.names_namespace) = false;
    if (entry.omits_namespace || entry.names_namespace) continue;
    listener->entries_.erase(found);
    Leave(topic->second.get(), listener);
  }
}

void ListenerIndex::Remove(Listener* listener) {
  for (const auto& [topic, entry] : std::exchange(listener->entries_, {})) Leave(topic, listener);
  listener->memory_.Set(0);
}

absl::Status ListenerIndex::Refresh(const store::View& view, std::string_view topic) {
  const auto found = topics_.find(topic);
  return found == topics_.end() ? absl::OkStatus() : Refresh(view, found->second.get());
}

absl::Status ListenerIndex::RefreshAll(const store::View& view) {
  for (const auto& [key, topic] : topics_) RETURN_IF_ERROR(Refresh(view, topic.get()));
  return absl::OkStatus();
}

absl::Status ListenerIndex::Refresh(const store::View& view, Topic* topic) {
  const std::string end = EndOfTopic(topic->key);
  const Topic::Versions before = topic->versions;
  const std::string md5_before(topic->Md5For({}));
  RETURN_IF_ERROR(topic->Read(view));
  const Topic::Versions& now = topic->versions;
  // A client may have read a value that existed only between two reads of the index. So the index
  // notifies listeners unless the only change was one write of the same content.
  if (now.created != 0 && now.created == before.created && now.timestamp <= before.timestamp + 1 &&
      now.newest_gray == before.newest_gray && now.grays == before.grays &&
      topic->Md5For({}) == md5_before) {
    return absl::OkStatus();
  }
  for (Listener* const listener : topic->listeners) {
    const absl::Status allowed = view.auth->CheckRead(listener->caller_, topic->key, end);
    if (!allowed.ok()) {
      listener->OnEnd(server::FromStore(allowed));
    } else {
      Tell(*topic, listener, &listener->entries_.at(topic));
    }
  }
  return absl::OkStatus();
}

void ListenerIndex::Tell(const Topic& topic, Listener* listener, Listener::Entry* entry) {
  const size_t hash = HashOf(topic.Md5For(listener->identity_.audience));
  if (std::exchange(entry->md5_hash, hash) == hash && listener->identity_.is_poll) return;
  if (entry->omits_namespace) listener->OnConfig({.key = topic.key, .omits_namespace = true});
  if (entry->names_namespace) listener->OnConfig({.key = topic.key});
}

void ListenerIndex::List(std::string_view topic, int entries_max,
                         datum::console::MemberWatchers* list) const {
  const auto found = topics_.find(topic);
  if (found == topics_.end()) return;
  Topic* const known = found->second.get();
  list->set_count(list->count() + static_cast<int64_t>(known->listeners.size()));
  for (const Listener* const listener : known->listeners) {
    if (list->watchers_size() >= entries_max) return;
    const std::string_view md5 = known->Md5For(listener->identity_.audience);
    const bool is_current = listener->entries_.at(known).md5_hash == HashOf(md5);
    datum::console::Watcher* const watcher = list->add_watchers();
    DescribeListener(listener->identity_, listener->caller_, watcher);
    watcher->mutable_range()->set_key(known->key);
    // Listeners hear of no write of the same content, so report the revision of the last read.
    watcher->set_sent_revision(is_current ? known->revision : 0);
    watcher->set_nacos_md5(std::string(is_current ? md5 : ""));
  }
}

}  // namespace nacos
