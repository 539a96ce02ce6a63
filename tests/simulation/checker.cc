// SPDX-License-Identifier: Apache-2.0

#include "tests/simulation/checker.h"

#include <algorithm>
#include <sstream>
#include <variant>

#include "base/crc32c.h"
#include "raft/core/invariants.h"

namespace simulation {
namespace {

using raft::Index;
using raft::NodeId;
using raft::Term;

template <typename... Parts>
std::string Text(const Parts&... parts) {
  std::ostringstream out;
  (out << ... << parts);
  return out.str();
}

}  // namespace

void Checker::Fail(const std::string& what) {
  if (violation_.empty()) violation_ = what;
}

void Checker::OnStart(NodeId node, const raft::HardState& hard_state) {
  const Term shown = term_of_[node];
  if (hard_state.current_term < shown) {
    Fail(Text("a term never falls: n", node, " starts in term ", hard_state.current_term,
              ", but was in term ", shown));
  }
  checked_commit_[node] = Index{};
}

void Checker::OnStep(const raft::Core& core, const Disks& disks) {
  raft::CheckInvariants(core);
  if (core.role() == raft::Role::kLeader) {
    CheckLeader(core);
    CheckMatches(core);
  }
  CheckCommitted(core, disks);
  if (core.role() == raft::Role::kLeader) CheckConfigurations(core);
  CheckConfigurationInForce(core);
}

void Checker::CheckLeader(const raft::Core& core) {
  const auto [known, is_new] = leader_of_.emplace(core.current_term(), core.self());
  if (known->second != core.self()) {
    Fail(Text("election safety: n", known->second, " and n", core.self(), " lead in term ",
              core.current_term()));
  }
  if (!is_new) return;
  // Leader completeness: the log of a leader has all entries that were committed in earlier terms.
  for (size_t i = core.log().base().index.value(); i < history_.size(); ++i) {
    const Index index(i + 1);
    if (history_[i].committed_in < core.current_term() &&
        core.log().TermAt(index) != history_[i].term) {
      Fail(Text("leader completeness: n", core.self(), " leads in term ", core.current_term(),
                " without the committed entry ", history_[i].term, "/", index));
      return;
    }
  }
}

void Checker::CheckMatches(const raft::Core& core) {
  for (const auto& [peer, progress] : core.progress()) {
    Match& known = match_of_[{core.self(), peer}];
    if (known.term == core.current_term() && known.boot == progress.boot &&
        progress.match_index < known.index) {
      Fail(Text("a match index never falls: n", core.self(), " lowers that of n", peer, " from ",
                known.index, " to ", progress.match_index));
    }
    known = {core.current_term(), progress.boot, progress.match_index};
  }
}

// Checks that configurations change one at a time: each change is a single step from a committed
// configuration, and the leader that proposes it has already committed an entry of its own term.
// Also checks that a removed leader stops leading.
void Checker::CheckConfigurations(const raft::Core& core) {
  const Index index = core.configuration_index();
  const auto [known, is_new] = configuration_of_.emplace(
      std::pair(core.self(), core.current_term()), std::pair(index, core.configuration()));
  auto& [old_index, old_configuration] = known->second;
  if (!is_new && index > old_index) {
    if (!old_configuration.MayBecome(core.configuration())) {
      Fail(Text("one change at a time: n", core.self(), " changes too much in entry ", index));
    }
    if (old_index > core.commit_index()) {
      Fail(Text("one change at a time: n", core.self(), " changes the members in entry ", index,
                ", but the change in entry ", old_index, " is not committed"));
    }
    if (core.log().TermAt(core.commit_index()) != core.current_term()) {
      Fail(Text("n", core.self(), " changes the members in entry ", index,
                " before it has committed an entry of its term"));
    }
  }
  old_index = index;
  old_configuration = core.configuration();
  if (!core.configuration().IsVoter(core.self()) && index <= core.commit_index()) {
    Fail(Text("n", core.self(), " leads in term ", core.current_term(), ", but entry ", index,
              " has removed it"));
  }
}

// Checks that the entry equals, byte for byte, the entry that was committed first at this index.
void Checker::CheckSame(const raft::Core& core, Index index, Term term) {
  const Committed& committed = history_[index.value() - 1];
  if (committed.term != term) {
    return Fail(Text("committed entries stay: n", core.self(), " commits ", term, "/", index,
                     ", but ", committed.term, "/", index, " was committed before"));
  }
  if (!core.log().InMemory(index)) return;
  if (!committed.checksum) return NoteCommand(*core.log().At(index));
  if (base::Crc32c(core.log().At(index)->command) != committed.checksum) {
    Fail(Text("log matching: n", core.self(), " commits another command at ", term, "/", index));
  }
}

void Checker::NoteCommitted(const raft::Core& core, Index index, Term term) {
  history_.push_back({term, core.current_term(), std::nullopt});
  if (core.log().InMemory(index)) NoteCommand(*core.log().At(index));
}

void Checker::NoteCommand(const raft::Entry& entry) {
  history_[entry.index.value() - 1].checksum = base::Crc32c(entry.command);
  if (entry.kind != raft::EntryKind::kConfiguration) return;
  const auto command = raft::DecodeConfigurationCommand(entry.command);
  if (!command) return Fail(Text("entry ", entry.index, " holds no configuration"));
  configuration_at_[entry.index] = command->configuration;
}

// Checks that a member uses the newest configuration that it knows to be committed. The member may
// have it from the log, from a snapshot or from its start.
void Checker::CheckConfigurationInForce(const raft::Core& core) {
  // A member without its state knows only the configurations in its log.
  if (core.state_lost() || core.configuration_index() > core.commit_index()) return;
  auto newest = configuration_at_.upper_bound(core.commit_index());
  if (newest == configuration_at_.begin()) return;
  --newest;
  if (core.configuration_index() == newest->first && core.configuration() == newest->second) return;
  Fail(Text("configuration in force: n", core.self(), " uses the configuration of entry ",
            core.configuration_index(), ", but knows that the configuration of entry ",
            newest->first, " is committed"));
}

bool Checker::Held(const raft::Core& core, const Disks& disks, NodeId node,
                   raft::LogPosition position) const {
  const auto disk = disks.find(node);
  if (disk != disks.end() && disk->second->Holds(position)) return true;
  const auto lost = lost_.find(node);
  if (lost == lost_.end() || !lost->second.disk.Holds(position)) return false;
  const auto progress = core.progress().find(node);
  if (progress != core.progress().end()) return progress->second.boot <= lost->second.boot;
  // The step that commits may also remove the member. Its earlier acknowledgement has counted.
  const auto known = match_of_.find({core.self(), node});
  return known != match_of_.end() && known->second.term == core.current_term() &&
         known->second.boot <= lost->second.boot && known->second.index >= position.index;
}

void Checker::CheckCommitted(const raft::Core& core, const Disks& disks) {
  Index& checked = checked_commit_[core.self()];
  // After a restart, a member begins again at the index of its state.
  if (core.commit_index() < checked) checked = core.commit_index();
  checked = std::max(checked, core.log().base().index);
  const bool moves = checked < core.commit_index();
  if (moves && core.role() == raft::Role::kLeader &&
      core.log().TermAt(core.commit_index()) != core.current_term()) {
    Fail(Text("own term: n", core.self(), " leads in term ", core.current_term(), " and commits ",
              *core.log().TermAt(core.commit_index()), "/", core.commit_index(),
              " by counting copies"));
  }
  for (; checked < core.commit_index(); ++checked) {
    const Index index = checked + 1;
    const Term term = *core.log().TermAt(index);
    if (index.value() <= history_.size()) {
      CheckSame(core, index, term);
      continue;
    }
    if (index.value() != history_.size() + 1) {
      return Fail(Text("n", core.self(), " commits ", term, "/", index, ", but no member has ",
                       "committed the entry before it"));
    }
    NoteCommitted(core, index, term);
    // A commit makes room for waiting publishes. So the same step may then change the members.
    const auto before = configuration_of_.find({core.self(), core.current_term()});
    const raft::Configuration& counted =
        before == configuration_of_.end() ? core.configuration() : before->second.second;
    const bool on_quorum = counted.IsQuorum([&](NodeId node) {
      return Held(core, disks, node, {term, index});
    });
    if (!on_quorum) {
      Fail(Text("committed on a quorum: n", core.self(), " commits ", term, "/", index,
                ", which is not on the disks of a quorum"));
    }
  }
}

void Checker::OnSend(const raft::Envelope& envelope, const DurableLog& disk) {
  NodeId voter = envelope.from;
  NodeId candidate;
  Term& shown = term_of_[envelope.from];
  shown = std::max(shown, std::min(envelope.term, disk.hard_state.current_term));
  if (const auto* reply = std::get_if<raft::AppendEntriesReply>(&envelope.message)) {
    if (reply->success && reply->match_index > disk.last_index()) {
      Fail(Text("no promise before the disk: n", voter, " acknowledges up to ", reply->match_index,
                ", but its disk ends at ", disk.last_index()));
    }
    return;
  }
  if (const auto* reply = std::get_if<raft::RequestVoteReply>(&envelope.message)) {
    if (reply->pre_vote || !reply->granted) return;
    candidate = envelope.to;
  } else if (const auto* request = std::get_if<raft::RequestVote>(&envelope.message)) {
    if (request->pre_vote) return;
    candidate = envelope.from;
  } else {
    return;
  }
  if (disk.hard_state.current_term < envelope.term) {
    Fail(Text("no promise before the disk: n", voter, " votes in term ", envelope.term,
              ", but its disk has term ", disk.hard_state.current_term));
  }
  const auto [known, is_new] = vote_of_.emplace(std::pair(voter, envelope.term), candidate);
  if (!is_new && known->second != candidate) {
    Fail(Text("one vote a term: n", voter, " votes for n", known->second, " and for n", candidate,
              " in term ", envelope.term));
  }
}

void Checker::OnMessage(const raft::Envelope& envelope, const raft::Core& core) {
  last_message_[{envelope.from, envelope.to, envelope.term}] = ++messages_;
  if (const auto* request = std::get_if<raft::ReadIndexRequest>(&envelope.message)) {
    read_asked_in_[{envelope.from, request->id}] = messages_;
  }
  const auto* const reply = std::get_if<raft::ReadIndexReply>(&envelope.message);
  // While the configuration changes, the leader may have counted the members of the old one.
  if (reply == nullptr || core.configuration_index() > core.commit_index()) return;
  const uint64_t asked_in = read_asked_in_.at({envelope.to, reply->id});
  const bool confirmed = core.configuration().IsQuorum([&](NodeId node) {
    if (node == envelope.from) return true;
    const auto last = last_message_.find({node, envelope.from, envelope.term});
    return last != last_message_.end() && last->second >= asked_in;
  });
  if (!confirmed) {
    Fail(Text("linearizable reads: n", envelope.from, " answers a read of n", envelope.to,
              ", but no quorum has confirmed its leadership since"));
  }
}

void Checker::OnApply(NodeId node, const raft::Entry& entry, uint64_t operation,
                      const DurableLog& disk) {
  // A command only needs to be committed, which is checked below.
  if (entry.kind != raft::EntryKind::kCommand && !disk.Holds(entry.position())) {
    Fail(Text("applied is durable: n", node, " applies ", entry.position(),
              ", which is not on its own disk"));
  }
  const auto [known, is_new] = applied_.emplace(entry.index, std::pair(entry.term, operation));
  if (known->second != std::pair(entry.term, operation)) {
    Fail(Text("state machine safety: n", node, " applies ", entry.position(), " with operation ",
              operation, ", another member term ", known->second.first, " with operation ",
              known->second.second));
  }
  if (entry.index.value() > history_.size()) {
    Fail(Text("n", node, " applies ", entry.position(), ", which is not committed"));
  }
  if (operation == 0) return;
  const auto [where, first_time] = operation_at_.emplace(operation, entry.index);
  if (!first_time && where->second != entry.index) {
    Fail(Text("at most once: operation ", operation, " is applied at ", where->second, " and at ",
              entry.index));
  }
  if (dropped_operations_.count(operation) > 0) {
    Fail(Text("dropped writes are not applied: operation ", operation, " is applied"));
  }
}

// A member measures the leader's clock at most an election timeout before it forwards a write.
base::Duration Checker::ClockError(base::Duration patience) const {
  const auto measured = patience + std::chrono::seconds(1);
  return std::chrono::milliseconds(1) +
         base::Duration(static_cast<int64_t>(clock_drift_ * static_cast<double>(measured.count())));
}

void Checker::OnPublished(uint64_t operation, base::TimePoint now) {
  const auto deadline = deadline_of_.find(operation);
  if (deadline == deadline_of_.end() || clock_stopped_ || now <= deadline->second) return;
  Fail(Text("deadlines: operation ", operation, " is appended ",
            std::chrono::duration_cast<std::chrono::milliseconds>(now - deadline->second).count(),
            " ms after its client gave up"));
}

void Checker::OnState(NodeId node, Index index, uint64_t hash) {
  const auto [known, is_new] = state_at_.emplace(index, std::pair(hash, node));
  if (known->second.first != hash) {
    Fail(Text("states are equal: n", node, " and n", known->second.second, " differ at ", index));
  }
}

void Checker::OnAcknowledged(uint64_t operation) {
  auto found = operation_at_.find(operation);
  if (found == operation_at_.end()) {
    return Fail(Text("operation ", operation, " is acknowledged, but not applied"));
  }
  if (found->second.value() > history_.size()) {
    Fail(Text("operation ", operation, " is acknowledged, but not committed"));
  }
  acknowledged_operations_.insert(operation);
  acknowledged_ = std::max(acknowledged_, found->second);
}

void Checker::OnDropped(uint64_t operation) {
  dropped_operations_.insert(operation);
  if (operation_at_.count(operation) > 0) {
    Fail(Text("dropped writes are not applied: operation ", operation, " was applied"));
  }
}

void Checker::OnRead(Index floor, Index read_at) {
  ++reads_;
  if (read_at < floor) {
    Fail(Text("linearizable reads: a read is served at ", read_at, ", but entry ", floor,
              " was acknowledged before the read began"));
  }
}

void Checker::Finish() {
  for (uint64_t operation : acknowledged_operations_) {
    const Index at = operation_at_.at(operation);
    if (applied_.at(at).second != operation) {
      return Fail(Text("operation ", operation, " was acknowledged, but is lost"));
    }
  }
}

}  // namespace simulation
