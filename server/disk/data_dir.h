// SPDX-License-Identifier: Apache-2.0
//
// data_dir.h: creates, checks and locks the data directory of this member.
//
//   <dir>/format-N     states the format (directory_format.h)
//   <dir>/lock         locked by the process that serves
//   <dir>/meta         the promises of the member (RocksDB)
//   <dir>/meta-copy    the same records in one file
//   <dir>/log          the segments of the Raft log
//   <dir>/state-N      the state (RocksDB)
//   <dir>/leases       how long ago leases were last renewed (server/leases/lease_file.h)
//   <dir>/incoming     a snapshot that another member is sending
//   <dir>/restoring    the work of a restore; <dir>/next: its result (directory_swap.h)
//   <dir>/set-aside-N  damaged files that were replaced. Datum never reads them
//
// Errors: FailedPrecondition, PermissionDenied, Unavailable (locked), ResourceExhausted (disk full)
//         or Internal. The text names the directory.

#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/version.h"

namespace server {

// A new member writes two log segments and creates two databases.
inline constexpr uint64_t kFreeBytesForANewMember = 192 << 20;

// False also if this process may not look into a directory on the path.
bool Exists(const std::string& path);

class DataDir {
 public:
  // Creates the directory and its parents if they are missing.
  static absl::Status Make(const std::string& path);
  // Does the same, and locks the directory until this object is
  // destroyed. If the process crashes, the kernel releases the lock.
  static absl::StatusOr<std::unique_ptr<DataDir>> Open(const std::string& path);
  ~DataDir();
  DataDir(const DataDir&) = delete;
  DataDir& operator=(const DataDir&) = delete;

  // True if another process has opened it. This changes no file.
  static bool IsInUse(const std::string& path);

  // 16 random bytes that identify a data directory.
  static std::string NewUuid();

  const std::string& path() const { return path_; }
  // The directory may have data of this format. It is never below the format of the state, or of an
  // entry in the log. Threads: any.
  base::Format format() const { return format_; }
  // Must be called before data of `format` is written. Durable when it returns. Threads: any.
  // Errors: also base::NewerDataError.
  absl::Status RaiseFormat(base::Format format);

  std::string meta() const { return path_ + "/meta"; }
  std::string log() const { return path_ + "/log"; }
  std::string state(uint64_t number) const;
  // The directory for snapshots from other members.
  std::string incoming() const { return path_ + "/incoming"; }

  // The numbers of all existing states, ascending.
  std::vector<uint64_t> StateNumbers() const;

  // A path in this directory that does not exist yet, for SetAside.
  std::string NextSetAside() const;
  // Moves the named files and directories to `aside`, durably. Ignores names that do not exist.
  absl::Status SetAside(const std::vector<std::string>& names, const std::string& aside) const;

  // Removes all states except state-`number`.
  void RemoveOtherStates(uint64_t number) const;
  // Removes a directory with its contents. Errors are only logged.
  static void RemoveAll(const std::string& directory);

 private:
  DataDir(std::string path, int lock_fd) : path_(std::move(path)), lock_fd_(lock_fd) {}

  const std::string path_;
  const int lock_fd_;
  std::mutex format_mutex_;
  std::atomic<base::Format> format_{0};
};

}  // namespace server
