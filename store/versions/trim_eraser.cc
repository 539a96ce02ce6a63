// SPDX-License-Identifier: Apache-2.0

#include "store/versions/trim_eraser.h"

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "store/format/datum.h"
#include "store/index/arena.h"
#include "store/index/change_packs.h"
#include "store/versions/values.h"

namespace store {
namespace {

// In the family `applied`. Not replicated.
constexpr std::string_view kErasedName = "trims_erased";
constexpr size_t kEraseBytesMax = 4 << 20;

// The writes of one step.
class Erasure {
 public:
  Erasure(Engine* engine, const Trims* trims) : engine_(*engine), trims_(*trims) {}

  absl::Status Add(Revision revision, const Change& trimmed) {
    const std::string own_key = RevisionKey(revision);
    if (trimmed.kind == ChangeKind::kDelete) {
      RETURN_IF_ERROR(AddChange(revision));
      const auto erase_own = [&](std::string_view at) {
        if (at == own_key) Delete(Family::kDeleted, trimmed.key);
      };
      RETURN_IF_ERROR(engine_.Get(Family::kDeleted, trimmed.key, erase_own).status());
    }
    if (trimmed.creates() || trimmed.previous.main == 0) return absl::OkStatus();
    const auto erase_copy = [&](std::string_view) { Delete(Family::kKept, own_key); };
    RETURN_IF_ERROR(engine_.Get(Family::kKept, own_key, erase_copy).status());
    RETURN_IF_ERROR(AddValue(trimmed.previous));
    return AddChange(trimmed.previous);
  }

  absl::Status Write() {
    RETURN_IF_ERROR(ReplaceChanges(engine_, changes_, &arena_, &writes_));
    if (!writes_.empty()) engine_.Write(writes_);
    return absl::OkStatus();
  }

 private:
  void Delete(Family family, std::string_view key) {
    writes_.push_back({family, true, arena_.Copy(key), {}});
  }

  // The first change of a revision stores the origin and message for all its changes. While others
  // need them, the first change is replaced by a delete, which a later pass erases.
  absl::Status AddChange(Revision revision) {
    if (revision.sub == 0) {
      const std::unique_ptr<Cursor> others =
          NewUnpackingCursor(engine_, Family::kRevision, RevisionKey({revision.main + 1, 0}));
      for (others->Seek(RevisionKey({revision.main, 1})); others->Valid(); others->Next()) {
        ASSIGN_OR_RETURN(const Change other, DecodeChange(others->value()));
        if (!IsTrimmed(trims_, other.key, revision)) return MakeDelete(revision);
      }
      RETURN_IF_ERROR(others->status());
    }
    changes_[revision] = "";
    return absl::OkStatus();
  }

  absl::Status MakeDelete(Revision revision) {
    absl::Status decoded;
    const auto replace = [&](std::string_view bytes) {
      const absl::StatusOr<Change> put = DecodeChange(bytes);
      decoded = put.status();
      if (!put.ok() || put->kind != ChangeKind::kPut) return;
      const Change origin = {.kind = ChangeKind::kDelete,
                             .written = put->written,
                             .key = put->key,
                             .delete_origin = put->origin(),
                             .message = put->message};
      std::string& encoded = changes_[revision];
      encoded.resize(EncodedChangeBytes(origin));
      EncodeChange(encoded.data(), origin);
    };
    RETURN_IF_ERROR(
        GetUnpacked(engine_, Family::kRevision, RevisionKey(revision), replace).status());
    return decoded;
  }

  // ValueReclaim erases large values, together with their neighbours.
  absl::Status AddValue(Revision revision) {
    const std::string key = RevisionKey(revision);
    absl::Status decoded;
    const auto mark = [&](std::string_view bytes) {
      const absl::StatusOr<ReplacedValue> value = DecodeReplaced(bytes);
      decoded = value.status();
      if (!value.ok() || value->replaced_at == kReplacedByTrim) return;
      writes_.push_back({Family::kReplaced, false, arena_.Copy(key),
                         arena_.Copy(EncodeReplaced({kReplacedByTrim, value->bytes}))});
    };
    RETURN_IF_ERROR(engine_.Get(Family::kReplaced, key, mark).status());
    return decoded;
  }

  Engine& engine_;
  const Trims& trims_;
  Arena arena_;
  std::map<Revision, std::string> changes_;
  std::vector<WriteOperation> writes_;
};

}  // namespace

absl::Status TrimEraser::Load() {
  const auto take = [&](std::string_view bytes) {
    if (bytes.size() == sizeof(uint64_t))
      erased_edition_ = static_cast<int64_t>(DecodeFixed64(bytes.data()));
  };
  return index_->Get(Family::kApplied, kErasedName, take).status();
}

absl::StatusOr<bool> TrimEraser::Step(const Trims& trims, size_t records_max) {
  if (!pass_.has_value()) {
    if (trims.edition() == erased_edition_) return false;
    pass_ = {trims};
  }
  if (!pass_->next.has_value()) {
    if (compaction_->IsPinnedBeforeTrim(pass_->trims.edition())) return false;
    // Without the flush, a restart would need the changes that the pass erases.
    index_->Flush();
    RETURN_IF_ERROR(index_->damage());
    pass_->next = {std::max<int64_t>(*compaction_->dropped_to(), 0), 0};
  }
  RETURN_IF_ERROR(
      index_->WithSettled([&](Engine* settled) { return EraseSome(settled, records_max); }));
  return true;
}

absl::Status TrimEraser::EraseSome(Engine* settled, size_t records_max) {
  const Trims& trims = pass_->trims;
  Erasure erasure(settled, &trims);
  const std::unique_ptr<Cursor> changes =
      NewUnpackingCursor(*settled, Family::kRevision, RevisionKey({TrimmedTo(trims), 0}));
  changes->Seek(RevisionKey(*pass_->next));
  for (size_t seen = 0, bytes = 0; changes->Valid() && seen < records_max && bytes < kEraseBytesMax;
       changes->Next(), ++seen) {
    bytes += changes->value().size();
    const Revision revision = DecodeRevision(changes->key().data());
    ASSIGN_OR_RETURN(const Change change, DecodeChange(changes->value()));
    if (IsTrimmed(trims, change.key, revision)) RETURN_IF_ERROR(erasure.Add(revision, change));
    pass_->next = {revision.main, revision.sub + 1};
  }
  RETURN_IF_ERROR(changes->status());
  RETURN_IF_ERROR(erasure.Write());
  if (changes->Valid()) return absl::OkStatus();
  std::string edition;
  AppendFixed64(&edition, static_cast<uint64_t>(trims.edition()));
  const WriteOperation done{Family::kApplied, false, kErasedName, edition};
  settled->Write({&done, 1});
  erased_edition_ = trims.edition();
  pass_.reset();
  return absl::OkStatus();
}

}  // namespace store
