// SPDX-License-Identifier: Apache-2.0

#include "tests/simulation/canaries.h"

#include <algorithm>
#include <cstdio>
#include <fstream>
#include <vector>

#include "base/canary.h"
#include "glog/logging.h"

namespace simulation {
namespace {

constexpr Canary kCanaries[] = {
    {"rights-of-replaced-state", "H9",
     "a member that starts, or gets a snapshot, judges writes by older rights"},
    {"token-uses-not-loaded", "H9", "a member that starts forgets which tokens are in use"},
    {"vote-not-persisted", "A1", "a member sends its vote, but does not write it to the disk"},
    {"meta-not-synced", "A1", "term and vote are written, but not synced"},
    {"promises-in-one-place", "A1", "term and vote are written to only one of their two places"},
    {"vote-erased-on-step-down", "A2",
     "a leader or candidate that steps down within its term forgets its vote"},
    {"older-term-persisted", "A3", "a member writes an older term than its current one"},
    {"refusal-counts-as-vote", "A4", "a candidate counts a refused vote as granted"},
    {"votes-for-everybody", "A4", "a member votes for several candidates in one term"},
    {"pre-votes-kept", "A4", "a candidate counts its pre-votes as votes"},
    {"log-up-to-date-dropped", "A5", "a member votes for a candidate whose log is behind its own"},
    {"slow-hand-over-to-any-disk", "A9", "a leader hands over to a disk that is no faster"},
    {"slow-votes-time-out", "A9", "an election ends before slow disks have written its votes"},
    {"slow-transfer-not-measured", "A11",
     "a successor does not learn that the links have become long"},
    {"slow-timers-fixed", "A9", "the election timeout does not follow the round trip"},
    {"state-flushed-before-log", "C6", "the state becomes durable with entries that the log lacks"},
    {"one-voter-not-asked", "A13", "the leader assumes that some voters have all entries"},
    {"commit-older-term-by-counting", "B1",
     "a leader commits an entry of an older term by counting copies"},
    {"commit-from-heartbeat", "B2",
     "a heartbeat commits entries that may differ from the leader's"},
    {"commit-beyond-proven", "B2",
     "an AppendEntries commits entries that may differ from the leader's"},
    {"place-before-not-compared", "B3", "a follower does not compare prevLogTerm with its log"},
    {"append-always-cuts", "B3", "an AppendEntries truncates the log even if no entry differs"},
    {"conflicting-tail-kept", "B4", "a follower keeps an entry that differs from the leader's"},
    {"match-index-falls", "B5", "a late answer lowers matchIndex"},
    {"late-refusal-believed", "B5", "a late rejection resets matchIndex"},
    {"lost-append-not-sent-again", "B6", "a lost AppendEntries is never sent again"},
    {"own-entry-counts-at-once", "B9", "the leader counts its own entry before it is durable"},
    {"read-not-confirmed", "E1",
     "the leader answers a read without confirming that it still leads"},
    {"request-confirms-alone", "E1",
     "a follower's request for a read confirms the leader without a quorum"},
    {"read-before-own-term", "E2",
     "a new leader answers reads before it has committed an entry of its term"},
    {"any-answer-confirms", "E3", "an answer to an old heartbeat confirms a new read"},
    {"commit-from-read-index", "E5", "a follower commits entries up to the read index"},
    {"read-before-applied", "E7", "a member answers a read before it has applied the read index"},
    {"start-forgets-shown", "-", "a member serves before it has applied its log again"},
    {"watch-begins-in-the-past", "watch", "a new watch on a member that lags gets old events"},
    {"full-disk-never-spared", "-", "one full disk raises the alarm"},
    {"full-disk-counts-the-dead", "-",
     "a member with a full disk steps back although the quorum needs it"},
    {"disk-error-ignored", "F1", "a member continues after a failed write or sync"},
    {"ack-before-fsync", "F2", "a follower acknowledges entries before they are durable"},
    {"reply-overtakes-write", "F2",
     "a reply without a write of its own does not wait for earlier writes"},
    {"torn-tail-not-zeroed", "F3", "the rest of an unfinished write stays in the log"},
    {"log-open-does-not-sync", "F3", "a member relies on log data that is only in the page cache"},
    {"applied-index-late", "F6",
     "the applied index is not written in the same batch as the changes"},
    {"settled-too-much", "G1",
     "after a crash, a key lacks a change that was never written to the index of keys"},
    {"deleted-key-stays-cached", "G1", "the cache still has the datum of a deleted key"},
    {"tombstone-by-own-progress", "G1",
     "the result of an entry depends on this member's background compaction"},
    {"replaced-version-not-kept", "G1",
     "a version that is still needed after a compaction is lost"},
    {"txn-not-checked", "G2", "a Txn succeeds although one of its operations must fail"},
    {"forward-taken-twice", "J1", "a forwarded write that arrives twice is appended twice"},
    {"timeout-before-deadline", "J1", "the server reports a timeout before the client's deadline"},
    {"late-publish-appended", "J1", "the leader appends a write after the client's deadline"},
    {"boots-not-counted", "J1", "a member uses the same publish ids again after a restart"},
    {"refused-sync-believed", "F3",
     "after a restart, a batch counts as durable although its sync failed"},
    {"damage-taken-for-torn", "F3",
     "a damaged log is truncated as if the lost entries were never acknowledged"},
    {"damage-without-abstaining", "F3", "a member that truncated its damaged log still votes"},
    {"abstention-ended-at-once", "F3",
     "a member that has lost entries votes before it has them again"},
    {"snapshot-term-not-compared", "C2", "a log that differs from an installed snapshot is kept"},
    {"any-snapshot-taken", "C3", "a member installs a snapshot that is older than its state"},
    {"applies-while-installing", "C4", "entries are applied while a snapshot is being installed"},
    {"snapshot-says-more", "C5", "a snapshot has a higher index than its content"},
    {"snapshot-configuration-ignored", "C5", "a member ignores the configuration in a snapshot"},
    {"change-before-own-term", "D1",
     "a leader changes the members before it has committed an entry of its term"},
    {"two-changes-at-once", "D3",
     "a leader changes the members before the previous change is committed"},
    {"cut-configuration-kept", "D2",
     "a configuration stays in force after it was truncated from the log"},
    {"avoider-keeps-leading", "-", "a member that avoids leadership does not hand it over"},
    {"removed-leader-stays", "D4", "a removed leader continues to lead"},
    {"new-member-abstains", "D6", "a new member abstains, although it has lost nothing"},
    {"wiped-member-is-its-old-self", "D6",
     "a member with an empty data directory votes under its old id"},
    {"digests-not-compared", "G5",
     "a member does not notice that its state differs from a quorum's"},
    {"idle-digests-not-compared", "G5", "states are compared only every 1024 entries"},
    {"late-read-index-dropped", "links", "a late read index is thrown away"},
    {"watch-event-dropped-at-switch", "watch", "a watcher misses an event when it has caught up"},
    {"watch-event-twice", "watch", "a watcher gets an event twice while it catches up"},
    {"watch-revision-split", "watch", "the events of one revision are split over two responses"},
    {"watch-progress-ahead", "watch", "a progress notification comes before its events"},
    {"watch-previous-left-out", "watch", "an event lacks the previous key-value pair"},
    {"boot-ignored", "B5", "the leader counts what a member acknowledged in an earlier boot"},
    {"lease-ages-in-outage", "I2", "time without a quorum counts towards the TTL"},
    {"lease-gets-no-grace", "I2", "clients get no time to reconnect after an outage"},
    {"lease-renewed-by-outage", "I2", "each outage gives leases their whole TTL again"},
    {"lease-graces-add-up", "I2", "each outage puts all expiries off again"},
};

// The bugs that are found within a few seeds. A test searches for them at every change.
constexpr const char* kQuick[] = {
    "meta-not-synced",          "ack-before-fsync",         "one-voter-not-asked",
    "read-before-applied",      "forward-taken-twice",      "idle-digests-not-compared",
    "late-read-index-dropped",  "lease-ages-in-outage",     "lease-gets-no-grace",
    "lease-renewed-by-outage",  "lease-graces-add-up",      "slow-hand-over-to-any-disk",
    "slow-votes-time-out",      "slow-timers-fixed",        "txn-not-checked",
    "start-forgets-shown",      "watch-begins-in-the-past", "full-disk-never-spared",
    "full-disk-counts-the-dead"};

// Seeds are run in groups of this size, so that the search ends soon after a bug is found.
constexpr uint64_t kStep = 32;

struct Found {
  const Canary* canary;
  Failure failure;
  uint64_t seeds = 0;
};

Found Find(const Canary& canary, const RunnerOptions& options) {
  base::PlantedCanary() = canary.name;
  Found found{&canary, {}, 0};
  Totals totals;
  RunnerOptions some = options;
  some.seeds = kStep;
  some.verbose = false;
  some.leases = std::string(canary.name).starts_with("lease-");
  some.full_disk = std::string(canary.name).starts_with("full-disk-");
  some.slow = std::string(canary.name).starts_with("slow-") ||
              std::string(canary.name) == "late-read-index-dropped";
  const uint64_t end = options.first_seed + options.seeds;
  while (some.first_seed < end && found.failure.seed == 0) {
    found.failure = RunSeeds(some, &totals);
    some.first_seed += kStep;
  }
  base::PlantedCanary().clear();
  if (found.failure.seed != 0) found.seeds = found.failure.seed - options.first_seed + 1;
  return found;
}

// Makes the text fit into one cell of a Markdown table.
std::string Short(std::string text) {
  std::replace(text.begin(), text.end(), '|', '/');
  std::replace(text.begin(), text.end(), '\n', ' ');
  return text.size() > 140 ? text.substr(0, 140) + " ..." : text;
}

void WriteTable(const std::vector<Found>& all, const std::string& path) {
  std::ofstream out(path);
  CHECK(out) << path;
  out << "| planted bug | catalogue | what it does | seeds | what the checker said |\n"
         "|---|---|---|---|---|\n";
  for (const Found& found : all) {
    out << "| " << found.canary->name << " | " << found.canary->row << " | "
        << found.canary->sentence << " | "
        << (found.seeds == 0 ? "not found" : std::to_string(found.seeds)) << " | "
        << Short(found.failure.what) << " |\n";
  }
}

bool Chosen(const Canary& canary, const std::string& name) {
  if (name == "all") return true;
  if (name != "quick") return name == canary.name;
  return std::any_of(std::begin(kQuick), std::end(kQuick),
                     [&](const char* quick) { return std::string(quick) == canary.name; });
}

}  // namespace

std::span<const Canary> AllCanaries() { return kCanaries; }

const Canary* FindCanary(const std::string& name) {
  for (const Canary& canary : kCanaries) {
    if (name == canary.name) return &canary;
  }
  return nullptr;
}

int FindCanaries(const std::string& name, const RunnerOptions& options, const std::string& table) {
  std::vector<Found> all;
  size_t missed = 0;
  for (const Canary& canary : kCanaries) {
    if (!Chosen(canary, name)) continue;
    const Found found = Find(canary, options);
    all.push_back(found);
    if (found.seeds == 0) ++missed;
    std::printf("%-34s %-4s %6s  %s\n", canary.name, canary.row,
                found.seeds == 0 ? "MISSED" : std::to_string(found.seeds).c_str(),
                Short(found.failure.what).c_str());
    std::fflush(stdout);
  }
  std::printf("%zu of %zu planted bugs found\n", all.size() - missed, all.size());
  if (!table.empty()) WriteTable(all, table);
  return missed == 0 ? 0 : 1;
}

}  // namespace simulation
