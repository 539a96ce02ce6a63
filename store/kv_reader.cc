// SPDX-License-Identifier: Apache-2.0

#include "store/kv_reader.h"

#include <cstdint>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/log_values.h"
#include "base/status.h"
#include "glog/logging.h"
#include "store/auth/rights.h"
#include "store/format/errors.h"
#include "store/kv/lease.h"
#include "store/kv/limit_count.h"
#include "store/kv/range.h"
#include "store/kv/txn.h"
#include "store/kv/txn_encoder.h"
#include "store/versions/key_space.h"
#include "store/versions/kv_hash.h"

namespace store {
namespace {

// The apply thread counts the changes of so few revisions in less than a millisecond.
constexpr int64_t kFewRevisions = 100;

// The history for reads at older revisions. It uses the newest records, not those of the view.
History NewestHistory(const View& view) {
  return {view.backing->engine.get(), view.backing->compaction.dropped_to()};
}

KeySpace KeysOf(const View& view, const Reader* reader) {
  return {reader, NewestHistory(view), view.backing->engine->counts(), view.numbers.revision};
}

absl::Status CheckRevisionOf(const View& view, const etcdserverpb::RangeRequest& request) {
  if (request.revision() <= 0) return absl::OkStatus();
  return CheckReadRevision(request.revision(), view.numbers.revision,
                           view.CompactRevisionOf(KeyRangeOf(request.key(), request.range_end())));
}

absl::Status AddValueApart(const Reader& values, const Change& change, ChangeBatch* batch) {
  if (change.datum.apart_bytes == 0) return absl::OkStatus();
  return WithValue(values, change.datum, [&](const Datum& datum) { batch->AddValue(datum.value); });
}

}  // namespace

void KvReader::Publish(std::shared_ptr<const View> view, AuthTable* auth) {
  // `view`, now the old one, is destroyed after the lock is released.
  std::lock_guard<std::mutex> lock(view_mutex_);
  view_.swap(view);
  if (view == nullptr || view->auth != view_->auth) auth->OnVisible(*view_->auth);
  if (view == nullptr || view->backing != view_->backing) {
    lost_.store(false, std::memory_order_release);
  }
}

std::shared_ptr<const View> KvReader::view() const {
  std::lock_guard<std::mutex> lock(view_mutex_);
  return view_;
}

void KvReader::DeclareLostIn(const Backing* state, const absl::Status& why) const {
  {
    std::lock_guard<std::mutex> lock(view_mutex_);
    if (state != nullptr && view_->backing.get() != state) return;
    if (lost_.exchange(true, std::memory_order_acq_rel)) return;
  }
  LOG(ERROR) << "state lost error=" << base::Quoted(why.message());
  if (on_damage_) on_damage_(why);
}

absl::Status KvReader::Checked(absl::Status status, const Backing& met_in) const {
  // kCorrupt is the error of an alarm. It does not mean that this member's state is damaged.
  if (absl::IsDataLoss(status) && !ErrorOf(status).has_value()) DeclareLostIn(&met_in, status);
  return status;
}

absl::Status KvReader::LostError() {
  return absl::UnavailableError(
      "datum: the state of this member is damaged and is being rebuilt from its peers");
}

void KvReader::FillHeader(int64_t revision, uint64_t raft_term,
                          etcdserverpb::ResponseHeader* header) const {
  header->set_cluster_id(cluster_id_);
  header->set_member_id(member_id_);
  header->set_revision(revision);
  header->set_raft_term(raft_term);
}

absl::StatusOr<ChangeBatch> KvReader::ReadChanges(int64_t from, int64_t through, size_t bytes_max,
                                                  const OnPart& on_part) const {
  RETURN_IF_ERROR(CheckNotLost());
  const std::shared_ptr<const View> view = this->view();
  if (through > view->numbers.revision) {
    return absl::UnavailableError("datum: this member's state was lost; watch on another member");
  }
  if (from < view->numbers.compact_revision) return ErrorStatus(Error::kCompacted);
  ChangeBatch batch(from - 1);
  const std::unique_ptr<Cursor> cursor =
      view->reader->NewCursor(Family::kRevision, RevisionKey({through + 1, 0}));
  int64_t last = 0;
  bool has_parts = false;
  size_t trimmed_bytes = 0;
  for (cursor->Seek(RevisionKey({from, 0})); cursor->Valid(); cursor->Next()) {
    if (cursor->key().size() != kRevisionBytes) {
      return Checked(absl::DataLossError("a change's key has a wrong length"), *view->backing);
    }
    const Revision revision = DecodeRevision(cursor->key().data());
    const bool is_full = last != 0 && batch.bytes() >= bytes_max;
    if (revision.main != last && (is_full || has_parts || trimmed_bytes > bytes_max)) {
      through = last;
      break;
    }
    if (is_full && on_part) {
      RETURN_IF_ERROR(on_part(std::exchange(batch, ChangeBatch(last - 1))));
      has_parts = true;
    }
    last = revision.main;
    const absl::StatusOr<Change> change = DecodeChange(cursor->value());
    RETURN_IF_ERROR(Checked(change.status(), *view->backing));
    if (IsTrimmed(view->trims(), change->key, revision)) {
      trimmed_bytes += cursor->value().size();
      continue;
    }
    batch.Add(revision, cursor->value());
    RETURN_IF_ERROR(Checked(AddValueApart(*view->reader, *change, &batch), *view->backing));
  }
  RETURN_IF_ERROR(Checked(cursor->status(), *view->backing));
  batch.set_through(through);
  return batch;
}

absl::StatusOr<bool> KvReader::ReadPrevious(Revision revision, const Change& change,
                                            OnDatum on_datum) const {
  RETURN_IF_ERROR(CheckNotLost());
  const std::shared_ptr<const View> view = this->view();
  if (revision.main - 1 < view->CompactRevisionOf(OnlyKey(change.key))) return false;
  absl::Status read;
  absl::StatusOr<bool> found = NewestHistory(*view).FindReplaced(
      change, revision,
      [&](const Datum& datum) { read = WithValue(*view->backing->engine, datum, on_datum); });
  read.Update(found.status());
  RETURN_IF_ERROR(Checked(read, *view->backing));
  return found;
}

absl::StatusOr<LeaseTtls> KvReader::Leases() const {
  RETURN_IF_ERROR(CheckNotLost());
  const std::shared_ptr<const View> view = this->view();
  absl::StatusOr<LeaseTtls> leases = ReadLeases(*view->reader);
  RETURN_IF_ERROR(Checked(leases.status(), *view->backing));
  return leases;
}

absl::StatusOr<std::vector<std::string>> KvReader::KeysOfLease(int64_t lease) const {
  RETURN_IF_ERROR(CheckNotLost());
  const std::shared_ptr<const View> view = this->view();
  absl::StatusOr<std::vector<std::string>> keys = LeaseTable::KeysOf(lease, *view->reader);
  RETURN_IF_ERROR(Checked(keys.status(), *view->backing));
  return keys;
}

absl::Status KvReader::Range(const etcdserverpb::RangeRequest& request, uint64_t raft_term,
                             etcdserverpb::RangeResponse* response, const Caller& caller) const {
  RETURN_IF_ERROR(CheckNotLost());
  const std::shared_ptr<const View> view = this->view();
  RETURN_IF_ERROR(view->auth->CheckRead(caller, request.key(), request.range_end()));
  RETURN_IF_ERROR(Checked(ReadRangeOf(*view, request, response), *view->backing));
  FillHeader(view->numbers.revision, raft_term, response->mutable_header());
  return absl::OkStatus();
}

absl::Status KvReader::ReadRangeOf(const View& view, const etcdserverpb::RangeRequest& request,
                                   etcdserverpb::RangeResponse* response) const {
  RETURN_IF_ERROR(CheckRevisionOf(view, request));
  const CachedReader reader(view.reader.get(), view.backing->engine.get());
  AnswerBudget budget(answer_bytes_max_);
  RETURN_IF_ERROR(ReadRange(KeysOf(view, &reader), request, &budget, response));
  if (budget.exceeded()) return ReadAnswerTooLarge(budget.bytes_max());
  return absl::OkStatus();
}

absl::StatusOr<bool> KvReader::EncodeRange(const etcdserverpb::RangeRequest& request,
                                           uint64_t raft_term, Grows grows, Pieces* pieces,
                                           const Caller& caller) const {
  RETURN_IF_ERROR(CheckNotLost());
  const std::shared_ptr<const View> view = this->view();
  const CachedReader reader(view->reader.get(), view->backing->engine.get());
  return EncodeRangeOf(*view, &reader, request, raft_term, grows, pieces, caller);
}

absl::StatusOr<bool> KvReader::EncodeCached(const etcdserverpb::RangeRequest& request,
                                            uint64_t raft_term, Pieces* pieces,
                                            const Caller& caller) const {
  RETURN_IF_ERROR(CheckNotLost());
  const std::shared_ptr<const View> view = this->view();
  const CachedReader reader(view->reader.get(), view->backing->engine.get(),
                            CachedReader::Missing::kLeave);
  const auto never_grows = [](uint64_t) { return false; };
  absl::StatusOr<bool> is_small =
      EncodeRangeOf(*view, &reader, request, raft_term, never_grows, pieces, caller);
  return absl::IsUnavailable(is_small.status()) ? false : is_small;
}

absl::StatusOr<bool> KvReader::EncodeRangeOf(const View& view, const Reader* reader,
                                             const etcdserverpb::RangeRequest& request,
                                             uint64_t raft_term, Grows grows, Pieces* pieces,
                                             const Caller& caller) const {
  RETURN_IF_ERROR(view.auth->CheckRead(caller, request.key(), request.range_end()));
  const AppliedRecord& numbers = view.numbers;
  RETURN_IF_ERROR(CheckRevisionOf(view, request));
  etcdserverpb::ResponseHeader header;
  FillHeader(numbers.revision, raft_term, &header);
  AnswerBudget budget(answer_bytes_max_);
  const absl::StatusOr<bool> encoded =
      store::EncodeRange(KeysOf(view, reader), request, header, grows, &budget, pieces);
  RETURN_IF_ERROR(Checked(encoded.status(), *view.backing));
  if (budget.exceeded()) return ReadAnswerTooLarge(budget.bytes_max());
  return encoded;
}

absl::StatusOr<std::unique_ptr<RangePages>> KvReader::OpenPages(
    const etcdserverpb::RangeRequest& request, const Caller& caller) const {
  RETURN_IF_ERROR(CheckNotLost());
  auto pages = std::make_unique<RangePages>(view(), request);
  RETURN_IF_ERROR(pages->view()->auth->CheckRead(caller, request.key(), request.range_end()));
  RETURN_IF_ERROR(CheckRevisionOf(*pages->view(), request));
  return pages;
}

absl::StatusOr<bool> KvReader::NextPage(RangePages* pages, int64_t keys_max, uint64_t bytes_max,
                                        etcdserverpb::RangeResponse* page) const {
  absl::StatusOr<bool> more = pages->Next(keys_max, bytes_max, page);
  RETURN_IF_ERROR(Checked(more.status(), *pages->view()->backing));
  return more;
}

absl::StatusOr<bool> KvReader::EncodeTxn(const etcdserverpb::TxnRequest& request,
                                         uint64_t raft_term, Grows grows, Pieces* pieces,
                                         const Caller& caller) const {
  RETURN_IF_ERROR(CheckNotLost());
  const std::shared_ptr<const View> view = this->view();
  // A Txn that only reads needs no keys of leases.
  const auto no_keys = [](int64_t) { return std::vector<std::string>(); };
  RETURN_IF_ERROR(Rights(Access(*view->auth, caller), no_keys).Check(request));
  absl::StatusOr<bool> encoded = EncodeTxnOf(*view, request, raft_term, grows, pieces);
  RETURN_IF_ERROR(Checked(encoded.status(), *view->backing));
  return encoded;
}

absl::StatusOr<bool> KvReader::EncodeTxnOf(const View& view,
                                           const etcdserverpb::TxnRequest& request,
                                           uint64_t raft_term, Grows grows, Pieces* pieces) const {
  const AppliedRecord& numbers = view.numbers;
  const CachedReader reader(view.reader.get(), view.backing->engine.get());
  const KeySpace keys = KeysOf(view, &reader);
  ASSIGN_OR_RETURN(const Branches branches, ChooseBranches(request, keys));
  RETURN_IF_ERROR(
      CheckTxn(request, branches,
               {&keys, numbers.revision, numbers.compact_revision, nullptr, &view.trims()}));
  etcdserverpb::ResponseHeader header;
  FillHeader(numbers.revision, raft_term, &header);
  AnswerBudget budget(answer_bytes_max_);
  ASSIGN_OR_RETURN(const bool encoded,
                   store::EncodeTxn(keys, request, branches, header, grows, &budget, pieces));
  if (budget.exceeded()) return ReadAnswerTooLarge(budget.bytes_max());
  return encoded;
}

absl::StatusOr<KvReader::Hash> KvReader::HashKv(int64_t revision) const {
  RETURN_IF_ERROR(CheckNotLost());
  const std::shared_ptr<const View> view = this->view();
  const AppliedRecord& numbers = view->numbers;
  RETURN_IF_ERROR(CheckReadRevision(revision, numbers.revision, view->CompactRevisionOf({})));
  const int64_t at = revision > 0 ? revision : numbers.revision;
  // Read the datums on disk, not the cache, because the hash is meant to check them.
  const absl::StatusOr<uint32_t> hash =
      HashKeySpace(view->keys(), *view->reader, at == numbers.revision ? kNewest : at,
                   view->backing->spool_path);
  RETURN_IF_ERROR(Checked(hash.status(), *view->backing));
  return Hash{*hash, at, numbers.compact_revision, numbers.revision};
}

absl::StatusOr<datum::limits::LimitSetRequest> KvReader::CountFor(const Limit& limit) const {
  RETURN_IF_ERROR(CheckNotLost());
  datum::limits::LimitSetRequest request;
  *request.mutable_limit() = limit;
  if (!HasCount(limit)) return request;
  std::shared_ptr<const View> view = this->view();
  const std::shared_ptr<Backing> backing = view->backing;
  // The cache is not used, because a long scan would evict what others need.
  absl::StatusOr<Use> use = CountUse(KeysOf(*view, view->reader.get()), limit);
  RETURN_IF_ERROR(Checked(use.status(), *backing));
  // Each turn takes less time than the one before, so fewer keys are written meanwhile.
  while (true) {
    std::shared_ptr<const View> next = this->view();
    const int64_t counted_at = view->numbers.revision;
    if (next->backing != backing || next->CompactRevisionOf({}) > counted_at) {
      return ErrorStatus(Error::kCountOutdated);
    }
    if (next->numbers.revision - counted_at <= kFewRevisions) break;
    const absl::StatusOr<bool> added =
        AddChanges(*next->reader, KeysOf(*next, next->reader.get()), limit, counted_at,
                   next->numbers.revision, SIZE_MAX, &*use);
    RETURN_IF_ERROR(Checked(added.status(), *backing));
    view = std::move(next);
  }
  request.set_counted_at(view->numbers.revision);
  request.set_keys(use->keys);
  request.set_bytes(use->bytes);
  return request;
}

absl::Status KvReader::WithView(ReadView read) const {
  RETURN_IF_ERROR(CheckNotLost());
  const std::shared_ptr<const View> view = this->view();
  return Checked(read(view), *view->backing);
}

}  // namespace store
