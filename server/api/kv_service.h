// SPDX-License-Identifier: Apache-2.0
//
// kv_service.h: etcdserverpb.KV. Each request is validated, passed to the gate, and answered.
// RangeStream is in range_stream.h.

#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "rpc/handler.h"
#include "server/api/answer_file.h"
#include "server/api/answer_memory.h"
#include "server/api/bounded_read.h"
#include "server/methods/method_registry.h"
#include "server/replica/compaction_waiters.h"
#include "server/replica/gate.h"
#include "server/replica/replica.h"
#include "server/replica/space_gate.h"

namespace server {

class KvService {
 public:
  // Runs a job on a thread that small reads do not wait for. Returns false if too many jobs wait.
  using RunLong = std::function<bool(std::function<void()> job)>;

  // All must outlive the registry's transport.
  KvService(const Gate* gate, const SpaceGate* space, const State* state, AnswerMemory* memory,
            CompactionWaiters* compactions, int max_txn_ops, RunLong run_long,
            AnswerFileOptions answer_files = {})
      : gate_(gate),
        space_(space),
        state_(state),
        memory_(memory),
        compactions_(compactions),
        max_txn_ops_(max_txn_ops),
        long_reads_(ThreadsOf(std::move(run_long))),
        answer_files_(std::move(answer_files)) {}

  void Register(MethodRegistry* registry) const;

 private:
  void Range(const rpc::Call& call, etcdserverpb::RangeRequest request, rpc::UnaryDone done) const;
  // See permit_only.h.
  void Permit(const rpc::Call& call, etcdserverpb::RangeRequest request, rpc::UnaryDone done) const;
  // Answers at once, on the thread of the call, if that needs neither the leader nor the disk.
  bool AnswersAtOnce(const rpc::Call& call, const etcdserverpb::RangeRequest& request,
                     const rpc::UnaryDone& done) const;
  // A read that may have to wait.
  template <typename Request>
  struct Read {
    Request request;
    base::TimePoint deadline;
    rpc::UnaryDone done;
    store::Caller caller;
    // Valid until `done` is called.
    const rpc::Call* call;
    // The version of the rights by which `caller` was verified.
    std::optional<uint64_t> verified_in;
  };
  using Gets = std::vector<std::shared_ptr<Read<etcdserverpb::RangeRequest>>>;
  template <typename Request>
  std::shared_ptr<Read<Request>> NewRead(const rpc::Call& call, Request request,
                                         rpc::UnaryDone done) const;
  // Calls Continue when the state may be read, or ends the call.
  template <typename Request>
  void Begin(bool serializable, int64_t revision, std::shared_ptr<Read<Request>> read) const;
  // The same for a linearizable read of one key. Such reads that arrive together share their way
  // through Raft, and their waits for the memory of the cache.
  void BeginWithOthers(std::shared_ptr<Read<etcdserverpb::RangeRequest>> get) const;
  void ContinueAll(const Gets& gets, raft::ReadOutcome outcome) const;
  // Calls Answer if the caller is still known, or ends the call.
  template <typename Request>
  void Continue(const std::shared_ptr<Read<Request>>& read) const;

  // Reads and answers. If the answer is large, AnswerLarge does it.
  template <typename Request>
  void Answer(std::shared_ptr<const Read<Request>> read) const;
  // Reads and answers as soon as there is memory for the answer. Must be called on a thread of
  // long_reads_.
  template <typename Request>
  void AnswerLarge(std::shared_ptr<const Read<Request>> read) const;
  // Calls AnswerLarge, or ends the call.
  template <typename Request>
  GoOn ToLarge(std::shared_ptr<const Read<Request>> read) const;
  absl::StatusOr<bool> Encode(const Read<etcdserverpb::RangeRequest>& read, store::Grows grows,
                              store::Pieces* pieces) const;
  absl::StatusOr<bool> Encode(const Read<etcdserverpb::TxnRequest>& read, store::Grows grows,
                              store::Pieces* pieces) const;
  // Proposes a write whose answer contains values, as soon as there is memory for the answer.
  void Write(const rpc::Call& call,
             std::shared_ptr<const etcdserverpb::InternalRaftRequest> command, bool takes_space,
             base::TimePoint deadline, rpc::UnaryDone done) const;
  void Put(const rpc::Call& call, etcdserverpb::PutRequest request, rpc::UnaryDone done) const;
  void DeleteRange(const rpc::Call& call, etcdserverpb::DeleteRangeRequest request,
                   rpc::UnaryDone done) const;
  void Txn(const rpc::Call& call, etcdserverpb::TxnRequest request, rpc::UnaryDone done) const;
  // Calls `go_on` on a read thread once there may be memory, or ends the call.
  void WaitForMemory(base::TimePoint deadline, rpc::UnaryDone done,
                     std::function<void()> go_on) const;
  void Compact(const rpc::Call& call, etcdserverpb::CompactionRequest request,
               rpc::UnaryDone done) const;

  const Gate* const gate_;
  const SpaceGate* const space_;
  const State* const state_;
  AnswerMemory* const memory_;
  CompactionWaiters* const compactions_;
  const int max_txn_ops_;
  const Threads long_reads_;
  const AnswerFileOptions answer_files_;
};

}  // namespace server
