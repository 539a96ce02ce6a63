// SPDX-License-Identifier: Apache-2.0
//
// site.h: the cluster that the operator wants, and the manual's steps towards it.

#pragma once

#include <span>
#include <string>

#include "tests/simulation/starts/world.h"

namespace server::start::simulation {

// The configuration from which each host gets its flags.
struct Settings {
  size_t size = 3;
  bool has_auto_members = true;
  bool has_backups = false;
  bool has_archive = false;
  RestoreConfig restore;
  // The host that has --force-new-cluster.
  const Machine* forced = nullptr;
};

class Site {
 public:
  static constexpr size_t kVotersMax = 5;
  static constexpr size_t kStagingHosts = 3;

  explicit Site(World* in);

  std::span<Machine> voters() const { return {world.machines.data(), settings.size}; }
  Machine& reader() const { return world.machines[kVotersMax]; }
  std::span<Machine> staging() const { return std::span(world.machines).last(kStagingHosts); }

  // A host beyond the size lists itself too.
  Config FlagsOf(const Machine& machine, const Settings& from) const;
  // True if the voters are ready, as one cluster.
  bool Serves() const;

  void Restart(Machine* machine) const;
  void RestartAll() const;
  // As a StatefulSet does. It ends at a member whose probe fails.
  void Roll() const;
  void OrderRestore(const std::string& from);

  World& world;
  Settings settings;

 private:
  int restores_ = 0;
};

}  // namespace server::start::simulation
