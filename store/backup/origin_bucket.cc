// SPDX-License-Identifier: Apache-2.0

#include "store/backup/origin_bucket.h"

#include <utility>

#include "base/status.h"

namespace store {
namespace {

constexpr size_t kHeadBytes = 12;
constexpr size_t kRecordsAhead = 4096;

absl::StatusOr<OriginReader::Record> Decode(std::string_view key, std::string_view value) {
  if (key.size() == kRevisionBytes && value.size() >= kHeadBytes) {
    const size_t user_bytes = DecodeFixed32(value.data() + 8);
    const std::string_view texts = value.substr(kHeadBytes);
    if (user_bytes <= kUserBytesMax && user_bytes <= texts.size() &&
        texts.size() - user_bytes <= kStoredMessageBytesMax) {
      const auto time_ms = static_cast<int64_t>(DecodeFixed64(value.data()));
      return OriginReader::Record{DecodeRevision(key.data()),
                                  {time_ms, texts.substr(0, user_bytes)},
                                  texts.substr(user_bytes)};
    }
  }
  return absl::DataLossError("the snapshot has an origin that cannot be read");
}

}  // namespace

std::string EncodeOrigin(const Origin& origin, std::string_view message) {
  std::string bytes;
  if (origin.time_ms == 0 && origin.user.empty() && message.empty()) return bytes;
  AppendFixed64(&bytes, static_cast<uint64_t>(origin.time_ms));
  AppendFixed32(&bytes, static_cast<uint32_t>(origin.user.size()));
  bytes.append(origin.user).append(message);
  return bytes;
}

bool OriginWriter::Add(Revision revision, std::string_view encoded) {
  if (encoded.empty() || std::exchange(last_revision_, revision.main) == revision.main) return true;
  return tree_.Add(RevisionKey(revision), encoded.size(), encoded);
}

absl::StatusOr<OriginReader::Record> OriginReader::Of(Revision change) {
  for (;; ahead_.pop_front()) {
    if (ahead_.empty() && next_key_.has_value()) RETURN_IF_ERROR(ReadAhead());
    if (ahead_.empty() || ahead_.front().from > change) return Record();
    if (ahead_.front().from.main == change.main) return ahead_.front();
  }
}

absl::Status OriginReader::ReadAhead() {
  const auto take = [&](std::string_view key, std::string_view value) {
    if (ahead_.size() == kRecordsAhead) {
      next_key_ = key;
      return absl::CancelledError();
    }
    ASSIGN_OR_RETURN(ahead_.emplace_back(), Decode(key, value));
    return absl::OkStatus();
  };
  const absl::Status read =
      file_.ForEachFrom(kOriginBucket, *std::exchange(next_key_, std::nullopt), take);
  return absl::IsCancelled(read) ? absl::OkStatus() : read;
}

}  // namespace store
