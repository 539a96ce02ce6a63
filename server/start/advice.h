// SPDX-License-Identifier: Apache-2.0
//
// advice.h: builds the message of a wait or a refusal: what the member sees, what to run, and what
// that costs. These are pure functions.
//
// A Way is one way out: a condition, the steps, and the cost. Members that hear each other print
// the same commands, so the operator may read any member's log.

#pragma once

#include <string>
#include <vector>

#include "proto/inspect.pb.h"
#include "server/start/decision.h"
#include "server/start/facts.h"

namespace server::start {

using datum::inspect::Reason;
using datum::inspect::Step;
using datum::inspect::Way;
using Cards = std::vector<const Card*>;
using Words = std::vector<std::string>;

inline constexpr char kNoCost[] = "none";

Step StepOf(const Words& hosts, Step::Kind kind, const Words& words = {});
Step ByHand(const Words& hosts, const std::string& what);
Way WayOf(const std::string& condition, const std::vector<Step>& steps,
          const std::string& cost = kNoCost);

// Only these two functions make kWait and kRefuse. Both leave out ways without steps.
Decision Waiting(std::string event, Reason reason, const std::string& cause,
                 const std::vector<Way>& ways);
Decision Refusal(Reason reason, const std::string& cause, const std::vector<Way>& ways);

// The wait of a member that cannot read --backup-dir or the archive.
Decision WaitingForTraces(const Facts& facts, std::string event, const std::string& cause);

Words NamesOf(const Cards& cards);
// "n1, n2"
std::string Listing(const Words& names);
bool HasData(const Card& card);
// "n1 has revision 21 (last write 2026-03-01T12:00:00Z)"
std::string DataOf(const Card& card);
Contents ContentsOf(const Card& card);
// The card with the newest log. Requires: `cards` is not empty, and all are of one cluster.
const Card& NewestOf(const Cards& cards);
// Sorts cards of several clusters by their last writes. Clusters that a restore has replaced come
// last.
Cards NewestFirst(Cards cards);

// Builds the ways out that several messages share.
class Adviser {
 public:
  // `facts` must outlive this object.
  explicit Adviser(const Facts& facts);
  Adviser(const Adviser&) = delete;
  Adviser& operator=(const Adviser&) = delete;

  const Card& self() const { return self_; }
  Words here() const { return {self_.place().name()}; }
  // This member and the members that answer, without read replicas, sorted by name.
  const Cards& hosts() const { return hosts_; }
  // The voters and listed members that do not answer.
  const Words& silent() const { return silent_; }
  // An --initial-cluster that lists hosts() and `more`.
  std::string ListFlag(std::vector<Place> more = {}) const;

  Way StartingSilent() const;
  // Restarts hosts() and `more` with a new restore id and the source `from`.
  Way Restoring(const std::string& condition, const std::string& from, const std::string& loses,
                const std::vector<Place>& more = {}) const;
  // Restores the data of `keeper`, which may be a read replica or unlisted.
  Way Keeping(const Card& keeper, const std::string& loses) const;
  // Restores from the newest data directory of hosts(). If none has data, offers each backup
  // source.
  std::vector<Way> Recovering() const;
  std::vector<Way> RestoringBackups() const;
  // Restarts `members` with this member's restore flags.
  Way SpreadingRestoreFlags(const Words& members) const;
  Way Cancelling() const;
  // Sets the data of `members` aside, and adds them to `cluster`. If `cluster` is null, they join
  // the cluster that their flags name.
  Way Rejoining(const std::string& condition, const Cards& members, const Card* cluster) const;
  // Runs `member add` for `member`, unless the leader adds it by itself, and then starts it.
  std::vector<Step> Adding(const Card& member, const Card& cluster, bool is_refused) const;
  Step Datumctl(const Card& cluster, const Words& arguments) const;

 private:
  Step Helm(const std::string& id, const std::string& from) const;
  // A restore needs one token on all hosts, and no --force-new-cluster.
  void AlignFlags(const std::string& token, Words* flags) const;

  const Facts& facts_;
  const Card self_;
  Cards hosts_;
  Words silent_;
};

}  // namespace server::start
