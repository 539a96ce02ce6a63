// SPDX-License-Identifier: Apache-2.0
//
// kv_machine.h: the state machine: etcd's key-value store, built from the log. Its reads are in
// kv_reader.h.
//
// Threads: Apply and Install from the apply thread; CompactStep, SettleIfDue and FlushIfDue from
//          one background thread; ReclaimStep from one other; everything else from any.
// Errors:  a refused request has its error in its result or return value (errors.h). If the state
//          is damaged, it counts as lost: it serves no reads and applies nothing until an Install.
//          A command that this build does not know ends the process.

#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/metrics.h"
#include "base/progress.h"
#include "base/time.h"
#include "proto/etcd/raft_internal.pb.h"
#include "proto/etcd/rpc.pb.h"
#include "raft/node/ports.h"
#include "store/auth/auth_table.h"
#include "store/backup/etcd_snapshot.h"
#include "store/engine/engine.h"
#include "store/format/change_batch.h"
#include "store/index/late_index.h"
#include "store/kv/limit_table.h"
#include "store/kv/view.h"
#include "store/kv_reader.h"
#include "store/members/cluster_record.h"
#include "store/versions/backing.h"
#include "store/versions/prefix_sizes.h"
#include "store/versions/values.h"

namespace store {

struct KvMachineOptions {
  uint64_t cluster_id = 0;
  uint64_t member_id = 0;
  LateIndexOptions index;
  // For the temporary files of backups, hashes and migrations (SortedSpool).
  std::string spool_path;
  // A flush is due after this many bytes of applied commands, or this long after the first of them.
  // For a small store, it is due sooner.
  uint64_t flush_bytes = 256 << 20;
  base::Duration flush_interval = std::chrono::minutes(5);
  // The size limit of a response. A response is encoded in memory in one piece, and protobuf cannot
  // encode 2 GiB or more.
  uint64_t answer_bytes_max = 512 << 20;
  // A lower limit for the response to a write, which cannot wait in a file.
  uint64_t write_answer_bytes_max = UINT64_MAX;
  // An entry that writes several times this much is written in parts of this size (batch_parts.h).
  size_t part_bytes = 4 << 20;
  // Must be equal on all members.
  uint64_t digest_interval = raft::kDigestInterval;
  size_t apart_bytes_min = kApartBytesMin;
};

class KvMachine final : public raft::StateMachine, public KvReader {
 public:
  // Opens the state of the snapshot `staged`. If the process ends after that, the next boot still
  // uses the old state.
  using TakeStaged = std::function<absl::StatusOr<std::unique_ptr<Engine>>(uint64_t staged)>;

  // Loads the state in `engine`. Errors: those of the engine's reads, DataLoss,
  // base::NewerDataError.
  static absl::StatusOr<std::unique_ptr<KvMachine>> Open(std::unique_ptr<Engine> engine,
                                                         const KvMachineOptions& options);
  // Creates a machine for a state that could not be opened. It is at position 0/0 and lost until an
  // Install.
  static std::unique_ptr<KvMachine> OpenLost(const KvMachineOptions& options);
  // Does not flush.
  ~KvMachine() override;

  void Apply(std::span<const raft::ApplyItem> items,
             std::vector<raft::ApplyResult>* results) override;
  raft::LogPosition applied() const override;
  raft::StateDigest digest() const override { return view()->numbers.digest; }
  raft::StateDigest idle_digest() const override;
  bool lost() const override { return KvReader::lost(); }
  // Errors: those of TakeStaged and of the other Install; Unimplemented without set_take_staged.
  absl::StatusOr<raft::InstalledState> Install(uint64_t staged) override;

  // Replaces the state by the one in `engine`. Reads that have begun continue on the old state.
  // Errors: those of the engine's reads, DataLoss; FailedPrecondition if the old state is newer and
  //         not lost. The old state then stays.
  absl::Status Install(std::unique_ptr<Engine> engine);
  // All setters must be called before the node starts.
  void set_take_staged(TakeStaged take_staged) { take_staged_ = std::move(take_staged); }
  // Called with the position of a snapshot, after its state was opened and checked, and before
  // anything is read from that state. The function must record durably that this member now uses
  // the new state.
  using KeepStaged = std::function<void(raft::LogPosition)>;
  void set_keep_staged(KeepStaged keep_staged) { keep_staged_ = std::move(keep_staged); }
  // Called after each Install of a snapshot. The files of the previous state may then be deleted.
  void set_on_installed(std::function<void()> on_installed) {
    on_installed_ = std::move(on_installed);
  }
  // The observer is called with all later changes. It must outlive the last Apply.
  void set_observer(ChangeObserver* observer) { observer_ = observer; }
  // Called on the apply thread with the writes of each batch, after they can be read and before
  // clients get their responses. Must not block. A batch in parts causes several calls, with its
  // writes to `lease` and `datum`, and its puts into `deleted`.
  using OnCommit = std::function<void(std::span<const WriteOperation>, const AppliedRecord&)>;
  void set_on_commit(OnCommit on_commit) { on_commit_ = std::move(on_commit); }
  // Returns how many more bytes of responses the server can hold. Beyond that, a write is applied,
  // but gets only a small response. Called on the apply thread, before each batch.
  void set_answer_room(std::function<int64_t()> room) { answer_room_ = std::move(room); }
  // Measures how long the engine takes to write each batch. Both must outlive the last Apply.
  void set_write_duration(const base::Clock* clock, base::Histogram* duration) {
    clock_ = clock;
    write_duration_ = duration;
  }
  void DeclareLost(const absl::Status& why) const override { DeclareLostIn(nullptr, why); }
  // Makes the state count as lost, and ends its background work. Its files may then be destroyed.
  void Abandon(const absl::Status& why) {
    const std::shared_ptr<Backing> backing = view()->backing;
    DeclareLostIn(backing.get(), why);
    backing->engine->Retire();
  }

  // A snapshot of the store in etcd's file format (etcd_snapshot.h). `version` is etcd's, for
  // example "3.7.0". Errors: Unavailable if the state is lost; those of EtcdSnapshot. If
  // its Write finds damage, the state counts as lost. So it must not outlive this.
  absl::StatusOr<std::unique_ptr<EtcdSnapshot>> PlanEtcdSnapshot(
      const std::string& version, const base::OnProgress& on_progress = base::IgnoreProgress) const;

  // See LimitTable::all, refusals and of_requests.
  const LimitTable& limits() const { return limits_; }

  // Changes below this revision are deleted on this member.
  int64_t dropped_to() const { return view()->backing->compaction.dropped_to()->load(); }
  // Equal on all members at the same applied index.
  uint64_t state_hash() const { return view()->numbers.state_hash; }
  // The format of the cluster (state_format.h).
  base::Format format() const { return view()->format; }
  // See first_state.h.
  uint64_t first_state() const { return view()->backing->first_state; }
  bool just_restored() const;
  // The size of the keys and values of all live datums. Equal on all members.
  uint64_t logical_bytes() const;
  // The size that the quota limits (AppliedRecord::size_bytes). Equal on all members.
  uint64_t size_bytes() const { return static_cast<uint64_t>(view()->numbers.size_bytes()); }
  // The part of it that is retained history.
  uint64_t retained_bytes() const { return static_cast<uint64_t>(view()->numbers.retained_bytes); }
  uint64_t physical_bytes() const { return view()->backing->engine->PhysicalBytes(); }
  // For metrics. The number of keys is approximate.
  uint64_t keys_estimate() const {
    return view()->backing->engine->EstimateRecords(Family::kPresence);
  }
  // About how much disk space a delete of the range needs until the next compaction.
  uint64_t BytesToDelete(const KeyRange& range) const;
  std::vector<PrefixSize> LargestPrefixes(size_t count) const;
  DatumCache::Uses cache_uses() const { return view()->backing->engine->cache()->uses(); }
  void PrefetchDatums(std::span<const std::string_view> keys) const {
    view()->backing->engine->cache()->Prefetch(keys);
  }
  std::vector<Alarm> alarms() const { return cluster_.alarms(AlarmKind::kNone); }
  // Users, roles and rights, as they were after the last batch.
  std::shared_ptr<const AuthView> auth() const { return view()->auth; }
  // Cheaper than auth()->enabled.
  bool auth_enabled() const { return auth_.enabled(); }
  // Another number after each change of auth(). Read it before auth().
  uint64_t auth_version() const { return auth_.version(); }
  bool no_space() const { return cluster_.Raised(AlarmKind::kNoSpace); }
  bool fenced() const { return cluster_.fenced(); }
  // The members after the last applied change.
  Membership membership() const { return cluster_.membership(); }
  std::optional<Member> member(uint64_t id) const { return cluster_.member(id); }

  // Does background work of compactions, for up to `records_max` changes. True if there is more to
  // do. Errors: those of the engine's reads, DataLoss.
  absl::StatusOr<bool> CompactStep(size_t records_max, bool may_flush = true);

  // Frees space that compactions and deletes have left, and moves old values apart. A step may take
  // seconds. True if there is more to do. Errors: those of CompactStep.
  absl::StatusOr<bool> ReclaimStep(const ReclaimLimits& limits);

  // Checks the files of the state. If they are damaged, the state counts as lost. Threads:
  // background.
  absl::Status CheckFiles();
  // The same for Engine::ScrubStep. Errors: also Unavailable if the state is lost.
  absl::StatusOr<Scrubbed> ScrubStep(uint64_t bytes_max);

  // Writes recently changed keys to the engine if that is due (late_index.h).
  void SettleIfDue();
  // Counts a part of the keys if that is due (key_counts.h). True if there is more to do.
  bool CountStep();

  // Flushes if a flush is due (KvMachineOptions). True if it flushed.
  bool FlushIfDue(base::TimePoint now);
  // True if FlushIfDue or CompactStep is about to write some megabytes.
  bool IsLargeFlushDue() const;
  // Promises: everything that was applied before is in the state after a crash, even if the log no
  // longer has it.
  void Flush();
  // The position of the state after a crash at this moment. Errors: those of the engine's reads.
  absl::StatusOr<raft::LogPosition> persisted_applied() const;
  // Copies the state (Engine::Checkpoint). If the copy is damaged, the state counts as lost.
  // Errors: also Unavailable if the state is lost.
  absl::Status Checkpoint(const std::string& directory);

 private:
  // The objects with which the apply thread builds the state. Created again for each state.
  struct Workbench;

  explicit KvMachine(const KvMachineOptions& options);

  // `keep` may be empty. It is called when nothing can fail any more.
  absl::Status Load(std::unique_ptr<Engine> engine, const KeepStaged& keep);
  absl::Status Install(std::unique_ptr<Engine> engine, const KeepStaged& keep);
  absl::Status ApplyEntry(const raft::ApplyItem& item, uint64_t answer_bytes_max,
                          std::string* response);
  absl::Status RaiseFormat(const raft::Entry& entry);
  // False once the state is lost.
  bool ApplyItems(std::span<const raft::ApplyItem> items, std::vector<raft::ApplyResult>* results);
  void BeginEntry(const raft::Entry& entry);
  // Moves the position, and chains the state hash.
  void EndEntry(const absl::Status& result);
  // Writes the batch and publishes a new view. False if the engine has found damage.
  bool Commit();
  // Requires: the workbench is reserved.
  void PublishView();
  bool has_many_unflushed() const;
  void TellObserver(const View& before) const;

  const KvMachineOptions options_;
  TakeStaged take_staged_;
  KeepStaged keep_staged_;
  std::function<void()> on_installed_;
  ChangeObserver* observer_ = nullptr;
  OnCommit on_commit_;
  std::function<int64_t()> answer_room_;
  // Null if nothing is measured.
  const base::Clock* clock_ = nullptr;
  base::Histogram* write_duration_ = nullptr;
  ClusterRecord cluster_;
  AuthTable auth_;
  LimitTable limits_;
  // Used only by the thread that has set bench_reserved_. That is the apply thread, except for the
  // moment in which ReclaimStep renews the view.
  std::unique_ptr<Workbench> bench_;
  std::atomic<bool> bench_reserved_{false};

  // The size and number of the commands applied since the last flush.
  std::atomic<uint64_t> unflushed_bytes_{0};
  std::atomic<uint64_t> unflushed_entries_{0};
  // AppliedRecord::written_bytes at the last flush.
  std::atomic<int64_t> flushed_written_{0};
  // Used by the background thread only: when it first saw unflushed commands, and since when
  // written_bytes has had this value.
  std::optional<base::TimePoint> unflushed_since_;
  base::TimePoint calm_since_;
  int64_t seen_written_ = 0;
};

}  // namespace store
