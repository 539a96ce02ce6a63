// SPDX-License-Identifier: Apache-2.0
//
// world.h: the hosts and disks on which the real rules of a start run under virtual time.
//
// Raft is a model here: a quorum commits an entry in one step. Each entry also has the truth that
// the rules cannot see, and the checks use only that.

#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "base/time.h"
#include "server/replica/membership.h"
#include "server/start/moves.h"
#include "server/start/starter.h"

namespace server::start::simulation {

// The truth about one founding, force or restore.
struct TrueHistory {
  // The restores that have led to it.
  std::set<std::string> restore_ids;
  // So many voters must have joined before its first write.
  size_t voters_due = 0;
  // Its quorum has consented to a restore.
  bool is_ended = false;
  // Copies of its disks have run, so it may have branches.
  bool is_copied = false;
};

// An entry, with the state after it.
struct Entry {
  std::shared_ptr<const Entry> parent;
  uint64_t term = 1;
  uint64_t index = 1;
  std::shared_ptr<const Membership> membership;
  Ancestry ancestry;
  std::shared_ptr<const store::Trail> terms = std::make_shared<store::Trail>();
  uint64_t first_state = 0;
  int64_t revision = 1;
  // Writes are numbered in the order of time. 0: none.
  int64_t last_write = 0;
  std::shared_ptr<TrueHistory> history;
};
using Log = std::shared_ptr<const Entry>;

// True if `log` has all writes of `part`.
bool HasWritesOf(const Log& log, const Log& part);

store::Trail TrailOf(const Log& log);

struct Data {
  Identity identity;
  Notes notes;
  uint64_t boots = 0;
  uint64_t term = 0;
  Log log;
  // The truth: a server has run on it with --force-new-cluster, and none has started without.
  bool ran_with_force = false;
  // The truth: the restored history that this directory has consented to.
  std::shared_ptr<TrueHistory> gave_way_to;
};

struct Disk {
  Data data;
  // A swap that is decided, with the label for the old data.
  std::optional<std::pair<std::string, Data>> next;
  std::multimap<std::string, Data> set_aside;
};

class SimHost;

struct Machine {
  bool is_up() const { return starter != nullptr || running != nullptr; }
  const Log& log() const { return disk.data.log; }
  uint64_t member_id() const { return disk.data.identity.member_id(); }

  std::string url;
  std::string name;
  Config flags;
  Disk disk;
  // It runs copies, and is in no list of the other hosts.
  bool is_staging = false;
  bool is_full = false;
  bool is_cut_off = false;
  // --backup-dir.
  Log backup;
  std::set<std::string> marks;
  std::map<std::string, Log> files;

  // A supervisor starts it again after a kill.
  bool should_run = false;
  std::shared_ptr<SimHost> host;
  std::unique_ptr<Starter> starter;
  std::optional<EarlyAnswers> early;
  Decision last;
  std::unique_ptr<Facts> running;
  Machine* leader = nullptr;
  Moves moves;
  // The entry that its notes have followed.
  Log noted;
  std::set<size_t> callers;
  // The rounds for which a serving cluster has expected it, since its start.
  int rounds_expected = 0;
};

struct Archive {
  bool is_absent = false;
  Log log;
  std::set<std::string> restore_ids;
};

class World final : public base::Clock {
 public:
  World(uint64_t seed, bool prints) : random(seed), prints_(prints) {}

  base::TimePoint Now() const override { return now; }

  // A host that never runs, if none has this URL.
  Machine* At(const std::string& url);
  static bool Reaches(const Machine& a, const Machine& b) { return a.is_cut_off == b.is_cut_off; }

  // Something has changed. Counts `kind`, and prints it in a timeline.
  void Note(const std::string& kind, const Machine* machine = nullptr,
            const std::string& more = "");
  void Require(bool holds, const char* rule, const Machine& machine);

  base::Random random;
  base::TimePoint now;
  std::vector<Machine> machines;
  Archive archive;
  // Members that run compute theirs only then, because it costs time.
  bool needs_advice = false;
  double kill_chance = 0;
  int64_t writes = 0;
  uint64_t terms = 1;
  uint64_t changes = 0;
  std::map<std::string, uint64_t> counts;
  // The first rule that was broken.
  std::string violation;

 private:
  const bool prints_;
  Machine nowhere_;
};

}  // namespace server::start::simulation
