// SPDX-License-Identifier: Apache-2.0
//
// object_store.h: a folder or a prefix in an S3 bucket, as a set of objects that never change.
//
// A name consists of lower-case letters, digits, '-' and '.', with '/' between its parts.
//
// Threads: any, several at a time. Each call ends in bounded time, also if a disk or server hangs.
// Errors:  NotFound only for a missing object; Unavailable if a later call may work;
//          PermissionDenied, ResourceExhausted, FailedPrecondition; Cancelled after Cancel. The
//          text names the object and the cause, and has no secret.

#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/bytes_sink.h"
#include "base/time.h"

namespace server::archive {

struct ListedObject {
  std::string name;
  uint64_t bytes = 0;
};

// Writes a large object with bounded memory. The destructor abandons an incomplete one.
// The store must outlive it. Threads: one at a time.
class Upload {
 public:
  virtual ~Upload() = default;

  virtual absl::Status Add(std::string_view bytes) = 0;
  // The object appears, whole and durable.
  virtual absl::Status Complete() = 0;
};

class ObjectStore {
 public:
  virtual ~ObjectStore() = default;

  // Writes an object atomically and durably. Of several calls with one name, one succeeds.
  // Errors: AlreadyExists, also if the object is from a lost attempt of this call. After any other
  //         error, the object may exist.
  virtual absl::Status Create(const std::string& name, std::string bytes) = 0;

  // Requires: nobody else uses `name`. The object will have about `expected_bytes`.
  virtual absl::StatusOr<std::unique_ptr<Upload>> BeginUpload(const std::string& name,
                                                              uint64_t expected_bytes) = 0;

  // Passes the object, or its first `bytes_max`, to `sink` on this thread. Each byte comes once,
  // also if a connection is cut. Errors: also the first one of `sink`.
  virtual absl::Status Read(const std::string& name, uint64_t bytes_max,
                            const base::BytesSink& sink) = 0;

  // The first `count_max` objects below `folder`, at any depth, whose names sort after `after`.
  // `folder` ends with '/'. Fewer objects mean that there are no more.
  virtual absl::StatusOr<std::vector<ListedObject>> List(const std::string& folder,
                                                         const std::string& after,
                                                         size_t count_max) = 0;

  // A missing object is no error.
  virtual absl::Status Delete(std::span<const std::string> names) = 0;

  // Frees what killed writers have left, and nobody has written to for `idle`.
  virtual absl::Status DeleteUnfinished(base::Duration idle) = 0;

  // A number that is equal on all hosts, and differs for a copy of the objects. It changes when a
  // share is mounted or unmounted. 0 for a folder that does not exist.
  virtual absl::StatusOr<uint64_t> LocationId() = 0;

  // Ends all calls within a moment, and refuses later ones.
  virtual void Cancel() = 0;
};

// Tells the names of objects from those of other people's files. No part of a name is empty or
// begins with '.', so a name cannot leave the archive.
bool IsObjectName(std::string_view name);

// What follows `prefix` in `key`, if that is the name of an object.
std::optional<std::string> NameBelow(std::string_view prefix, std::string_view key);

// Errors: InvalidArgument.
absl::Status CheckObjectName(const std::string& name);
// The empty folder is the whole archive.
absl::Status CheckFolderName(const std::string& folder);

// Passes `names` to `remove` in batches, and returns the first error. One locked object must not
// prevent the other deletions. But an outage ends the loop, because each batch would time out.
absl::Status DeleteInBatches(std::span<const std::string> names, size_t batch_size,
                             absl::FunctionRef<absl::Status(std::span<const std::string>)> remove);

}  // namespace server::archive
