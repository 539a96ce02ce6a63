// SPDX-License-Identifier: Apache-2.0
//
// facts.h: all that decides a start: the flags, the data directory, the traces of earlier data, and
// the answers of other members. An empty optional is a fact that nobody has fetched yet.

#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/time.h"
#include "proto/disk.pb.h"
#include "proto/inspect.pb.h"
#include "proto/peer.pb.h"
#include "proto/start.pb.h"
#include "server/config/config.h"
#include "server/config/member_list.h"
#include "server/disk/member_folder.h"
#include "server/members/listed_members.h"
#include "store/ancestry/ancestry.h"
#include "store/ancestry/trail.h"

namespace server::start {

using datum::disk::Identity;
using datum::inspect::Advice;
using datum::inspect::Contents;
using datum::peer::Card;
using datum::peer::IntroduceRequest;
using datum::peer::IntroduceResponse;
using datum::peer::RestoreOffer;
using datum::start::Notes;
using datum::start::Place;
using datum::start::Roster;
using store::Ancestry;

// Each response has a card.
using Answers = std::vector<ListedMembers::Answered>;

struct Directory {
  enum class Standby { kNever, kFollows, kPromotes, kPromoted };

  bool has_member() const { return identity.member_id() != 0; }

  // Absolute.
  std::string path;
  Identity identity;
  Notes notes;
  store::Trail trail;
  // The number of voters in the promises. Unlike the roster, older releases write it too.
  size_t voters = 0;
  // See NotedRevision.
  int64_t noted_revision = 0;
  // The directory has any file of a member.
  bool has_files = false;
  // The directory has a log or a state.
  bool has_data = false;
  // An error if the files come from different data directories.
  absl::Status one_owner;
  // See TrustFileOf. Only set with that error.
  std::string trust_file;
  // All files were deleted while the member ran, and it has written only its promises again.
  bool was_emptied = false;
  // A member that has not voted yet may still found the cluster with other members.
  bool has_voted = false;
  // A restore has made the directory, and no server has run on it.
  bool is_unused = false;
  bool has_unfinished_swap = false;
  bool has_unfinished_import = false;
  bool has_unfinished_takeover = false;
  Standby standby = Standby::kNever;
  MemberFolder folder;
  // member/ still has the database that etcd had before the takeover.
  bool has_kept_database = false;
};

// What a cluster has left in --backup-dir, or in its archive.
struct Traces {
  absl::Status read;
  // Describes the earlier data. Empty if there is none.
  std::string data;
  // The restore of --restore-id was done before.
  bool has_restore = false;
};

// What this member has for --restore-from.
struct Source {
  // See datum.peer.RestoreOffer.
  std::vector<uint64_t> rank;
  std::string text;
  // The highest revision in the data directory and in --backup-dir, whatever the source is.
  int64_t highest_revision = 0;
  // Only set if the source is a scheduled backup.
  Ancestry ancestry;
  // Only set if the source is a data directory.
  UrlsByName members;
  // The rank of other data in that directory: etcd's data, or data that was set aside after damage
  // or a wipe.
  std::vector<uint64_t> rank_aside;
};

// What the members know of the clusters that a restore replaces.
struct RestorePlan {
  Ancestry known;
  // Empty if all data directories are lost.
  std::set<uint64_t> cluster_ids;
};

// Restored data that waits beside the old data until all listed members have consented.
struct Staged {
  RestorePlan plan;
  uint64_t attempt = 0;
  int64_t revision = 0;
  uint64_t state_bytes = 0;
};

// The cluster in which a member without an identity wants to be.
struct FirstStart {
  InitialCluster cluster;
  bool must_join = false;
  std::string token_hash;
  std::string new_uuid;
};

// The log entries in (after, last] may change the membership in ways that the roster lacks.
struct UnnotedEntries {
  uint64_t after = 0;
  uint64_t last = 0;
};

// The facts that only a running member has.
struct Running {
  bool has_leader = false;
  // 0 while the member catches up.
  int64_t revision = 0;
  // The hash of a restore's flags, if this member has the source files of that restore.
  std::string has_source_of;
  bool is_fenced = false;
  uint64_t last_index = 0;
};

struct Facts {
  // `config` must outlive the facts.
  Facts(const Config* config, uint64_t random)
      : flags(*config),
        listed(ListedIn(*config).value_or(UrlsByName())),
        token_hash(TokenHash(*config)),
        process(random | 1U) {}

  const Roster& roster() const { return directory.notes.roster(); }

  const Config& flags;
  // --initial-cluster, or nothing if that is not valid.
  const UrlsByName listed;
  const std::string token_hash;
  // See datum.peer.Card.
  const uint64_t process;

  Directory directory;
  std::optional<uint64_t> free_bytes;
  std::optional<UnnotedEntries> unnoted;
  // Without a revision if the data cannot be read.
  std::optional<Contents> contents;
  // The advice of the last decision, which the card shows.
  Advice advice;
  std::optional<Traces> backups;
  std::optional<Traces> archive;
  std::optional<FirstStart> first_start;

  std::optional<Answers> answers;
  // How long the peer port had been open when `answers` was fetched.
  base::Duration listened{};
  // The value of `listened` at which Decision::holds_for ends.
  base::Duration held_until{};
  // `answers` has the replies to this member's request to found or join.
  bool is_introduced = false;

  std::optional<absl::StatusOr<Source>> source;
  uint64_t rehearsed_bytes = 0;
  std::optional<Staged> staged;

  std::optional<Running> running;
};

// Empty if no member was asked yet.
inline std::span<const Answers::value_type> AnswersIn(const Facts& facts) {
  return facts.answers ? std::span(*facts.answers) : std::span<const Answers::value_type>();
}

}  // namespace server::start
