// SPDX-License-Identifier: Apache-2.0
//
// write_checks.h: checks the values of each write that passes the gate, and those of a proposal
// again at each approval, which must also fit into the quota. All branches of a Txn are checked,
// because only apply knows which one runs.
//
// Threads: any.

#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <vector>

#include "absl/status/statusor.h"
#include "server/features/policy/check_queue.h"
#include "server/features/policy/value_validator.h"
#include "server/replica/quota.h"
#include "server/replica/replica.h"
#include "server/replica/value_checks.h"

namespace server::policy {

class WriteChecks final : public ValueChecks {
 public:
  // All must outlive this.
  WriteChecks(const Gate* gate, const State* state, const Quota* quota, CheckQueue* queue,
              size_t memory_bytes)
      : gate_(gate), state_(state), quota_(quota), queue_(queue), memory_(memory_bytes) {}

  bool Concerns(const etcdserverpb::InternalRaftRequest& command) const override;
  void Check(const rpc::Call& call, const etcdserverpb::InternalRaftRequest& command,
             Done done) override;

  // The first `most` violations. Threads: any but the event loops.
  // Errors: those of the view's reads; a refusal if the call's time is over.
  absl::StatusOr<std::vector<Violation>> FindViolations(
      base::TimePoint deadline, const store::View& view, const store::Access& access,
      const etcdserverpb::InternalRaftRequest& command, size_t most);
  // Says which value of `write` breaks a policy if the author of the proposal `id` writes it. Empty
  // if none does. The text has nothing from keys that `reader` may not read. Errors: as above.
  absl::StatusOr<std::string> WhyBroken(base::TimePoint deadline, const store::View& view,
                                        int64_t id, const etcdserverpb::InternalRaftRequest& write,
                                        const store::Access& reader);
  // Checks the values before a rollout writes them. Returns the edition of the policies that it has
  // used. Threads: any but the event loops.
  // Errors: InvalidArgument for a bad value; kNoSpace; those above.
  absl::StatusOr<int64_t> CheckRollout(const store::View& view, int64_t id);
  // Commands under the same policies have the same lane in a queue.
  std::string LaneOf(const etcdserverpb::InternalRaftRequest& command) const;
  CheckMemory* memory() { return &memory_; }

 private:
  // Returns the checked edition, or InvalidArgument.
  absl::StatusOr<int64_t> CheckNow(const rpc::Call& call,
                                   const etcdserverpb::InternalRaftRequest& command);
  std::shared_ptr<const ValueValidator> ValidatorFor(const store::View& view);

  const Gate* const gate_;
  const State* const state_;
  const Quota* const quota_;
  CheckQueue* const queue_;
  CheckMemory memory_;
  std::mutex mutex_;
  std::shared_ptr<const ValueValidator> validator_;  // guarded by mutex_
};

}  // namespace server::policy
