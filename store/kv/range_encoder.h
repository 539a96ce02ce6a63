// SPDX-License-Identifier: Apache-2.0
//
// range_encoder.h: encodes the response of a Range while reading, in pieces of bounded size. So the
// response is in memory only once, and not also as objects and as one string.
//
// Threads: those of the KeySpace.

#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "proto/etcd/rpc.pb.h"
#include "store/kv/answer_budget.h"
#include "store/versions/key_space.h"

namespace store {

// The bytes of one message, to be concatenated.
using Pieces = std::vector<std::string>;

// Up to this size, `grows` is not called.
inline constexpr uint64_t kSmallAnswerBytes = 4 << 10;

// The memory that a write with values in its answer claims before it is proposed. Thousands of such
// writes can be applied at once, so a small claim would not limit their memory.
inline constexpr uint64_t kWriteAnswerBytes = 64 << 10;

// Like ReadRange (range.h), but includes the header. Returns false if `grows` returned false.
// `pieces` must then not be used. `grows` may take the bytes out of pieces that are larger than
// kSmallAnswerBytes. The size of the response is added to `bytes`, unless that is null.
absl::StatusOr<bool> EncodeRange(const KeySpace& keys, const etcdserverpb::RangeRequest& request,
                                 const etcdserverpb::ResponseHeader& header, Grows grows,
                                 AnswerBudget* budget, Pieces* pieces, uint64_t* bytes = nullptr);

}  // namespace store
