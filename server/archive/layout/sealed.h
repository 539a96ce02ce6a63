// SPDX-License-Identifier: Apache-2.0
//
// sealed.h: a record with its version and its hash, as it begins an object of an archive.
//
//   | "datum-archive 1\n" | length 4 | protobuf | SHA-256 of all that 32 |
//
// Threads: any.

#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/archive_records.pb.h"
#include "server/archive/objects/object_store.h"

namespace server::archive {

using datum::archive::Link;
using datum::archive::Manifest;
using datum::archive::Point;

inline constexpr size_t kSealedBytesMax = 64 << 10;

std::string Seal(const google::protobuf::MessageLite& record);

// Removes the record from the front of `bytes`, and returns its hash.
// Errors: Damaged; base::NewerDataError.
absl::StatusOr<std::string> Unseal(const std::string& name, std::string_view* bytes,
                                   google::protobuf::MessageLite* record);

// DataLoss for the object `name`.
absl::Status Damaged(const std::string& name, const std::string& how);

// Puts the object's name in front of a DataLoss or Unauthenticated error.
absl::Status WithObjectName(const std::string& name, const absl::Status& status);

// True if the error is that of one object, so that others may still be read. A store denies the
// read of an object in cold storage.
inline bool IsFaultOfObject(const absl::Status& status) {
  return absl::IsDataLoss(status) || absl::IsUnauthenticated(status) ||
         absl::IsPermissionDenied(status) || absl::IsNotFound(status);
}

// Errors: those of the store.
absl::StatusOr<std::string> ReadObject(ObjectStore* store, const std::string& name,
                                       uint64_t bytes_max);

// "2026-03-01T12:00:00.250Z", and "revision 7 (2026-03-01T12:00:00.250Z)".
std::string TimeText(int64_t time_ms);
std::string MomentText(const Point& point);

}  // namespace server::archive
