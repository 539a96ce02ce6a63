// SPDX-License-Identifier: Apache-2.0
//
// range_pages.h: reads a range page by page, all at one revision.
//
// All pages use one view. So no key is missing or repeated, however long the read takes, and
// compactions do not affect it. Only one page is in memory.
// Threads: one at a time; any.
// Errors:  those of KvMachine::Range.

#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/etcd/rpc.pb.h"
#include "store/kv/view.h"
#include "store/versions/key_space.h"

namespace store {

class RangePages {
 public:
  // Requires: the request's revision was checked against the view; no filters; sorted by ascending
  // keys or not at all.
  RangePages(std::shared_ptr<const View> view, etcdserverpb::RangeRequest request);

  // Reads the next datums: up to `keys_max`, up to about `bytes_max`, and at least one if there is
  // one. Returns false for the last page, which also has the count and `more`.
  absl::StatusOr<bool> Next(int64_t keys_max, uint64_t bytes_max,
                            etcdserverpb::RangeResponse* page);

  // The store's revision, for the header.
  int64_t revision() const;
  const std::shared_ptr<const View>& view() const { return view_; }

 private:
  const std::shared_ptr<const View> view_;
  const etcdserverpb::RangeRequest request_;
  const KeySpace keys_;
  const int64_t at_;
  // The first key of the next page.
  std::string next_key_;
  int64_t sent_ = 0;
};

}  // namespace store
