// SPDX-License-Identifier: Apache-2.0

#include "store/format/datum.h"

#include <algorithm>
#include <cstring>

#include "absl/status/status.h"

namespace store {
namespace {

constexpr size_t kWrittenBytes = 8;
constexpr size_t kOldHeadBytes = 1 + kRevisionBytes + 4;
constexpr size_t kHeadBytes = kOldHeadBytes + kWrittenBytes;
// A bit in the byte `kind`: the change has the field `written`.
constexpr uint8_t kHasWritten = 2;
// Another one: the change has a note, which is an origin and a message.
constexpr uint8_t kHasNote = 4;
constexpr uint8_t kKindsEnd = 8;
constexpr size_t kNoteHeadBytes = 10;

constexpr size_t kDatumHeadBytes = 36;
// The position of the byte that has the number of links.
constexpr size_t kLinkCountAt = 20;
// A bit in that byte: the datum has an origin.
constexpr uint8_t kHasOrigin = 0x80;
// Another one: the value is stored apart.
constexpr uint8_t kIsApart = 0x40;
constexpr size_t kApartBytes = 4;
constexpr size_t kCheckedApartBytes = 8;
constexpr int kTimestampBits = 56;
constexpr uint64_t kTimestampMask = (uint64_t{1} << kTimestampBits) - 1;
// The time and the length of the user's name share one number.
constexpr size_t kOriginHeadBytes = 8;
constexpr int kUserLengthBits = 16;
// The timestamps of link i are multiples of kLinkSpan^(i+1).
constexpr int64_t kLinkSpan = 16;

bool IsKnown(const Origin& origin) { return origin.time_ms != 0 || !origin.user.empty(); }

size_t UserBytesIn(const char* origin) {
  return DecodeFixed64(origin) & ((uint64_t{1} << kUserLengthBits) - 1);
}

// 0 if the change has no note.
size_t NoteBytes(const Change& change) {
  if (!IsKnown(change.delete_origin) && change.message.empty()) return 0;
  return kNoteHeadBytes + change.delete_origin.user.size() + change.message.size();
}

// Returns the end of the note.
char* EncodeNote(char* out, const Change& change) {
  const auto [time_ms, user] = change.delete_origin;
  EncodeFixed64(out, static_cast<uint64_t>(time_ms) << kUserLengthBits | user.size());
  out += kOriginHeadBytes;
  *out++ = static_cast<char>(change.message.size() >> 8);
  *out++ = static_cast<char>(change.message.size());
  return std::ranges::copy(change.message, std::ranges::copy(user, out).out).out;
}

// Removes the note from the front of `bytes`. False if it is cut.
bool TakeNote(std::string_view* bytes, Change* change) {
  if (bytes->size() < kNoteHeadBytes) return false;
  const size_t user_bytes = UserBytesIn(bytes->data());
  const size_t message_bytes = DecodeFixed32(bytes->data() + kNoteHeadBytes - 4) & UINT16_MAX;
  if (bytes->size() < kNoteHeadBytes + user_bytes + message_bytes) return false;
  change->delete_origin = {static_cast<int64_t>(DecodeFixed64(bytes->data()) >> kUserLengthBits),
                           bytes->substr(kNoteHeadBytes, user_bytes)};
  change->message = bytes->substr(kNoteHeadBytes + user_bytes, message_bytes);
  bytes->remove_prefix(kNoteHeadBytes + user_bytes + message_bytes);
  return true;
}

}  // namespace

size_t EncodedDatumBytes(const Datum& datum) {
  const size_t origin = IsKnown(datum.origin) ? kOriginHeadBytes + datum.origin.user.size() : 0;
  const size_t apart = datum.apart_checksum.has_value() ? kCheckedApartBytes : kApartBytes;
  const size_t value = datum.apart_bytes != 0 ? apart : datum.value.size();
  return kDatumHeadBytes + datum.links.size() + origin + value;
}

Revision RevisionOf(std::string_view datum) { return DecodeRevision(datum.data() + 8); }

Timestamp TimestampOf(std::string_view datum) {
  return static_cast<Timestamp>(DecodeFixed64(datum.data() + kLinkCountAt) & kTimestampMask);
}

std::string LinksAfter(const Datum& replaced) {
  std::string links(replaced.links);
  int64_t span = kLinkSpan;
  for (size_t i = 0; i < kLinksMax && replaced.timestamp % span == 0; ++i, span *= kLinkSpan) {
    const size_t at = i * kRevisionBytes;
    if (links.size() < at) break;
    if (links.size() == at) links.resize(at + kRevisionBytes);
    EncodeRevision(links.data() + at, replaced.mod_revision);
  }
  return links;
}

Revision LinkAfter(const Datum& datum, int64_t at) {
  for (size_t end = datum.links.size(); end > 0; end -= kRevisionBytes) {
    const Revision link = DecodeRevision(datum.links.data() + end - kRevisionBytes);
    if (link.main > at) return link;
  }
  return {};
}

void EncodeDatum(char* out, const Datum& datum) {
  EncodeFixed64(out, static_cast<uint64_t>(datum.create_revision));
  EncodeRevision(out + 8, datum.mod_revision);
  const bool has_origin = IsKnown(datum.origin);
  const uint64_t links = datum.links.size() / kRevisionBytes | (has_origin ? kHasOrigin : 0) |
                         (datum.apart_bytes != 0 ? kIsApart : 0);
  EncodeFixed64(out + kLinkCountAt,
                links << kTimestampBits | static_cast<uint64_t>(datum.timestamp));
  EncodeFixed64(out + 28, static_cast<uint64_t>(datum.lease));
  out += kDatumHeadBytes;
  if (!datum.links.empty()) std::memcpy(out, datum.links.data(), datum.links.size());
  out += datum.links.size();
  if (has_origin) {
    const std::string_view user = datum.origin.user;
    EncodeFixed64(out,
                  static_cast<uint64_t>(datum.origin.time_ms) << kUserLengthBits | user.size());
    out += kOriginHeadBytes;
    if (!user.empty()) std::memcpy(out, user.data(), user.size());
    out += user.size();
  }
  if (datum.apart_bytes != 0) {
    if (datum.apart_checksum.has_value()) EncodeFixed32(out + kApartBytes, *datum.apart_checksum);
    return EncodeFixed32(out, datum.apart_bytes);
  }
  if (!datum.value.empty()) std::memcpy(out, datum.value.data(), datum.value.size());
}

absl::StatusOr<Datum> DecodeDatum(std::string_view bytes) {
  Datum datum;
  const absl::Status status = DecodeDatum(bytes, &datum);
  if (!status.ok()) return status;
  return datum;
}

absl::Status DecodeDatum(std::string_view bytes, Datum* decoded) {
  if (bytes.size() < kDatumHeadBytes) return absl::DataLossError("a datum's record is too short");
  Datum& datum = *decoded;
  datum.origin = {};
  datum.create_revision = static_cast<int64_t>(DecodeFixed64(bytes.data()));
  datum.mod_revision = DecodeRevision(bytes.data() + 8);
  const uint64_t links_and_timestamp = DecodeFixed64(bytes.data() + kLinkCountAt);
  datum.timestamp = static_cast<int64_t>(links_and_timestamp & kTimestampMask);
  datum.lease = static_cast<int64_t>(DecodeFixed64(bytes.data() + 28));
  bytes.remove_prefix(kDatumHeadBytes);
  const uint64_t links_and_flags = links_and_timestamp >> kTimestampBits;
  const uint64_t links = links_and_flags & ~uint64_t{kHasOrigin | kIsApart};
  if (links > kLinksMax || bytes.size() < links * kRevisionBytes) {
    return absl::DataLossError("a datum's record has wrong links");
  }
  datum.links = bytes.substr(0, links * kRevisionBytes);
  bytes.remove_prefix(datum.links.size());
  if ((links_and_flags & kHasOrigin) != 0) {
    if (bytes.size() < kOriginHeadBytes ||
        bytes.size() - kOriginHeadBytes < UserBytesIn(bytes.data())) {
      return absl::DataLossError("a datum's record ends within its origin");
    }
    datum.origin.time_ms = static_cast<int64_t>(DecodeFixed64(bytes.data()) >> kUserLengthBits);
    datum.origin.user = bytes.substr(kOriginHeadBytes, UserBytesIn(bytes.data()));
    bytes.remove_prefix(kOriginHeadBytes + datum.origin.user.size());
  }
  datum.value = bytes;
  datum.apart_bytes = 0;
  datum.apart_checksum.reset();
  if ((links_and_flags & kIsApart) == 0) return absl::OkStatus();
  if (bytes.size() == kCheckedApartBytes) {
    datum.apart_checksum = DecodeFixed32(bytes.data() + kApartBytes);
    bytes = bytes.substr(0, kApartBytes);
  }
  if (bytes.size() == kApartBytes) datum.apart_bytes = DecodeFixed32(bytes.data());
  if (datum.apart_bytes == 0) return absl::DataLossError("a datum's record lacks its value's size");
  datum.value = {};
  return absl::OkStatus();
}

size_t EncodedChangeBytes(const Change& change) {
  const size_t head = kHeadBytes + NoteBytes(change) + change.key.size();
  return change.kind == ChangeKind::kDelete ? head : head + EncodedDatumBytes(change.datum);
}

void EncodeChange(char* out, const Change& change) {
  const uint8_t has_note = NoteBytes(change) != 0 ? kHasNote : 0;
  *out++ = static_cast<char>(static_cast<uint8_t>(change.kind) | kHasWritten | has_note);
  EncodeFixed64(out, static_cast<uint64_t>(change.written));
  out += kWrittenBytes;
  EncodeRevision(out, change.previous);
  out += kRevisionBytes;
  EncodeFixed32(out, static_cast<uint32_t>(change.key.size()));
  out += 4;
  if (has_note != 0) out = EncodeNote(out, change);
  if (!change.key.empty()) std::memcpy(out, change.key.data(), change.key.size());
  if (change.kind == ChangeKind::kPut) EncodeDatum(out + change.key.size(), change.datum);
}

absl::StatusOr<Change> DecodeChange(std::string_view bytes) {
  const uint8_t kind = bytes.empty() ? 0 : static_cast<uint8_t>(bytes[0]);
  if (kind >= kKindsEnd) return absl::DataLossError("a change's record has an unknown kind");
  const bool has_written = (kind & kHasWritten) != 0;
  if (bytes.size() < (has_written ? kHeadBytes : kOldHeadBytes)) {
    return absl::DataLossError("a change's record is too short");
  }
  Change change;
  change.kind = static_cast<ChangeKind>(kind & ~(kHasWritten | kHasNote));
  bytes.remove_prefix(1);
  if (has_written) {
    change.written = static_cast<int64_t>(DecodeFixed64(bytes.data()));
    bytes.remove_prefix(kWrittenBytes);
  }
  change.previous = DecodeRevision(bytes.data());
  const size_t key_bytes = DecodeFixed32(bytes.data() + kRevisionBytes);
  bytes.remove_prefix(kRevisionBytes + 4);
  if ((kind & kHasNote) != 0 && !TakeNote(&bytes, &change)) {
    return absl::DataLossError("a change's record ends within its note");
  }
  if (bytes.size() < key_bytes) return absl::DataLossError("a change's record ends within its key");
  change.key = bytes.substr(0, key_bytes);
  bytes.remove_prefix(key_bytes);
  if (change.kind == ChangeKind::kDelete) {
    if (!bytes.empty()) return absl::DataLossError("a delete's record has a datum");
    return change;
  }
  const absl::Status status = DecodeDatum(bytes, &change.datum);
  if (!status.ok()) return status;
  return change;
}

std::string_view DatumBytesOf(const Change& change, std::string_view bytes) {
  return bytes.substr(bytes.size() - EncodedDatumBytes(change.datum));
}

}  // namespace store
