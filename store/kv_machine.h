// SPDX-License-Identifier: Apache-2.0
//
// kv_machine.h: the state machine: etcd's key-value store, built from the log.
//
// Threads: Apply and Install from the apply thread; CompactStep, SettleIfDue and FlushIfDue from
// one background
//          thread; everything else from any. Reads use a shared view and never wait.
// Errors:  a refused request has its error in its result or return value (errors.h). If the state
//          is damaged, it counts as lost: it serves no reads and applies nothing until an Install.
//          A command that this build does not know ends the process.

#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/metrics.h"
#include "base/time.h"
#include "proto/etcd/raft_internal.pb.h"
#include "proto/etcd/rpc.pb.h"
#include "raft/node/ports.h"
#include "store/auth/auth_table.h"
#include "store/backup/etcd_snapshot.h"
#include "store/engine/engine.h"
#include "store/format/change_batch.h"
#include "store/index/late_index.h"
#include "store/kv/lease.h"
#include "store/kv/limit_table.h"
#include "store/kv/range_encoder.h"
#include "store/kv/range_pages.h"
#include "store/kv/view.h"
#include "store/members/cluster_record.h"
#include "store/versions/backing.h"
#include "store/versions/history.h"
#include "store/versions/prefix_sizes.h"

namespace store {

struct KvMachineOptions {
  uint64_t cluster_id = 0;
  uint64_t member_id = 0;
  LateIndexOptions index;
  // A flush is due after this many bytes of applied commands, or this long after the first of them.
  uint64_t flush_bytes = 256 << 20;
  base::Duration flush_interval = std::chrono::minutes(5);
  // The size limit of a response. A response is encoded in memory in one piece, and protobuf cannot
  // encode 2 GiB or more.
  uint64_t answer_bytes_max = 512 << 20;
  // Must be equal on all members.
  uint64_t digest_interval = raft::kDigestInterval;
};

class KvMachine final : public raft::StateMachine, public ChangeReader {
 public:
  // Opens the state of the snapshot `staged`. If the process ends after that, the next boot still
  // uses the old state.
  using TakeStaged = std::function<absl::StatusOr<std::unique_ptr<Engine>>(uint64_t staged)>;
  using OnDamage = std::function<void(const absl::Status&)>;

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
  bool lost() const override { return lost_.load(std::memory_order_acquire); }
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
  // Called once when the state is lost, on the thread that found the damage.
  void set_on_damage(OnDamage on_damage) { on_damage_ = std::move(on_damage); }
  // Called on the apply thread with the writes of each batch, after they can be read and before
  // clients get their responses. Must not block.
  using OnCommit = std::function<void(std::span<const WriteOperation>, const AppliedRecord&)>;
  void set_on_commit(OnCommit on_commit) { on_commit_ = std::move(on_commit); }
  // Measures how long the engine takes to write each batch. Both must outlive the last Apply.
  void set_write_duration(const base::Clock* clock, base::Histogram* duration) {
    clock_ = clock;
    write_duration_ = duration;
  }
  void DeclareLost(const absl::Status& why) const override;

  // The current leases, and the keys attached to a lease. Errors: those of Range.
  absl::StatusOr<LeaseTtls> Leases() const;
  absl::StatusOr<std::vector<std::string>> KeysOfLease(int64_t lease) const;

  // Local reads of the newest state. They are linearizable only after a ReadIndex
  // (raft/node/node.h). The header has `raft_term` and the exact revision that was read.
  // Errors: kCompacted, kFutureRevision, kAnswerTooLarge, and those of CheckTxn for a Txn; DataLoss
  //         for the read that finds damage, Unavailable for later ones.
  absl::Status Range(const etcdserverpb::RangeRequest& request, uint64_t raft_term,
                     etcdserverpb::RangeResponse* response,
                     const Caller& caller = Caller::Server()) const;
  absl::Status ReadTxn(const etcdserverpb::TxnRequest& request, uint64_t raft_term,
                       etcdserverpb::TxnResponse* response,
                       const Caller& caller = Caller::Server()) const;
  // Like Range, but encodes the response while it reads (range_encoder.h). Returns false if `grows`
  // returned false.
  absl::StatusOr<bool> EncodeRange(const etcdserverpb::RangeRequest& request, uint64_t raft_term,
                                   Grows grows, Pieces* pieces,
                                   const Caller& caller = Caller::Server()) const;
  // Like EncodeRange, for a small datum that is in memory. Returns false if it is not, or not
  // small. Never reads from the disk. Requires: the request is for the newest datum of one key.
  absl::StatusOr<bool> EncodeCached(const etcdserverpb::RangeRequest& request, uint64_t raft_term,
                                    Pieces* pieces, const Caller& caller) const;
  // Like Range, but page by page. Requires: the request fits RangePages. Errors: those of Range.
  absl::StatusOr<std::unique_ptr<RangePages>> OpenPages(
      const etcdserverpb::RangeRequest& request, const Caller& caller = Caller::Server()) const;
  // Calls RangePages::Next. If that finds damage, the state counts as lost.
  absl::StatusOr<bool> NextPage(RangePages* pages, int64_t keys_max, uint64_t bytes_max,
                                etcdserverpb::RangeResponse* page) const;

  // For watchers (change_batch.h).
  absl::StatusOr<ChangeBatch> ReadChanges(int64_t from, int64_t through,
                                          size_t bytes_max) const override;
  absl::StatusOr<bool> ReadPrevious(Revision revision, const Change& change,
                                    OnDatum on_datum) const override;

  // A snapshot of the store in etcd's file format (etcd_snapshot.h). `version` is etcd's, for
  // example "3.7.0". Errors: Unavailable if the state is lost; those of EtcdSnapshot. If
  // its Write finds damage, the state counts as lost. So it must not outlive this.
  absl::StatusOr<std::unique_ptr<EtcdSnapshot>> PlanEtcdSnapshot(
      const std::string& version, base::FileSystem* files, const std::string& spool_path) const;

  // A hash of the store at `revision`, or at the newest one for kNewest (kv_hash.h). It reads the
  // whole store. Errors: those of Range.
  struct Hash {
    uint32_t hash = 0;
    int64_t revision = 0;
    int64_t compact_revision = 0;
    // The newest revision, for the header.
    int64_t newest_revision = 0;
  };
  absl::StatusOr<Hash> HashKv(int64_t revision) const;

  // Counts what the limit counts, and returns the command that sets it. Reads all keys below its
  // prefix. Errors: those of Range; kCountOutdated if the state was replaced or compacted
  // meanwhile.
  absl::StatusOr<datum::limits::LimitSetRequest> CountFor(const Limit& limit) const;
  // See LimitTable::all, refusals and of_requests.
  const LimitTable& limits() const { return limits_; }

  int64_t revision() const override { return view()->numbers.revision; }
  // kNeverCompacted if the store was never compacted.
  int64_t compact_revision() const override { return view()->numbers.compact_revision; }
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
  uint64_t physical_bytes() const { return view()->backing->engine->PhysicalBytes(); }
  // For metrics. The number of keys is approximate.
  uint64_t keys_estimate() const {
    return view()->backing->engine->EstimateRecords(Family::kPresence);
  }
  std::vector<PrefixSize> LargestPrefixes(size_t count) const;
  DatumCache::Uses cache_uses() const { return view()->backing->engine->cache()->uses(); }
  std::vector<Alarm> alarms() const { return cluster_.alarms(AlarmKind::kNone); }
  // Users, roles and rights, as they were after the last batch.
  std::shared_ptr<const AuthView> auth() const { return view()->auth; }
  // Cheaper than auth()->enabled.
  bool auth_enabled() const { return auth_.enabled(); }
  // Another number after each change of auth(). Read it before auth().
  uint64_t auth_version() const { return auth_.version(); }
  bool no_space() const { return cluster_.Raised(AlarmKind::kNoSpace); }
  // The members after the last applied change.
  Membership membership() const { return cluster_.membership(); }

  // Does background work of compactions, for up to `records_max` changes. True if there is more to
  // do. Errors: those of the engine's reads, DataLoss.
  absl::StatusOr<bool> CompactStep(size_t records_max);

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
  absl::Status ApplyEntry(const raft::ApplyItem& item, std::string* response);
  absl::Status RaiseFormat(const raft::Entry& entry);
  // False once the state is lost.
  bool ApplyItems(std::span<const raft::ApplyItem> items, std::vector<raft::ApplyResult>* results);
  void ChainHash(const raft::Entry& entry, const absl::Status& result, size_t first_operation);
  // Writes the batch and publishes a new view. False if the engine has found damage.
  bool Commit();
  void TellObserver(const View& before) const;
  // Returns `status`. If it is DataLoss and `met_in` is still the current state, the state counts
  // as lost.
  absl::Status Checked(absl::Status status, const Backing& met_in) const;
  void DeclareLost(const absl::Status& why, const Backing* met_in) const;
  absl::Status CheckNotLost() const;
  absl::StatusOr<bool> EncodeRangeOf(const View& view, const Reader* reader,
                                     const etcdserverpb::RangeRequest& request, uint64_t raft_term,
                                     Grows grows, Pieces* pieces, const Caller& caller) const;
  absl::Status ReadRangeOf(const View& view, const etcdserverpb::RangeRequest& request,
                           etcdserverpb::RangeResponse* response) const;
  absl::Status ReadTxnOf(const View& view, const etcdserverpb::TxnRequest& request,
                         etcdserverpb::TxnResponse* response) const;
  std::shared_ptr<const View> view() const;
  // Returns a view and calls Hold on its compaction. The caller must call Release.
  std::shared_ptr<const View> HoldView() const;
  void Publish(std::shared_ptr<const View> view);

  const KvMachineOptions options_;
  TakeStaged take_staged_;
  KeepStaged keep_staged_;
  std::function<void()> on_installed_;
  OnDamage on_damage_;
  ChangeObserver* observer_ = nullptr;
  OnCommit on_commit_;
  // Null if nothing is measured.
  const base::Clock* clock_ = nullptr;
  base::Histogram* write_duration_ = nullptr;
  ClusterRecord cluster_;
  AuthTable auth_;
  LimitTable limits_;
  // Used by the apply thread only.
  std::unique_ptr<Workbench> bench_;

  mutable std::atomic<bool> lost_{false};
  mutable std::mutex view_mutex_;
  // Protected by view_mutex_. Never null after Open.
  std::shared_ptr<const View> view_;

  // The size and number of the commands applied since the last flush.
  std::atomic<uint64_t> unflushed_bytes_{0};
  std::atomic<uint64_t> unflushed_entries_{0};
  // Used by the background thread only: when it first saw unflushed commands.
  std::optional<base::TimePoint> unflushed_since_;
};

}  // namespace store
