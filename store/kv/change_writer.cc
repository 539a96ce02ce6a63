// SPDX-License-Identifier: Apache-2.0

#include "store/kv/change_writer.h"

#include <algorithm>

#include "base/canary.h"
#include "base/status.h"
#include "glog/logging.h"
#include "store/format/read_record.h"
#include "store/versions/values.h"

namespace store {

absl::Status ChangeWriter::LoadTime() {
  ASSIGN_OR_RETURN(time_ms_, ReadTimeOfRevision(*pending_, numbers_->revision));
  return absl::OkStatus();
}

void ChangeWriter::Begin(const Origin& origin, std::string_view message) {
  changes_ = 0;
  origin_ = {origin.time_ms, origin.user.substr(0, kUserBytesMax)};
  message_ = message.substr(0, kStoredMessageBytesMax);
  if (records_origins_ && retention_ != nullptr)
    origin_.time_ms = retention_->NextTime(time_ms_, origin.time_ms);
}

absl::Status ChangeWriter::ReadPrior(std::string_view key, bool want_value, Prior* prior) const {
  absl::Status decoded;
  auto found = pending_->Get(Family::kDatum, key, [&](std::string_view bytes) {
    decoded = DecodeDatum(bytes, &prior->datum);
    if (!decoded.ok()) return;
    prior->value_bytes = prior->datum.value_bytes();
    if (!want_value && !MustKeep(prior->datum)) {
      bytes.remove_suffix(prior->datum.value.size());
    }
    prior->bytes.assign(bytes);
    decoded = DecodeDatum(prior->bytes, &prior->datum);
  });
  if (!found.ok()) return found.status();
  RETURN_IF_ERROR(decoded);
  prior->exists = *found;
  if (!want_value || prior->datum.apart_bytes == 0) return absl::OkStatus();
  RETURN_IF_ERROR(
      WithValue(*pending_, prior->datum, [&](const Datum& whole) { prior->value = whole.value; }));
  prior->datum.value = prior->value;
  return absl::OkStatus();
}

void ChangeWriter::End() {
  if (changes_ > 0) ++numbers_->revision;
  changes_ = 0;
}

absl::Status ChangeWriter::Put(std::string_view key, std::string_view value, int64_t lease,
                               const Prior& prior) {
  Change change;
  change.kind = ChangeKind::kPut;
  change.written = numbers_->written_bytes;
  if (prior.exists) {
    change.previous = prior.datum.mod_revision;
  } else {
    ASSIGN_OR_RETURN(change.previous, TakeTombstone(key));
  }
  const Revision revision = NextRevision();
  change.key = key;
  change.datum.create_revision = prior.exists ? prior.datum.create_revision : revision.main;
  change.datum.mod_revision = revision;
  change.datum.timestamp = prior.exists ? prior.datum.timestamp + 1 : 1;
  change.datum.lease = lease;
  change.datum.value = value;
  change.datum.origin = origin_;
  layout_.Place(&change.datum);
  std::string links;
  if (prior.exists) links = LinksAfter(prior.datum);
  change.datum.links = links;
  const std::string_view encoded = Record(revision, change, prior);
  const std::string_view datum_bytes = DatumBytesOf(change, encoded);
  // The key within the encoded change, directly before the datum.
  const std::string_view own_key(datum_bytes.data() - key.size(), key.size());
  pending_->Put(Family::kDatum, own_key, datum_bytes);
  if (!prior.exists) pending_->Put(Family::kPresence, own_key, {});
  MoveLease(key, prior.exists ? prior.datum.lease : 0, lease);
  numbers_->live_bytes += static_cast<int64_t>(key.size() + value.size());
  if (prior.exists) numbers_->live_bytes -= static_cast<int64_t>(key.size() + prior.value_bytes);
  if (is_limited()) {
    if (prior.exists) limits_->Count(Removed(key, prior.datum, prior.value_bytes, change.kind), -1);
    limits_->Count({key, origin_.user, value.size()}, 1);
  }
  return on_change_ ? on_change_() : absl::OkStatus();
}

absl::Status ChangeWriter::Delete(std::string_view key, const Prior& prior) {
  CHECK(prior.exists);
  Change change;
  change.kind = ChangeKind::kDelete;
  change.written = numbers_->written_bytes;
  change.previous = prior.datum.mod_revision;
  change.key = key;
  const Revision revision = NextRevision();
  const std::string_view encoded = Record(revision, change, prior);
  const std::string_view own_key = encoded.substr(encoded.size() - key.size());
  char* const tombstone = pending_->Allocate(kRevisionBytes);
  EncodeRevision(tombstone, revision);
  pending_->Delete(Family::kDatum, own_key);
  pending_->Delete(Family::kPresence, own_key);
  pending_->Put(Family::kDeleted, own_key, {tombstone, kRevisionBytes});
  MoveLease(key, prior.datum.lease, 0);
  numbers_->live_bytes -= static_cast<int64_t>(key.size() + prior.value_bytes);
  if (is_limited()) limits_->Count(Removed(key, prior.datum, prior.value_bytes, change.kind), -1);
  return on_change_ ? on_change_() : absl::OkStatus();
}

CountedDatum ChangeWriter::Removed(std::string_view key, const Datum& datum, size_t value_bytes,
                                   ChangeKind change) const {
  return {key, datum.origin.user, value_bytes,
          retention_ != nullptr && retention_->KeepsOneMore(key, datum, change)};
}

absl::StatusOr<Revision> ChangeWriter::TakeTombstone(std::string_view key) {
  Revision tombstone;
  ASSIGN_OR_RETURN(const bool found,
                   pending_->Get(Family::kDeleted, key, [&](std::string_view bytes) {
                     if (bytes.size() == kRevisionBytes) tombstone = DecodeRevision(bytes.data());
                   }));
  if (!found) return Revision{};
  pending_->Delete(Family::kDeleted, pending_->Copy(key));
  // A tombstone at or before the compact revision counts as absent, even if it is still on disk.
  // Otherwise the result would depend on the progress of this member's background work.
  if (base::Planted("tombstone-by-own-progress")) return tombstone;
  if (tombstone.main <= numbers_->compact_revision || IsTrimmed(trims(), key, tombstone))
    return Revision{};
  return tombstone;
}

std::string_view ChangeWriter::Record(Revision revision, Change& change, const Prior& prior) {
  if (revision.sub == 0) {
    if (records_origins_ && change.kind == ChangeKind::kDelete) change.delete_origin = origin_;
    change.message = message_;
    if (retention_ != nullptr) retention_->OnRevision(time_ms_, origin_.time_ms);
    time_ms_ = change.origin().time_ms;
  }
  if (retention_ != nullptr) retention_->OnChange(revision, change, origin_, message_);
  char* const revision_key = pending_->Allocate(kRevisionBytes);
  EncodeRevision(revision_key, revision);
  const std::string_view own_revision(revision_key, kRevisionBytes);
  const size_t bytes = EncodedChangeBytes(change);
  char* const encoded = pending_->Allocate(bytes);
  EncodeChange(encoded, change);
  numbers_->written_bytes += static_cast<int64_t>(WrittenBytes(change, bytes));
  pending_->Put(Family::kRevision, own_revision, {encoded, bytes});
  if (change.datum.apart_bytes != 0) {
    pending_->PutValue(own_revision, change.datum.value);
  }
  // Also if the value is not apart yet, because the migration may be moving it at this moment.
  if (prior.value_bytes >= layout_.apart_bytes_min) {
    const ReplacedValue replaced{revision.main, static_cast<uint32_t>(prior.value_bytes)};
    pending_->Put(Family::kReplaced, pending_->Copy(RevisionKey(prior.datum.mod_revision)),
                  pending_->Copy(EncodeReplaced(replaced)));
  }
  bool keeps = prior.exists && MustKeep(prior.datum);
  if (base::Planted("replaced-version-not-kept")) keeps = false;
  if (keeps) Keep(own_revision, prior);
  return {encoded, bytes};
}

void ChangeWriter::Keep(std::string_view revision, const Prior& prior) {
  constexpr size_t kPendingBytesMax = 8 << 20;
  if (overflow_ == nullptr || pending_->bytes() < kPendingBytesMax) {
    return pending_->Put(Family::kKept, revision, pending_->Copy(prior.bytes));
  }
  const WriteOperation copy{Family::kKept, false, revision, prior.bytes};
  overflow_->Write({&copy, 1});
}

absl::StatusOr<int64_t> ChangeWriter::WrittenThrough(int64_t revision) const {
  if (revision + 1 < TrimmedTo(trims())) {
    for (auto size = trims().sizes().rbegin(); size != trims().sizes().rend(); ++size) {
      if (size->revision() <= revision + 1) return size->written();
    }
  }
  const std::unique_ptr<Cursor> after =
      pending_->NewCursor(Family::kRevision, RevisionKey({numbers_->revision + 1, 0}));
  for (after->Seek(RevisionKey({revision + 1, 0})); after->Valid(); after->Next()) {
    ASSIGN_OR_RETURN(const Change change, DecodeChange(after->value()));
    if (IsTrimmed(trims(), change.key, DecodeRevision(after->key().data()))) continue;
    return change.written != kWrittenUnknown ? change.written : numbers_->written_bytes;
  }
  RETURN_IF_ERROR(after->status());
  return numbers_->written_bytes;
}

absl::Status ChangeWriter::CountCompaction(int64_t revision) {
  ASSIGN_OR_RETURN(const int64_t written, WrittenThrough(revision));
  numbers_->size_offset = numbers_->live_bytes - written;
  return absl::OkStatus();
}

void ChangeWriter::MoveLease(std::string_view key, int64_t from, int64_t to) {
  if (from == to) return;
  if (from != 0) pending_->Delete(Family::kLeaseKey, pending_->Copy(LeaseUserKey(from, key)));
  if (to != 0) pending_->Put(Family::kLeaseKey, pending_->Copy(LeaseUserKey(to, key)), {});
}

}  // namespace store
