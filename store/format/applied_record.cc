// SPDX-License-Identifier: Apache-2.0

#include "store/format/applied_record.h"

#include "absl/status/status.h"
#include "base/version.h"

namespace store {
namespace {

constexpr size_t kOldBytes = 9 * 8;
constexpr size_t kBytes = 11 * 8;
constexpr size_t kBytesWithRetained = 12 * 8;
constexpr size_t kBytesWithPolicies = 13 * 8;

}  // namespace

std::string EncodeAppliedRecord(const AppliedRecord& record) {
  std::string bytes;
  bytes.reserve(kBytes);
  AppendFixed64(&bytes, record.applied.index.value());
  AppendFixed64(&bytes, record.applied.term.value());
  AppendFixed64(&bytes, static_cast<uint64_t>(record.revision));
  AppendFixed64(&bytes, static_cast<uint64_t>(record.compact_revision));
  AppendFixed64(&bytes, static_cast<uint64_t>(record.compacted_at));
  AppendFixed64(&bytes, static_cast<uint64_t>(record.live_bytes));
  AppendFixed64(&bytes, record.state_hash);
  AppendFixed64(&bytes, record.digest.index.value());
  AppendFixed64(&bytes, record.digest.hash);
  AppendFixed64(&bytes, static_cast<uint64_t>(record.written_bytes));
  AppendFixed64(&bytes, static_cast<uint64_t>(record.size_offset));
  if (record.retained_bytes != 0 || record.policy_bytes != 0) {
    AppendFixed64(&bytes, static_cast<uint64_t>(record.retained_bytes));
  }
  if (record.policy_bytes != 0) AppendFixed64(&bytes, static_cast<uint64_t>(record.policy_bytes));
  return bytes;
}

absl::StatusOr<AppliedRecord> DecodeAppliedRecord(std::string_view bytes) {
  if (bytes.size() > kBytesWithPolicies) {
    return base::NewerDataError("the applied record has unknown fields");
  }
  AppliedRecord record;
  if (bytes.size() == kBytesWithPolicies) {
    record.policy_bytes = static_cast<int64_t>(DecodeFixed64(bytes.data() + kBytesWithRetained));
    bytes = bytes.substr(0, kBytesWithRetained);
  }
  if (bytes.size() == kBytesWithRetained) {
    record.retained_bytes = static_cast<int64_t>(DecodeFixed64(bytes.data() + kBytes));
    bytes = bytes.substr(0, kBytes);
  }
  if (bytes.size() != kBytes && bytes.size() != kOldBytes) {
    return absl::DataLossError("the applied record has a wrong length");
  }
  const char* at = bytes.data();
  record.applied.index = raft::Index(DecodeFixed64(at));
  record.applied.term = raft::Term(DecodeFixed64(at + 8));
  record.revision = static_cast<int64_t>(DecodeFixed64(at + 16));
  record.compact_revision = static_cast<int64_t>(DecodeFixed64(at + 24));
  record.compacted_at = static_cast<int64_t>(DecodeFixed64(at + 32));
  record.live_bytes = static_cast<int64_t>(DecodeFixed64(at + 40));
  record.state_hash = DecodeFixed64(at + 48);
  record.digest.index = raft::Index(DecodeFixed64(at + 56));
  record.digest.hash = DecodeFixed64(at + 64);
  // Records of the first version have no written_bytes. Use the size of the live datums instead.
  record.written_bytes =
      bytes.size() == kBytes ? static_cast<int64_t>(DecodeFixed64(at + 72)) : record.live_bytes;
  if (bytes.size() == kBytes) record.size_offset = static_cast<int64_t>(DecodeFixed64(at + 80));
  return record;
}

}  // namespace store
