// SPDX-License-Identifier: Apache-2.0
//
// replica.h: the interfaces that services use. Replica orders writes and confirms linearizable
// reads. State answers reads.
//
// Threads: any.

#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/file.h"
#include "base/progress.h"
#include "base/time.h"
#include "proto/etcd/rpc.pb.h"
#include "raft/node/node.h"
#include "server/replica/membership.h"
#include "store/auth/auth_view.h"
#include "store/backup/etcd_snapshot.h"
#include "store/kv/limit_table.h"
#include "store/kv/range_encoder.h"
#include "store/kv/range_pages.h"
#include "store/kv/view.h"

namespace server {

// Only a cluster that is in charge takes writes (docs/design/archive.md).
enum class ReplicaMode { kInCharge, kFenced, kStandby };

// Why a write is refused. OK for kInCharge.
absl::Status ErrorOfMode(ReplicaMode mode);

// raft::Node, or a fake of it.
class Replica {
 public:
  virtual ~Replica() = default;
  virtual void Publish(std::string command, base::TimePoint deadline, raft::PublishDone done) = 0;
  virtual void ChangeConfiguration(std::string command, raft::Index based_on,
                                   base::TimePoint deadline, raft::PublishDone done) = 0;
  virtual void TransferLeadership(raft::NodeId to) = 0;
  virtual void ReadIndex(base::TimePoint deadline, raft::ReadDone done) = 0;
  virtual void LocalRead(raft::ReadDone done) = 0;
  // `is_learner` as clients see it: false on a new voter that is catching up.
  virtual raft::NodeStatus status() const = 0;
  virtual ReplicaMode mode() const { return ReplicaMode::kInCharge; }
};

// store::KvMachine, or a fake of it. Each read sees the state at one point in time, and fills the
// header of the response.
class State {
 public:
  virtual ~State() = default;
  virtual absl::Status Range(const store::Caller& caller, const etcdserverpb::RangeRequest& request,
                             uint64_t raft_term, etcdserverpb::RangeResponse* response) const = 0;
  // Range, encoded (store/kv/range_encoder.h).
  virtual absl::StatusOr<bool> EncodeRange(const store::Caller& caller,
                                           const etcdserverpb::RangeRequest& request,
                                           uint64_t raft_term, store::Grows grows,
                                           store::Pieces* pieces) const = 0;
  // Range for one key, if that needs no disk (store/kv_machine.h).
  virtual absl::StatusOr<bool> EncodeCached(const store::Caller& caller,
                                            const etcdserverpb::RangeRequest& request,
                                            uint64_t raft_term, store::Pieces* pieces) const = 0;
  // A hint that these keys are read next.
  virtual void PrefetchDatums(std::span<const std::string_view> keys) const {}
  // Range, page by page (store/kv/range_pages.h).
  virtual absl::StatusOr<std::unique_ptr<store::RangePages>> OpenPages(
      const store::Caller& caller, const etcdserverpb::RangeRequest& request) const = 0;
  virtual absl::StatusOr<bool> NextPage(store::RangePages* pages, int64_t keys_max,
                                        uint64_t bytes_max,
                                        etcdserverpb::RangeResponse* page) const = 0;
  // A Txn that only reads, encoded.
  virtual absl::StatusOr<bool> EncodeTxn(const store::Caller& caller,
                                         const etcdserverpb::TxnRequest& request,
                                         uint64_t raft_term, store::Grows grows,
                                         store::Pieces* pieces) const = 0;
  // Calls `read` with the newest view, for the functions of store/history.
  using ReadView = absl::FunctionRef<absl::Status(const std::shared_ptr<const store::View>& view)>;
  virtual absl::Status WithView(ReadView read) const = 0;
  // One part of that view. It is empty while the state is lost.
  template <typename Part>
  std::shared_ptr<const Part> PartOfView(std::shared_ptr<const Part> store::View::* field) const {
    auto part = std::make_shared<const Part>();
    const auto take = [&](const auto& view) {
      part = (*view).*field;
      return absl::OkStatus();
    };
    WithView(take).IgnoreError();
    return part;
  }
  // The whole state as an etcd snapshot file (store/backup/etcd_snapshot.h).
  virtual absl::StatusOr<std::unique_ptr<store::EtcdSnapshot>> PlanBackup(
      const std::string& version, const base::OnProgress& on_progress) const = 0;
  // The hash of all datums at `revision`. Reads the whole store. Does not fill the header.
  virtual absl::Status HashKv(int64_t revision, etcdserverpb::HashKVResponse* response) const = 0;
  // See store/format/state_hash.h.
  virtual uint64_t state_hash() const = 0;
  virtual int64_t revision() const = 0;
  virtual absl::StatusOr<std::vector<int64_t>> Leases() const = 0;
  virtual absl::StatusOr<std::vector<std::string>> KeysOfLease(int64_t lease) const = 0;
  // The position of the last entry that was applied.
  virtual raft::Term applied_term() const = 0;
  virtual raft::Index applied_index() const = 0;
  virtual Membership membership() const = 0;
  // Users, roles and rights, as they were after the last batch.
  virtual std::shared_ptr<const store::AuthView> auth() const = 0;
  // Cheaper than auth()->enabled.
  virtual bool auth_enabled() const = 0;
  // Another number after each change of auth(). Read it before auth().
  virtual uint64_t auth_version() const = 0;
  virtual std::vector<etcdserverpb::AlarmMember> alarms() const = 0;
  // True while a NOSPACE alarm is raised. Writes that need space are then refused.
  virtual bool no_space() const = 0;
  // The limits by user and prefix (store/kv/limit_table.h).
  virtual std::vector<store::LimitState> limits() const = 0;
  // Null if there are none.
  virtual std::shared_ptr<const std::vector<store::Limit>> request_limits() const = 0;
  // The command that sets the limit. Reads all keys below its prefix.
  virtual absl::StatusOr<datum::limits::LimitSetRequest> CountFor(
      const store::Limit& limit) const = 0;
  // The size that the quota limits, and the part of it that is in use.
  virtual int64_t size_bytes() const = 0;
  virtual int64_t size_in_use_bytes() const = 0;
};

}  // namespace server
