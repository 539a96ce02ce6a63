// SPDX-License-Identifier: Apache-2.0
//
// entries.h: the body of a log object.
//
//   | run id 8 | index of the last entry 8 | and for each entry: | term 8 | kind 1 | length 4 |
//   command |
//
// The first two repeat the header, which the encryption does not cover.
//
// Threads: any.

#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/age/keys.h"
#include "raft/core/types.h"
#include "server/archive/layout/sealed.h"

namespace server::archive {

// A body ends with the entry that reaches this size.
inline constexpr size_t kBodyBytes = 4 << 20;
inline constexpr size_t kEntryHeaderBytes = 13;

// Appends the body to `object`. Leaves out the key that signs tokens, with which a reader of the
// archive could log in to the cluster.
absl::Status EncodeEntries(const Link& link, std::span<const raft::EntryRef> entries,
                           const std::vector<age::Recipient>& recipients, std::string* object);

// Errors: DataLoss; Unauthenticated; base::NewerDataError.
absl::StatusOr<std::vector<raft::EntryRef>> DecodeEntries(
    const Link& link, std::string_view body, const std::vector<age::Identity>& identities);

}  // namespace server::archive
