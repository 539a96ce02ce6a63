// SPDX-License-Identifier: Apache-2.0
//
// origin_bucket.h: the times, users and messages of the changes in a backup. etcd and its tools
// ignore this bucket.
//
//   datumOrigins   | main 8 | sub 4 |  ->  | time 8 | user length 4 | user | message |
//
// A record also holds for the later changes of its revision.
//
// Threads: one. Errors: those of the file's reads; DataLoss.

#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "store/bolt/bolt_reader.h"
#include "store/bolt/bolt_writer.h"
#include "store/format/datum.h"

namespace store {

inline constexpr char kOriginBucket[] = "datumOrigins";

// Empty if nothing is known.
std::string EncodeOrigin(const Origin& origin, std::string_view message = {});

class OriginWriter {
 public:
  // `tree` must outlive this.
  explicit OriginWriter(bolt::TreeWriter* tree) : tree_(*tree) {}

  // Keeps the first known origin of each revision. Revisions must ascend. False if the tree takes
  // no more.
  bool Add(Revision revision, std::string_view encoded);

 private:
  bolt::TreeWriter& tree_;
  int64_t last_revision_ = 0;
};

class OriginReader {
 public:
  // Its texts point into the file.
  struct Record {
    Revision from;
    Origin origin;
    std::string_view message;
  };

  // `file` must outlive this.
  explicit OriginReader(const bolt::FileReader* file) : file_(*file) {}

  // An empty record if the file has none for the change. Revisions must ascend.
  absl::StatusOr<Record> Of(Revision change);

 private:
  absl::Status ReadAhead();

  const bolt::FileReader& file_;
  std::deque<Record> ahead_;
  // The key behind ahead_. Nothing at the end of the bucket.
  std::optional<std::string_view> next_key_ = "";
};

}  // namespace store
