// SPDX-License-Identifier: Apache-2.0
//
// configs.h: reads, publishes and removes one configuration, for HTTP and gRPC alike. Each is
// linearizable, except that a publish among many others may keep an older appName or config_tags.
//
// Threads: any. `done` runs once, on any thread.

#pragma once

#include <functional>
#include <string>

#include "common/nacos/layout.h"
#include "proto/etcd/rpc.pb.h"
#include "server/features/nacos/client.h"
#include "server/features/nacos/config_cache.h"

namespace nacos {

using StatusDone = std::function<void(const absl::Status& status)>;

// Limits the attempts of a compare-and-set. An attempt fails only if another writer has succeeded.
inline constexpr int kAttemptsMax = 20;

// Adds a compare of the key's mod_revision. With 0, the key must not exist.
void RequireRevision(const std::string& key, int64_t revision, etcdserverpb::TxnRequest* txn);

struct Publication {
  // `field` returns a parameter by Nacos's name for it.
  static Publication Of(ConfigId id, std::string content, std::string cas_md5,
                        const std::function<std::string(const char* name)>& field);

  ConfigId id;
  std::string content;
  // If not empty, the release must have this md5, or not exist.
  std::string cas_md5;
  Meta meta;
  // Either field makes this a gray release, which only some clients get.
  std::string beta_ips;
  std::string tag;
  // The request has the parameter, so an empty value clears the stored value.
  bool names_application = false;
  bool names_tags = false;
};

// Refuses a custom gray rule. Ignoring it would change the formal release for all clients.
// Errors: Unimplemented.
absl::Status CheckNoGrayRule(const std::function<std::string(const char* name)>& field);

void ReadConfig(const Client& client, const ConfigId& id, Client::Done<StoredRef> done);
// Errors: InvalidArgument; Aborted if `cas_md5` does not match.
void Publish(const Client& client, Publication publication, StatusDone done);
// With an empty `suffix`, also removes the companions. `done` learns whether anything was there.
void Remove(const Client& client, const ConfigId& id, const std::string& suffix,
            Client::Done<bool> done);

}  // namespace nacos
