// SPDX-License-Identifier: Apache-2.0
//
// starter.h: fetches the facts that the rules ask for, and carries out their decisions.
//
// Threads: one, which the host may block for long.
// Errors:  those of the host. They end the start.

#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "base/time.h"
#include "server/start/cards.h"
#include "server/start/decision.h"
#include "server/start/facts.h"

namespace server::start {

// The disks and the network: real ones, or those of the simulator.
class Host {
 public:
  virtual ~Host() = default;

  virtual absl::StatusOr<Directory> Inspect() = 0;
  virtual std::optional<uint64_t> FreeBytes() = 0;
  virtual absl::StatusOr<UnnotedEntries> ReadLog() = 0;
  virtual Contents ReadContents() = 0;
  virtual Traces ReadBackups() = 0;
  virtual Traces ReadArchive() = 0;
  virtual absl::StatusOr<FirstStart> PlanFirstStart(const Identity& identity) = 0;
  // Only InvalidArgument and Cancelled end the start.
  virtual absl::StatusOr<Source> FindSource(const Identity& identity) = 0;

  // Opens the peer port, or changes its answers.
  virtual absl::Status Show(EarlyAnswers answers) = 0;
  // Fetches the cards of the expected members and of recent callers. With `for_leader`, it returns
  // at the first answer that shows a leader of this member's cluster.
  virtual Answers Look(const Facts& facts, bool for_leader) = 0;
  // Asks to found or join a cluster. Requires: the addresses are from the last Look.
  virtual Answers Introduce(const std::map<std::string, IntroduceRequest>& requests) = 0;

  // Restores the source beside the old data. An error leaves no files, and only Cancelled ends the
  // start.
  virtual absl::StatusOr<Staged> Stage(const Identity& identity, const RestorePlan& plan) = 0;
  virtual void Unstage() = 0;
  virtual absl::Status Record(const Decision& decision) = 0;
  // The other actions that change the directory.
  virtual absl::Status Change(const Decision& decision, const Directory& directory) = 0;
};

class Starter {
 public:
  // All must outlive the starter.
  Starter(const Config* flags, uint64_t random, Host* host, const base::Clock* clock)
      : host_(host), clock_(clock), facts_(flags, random) {}

  // The next decision that is not the mere fetch of a fact.
  absl::StatusOr<Decision> Next();
  // Returns false if a source has failed, which is tried again later. Requires: `decision` does not
  // end the start.
  absl::StatusOr<bool> CarryOut(const Decision& decision);

  const Facts& facts() const { return facts_; }

 private:
  // False if `decision` asks for no fact.
  absl::StatusOr<bool> Fetch(const Decision& decision);
  absl::Status Look(bool for_leader);
  void Introduce(const Decision& decision);
  absl::StatusOr<bool> Stage(const Decision& decision);
  void ForgetWhatMayChange();

  Host* const host_;
  const base::Clock* const clock_;
  Facts facts_;
  bool is_inspected_ = false;
  std::optional<base::TimePoint> listens_since_;
  base::TimePoint traces_due_;
  base::TimePoint source_due_;
};

}  // namespace server::start
