// SPDX-License-Identifier: Apache-2.0
//
// reads.h: the reads of the service Configuration (proto/configuration.proto). Each reads one view,
// checks the caller's rights there, and does a bounded amount of work. None fills the header.
//
// Threads: any.
// Errors:  those of AuthView::CheckRead, of moment.h and of the engine's reads; InvalidArgument for
//          a page that no response has named.

#pragma once

#include <cstddef>
#include <cstdint>

#include "absl/status/status.h"
#include "proto/configuration.pb.h"
#include "store/kv/view.h"

namespace store {

// A page ends when it has this size. With one more value, it stays below the 4 MiB that gRPC's
// clients accept by default.
inline constexpr size_t kPageBytes = 1 << 20;

// The size of a page whose request has this limit.
inline size_t PageSize(int32_t limit, int32_t usual, int32_t most) {
  return static_cast<size_t>(limit <= 0 ? usual : limit < most ? limit : most);
}

inline absl::Status BadPage() {
  return absl::InvalidArgumentError("datum: `page` is not the `next` of an earlier response");
}

// The work of one call of ReadHistory. Only tests change it.
struct HistoryWork {
  // Keys of the range, and their changes.
  int64_t by_key = 100'000;
  // Changes of any key.
  int64_t by_revision = 50'000;
};

absl::Status ReadHistory(const View& view, const Caller& caller,
                         const datum::config::HistoryRequest& request,
                         datum::config::HistoryResponse* response, const HistoryWork& work = {});
absl::Status ReadMoment(const View& view, const Caller& caller,
                        const datum::config::ReadRequest& request,
                        datum::config::ReadResponse* response);
// Requires: the text is not empty.
absl::Status Search(const View& view, const Caller& caller,
                    const datum::config::SearchRequest& request,
                    datum::config::SearchResponse* response);

}  // namespace store
