// SPDX-License-Identifier: Apache-2.0
//
// open_store.h: turns the URL of an archive into its ObjectStore.
//
// Threads: any.

#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "server/archive/objects/object_store.h"

namespace server::archive {

struct StoreOptions {
  // file:///PATH, or s3://BUCKET/PREFIX with the optional parameters `endpoint`, `region` and
  // `addressing_style`.
  std::string url;
  // Credentials may come from the metadata service of the instance.
  bool instance_credentials = false;
  // --min-free-bytes. A folder leaves the same reserve on its disk as --backup-dir does.
  uint64_t min_free_bytes = 0;
};

// Reads AWS's variables and profile, but uses neither the folder nor the network.
// Errors: InvalidArgument, also for a URL with a secret.
absl::StatusOr<std::unique_ptr<ObjectStore>> OpenStore(const StoreOptions& options);

}  // namespace server::archive
