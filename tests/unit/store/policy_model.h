// SPDX-License-Identifier: Apache-2.0
//
// policy_model.h: a simple model of policies, proposals, rollouts of one stage, and waits.

#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "base/random.h"
#include "store/format/errors.h"
#include "store/kv_machine.h"
#include "tests/unit/store/random_requests.h"
#include "tests/unit/store/version_model.h"

namespace store {

class PolicyModel {
 public:
  using Command = etcdserverpb::InternalRaftRequest;
  using Refusal = std::optional<Error>;
  using Sender = etcdserverpb::RequestHeader;
  // True if the sender may read and write the keys of the plan.
  using Allows = std::function<bool(const Sender& sender, const etcdserverpb::TxnRequest& plan)>;

  // Both must outlive this.
  PolicyModel(VersionModel* model, base::Random* random, Allows allows)
      : model_(*model), random_(*random), allows_(std::move(allows)) {}

  // Changes a policy or a proposal.
  Command NextCommand(const Sender& sender, RandomRequests* requests);
  // Adds what the member does that takes a client's request. It may lag behind.
  void AddChecks(Command* request);

  // For a write that its rights allow. Notes a bypass.
  Refusal CheckWrite(const Command& command);
  // For a command with `policy`.
  Refusal Apply(const Command& command, bool has_space);
  absl::Status CheckState(const KvMachine& machine) const;

 private:
  struct Proposed {
    Command command;
    datum::policy::Proposal::State state = datum::policy::Proposal::OPEN;
    std::vector<Sender> approvers;
    std::string closed_by;
    bool is_forgotten = false;
    bool has_stage = false;
    bool has_begun = false;
    bool is_promoted = false;
    bool is_paused = false;
    int64_t edition = 0;

    const std::string& author() const { return command.header().username(); }
    datum::policy::Proposal::State StateAt(uint64_t time_ms) const;
  };

  Command NextPolicy(RandomRequests* requests);
  Command NextProposal(RandomRequests* requests);
  Command NextMove(const Sender& sender, int64_t id);
  int ApprovalsOf(const std::string& key) const;
  bool NeedsStage(const std::string& key) const;
  bool NeedsStage(const etcdserverpb::TxnRequest& plan) const;
  bool MayTake(const Sender& sender, const etcdserverpb::TxnRequest& plan, bool approves) const;
  bool HasApprovals(const Proposed& proposed, const std::vector<Sender>& approvers) const;
  // Only outside users have the role "unknown".
  bool LacksRole(const Sender& sender, const etcdserverpb::TxnRequest& plan, bool approves) const;
  Refusal CheckPuts(const Command& write, int64_t checked_edition) const;
  bool IsCurrent(const etcdserverpb::TxnRequest& plan) const;
  Refusal Set(datum::policy::Policy policy);
  Refusal Propose(const Command& command);
  Refusal Approve(const Command& command, bool has_space, Proposed* proposed);
  Refusal Close(const Command& command, Proposed* proposed);
  Refusal Steer(const Command& command, Proposed* proposed);
  Refusal Step(const Command& command, bool has_space, Proposed* proposed);
  void Write(int64_t id, Proposed* proposed);
  void Judge(const datum::policy::WaitStep& step);

  VersionModel& model_;
  base::Random& random_;
  const Allows allows_;
  // By prefix and match.
  std::map<std::pair<std::string, std::string>, datum::policy::Policy> policies_;
  int64_t edition_ = 0;
  // Proposal 1 comes first. Only a full store forgets one, because they are few and young.
  std::vector<Proposed> proposals_;
  // By the revision that waits for a verdict.
  std::map<int64_t, Command> undos_;
};

}  // namespace store
