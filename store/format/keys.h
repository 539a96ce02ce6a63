// SPDX-License-Identifier: Apache-2.0
//
// keys.h: revisions, and the encoding of the keys in each column family:
//
//   datum, deleted, presence   user key
//   revision, kept,
//   value, replaced            | main revision, 8 bytes big endian | sub, 4 bytes big endian |
//   lease                      | lease id, 8 bytes big endian |
//   lease_key                  | lease id, 8 bytes big endian | user key |
//   applied                    a name, see applied_record.h
//
// Numbers are big endian, so that the byte order of keys is their numeric order.

#pragma once

#include <compare>
#include <cstdint>
#include <cstring>
#include <ostream>
#include <string>
#include <string_view>

namespace store {

// The position of a change: the revision of the write, and the number of the change within it.
struct Revision {
  int64_t main = 0;
  int32_t sub = 0;

  friend auto operator<=>(const Revision&, const Revision&) = default;
};

std::ostream& operator<<(std::ostream& out, const Revision& revision);

// The revision of an empty store, as in etcd.
inline constexpr int64_t kEmptyStoreRevision = 1;
// The compact revision of a store that was never compacted, as in etcd.
inline constexpr int64_t kNeverCompacted = -1;

inline constexpr size_t kRevisionBytes = 12;
inline constexpr size_t kLeaseBytes = 8;

// Appends a number with a fixed size of 4 or 8 bytes, big endian.
void AppendFixed32(std::string* out, uint32_t number);
void AppendFixed64(std::string* out, uint64_t number);

inline void EncodeFixed32(char* out, uint32_t number) {
  const uint32_t big_endian = __builtin_bswap32(number);
  std::memcpy(out, &big_endian, sizeof big_endian);
}

inline void EncodeFixed64(char* out, uint64_t number) {
  const uint64_t big_endian = __builtin_bswap64(number);
  std::memcpy(out, &big_endian, sizeof big_endian);
}

inline uint32_t DecodeFixed32(const char* bytes) {
  uint32_t big_endian;
  std::memcpy(&big_endian, bytes, sizeof big_endian);
  return __builtin_bswap32(big_endian);
}

inline uint64_t DecodeFixed64(const char* bytes) {
  uint64_t big_endian;
  std::memcpy(&big_endian, bytes, sizeof big_endian);
  return __builtin_bswap64(big_endian);
}

std::string RevisionKey(Revision revision);
void EncodeRevision(char* out, Revision revision);
// Requires: at least kRevisionBytes at `bytes`.
Revision DecodeRevision(const char* bytes);

std::string LeaseKey(int64_t lease);
std::string LeaseUserKey(int64_t lease, std::string_view user_key);
// Requires: at least kLeaseBytes at `bytes`.
int64_t DecodeLease(const char* bytes);

// The keys from `begin` up to but not including `end`. An empty `end` means no upper bound. The
// views point into the request.
struct KeyRange {
  std::string_view begin;
  std::string_view end;
  // True if the range is only the key `begin`.
  bool single = false;

  bool empty() const { return !single && !end.empty() && end <= begin; }
  bool Contains(std::string_view key) const {
    return single ? key == begin : key >= begin && (end.empty() || key < end);
  }
};

// The first key above all that begin with `prefix`. Empty if there is none.
std::string EndOfPrefix(std::string_view prefix);

// Converts a request's key and range_end. Without range_end the range is one key. A range_end of
// one zero byte means all keys from `key` on.
KeyRange KeyRangeOf(std::string_view key, std::string_view range_end);

}  // namespace store
