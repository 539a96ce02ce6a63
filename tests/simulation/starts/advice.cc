// SPDX-License-Identifier: Apache-2.0

#include "tests/simulation/starts/advice.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <tuple>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "server/backups/copies.h"
#include "tests/simulation/starts/members.h"

namespace server::start::simulation {
namespace {

// Null if no voter has data.
const Machine* Inspect(const Site& site) {
  std::vector<Copy> copies;
  for (const Machine& machine : site.voters()) {
    const Log& log = machine.log();
    if (log == nullptr) continue;
    const uint64_t cluster_id = machine.disk.data.identity.cluster_id();
    Copy& copy = copies.emplace_back(Copy{.path = machine.url,
                                          .cluster_id = cluster_id,
                                          .ancestry = store::AncestryIn(cluster_id, log->ancestry),
                                          .trail = TrailOf(log),
                                          .revision = log->revision,
                                          .term = log->term,
                                          .index = log->index,
                                          .time_ms = log->last_write});
    for (const auto& [id, member] : log->membership->members) {
      if (!member.data_dir_uuid.empty()) copy.directories.push_back(member.data_dir_uuid);
    }
  }
  const std::vector<const Copy*> newest = NewestCopies(copies);
  return newest.empty() ? nullptr
                        : site.world.At(std::ranges::max(newest, {}, &Copy::time_ms)->path);
}

class Reader {
 public:
  explicit Reader(Site* site) : site_(*site), world_(site->world) {}

  // False if no log says what to do.
  bool FollowOne() {
    if (Says("free disk space") != nullptr || Says("No space left") != nullptr) {
      for (Machine& machine : world_.machines) machine.is_full = false;
    } else if (Says("the archive is absent") != nullptr) {
      world_.archive.is_absent = false;
    } else if (Says("use --restore-from=member:NAME") != nullptr) {
      Restore("member:" + Inspect(site_)->flags.name);
    } else if (Says("to cancel, restart all") != nullptr) {
      site_.settings.restore = {};
      site_.RestartAll();
    } else if (Machine* const doubtful = Says("move this directory aside")) {
      Choose(doubtful);
    } else if (Says("a new --restore-id") != nullptr || HasLostQuorum()) {
      Restore(Survivor());
    } else if (!site_.settings.has_auto_members && Says("etcdctl member add") != nullptr) {
      // docs/operations/members.md: this flag replaces the command.
      site_.settings.has_auto_members = true;
      site_.RestartAll();
    } else if (Machine* const moved = Says("etcdctl member update")) {
      return UpdateUrl(*moved);
    } else if (Machine* const removed = Removed()) {
      MoveAside(removed);
    } else {
      return false;
    }
    return true;
  }

 private:
  Machine* Says(const char* words) const {
    for (Machine& machine : site_.voters()) {
      const Decision& last = machine.last;
      if (!absl::StrContains(absl::StrCat(last.why, last.others, last.help), words)) continue;
      world_.Note(absl::StrCat("advice: ", words), &machine);
      return &machine;
    }
    return nullptr;
  }

  // Such a member logs `no commits`, and the table of docs/operations/emergencies.md applies.
  bool HasLostQuorum() const {
    return std::ranges::any_of(site_.voters(),
                               [](const Machine& one) { return one.running != nullptr; }) &&
           std::ranges::none_of(site_.voters(),
                                [](const Machine& one) { return one.leader != nullptr; });
  }

  std::string Survivor() const {
    if (Inspect(site_) != nullptr) return "members";
    if (site_.settings.has_archive && world_.archive.log != nullptr) return "archive";
    const bool has_backup = std::ranges::any_of(
        site_.voters(), [](const Machine& one) { return one.backup != nullptr; });
    return has_backup ? "backups" : "empty";
  }

  void Restore(const std::string& from) {
    site_.OrderRestore(from);
    site_.RestartAll();
  }

  void Choose(Machine* doubtful) {
    const Machine* const newest = Inspect(site_);
    if (newest == doubtful) return Restore("member:" + newest->flags.name);
    MoveAside(doubtful);
  }

  void MoveAside(Machine* machine) {
    Stop(&world_, machine);
    machine->disk = {};
    site_.Restart(machine);
  }

  Machine* Leader() const {
    return std::ranges::max_element(site_.voters(), {}, &Machine::leader)->leader;
  }

  // Without --auto-members, such a member ends, and says that it was removed.
  Machine* Removed() const {
    for (Machine& one : site_.voters()) {
      if (!site_.settings.has_auto_members && Leader() != nullptr &&
          Leader()->log()->membership->removed.contains(one.member_id()))
        return &one;
    }
    return nullptr;
  }

  bool UpdateUrl(const Machine& moved) {
    if (Leader() == nullptr) return false;
    Commit(&world_, Leader(), NextEntry(Leader()->log(), [&](Membership* next) {
      for (auto& [id, member] : next->members) {
        if (member.name == moved.flags.name) member.peer_urls = {moved.url};
      }
    }));
    return true;
  }

  Site& site_;
  World& world_;
};

}  // namespace

void FollowAdvice(Site* site) {
  constexpr int kStepsMax = 16;
  World& world = site->world;
  world.Note("repair");
  for (Machine& machine : world.machines) {
    machine.is_cut_off = false;
    Stop(&world, &machine);
  }
  site->RestartAll();
  const auto settle = [&] {
    world.now += std::chrono::seconds(11);
    Settle(&world);
  };
  settle();
  // A restore that still waits would replace the data on purpose.
  if (std::ranges::any_of(site->voters(), [](const Machine& one) {
        return one.last.event.starts_with("waiting to restore");
      })) {
    site->settings.restore = {};
    site->RestartAll();
    settle();
  }
  const Machine* const newest = Inspect(*site);
  const Log wanted = newest == nullptr ? nullptr : newest->log();
  Reader reader(site);
  for (int step = 0; !site->Serves() && world.violation.empty(); ++step) {
    world.Require(step < kStepsMax && reader.FollowOne(), "the advice leads to no serving cluster",
                  site->voters()[0]);
    settle();
  }
  world.Require(HasWritesOf(site->voters()[0].log(), wanted), "the advice loses the newest data",
                site->voters()[0]);
}

}  // namespace server::start::simulation
