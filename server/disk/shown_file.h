// SPDX-License-Identifier: Apache-2.0
//
// shown_file.h: the file log/shown, which has the ShownMark of raft/node/ports.h.
//
// The file is mapped into memory, so raising the mark costs no system call. The kernel writes the
// page to the disk within about half a minute.
//
// Threads: one.

#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "raft/node/ports.h"

namespace server {

class ShownFile final : public raft::ShownMark {
 public:
  // Creates the file if it is missing. A damaged file has no mark. Errors: those of the disk.
  static absl::StatusOr<std::unique_ptr<ShownFile>> Open(const std::string& path);
  ~ShownFile() override;
  ShownFile(const ShownFile&) = delete;
  ShownFile& operator=(const ShownFile&) = delete;

  raft::LogPosition position() const { return position_; }
  void Raise(raft::LogPosition position) override;

 private:
  // Two slots take turns, so a process that is killed while it writes one leaves the other.
  struct Slot {
    uint64_t term;
    uint64_t index;
    uint64_t checksum;
  };
  static constexpr size_t kBytes = 2 * sizeof(Slot);

  explicit ShownFile(Slot* slots);
  static uint64_t ChecksumOf(const Slot& slot);

  Slot* const slots_;
  int newest_ = 0;
  raft::LogPosition position_;
};

}  // namespace server
