// SPDX-License-Identifier: Apache-2.0
//
// kv_reader.h: reads the newest view of the state, which KvMachine publishes after each batch.
//
// Threads: any. Reads share the view and never wait.
// Errors:  if a read finds damage, the state counts as lost, and serves no reads until another
//          state replaces it.

#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/etcd/rpc.pb.h"
#include "store/auth/auth_table.h"
#include "store/format/change_batch.h"
#include "store/kv/lease.h"
#include "store/kv/limit_table.h"
#include "store/kv/range_encoder.h"
#include "store/kv/range_pages.h"
#include "store/kv/view.h"
#include "store/versions/backing.h"

namespace store {

class KvReader : public ChangeReader {
 public:
  using OnDamage = std::function<void(const absl::Status&)>;
  // Called once when the state is lost, on the thread that found the damage.
  void set_on_damage(OnDamage on_damage) { on_damage_ = std::move(on_damage); }
  bool lost() const { return lost_.load(std::memory_order_acquire); }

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
  // Like Range, but encodes the response while it reads (range_encoder.h). Returns false if `grows`
  // returned false.
  absl::StatusOr<bool> EncodeRange(const etcdserverpb::RangeRequest& request, uint64_t raft_term,
                                   Grows grows, Pieces* pieces,
                                   const Caller& caller = Caller::Server()) const;
  // The same for a Txn that only reads.
  absl::StatusOr<bool> EncodeTxn(const etcdserverpb::TxnRequest& request, uint64_t raft_term,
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
  absl::StatusOr<ChangeBatch> ReadChanges(int64_t from, int64_t through, size_t bytes_max,
                                          const OnPart& on_part = nullptr) const override;
  absl::StatusOr<bool> ReadPrevious(Revision revision, const Change& change,
                                    OnDatum on_datum) const override;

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

  // Calls `read` with the newest view, for the functions of store/history. Errors: those of `read`;
  // Unavailable if the state is lost.
  using ReadView = absl::FunctionRef<absl::Status(const std::shared_ptr<const View>& view)>;
  absl::Status WithView(ReadView read) const;

  int64_t revision() const override { return view()->numbers.revision; }
  // kNeverCompacted if the store was never compacted.
  int64_t compact_revision() const override { return view()->numbers.compact_revision; }
  int64_t CompactRevisionOf(const KeyRange& range) const override {
    return view()->CompactRevisionOf(range);
  }

 protected:
  KvReader(uint64_t cluster_id, uint64_t member_id, uint64_t answer_bytes_max)
      : cluster_id_(cluster_id), member_id_(member_id), answer_bytes_max_(answer_bytes_max) {}

  // Later reads use this view, and `auth` learns of it. A view of another state ends a loss.
  void Publish(std::shared_ptr<const View> view, AuthTable* auth);
  std::shared_ptr<const View> view() const;

  // Does nothing if `state` was replaced meanwhile. Null is the current state.
  void DeclareLostIn(const Backing* state, const absl::Status& why) const;
  // For a state whose damage is already reported.
  void MarkLost() { lost_.store(true); }
  // Returns `status`. If it is DataLoss and `met_in` is still the current state, the state counts
  // as lost.
  absl::Status Checked(absl::Status status, const Backing& met_in) const;
  absl::Status CheckNotLost() const { return lost() ? LostError() : absl::OkStatus(); }
  static absl::Status LostError();

 private:
  void FillHeader(int64_t revision, uint64_t raft_term, etcdserverpb::ResponseHeader* header) const;
  absl::StatusOr<bool> EncodeRangeOf(const View& view, const Reader* reader,
                                     const etcdserverpb::RangeRequest& request, uint64_t raft_term,
                                     Grows grows, Pieces* pieces, const Caller& caller) const;
  absl::Status ReadRangeOf(const View& view, const etcdserverpb::RangeRequest& request,
                           etcdserverpb::RangeResponse* response) const;
  absl::StatusOr<bool> EncodeTxnOf(const View& view, const etcdserverpb::TxnRequest& request,
                                   uint64_t raft_term, Grows grows, Pieces* pieces) const;

  const uint64_t cluster_id_;
  const uint64_t member_id_;
  const uint64_t answer_bytes_max_;
  OnDamage on_damage_;

  mutable std::atomic<bool> lost_{false};
  mutable std::mutex view_mutex_;
  // Protected by view_mutex_. Never null after the first Publish.
  std::shared_ptr<const View> view_;
};

}  // namespace store
