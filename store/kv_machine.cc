// SPDX-License-Identifier: Apache-2.0

#include "store/kv_machine.h"

#include <algorithm>
#include <array>
#include <mutex>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/canary.h"
#include "base/end_process.h"
#include "base/log_values.h"
#include "base/status.h"
#include "glog/logging.h"
#include "store/auth/rights.h"
#include "store/backup/first_state.h"
#include "store/backup/new_cluster.h"
#include "store/batch_parts.h"
#include "store/engine/memory_engine.h"
#include "store/format/errors.h"
#include "store/format/state_format.h"
#include "store/format/state_hash.h"
#include "store/kv/lease.h"
#include "store/kv/operations.h"
#include "store/kv/range.h"
#include "store/kv/txn.h"
#include "store/marks.h"
#include "store/versions/key_space.h"
#include "store/versions/kv_hash.h"
#include "store/workbench.h"

namespace store {
namespace {

absl::StatusOr<int64_t> LoadDroppedTo(const Engine& engine) {
  int64_t dropped_to = kNeverCompacted;
  ASSIGN_OR_RETURN(const bool found,
                   engine.Get(Family::kApplied, kDroppedToName, [&](std::string_view bytes) {
                     if (bytes.size() == 8) {
                       dropped_to = static_cast<int64_t>(DecodeFixed64(bytes.data()));
                     }
                   }));
  VLOG(1) << (found ? "old versions deleted" : "never compacted") << " dropped_to=" << dropped_to;
  return dropped_to;
}

absl::StatusOr<AppliedRecord> DecodeFound(absl::FunctionRef<absl::StatusOr<bool>(OnValue)> get) {
  AppliedRecord numbers;
  absl::Status decoded;
  const auto on_value = [&](std::string_view bytes) {
    auto record = DecodeAppliedRecord(bytes);
    decoded = record.status();
    if (record.ok()) numbers = *record;
  };
  RETURN_IF_ERROR(get(on_value).status());
  RETURN_IF_ERROR(decoded);
  return numbers;
}

// Datums are prefetched for this many entries at a time. With more, the CPU would forget their
// pages before they are used.
constexpr size_t kPrefetchedEntries = 16;

void PrefetchFirstKeys(std::span<const raft::ApplyItem> items, DatumCache* cache) {
  std::array<std::string_view, kPrefetchedEntries> keys;
  size_t count = 0;
  for (const raft::ApplyItem& item : items.first(std::min(items.size(), keys.size()))) {
    if (const auto key = FirstKeyOf(item.entry->command)) keys[count++] = *key;
  }
  cache->Prefetch({keys.data(), count});
}

constexpr uint64_t kFlushBytesMin = 16 << 20;
constexpr base::Duration kCalmTime = std::chrono::seconds(1);

// A batch ends when its writes have this size.
constexpr size_t kBatchBytesMax = 8 << 20;
// Parts cost time. So an entry may have the writes of this many parts, and this many copies of its
// command, before the first part is written.
constexpr size_t kPartsAtOnce = 3;

// Holds a flag as a lock. Unlike with a mutex, its holder may try to get it again.
class Reservation {
 public:
  // Waits until the flag is free.
  explicit Reservation(std::atomic<bool>* flag) : flag_(flag) {
    while (flag->exchange(true)) flag->wait(true);
  }
  Reservation(std::atomic<bool>* flag, std::try_to_lock_t)
      : flag_(flag->exchange(true) ? nullptr : flag) {}
  ~Reservation() {
    if (flag_ == nullptr) return;
    flag_->store(false);
    flag_->notify_one();
  }
  Reservation(const Reservation&) = delete;
  Reservation& operator=(const Reservation&) = delete;

  bool holds() const { return flag_ != nullptr; }

 private:
  std::atomic<bool>* const flag_;
};

}  // namespace

KvMachine::KvMachine(const KvMachineOptions& options)
    : KvReader(options.cluster_id, options.member_id, options.answer_bytes_max),
      options_(options) {}

KvMachine::~KvMachine() = default;

absl::StatusOr<std::unique_ptr<KvMachine>> KvMachine::Open(std::unique_ptr<Engine> engine,
                                                           const KvMachineOptions& options) {
  std::unique_ptr<KvMachine> machine(new KvMachine(options));
  RETURN_IF_ERROR(machine->Load(std::move(engine), nullptr));
  return machine;
}

std::unique_ptr<KvMachine> KvMachine::OpenLost(const KvMachineOptions& options) {
  auto machine =
      Open(std::make_unique<MemoryEngine>(std::make_shared<MemoryDisk>()), options).value();
  machine->MarkLost();
  return machine;
}

absl::Status KvMachine::Load(std::unique_ptr<Engine> engine, const KeepStaged& keep) {
  // First, because the other records of a newer state could look like damage.
  ASSIGN_OR_RETURN(const base::Format format, ReadFormat(*engine));
  ASSIGN_OR_RETURN(const AppliedRecord numbers, ReadAppliedRecord(*engine));
  RETURN_IF_ERROR(BatchParts::RollBack(engine.get(), numbers.revision));
  ASSIGN_OR_RETURN(const int64_t dropped_to, LoadDroppedTo(*engine));
  ASSIGN_OR_RETURN(std::unique_ptr<LateIndex> index,
                   LateIndex::Open(std::move(engine), numbers.revision, options_.index));
  auto backing = std::make_shared<Backing>(std::move(index), dropped_to, options_.spool_path);
  auto bench = std::make_unique<Workbench>(backing, options_, numbers, &cluster_, &auth_, &limits_);
  bench->SetFormat(format, options_);
  ASSIGN_OR_RETURN(backing->first_state, LoadFirstState(backing.get(), numbers));
  RETURN_IF_ERROR(backing->eraser.Load());
  RETURN_IF_ERROR(bench->leases.Load(*backing->engine));
  RETURN_IF_ERROR(bench->requests.retention()->Load());
  RETURN_IF_ERROR(bench->requests.policies()->Load());
  backing->sweep.set_purged_edition(bench->requests.retention()->state()->purged_edition());
  RETURN_IF_ERROR(bench->requests.writer()->LoadTime());
  ClusterRecord cluster;
  RETURN_IF_ERROR(cluster.Load(*backing->engine));
  AuthTable auth;
  RETURN_IF_ERROR(auth.Load(*backing->engine));
  LimitTable limits;
  RETURN_IF_ERROR(limits.Load(*backing->engine));
  if (numbers.compact_revision > dropped_to) {
    backing->compaction.Request(numbers.compact_revision, numbers.compacted_at);
  }
  // Nothing can fail from here on.
  if (keep) keep(numbers.applied);
  cluster_.TakeFrom(cluster);
  limits_.TakeFrom(&limits);
  if (!base::Planted("rights-of-replaced-state")) auth_.TakeFrom(auth);
  bench_ = std::move(bench);
  flushed_written_ = numbers.written_bytes;
  PublishView();
  return absl::OkStatus();
}

absl::Status KvMachine::Install(std::unique_ptr<Engine> engine) {
  return Install(std::move(engine), nullptr);
}

absl::Status KvMachine::Install(std::unique_ptr<Engine> engine, const KeepStaged& keep) {
  const Reservation reservation(&bench_reserved_);
  const raft::LogPosition old_position = applied();
  const std::shared_ptr<Backing> old = bench_->backing;
  const int64_t old_revision = revision();
  ASSIGN_OR_RETURN(const AppliedRecord numbers, ReadAppliedRecord(*engine));
  if (!lost() && numbers.applied.index < old_position.index) {
    return absl::FailedPreconditionError(
        absl::StrCat("a state at entry ", numbers.applied.index.value(),
                     " cannot replace one at entry ", old_position.index.value()));
  }
  RETURN_IF_ERROR(Load(std::move(engine), keep));
  unflushed_bytes_.store(0, std::memory_order_relaxed);
  unflushed_entries_.store(0, std::memory_order_relaxed);
  old->engine->Retire();
  if (observer_ != nullptr) observer_->OnInstall(old_revision, revision());
  return absl::OkStatus();
}

absl::StatusOr<raft::InstalledState> KvMachine::Install(uint64_t staged) {
  if (!take_staged_) return absl::UnimplementedError("set_take_staged was not called");
  ASSIGN_OR_RETURN(std::unique_ptr<Engine> engine, take_staged_(staged));
  RETURN_IF_ERROR(Install(std::move(engine), keep_staged_));
  if (on_installed_) on_installed_();
  const Membership membership = cluster_.membership();
  return raft::InstalledState{applied(), membership.configuration, membership.index};
}

void KvMachine::Apply(std::span<const raft::ApplyItem> items,
                      std::vector<raft::ApplyResult>* results) {
  results->clear();
  results->resize(items.size());
  if (items.empty()) return;
  const Reservation reservation(&bench_reserved_);
  const int64_t compact_revision = bench_->numbers.compact_revision;
  if (lost() || !ApplyItems(items, results) || !Commit()) {
    // The results of the other entries of this batch are lost too.
    results->assign(items.size(), raft::ApplyResult{LostError(), ""});
    return;
  }
  if (bench_->numbers.compact_revision != compact_revision) {
    bench_->backing->compaction.Request(bench_->numbers.compact_revision,
                                        bench_->numbers.compacted_at);
    bench_->backing->compaction.NoteKeptAfter(bench_->numbers.compacted_at);
  }
  uint64_t bytes = 0;
  for (const raft::ApplyItem& item : items) bytes += item.entry->command.size();
  unflushed_bytes_.fetch_add(bytes, std::memory_order_relaxed);
  unflushed_entries_.fetch_add(items.size(), std::memory_order_relaxed);
}

bool KvMachine::ApplyItems(std::span<const raft::ApplyItem> items,
                           std::vector<raft::ApplyResult>* results) {
  AppliedRecord& numbers = bench_->numbers;
  LateIndex* const engine = bench_->backing->engine.get();
  const uint64_t answer_bytes_max =
      std::min(options_.answer_bytes_max, options_.write_answer_bytes_max);
  int64_t answer_room = answer_room_ ? answer_room_() : INT64_MAX;
  for (size_t i = 0; i < items.size(); ++i) {
    if (i % kPrefetchedEntries == 0) PrefetchFirstKeys(items.subspan(i), engine->cache());
    // Load reads the format before it undoes parts, so no part may have a raise.
    const bool ends_batch = bench_->pending.bytes() >= kBatchBytesMax ||
                            bench_->parts.has_value() ||
                            (i > 0 && items[i - 1].entry->kind == raft::EntryKind::kFormat);
    if (ends_batch && !Commit()) return false;
    const raft::Entry& entry = *items[i].entry;
    CHECK_EQ(entry.index, numbers.applied.index + 1) << "entries must come without gaps";
    raft::ApplyResult& result = (*results)[i];
    BeginEntry(entry);
    result.status = ApplyEntry(items[i], answer_room > 0 ? answer_bytes_max : kWriteAnswerBytes,
                               items[i].response_wanted ? &result.response : nullptr);
    answer_room -= std::ssize(result.response);
    if (bench_->parts.has_value() && (result.status.ok() || ErrorOf(result.status).has_value())) {
      if (absl::Status written = bench_->WritePart(); !written.ok()) result.status = written;
    }
    if (!result.status.ok()) {
      if (!ErrorOf(result.status).has_value()) {
        if (!absl::IsDataLoss(result.status)) {
          // To skip the entry would make this state differ from the others.
          base::EndProcess(absl::StrCat("cannot apply entry ", entry.index.value(), ": ",
                                        result.status.message()));
        }
        DeclareLost(result.status);
        return false;
      }
      result.response.clear();
    }
    EndEntry(result.status);
  }
  return true;
}

absl::Status KvMachine::ApplyEntry(const raft::ApplyItem& item, uint64_t answer_bytes_max,
                                   std::string* response) {
  const raft::Entry& entry = *item.entry;
  switch (entry.kind) {
    case raft::EntryKind::kLeaderStart:
      return bench_->format < kFormatOfAncestry
                 ? absl::OkStatus()
                 : WriteMark(entry.index.value(), entry.publish_id.value(), &bench_->pending);
    case raft::EntryKind::kConfiguration:
      return bench_->memberships.Apply(entry, response);
    case raft::EntryKind::kFormat:
      return RaiseFormat(entry);
    case raft::EntryKind::kCommand:
      break;
  }
  const etcdserverpb::InternalRaftRequest* const request = bench_->commands.Decode(entry.command);
  if (request == nullptr) {
    // This is no newer command: those are valid messages. Every release skips it alike.
    LOG(ERROR) << "entry ignored position=" << entry.position() << " cause=\"it holds no request\"";
    return ErrorStatus(Error::kUndecodable);
  }
  RETURN_IF_ERROR(CheckFieldsKnown(*request));
  if (request->has_cluster_member_attr_set()) {
    return bench_->memberships.Publish(request->cluster_member_attr_set());
  }
  const bool is_large = entry.command.size() >= options_.apart_bytes_min;
  bench_->pending.set_command(is_large ? SharedBytes(item.entry, &entry.command) : nullptr);
  return bench_->requests.Apply(*request, entry.term, answer_bytes_max, response);
}

absl::Status KvMachine::RaiseFormat(const raft::Entry& entry) {
  ASSIGN_OR_RETURN(const base::Format format, FormatOfEntry(entry));
  // Several members may propose the same format.
  if (format <= bench_->format) return absl::OkStatus();
  bench_->SetFormat(format, options_);
  bench_->pending.Put(Family::kApplied, kFormatName, bench_->pending.Copy(entry.command));
  return absl::OkStatus();
}

void KvMachine::BeginEntry(const raft::Entry& entry) {
  Workbench& bench = *bench_;
  bench.entry = &entry;
  bench.hash.reset();
  bench.taken_writes = bench.pending.operations().size();
  if (bench.format < kFormatOfParts) return;
  bench.part_ends_at =
      bench.pending.bytes() + kPartsAtOnce * (bench.part_bytes + entry.command.size());
}

void KvMachine::EndEntry(const absl::Status& result) {
  bench_->TakeWrites(result);
  const raft::Entry& entry = *bench_->entry;
  StateHash& hash = *bench_->hash;
  AppliedRecord& numbers = bench_->numbers;
  numbers.applied = entry.position();
  // The uses are not among the writes, because they are written once for each batch.
  if (limits_.counts()) hash.Fold(limits_.checksum());
  numbers.state_hash = hash.value();
  if (entry.index.value() % options_.digest_interval == 0) {
    numbers.digest = {entry.index, numbers.state_hash};
  }
}

bool KvMachine::Commit() {
  Workbench& bench = *bench_;
  if (bench.parts.has_value()) bench.parts->End(&bench.pending);
  if (limits_.counts()) limits_.WriteUses(&bench.pending);
  const std::string position = EncodeAppliedRecord(bench.numbers);
  bool stores_position = true;
  if (base::Planted("applied-index-late"))
    stores_position = bench.numbers.applied.index.value() % 2;
  if (stores_position) bench.pending.Put(Family::kApplied, kPositionName, position);
  LateIndex* const engine = bench.backing->engine.get();
  const base::TimePoint began = clock_ == nullptr ? base::TimePoint() : clock_->Now();
  engine->Write(bench.pending.operations());
  if (clock_ != nullptr) write_duration_->Add(clock_->Now() - began);
  if (const absl::Status damage = engine->damage(); !damage.ok()) {
    DeclareLost(damage);
    return false;
  }
  const std::shared_ptr<const View> before = view();
  PublishView();
  TellObserver(*before);
  const auto tell = [&](std::span<const WriteOperation> writes) {
    if (on_commit_) on_commit_(writes, bench.numbers);
  };
  absl::Status told;
  if (bench.parts.has_value()) told = bench.parts->Recall(before->numbers.revision, tell);
  if (!told.ok()) DeclareLost(told);
  tell(bench.pending.operations());
  bench.pending.Clear();
  bench.parts.reset();
  return told.ok();
}

void KvMachine::PublishView() {
  Workbench& bench = *bench_;
  bench.RenewView();
  Publish(std::make_shared<View>(
              View{bench.backing, bench.view, bench.numbers, auth_.view(), bench.format,
                   bench.backing->compaction.Pin(bench.numbers.compact_revision,
                                                 bench.requests.retention()->trims().edition()),
                   bench.requests.retention()->state(), bench.requests.policies()->state()}),
          &auth_);
}

void KvMachine::TellObserver(const View& before) const {
  if (observer_ == nullptr || !observer_->wanted()) return;
  const AuthView& auth = auth_.current();
  if (before.auth->revision != auth.revision || before.auth->enabled != auth.enabled) {
    observer_->OnRights();
  }
  const int64_t revision = bench_->numbers.revision;
  const int64_t revision_before = before.numbers.revision;
  if (revision == revision_before) return;
  // Watchers read so many changes from the state, as they do after a snapshot.
  if (bench_->parts.has_value()) return observer_->OnInstall(revision_before, revision);
  ChangeBatch changes(revision_before);
  for (const WriteOperation& operation : bench_->pending.operations()) {
    if (operation.family == Family::kValue)
      changes.AddValue(operation.value, operation.value_owner);
    if (operation.family != Family::kRevision) continue;
    changes.Add(DecodeRevision(operation.key.data()), operation.value);
  }
  changes.set_through(revision);
  observer_->OnChanges(std::move(changes));
}

raft::LogPosition KvMachine::applied() const { return view()->numbers.applied; }

raft::StateDigest KvMachine::idle_digest() const {
  const AppliedRecord numbers = view()->numbers;
  // Older releases have this digest too, so it must stay as it is.
  if (numbers.digest.index == numbers.applied.index) return numbers.digest;
  // The state hash misses a difference that was there before the first entry, until a write uses
  // it. Release 0.1 let such members form a cluster.
  StateHash hash(numbers.state_hash);
  hash.Fold(static_cast<uint64_t>(numbers.revision));
  hash.Fold(static_cast<uint64_t>(numbers.live_bytes));
  return {numbers.applied.index, hash.value()};
}

bool KvMachine::just_restored() const { return IsJustRestored(view()->numbers); }

uint64_t KvMachine::logical_bytes() const {
  return static_cast<uint64_t>(view()->numbers.live_bytes);
}

absl::Status KvMachine::CheckFiles() {
  if (lost()) return absl::OkStatus();
  const std::shared_ptr<Backing> backing = view()->backing;
  return Checked(backing->engine->CheckFiles(), *backing);
}

absl::StatusOr<Scrubbed> KvMachine::ScrubStep(uint64_t bytes_max) {
  RETURN_IF_ERROR(CheckNotLost());
  const std::shared_ptr<Backing> backing = view()->backing;
  absl::StatusOr<Scrubbed> done = backing->engine->ScrubStep(bytes_max);
  // The files of a replaced state are deleted, which is not damage.
  if (view()->backing != backing) return Scrubbed{.ends_pass = false};
  RETURN_IF_ERROR(Checked(done.status(), *backing));
  return done;
}

absl::StatusOr<bool> KvMachine::CompactStep(size_t records_max, bool may_flush) {
  if (lost()) return false;
  std::shared_ptr<const View> now = view();
  const std::shared_ptr<Backing> backing = now->backing;
  const std::shared_ptr<const RetentionState> retention = now->retention;
  now.reset();
  absl::StatusOr<bool> more = backing->compaction.Step(records_max, retention->trims(), may_flush);
  if (more.ok() && !*more) more = backing->eraser.Step(retention->trims(), records_max);
  RETURN_IF_ERROR(Checked(more.status(), *backing));
  RETURN_IF_ERROR(Checked(backing->engine->damage(), *backing));
  return more;
}

absl::StatusOr<bool> KvMachine::ReclaimStep(const ReclaimLimits& limits) {
  // Without writes, the view would keep settled keys in memory and deleted records on the disk.
  if (const Reservation idle(&bench_reserved_, std::try_to_lock); idle.holds() && !lost()) {
    PublishView();
  }
  if (lost()) return false;
  std::shared_ptr<const View> now = view();
  const base::Format format = now->format;
  const std::shared_ptr<Backing> backing = now->backing;
  const int64_t purged_edition = now->retention->purged_edition();
  const int64_t retained_bytes = now->numbers.retained_bytes;
  const ErasedTrims trims = {std::min(backing->eraser.erased_edition(), now->trims().edition()),
                             TrimmedTo(now->trims())};
  now.reset();
  RETURN_IF_ERROR(Checked(backing->sweep.Step(retained_bytes, purged_edition, limits), *backing));
  absl::StatusOr<bool> more =
      backing->reclaim.Step(*backing->compaction.dropped_to(), trims, limits);
  if (more.ok() && !*more) more = backing->engine->TidyStep(limits.room_bytes);
  if (more.ok() && !*more && format >= kFormatOfValuesApart) {
    more = backing->migration.Step(ValueLayout::Of(format, options_.apart_bytes_min),
                                   limits.room_bytes);
  }
  RETURN_IF_ERROR(Checked(more.status(), *backing));
  RETURN_IF_ERROR(Checked(backing->engine->damage(), *backing));
  return more;
}

void KvMachine::SettleIfDue() {
  if (!lost()) view()->backing->engine->SettleIfDue();
}

bool KvMachine::CountStep() {
  if (lost()) return false;
  const std::shared_ptr<Backing> backing = view()->backing;
  const absl::StatusOr<bool> more = backing->engine->CountStep();
  return Checked(more.status(), *backing).ok() && *more;
}

uint64_t KvMachine::BytesToDelete(const KeyRange& range) const {
  if (range.single || range.empty()) return 0;
  const std::shared_ptr<const View> now = view();
  const auto bytes_in = [&](Family family) {
    return now->backing->engine->EstimateBytes(family, range.begin, range.end);
  };
  // A key gets a change, a tombstone and two deletes. A compacted datum is copied to `kept`.
  const uint64_t copies = now->numbers.compact_revision > 0 ? bytes_in(Family::kDatum) : 0;
  // A retained change has the key twice more, and its origin.
  const uint64_t records = now->retention->rules().empty() ? 5 : 10;
  const uint64_t bytes = records * bytes_in(Family::kPresence) + copies;
  // A delete in parts has all that it removes in its undo records too.
  const bool has_parts = now->format >= kFormatOfParts && bytes >= options_.part_bytes / 4;
  return has_parts ? 2 * bytes - copies + bytes_in(Family::kDatum) : bytes;
}

std::vector<PrefixSize> KvMachine::LargestPrefixes(size_t count) const {
  const std::shared_ptr<Backing> backing = view()->backing;
  // The sizes are those of the engine's files and buffers.
  backing->engine->Settle();
  return store::LargestPrefixes(*backing->engine, count);
}

bool KvMachine::has_many_unflushed() const {
  // The write buffers and the log of a small store stay small.
  return unflushed_bytes_ >=
         std::min(options_.flush_bytes, std::max(kFlushBytesMin, size_bytes() / 2));
}

bool KvMachine::IsLargeFlushDue() const {
  return has_many_unflushed() ||
         (unflushed_bytes_ >= kFlushBytesMin / 4 && dropped_to() < compact_revision());
}

bool KvMachine::FlushIfDue(base::TimePoint now) {
  if (lost() || unflushed_entries_.load(std::memory_order_relaxed) == 0) return false;
  if (!unflushed_since_.has_value()) unflushed_since_ = now;
  view()->backing->engine->NoteValuesCached(logical_bytes() < options_.index.value_cache_bytes);
  const int64_t written = view()->numbers.written_bytes;
  if (std::exchange(seen_written_, written) != written) calm_since_ = now;
  // After a burst, a flush frees the memory of the changes, and puts the keys in order for reads.
  const bool burst_is_over = now - calm_since_ >= kCalmTime &&
                             written - flushed_written_ >= static_cast<int64_t>(kFlushBytesMin / 4);
  const bool due =
      has_many_unflushed() || burst_is_over || now - *unflushed_since_ >= options_.flush_interval;
  if (!due) return false;
  unflushed_since_.reset();
  Flush();
  return true;
}

void KvMachine::Flush() {
  if (lost()) return;
  // Reset the counters before the flush: entries applied during the flush may not be in it.
  unflushed_bytes_.store(0, std::memory_order_relaxed);
  unflushed_entries_.store(0, std::memory_order_relaxed);
  flushed_written_ = view()->numbers.written_bytes;
  const std::shared_ptr<Backing> backing = view()->backing;
  backing->engine->Flush();
  Checked(backing->engine->damage(), *backing).IgnoreError();
}

absl::StatusOr<raft::LogPosition> KvMachine::persisted_applied() const {
  const std::shared_ptr<Backing> backing = view()->backing;
  const absl::StatusOr<AppliedRecord> numbers = DecodeFound([&](OnValue on_value) {
    return backing->engine->GetPersisted(Family::kApplied, kPositionName, on_value);
  });
  RETURN_IF_ERROR(Checked(numbers.status(), *backing));
  return numbers->applied;
}

absl::Status KvMachine::Checkpoint(const std::string& directory) {
  RETURN_IF_ERROR(CheckNotLost());
  const std::shared_ptr<Backing> backing = view()->backing;
  return Checked(backing->engine->Checkpoint(directory), *backing);
}

absl::StatusOr<std::unique_ptr<EtcdSnapshot>> KvMachine::PlanEtcdSnapshot(
    const std::string& version, const base::OnProgress& on_progress) const {
  RETURN_IF_ERROR(CheckNotLost());
  std::shared_ptr<const View> view = this->view();
  const std::shared_ptr<Backing> backing = view->backing;
  EtcdSnapshot::Cluster cluster{cluster_.membership(), alarms(), version};
  auto snapshot = EtcdSnapshot::Plan(std::move(view), std::move(cluster), on_progress);
  RETURN_IF_ERROR(Checked(snapshot.status(), *backing));
  (*snapshot)->set_on_damage(
      [this, backing](const absl::Status& why) { DeclareLostIn(backing.get(), why); });
  return snapshot;
}

}  // namespace store
