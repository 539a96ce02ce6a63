// SPDX-License-Identifier: Apache-2.0

#include "store/log/member_start.h"

#include <map>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/canary.h"
#include "base/log_values.h"
#include "base/status.h"
#include "glog/logging.h"

namespace store {
namespace {

constexpr char kNobodyHasACopy[] = "This member is the only voter, so no other member has a copy";

// The first boot number of a member that may have had another data directory before. It must be
// higher than the boot numbers of that directory. These are low, because the leader records the
// directory of a member soon after the member's first boot.
constexpr uint64_t kFirstBootOfNextDirectory = 1 << 10;

// The term of the entry at `index`. Nothing if the log does not contain it.
std::optional<raft::Term> TermAt(const RaftLogContents& contents, raft::Index index) {
  if (index == contents.base.index) return contents.base.term;
  if (index < contents.base.index || index > contents.last_index) return std::nullopt;
  std::optional<raft::Term> term;
  for (const raft::LogPosition& run : contents.term_runs) {
    if (run.index <= index) term = run.term;
  }
  return term;
}

class Starter {
 public:
  Starter(base::FileSystem* files, Promises* promises, const MemberStartOptions& options,
          std::unique_ptr<KvMachine> machine)
      : files_(files), promises_(promises), options_(options), machine_(std::move(machine)) {}

  absl::StatusOr<StartedMember> Run();

 private:
  absl::Status OpenLog();
  absl::Status CompareLogWithState();
  // Records durably that this member abstains. Must be called before the log is cut, because a
  // member that lacks entries that it acknowledged must not vote.
  absl::Status Abstain(const std::string& damage);
  absl::Status RestartLogAfterState();
  absl::Status ReplaceLostState(const std::string& damage);
  // The newest configuration that is known without the log.
  IndexedConfiguration KnownConfiguration() const;
  bool IsOnlyVoter() const;
  std::vector<IndexedConfiguration> Configurations() const;

  base::FileSystem* const files_;
  Promises* const promises_;
  const MemberStartOptions& options_;
  std::unique_ptr<KvMachine> machine_;
  std::unique_ptr<RaftLog> log_;
  RaftLogContents contents_;
};

absl::StatusOr<StartedMember> Starter::Run() {
  RETURN_IF_ERROR(OpenLog());
  RETURN_IF_ERROR(CompareLogWithState());
  promises_->RaiseTerm(contents_.base.term);
  // The directories of the log, the state and the promises must be durable before the next promise.
  RETURN_IF_ERROR(files_->SyncDirectory(options_.data_directory));
  StartedMember started;
  raft::NodeStart& node = started.node;
  node.hard_state = promises_->hard_state();
  // An abstaining member may have had another directory before. Peers ignore late messages from
  // that directory, because its boot numbers are lower.
  node.boot_count =
      promises_->CountBoot(node.hard_state.abstaining ? kFirstBootOfNextDirectory : 1);
  node.state_lost = machine_->lost();
  node.configurations = Configurations();
  node.digest = machine_->digest();
  node.log_base = contents_.base;
  node.term_runs = std::move(contents_.term_runs);
  node.last_index = contents_.last_index;
  if (!node.state_lost) {
    node.applied = machine_->applied();
    node.tail = std::move(contents_.tail);
  }
  started.machine = std::move(machine_);
  started.log = std::move(log_);
  started.torn_bytes = contents_.torn_bytes;
  return started;
}

absl::Status Starter::OpenLog() {
  RaftLogOptions options = options_.log;
  // A lost state is built again from the first entry.
  options.keep_after = machine_->lost() ? raft::Index{} : machine_->applied().index;
  options.must_exist = promises_->boots() > 0;
  options.on_damage = [this](const std::string& damage) { return Abstain(damage); };
  ASSIGN_OR_RETURN(log_, RaftLog::Open(files_, options, &contents_));
  return absl::OkStatus();
}

absl::Status Starter::CompareLogWithState() {
  if (machine_->lost()) return ReplaceLostState(options_.state_damage);
  const raft::LogPosition applied = machine_->applied();
  if (applied.index < contents_.base.index) {
    return ReplaceLostState(absl::StrCat("the state ends at entry ", applied.index.value(),
                                         ", and the log begins after entry ",
                                         contents_.base.index.value()));
  }
  if (TermAt(contents_, applied.index) != applied.term) return RestartLogAfterState();
  promises_->LogSettled();
  return absl::OkStatus();
}

absl::Status Starter::Abstain(const std::string& damage) {
  if (IsOnlyVoter()) {
    return absl::DataLossError(absl::StrCat("the log is damaged: ", damage, ". ", kNobodyHasACopy));
  }
  LOG(ERROR) << "log damaged damage=" << base::Quoted(damage)
             << " action=\"cuts the log there, keeps the removed bytes in a file beside it, and "
                "abstains from voting until it has the entries from the leader\"";
  if (base::Planted("damage-without-abstaining")) return absl::OkStatus();
  raft::HardState hard_state = promises_->hard_state();
  hard_state.abstaining = true;
  promises_->SaveHardState(hard_state);
  return absl::OkStatus();
}

// Everything in the state is committed, so the log can continue after it.
absl::Status Starter::RestartLogAfterState() {
  const raft::LogPosition applied = machine_->applied();
  const std::string difference =
      absl::StrCat(options_.log.directory, " has entries ", contents_.base.index.value() + 1,
                   " to ", contents_.last_index.value(), ", but the state ends at entry ",
                   applied.index.value(), " of term ", applied.term.value());
  if (promises_->LogUnsettledAt(applied)) {
    LOG(INFO) << "log restarted cause=" << base::Quoted(difference)
              << " state=\"a snapshot from another member\"";
  } else {
    RETURN_IF_ERROR(Abstain(difference + ": the log was lost"));
  }
  log_->Restart(applied);
  promises_->LogSettled();
  contents_ = {.base = applied, .last_index = applied.index};
  return absl::OkStatus();
}

absl::Status Starter::ReplaceLostState(const std::string& damage) {
  const bool has_all_entries = contents_.base.index == raft::Index{} && contents_.damage.empty() &&
                               contents_.last_index > raft::Index{};
  if (has_all_entries) {
    LOG(ERROR) << "state lost damage=" << base::Quoted(damage)
               << " action=\"builds it again from the log\"";
    machine_ = nullptr;
    ASSIGN_OR_RETURN(auto engine, options_.renew_state());
    ASSIGN_OR_RETURN(machine_, KvMachine::Open(std::move(engine), options_.machine));
    promises_->LogSettled();
    return absl::OkStatus();
  }
  if (IsOnlyVoter()) {
    return absl::DataLossError(absl::StrCat("the state is lost: ", damage, ", and the log begins ",
                                            "after entry ", contents_.base.index.value(), ". ",
                                            kNobodyHasACopy));
  }
  LOG(ERROR) << "state lost damage=" << base::Quoted(damage)
             << " action=\"gets a snapshot from the leader, and serves no requests until then\"";
  if (!machine_->lost()) machine_ = KvMachine::OpenLost(options_.machine);
  return absl::OkStatus();
}

IndexedConfiguration Starter::KnownConfiguration() const {
  if (!machine_->lost()) {
    // The copy in the promises may be newer than the state, which is as old as its last flush.
    const Membership membership = machine_->membership();
    if (membership.index > raft::Index{} && membership.index >= promises_->configuration().first) {
      return {membership.index, membership.configuration};
    }
  }
  if (!promises_->configuration().second.voters().empty()) return promises_->configuration();
  return {raft::Index{}, raft::Configuration(options_.founders)};
}

bool Starter::IsOnlyVoter() const {
  const raft::Configuration configuration = KnownConfiguration().second;
  return configuration.voters().size() == 1 && configuration.IsVoter(options_.self);
}

// The newest configuration in the state (or in its copy, if the state is lost), and all
// configurations in the log after it.
std::vector<IndexedConfiguration> Starter::Configurations() const {
  std::vector<IndexedConfiguration> found;
  if (machine_->lost()) {
    if (promises_->configuration().first > raft::Index{})
      found.push_back(promises_->configuration());
  } else if (const Membership membership = machine_->membership();
             membership.index > raft::Index{}) {
    found.emplace_back(membership.index, membership.configuration);
  }
  const raft::Index known_at = found.empty() ? raft::Index{} : found.back().first;
  for (const auto& in_log : contents_.configurations) {
    if (in_log.first > known_at) found.push_back(in_log);
  }
  return found;
}

}  // namespace

absl::StatusOr<StartedMember> StartMember(base::FileSystem* files, Promises* promises,
                                          std::unique_ptr<KvMachine> machine,
                                          const MemberStartOptions& options) {
  return Starter(files, promises, options, std::move(machine)).Run();
}

}  // namespace store
