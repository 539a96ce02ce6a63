// SPDX-License-Identifier: Apache-2.0
//
// types.h: the terms of the Raft paper as C++ types.
//
// "Paper" is Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm
// (extended version); "thesis" is Ongaro's dissertation.

#pragma once

#include <compare>
#include <cstdint>
#include <memory>
#include <optional>
#include <ostream>
#include <string>

#include "base/strong_number.h"

namespace raft {

// A term of the Raft paper. Each has at most one leader (paper 5.1).
using Term = base::StrongNumber<struct TermTag>;
// The index of an entry. The first entry has index 1; 0 is the position before it.
using Index = base::StrongNumber<struct IndexTag>;
// A member of the cluster. 0 is no member.
using NodeId = base::StrongNumber<struct NodeIdTag>;
// Identifies one publish of one node, and is never reused: the boot number in the upper 24 bits, a
// counter below. 0 for entries that no client waits for.
using PublishId = base::StrongNumber<struct PublishIdTag>;
// The number of one boot of a node: one run of its process on its data directory.
using Boot = base::StrongNumber<struct BootTag>;

inline constexpr NodeId kNobody{};

// The index of an entry and its term.
struct LogPosition {
  Term term;
  Index index;
  friend auto operator<=>(const LogPosition&, const LogPosition&) = default;
};

enum class EntryKind : uint8_t {
  kCommand = 0,        // a client's write, for the state machine
  kLeaderStart = 1,    // the empty entry with which a leader begins its term (paper 8)
  kConfiguration = 2,  // a membership change
  // For the core, a command. Older releases cannot decode this kind, so their logs end before it.
  kFormat = 3,
};
inline constexpr EntryKind kLastEntryKind = EntryKind::kFormat;

// One entry of the replicated log. Immutable.
struct Entry {
  Term term;
  Index index;
  EntryKind kind = EntryKind::kCommand;
  // The node that received the publish from a client, and the id that this node gave to the
  // publish. With them, the node finds the pending request. A kLeaderStart has no origin, and a
  // random id. That tells two leaders of one term apart, after the disks of a quorum have gone
  // back.
  NodeId origin;
  PublishId publish_id;
  std::string command;

  LogPosition position() const { return {term, index}; }
};

// The log writer, the sender and the state machine share one immutable Entry.
using EntryRef = std::shared_ptr<const Entry>;

// The promises of a node (paper, figure 2, persistent state). They are durable before a message
// that depends on them is sent.
struct HardState {
  Term current_term;
  // The node that got this node's vote in current_term, if any.
  std::optional<NodeId> voted_for;
  // This node abstains: it may have lost log entries that it had acknowledged. Until it has them
  // again it neither votes nor stands for election (abstaining.cc).
  bool abstaining = false;
  // The highest boot of this node that a leader has heard from, although this data directory has
  // not counted it. Not 0 only if the directory was restored from an older copy.
  Boot later_boot;
  friend bool operator==(const HardState&, const HardState&) = default;
};

// A hash of the state at an index. If two members differ at an index, one of them is wrong.
struct StateDigest {
  Index index;  // 0: none
  uint64_t hash = 0;
  friend bool operator==(const StateDigest&, const StateDigest&) = default;
};
// The digest is recorded at the indexes that are multiples of this number, and when writes pause.
// Each batch of the applier contains at most one such multiple.
inline constexpr uint64_t kDigestInterval = 1024;

enum class Role : uint8_t { kFollower, kPreCandidate, kCandidate, kLeader };

const char* RoleName(Role role);
std::ostream& operator<<(std::ostream& out, const LogPosition& position);

}  // namespace raft
