// SPDX-License-Identifier: Apache-2.0

#include "tests/simulation/starts/site.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "tests/simulation/starts/members.h"

namespace server::start::simulation {

Site::Site(World* in) : world(*in) {
  world.machines.resize(kVotersMax + 1 + kStagingHosts);
  for (size_t i = 0; i < world.machines.size(); ++i) {
    world.machines[i].url = absl::StrCat("http://h", i, ":1");
    world.machines[i].name = absl::StrCat("n", i);
  }
  for (Machine& machine : staging()) machine.is_staging = true;
}

Config Site::FlagsOf(const Machine& machine, const Settings& from) const {
  const size_t self = &machine - world.machines.data();
  Config flags = {.name = machine.name, .initial_advertise_peer_urls = {machine.url}};
  for (size_t i = 0; i < world.machines.size(); ++i) {
    if (i >= from.size && i != self) continue;
    absl::StrAppend(&flags.initial_cluster, flags.initial_cluster.empty() ? "" : ",",
                    world.machines[i].name, "=", world.machines[i].url);
  }
  if (from.has_auto_members || &machine == &reader()) flags.auto_members = {"http://*:1"};
  if (&machine == &reader()) {
    flags.join_as_learner = true;
    flags.initial_cluster_state = "existing";
    return flags;
  }
  if (from.has_backups) flags.backup.directory = "backups";
  if (from.has_archive) flags.archive.url = "archive";
  // The server refuses both together.
  flags.force_new_cluster = from.forced == &machine;
  if (!flags.force_new_cluster) flags.restore = from.restore;
  return flags;
}

bool Site::Serves() const {
  return std::ranges::all_of(voters(), [&](const Machine& one) {
    return IsReady(one) && one.leader == voters()[0].leader;
  });
}

void Site::Restart(Machine* machine) const { Start(&world, machine, FlagsOf(*machine, settings)); }

void Site::RestartAll() const {
  for (Machine& machine : voters()) Restart(&machine);
}

void Site::Roll() const {
  for (size_t i = settings.size; i-- > 0;) {
    Machine& machine = voters()[i];
    Restart(&machine);
    if (i == 0) return;
    Settle(&world);
    if (!IsReady(machine) && !machine.last.waits_for_restarts) return;
  }
}

void Site::OrderRestore(const std::string& from) {
  settings.restore = {absl::StrCat("r", ++restores_), from};
  settings.forced = nullptr;
}

}  // namespace server::start::simulation
