// SPDX-License-Identifier: Apache-2.0
//
// sim_host.h: the disks and the network of a simulated start.

#pragma once

#include <map>
#include <optional>
#include <string>

#include "server/start/starter.h"
#include "tests/simulation/starts/world.h"

namespace server::start::simulation {

// What `datumctl snapshot restore` or a restore by flags makes of `source`, which may be null.
Data RestoredData(World* world, const Config& flags, const Log& source, const Ancestry& known,
                  std::shared_ptr<TrueHistory> history);

// A call fails with Aborted if the process is killed in the middle of it.
class SimHost final : public Host {
 public:
  SimHost(World* world, Machine* machine) : world_(*world), machine_(*machine) {}

  absl::StatusOr<Directory> Inspect() override;
  std::optional<uint64_t> FreeBytes() override;
  absl::StatusOr<UnnotedEntries> ReadLog() override;
  Contents ReadContents() override;
  Traces ReadBackups() override;
  Traces ReadArchive() override;
  absl::StatusOr<FirstStart> PlanFirstStart(const Identity& identity) override;
  absl::StatusOr<Source> FindSource(const Identity& identity) override;
  absl::Status Show(EarlyAnswers answers) override;
  Answers Look(const Facts& facts, bool for_leader) override;
  Answers Introduce(const std::map<std::string, IntroduceRequest>& requests) override;
  absl::StatusOr<Staged> Stage(const Identity& identity, const RestorePlan& plan) override;
  void Unstage() override { staged_ = {}; }
  absl::Status Record(const Decision& decision) override;
  absl::Status Change(const Decision& decision, const Directory& directory) override;

  // Null if this host does not have it.
  Log SourceOf(const std::string& from) const;

 private:
  bool IsLeftOut(const Machine& other) const;
  absl::Status MayBeKilled() const;
  absl::StatusOr<IntroduceResponse> Call(Machine* other, const IntroduceRequest& request) const;
  void Force();

  World& world_;
  Machine& machine_;
  Data staged_;
  uint64_t attempt_ = 0;
  std::map<std::string, std::string> names_by_url_;
};

}  // namespace server::start::simulation
