// SPDX-License-Identifier: Apache-2.0
//
// answer_file.h: keeps the response to a read in a temporary file, if it is too large for the
// memory.
//
// Only one answer at a time can be that large (answer_memory.h), so there is at most one file.
//
// Threads: one at a time. Errors: a failed read ends the process, because a part has been sent.

#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "base/file.h"
#include "rpc/handler.h"

namespace server {

struct AnswerFileOptions {
  // Up to this size, an answer stays in memory.
  uint64_t memory_bytes = UINT64_MAX;
  std::string directory;
  // False if the disk is getting full.
  std::function<bool()> has_room;
};

class AnswerFile final : public rpc::StoredPieces {
 public:
  // `options` must outlive the calls of MakeRoom.
  explicit AnswerFile(const AnswerFileOptions* options) : options_(*options) {}

  // The answer is about to grow to `answer_bytes`. Moves its finished pieces to the file if
  // necessary. Errors: kAnswerTooLarge if that does not help, or the disk has no room.
  absl::Status MakeRoom(uint64_t answer_bytes, std::vector<std::string>* pieces);

  size_t bytes() const override { return bytes_; }
  void Load(size_t number, std::string* piece) const override;

 private:
  struct Extent {
    uint64_t offset = 0;
    size_t bytes = 0;
  };

  absl::Status Store(size_t number, std::string* piece);

  const AnswerFileOptions& options_;
  std::unique_ptr<base::File> file_;
  // By the number of the piece.
  std::map<size_t, Extent> extents_;
  uint64_t bytes_ = 0;
  // Stays set after a sort, whose pieces begin again at 0 bytes.
  bool is_large_ = false;
};

}  // namespace server
