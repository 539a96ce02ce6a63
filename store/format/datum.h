// SPDX-License-Identifier: Apache-2.0
//
// datum.h: the encoding of a datum (a key's value with its revisions) and of a change.
//
//   datum    | create 8 | mod main 8 | mod sub 4 | links 1 | timestamp 7 | lease 8 |
//            | a revision of 12 bytes for each link | time 6 | user length 2 | user | value ... |
//            (time to user are only there if the highest bit of "links" is set)
//            (if its second highest bit is set, the value's size 4 and perhaps its
//            checksum 4 replace the value)
//   change   | kind 1 | written 8 | previous main 8 | previous sub 4 | key length 4 |
//            | time 6 | user length 2 | message length 2 | user | message | key | datum |
//            (time to message are only there if bit 2 of "kind" is set)
//            (a delete ends after the key; the first version of this format had no "written")
//
// Numbers are big endian. The encoded change of a put ends with the encoded datum, so one encoding
// is used in the families `datum`, `revision` and `kept`. Decoding does not copy: the result points
// into the decoded bytes. Errors: DataLoss for invalid bytes.

#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "store/format/keys.h"

namespace store {

// The version of a datum: 1 when it is created, +1 for each put. Never a clock time.
using Timestamp = int64_t;

// When and by whom a value was written. Older versions of this format did not store it.
struct Origin {
  // In milliseconds since 1970. 0: not known.
  int64_t time_ms = 0;
  // Empty: a client without a name.
  std::string_view user;
};
inline constexpr size_t kUserBytesMax = UINT16_MAX;

// The value of a key since `mod_revision`.
struct Datum {
  int64_t create_revision = 0;
  Revision mod_revision;
  Timestamp timestamp = 0;
  // 0: no lease.
  int64_t lease = 0;
  std::string_view value;
  // Encoded revisions of much older versions, so that an old version is found in few steps. Link i
  // is the last version before this one whose timestamp was a multiple of 16^(i+1).
  std::string_view links;
  Origin origin;
  // If not 0: the value has this size, and is stored apart, in the family `value` under
  // `mod_revision`. Decoding leaves `value` empty then (store/versions/values.h).
  uint32_t apart_bytes = 0;
  // The CRC-32C of that value. Datums from before format 6 have none.
  std::optional<uint32_t> apart_checksum;

  size_t value_bytes() const { return apart_bytes != 0 ? apart_bytes : value.size(); }
};

inline constexpr size_t kLinksMax = 4;

// Requires: the user has at most kUserBytesMax bytes. The same for EncodeDatum.
size_t EncodedDatumBytes(const Datum& datum);
// Parts of an encoded datum.
Revision RevisionOf(std::string_view datum);
Timestamp TimestampOf(std::string_view datum);
// The links of the version that replaces `replaced`.
std::string LinksAfter(const Datum& replaced);
// Returns the oldest linked version that is newer than `at`. Main 0 if there is none.
Revision LinkAfter(const Datum& datum, int64_t at);
// Requires: EncodedDatumBytes(datum) bytes at `out`.
void EncodeDatum(char* out, const Datum& datum);
absl::StatusOr<Datum> DecodeDatum(std::string_view bytes);
// The same without a copy of the result, which costs as much as the decoding.
absl::Status DecodeDatum(std::string_view bytes, Datum* decoded);

enum class ChangeKind : uint8_t { kPut = 0, kDelete = 1 };

// The value of Change::written if the change does not have it.
inline constexpr int64_t kWrittenUnknown = -1;

// One change of one key.
struct Change {
  ChangeKind kind = ChangeKind::kPut;
  // The size of all changes before this one, since the store was empty.
  int64_t written = kWrittenUnknown;
  // The previous change of the same key. Main 0 if there is none after the last compaction. If this
  // is a put with timestamp 1, the previous change is a delete, otherwise it is a put.
  Revision previous;
  std::string_view key;
  // The new datum. Only for a put.
  Datum datum;
  // From format 4 on, the first change of a revision has these two for the whole revision. A put
  // has the origin in its datum instead.
  Origin delete_origin;
  std::string_view message;

  const Origin& origin() const { return kind == ChangeKind::kPut ? datum.origin : delete_origin; }
  // True if this change creates the key: the key did not exist directly before the change.
  bool creates() const { return kind == ChangeKind::kPut && datum.timestamp == 1; }
};

inline constexpr size_t kMessageBytesMax = 1024;
// With a review (review_note.h).
inline constexpr size_t kStoredMessageBytesMax = 8192;

// Requires: the message has at most kStoredMessageBytesMax bytes. The same for EncodeChange.
size_t EncodedChangeBytes(const Change& change);
// What the change adds to `written`.
inline size_t WrittenBytes(const Change& change, size_t encoded_bytes) {
  return encoded_bytes + change.datum.apart_bytes;
}
// Requires: EncodedChangeBytes(change) bytes at `out`.
void EncodeChange(char* out, const Change& change);
absl::StatusOr<Change> DecodeChange(std::string_view bytes);
// The encoded datum within an encoded put.
// Requires: `change` is a put that was decoded from, or encoded into, `bytes`.
std::string_view DatumBytesOf(const Change& change, std::string_view bytes);

}  // namespace store
