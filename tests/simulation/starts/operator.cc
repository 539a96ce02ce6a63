// SPDX-License-Identifier: Apache-2.0

#include "tests/simulation/starts/operator.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "tests/simulation/starts/members.h"
#include "tests/simulation/starts/sim_host.h"

namespace server::start::simulation {
namespace {

class Operator {
 public:
  explicit Operator(Site* site)
      : site_(*site), world_(site->world), random_(world_.random), settings_(site->settings) {}

  void Run() {
    static constexpr std::pair<const char*, void (Operator::*)()> kSteps[] = {
        {"job: scale", &Operator::Scale},
        {"job: restart", &Operator::RestartSome},
        {"job: restart all", &Operator::Deploy},
        {"job: save", &Operator::Save},
        {"job: restore", &Operator::Restore},
        {"job: restore on fewer hosts", &Operator::RestoreOnFewer},
        {"job: restore copies", &Operator::RestoreCopies},
        {"job: cancel", &Operator::Cancel},
        {"job: restore by hand", &Operator::RestoreByHand},
        {"job: force", &Operator::Force},
        {"job: add a reader", &Operator::AddReader},
        {"job: add backups", &Operator::AddBackups},
        {"job: rename", &Operator::Rename},
        {"job: new addresses", &Operator::Move},
        {"job: wipe in turn", &Operator::WipeInTurn},
        {"slip: run copies", &Operator::RunCopies},
        {"slip: typo", &Operator::Mistype},
        {"slip: old flags", &Operator::UseOldFlags},
        {"slip: second cluster", &Operator::RunAlone},
        {"slip: lost disks", &Operator::LoseDisks},
        {"slip: found disks", &Operator::FindDisks},
        {"slip: disk snapshot", &Operator::CopyDisk},
        {"slip: rollback", &Operator::RollBack},
        {"slip: clone", &Operator::Clone},
        {"slip: stop", &Operator::StopSome},
        {"slip: partition", &Operator::Partition},
        {"slip: full disk", &Operator::FillDisk},
        {"slip: absent archive", &Operator::LoseArchive}};
    // Each sequence uses few kinds, so that their combinations are frequent.
    std::vector<size_t> kinds(random_.Between(3, 9));
    for (size_t& kind : kinds) kind = random_.Below(std::size(kSteps));
    world_.kill_chance = random_.Chance(0.5) ? 0.06 : 0;
    settings_ = {AnySize(), random_.Chance(0.7), random_.Chance(0.2), random_.Chance(0.2)};
    site_.RestartAll();
    if (random_.Chance(0.3)) AddReader();
    Proceed();
    Save();
    for (uint64_t steps = random_.Between(2, 12); steps > 0 && world_.violation.empty(); --steps) {
      earlier_.push_back(settings_);
      const auto& [name, step] = kSteps[Any(kinds)];
      world_.Note(name);
      (this->*step)();
      Proceed();
    }
  }

 private:
  template <typename List>
  typename List::value_type Any(const List& list) {
    return list[random_.Below(list.size())];
  }
  size_t AnySize() { return Any(std::array<size_t, 6>{1, 1, 3, 3, 3, 5}); }
  Machine& AnyVoter() { return site_.voters()[random_.Below(settings_.size)]; }

  std::vector<Machine*> SomeVoters() {
    const double share = Any(std::array{0.0, 0.5, 1.0});
    std::vector<Machine*> some = {&AnyVoter()};
    for (Machine& machine : site_.voters()) {
      if (&machine != some[0] && random_.Chance(share)) some.push_back(&machine);
    }
    return some;
  }

  // The next step may come in the middle of this one.
  void Proceed() {
    world_.now += std::chrono::seconds(11);
    if (random_.Chance(patience_)) Settle(&world_);
    for (uint64_t rounds = random_.Below(6); rounds > 0 && !site_.Serves(); --rounds)
      RunRound(&world_);
    Write(&world_);
    if (!site_.Serves()) return;
    Machine& machine = AnyVoter();
    if (!machine.flags.backup.directory.empty()) machine.backup = machine.log();
    if (machine.flags.archive.url.empty() || world_.archive.is_absent) return;
    world_.archive.log = machine.log();
    for (const std::string& id : machine.log()->ancestry.restore_ids())
      world_.archive.restore_ids.insert(id);
  }

  void TakeDisk(Machine* machine) {
    Stop(&world_, machine);
    // Nobody who has consented can learn of it any more.
    for (Machine& other : world_.machines) other.disk.data.gave_way_to = nullptr;
    shelf_.emplace_back(machine, std::exchange(machine->disk, {}));
    world_.Note("disk taken", machine);
  }

  void Deploy() { random_.Chance(0.5) ? site_.RestartAll() : site_.Roll(); }

  void RestartSome() {
    for (Machine* machine : SomeVoters()) site_.Restart(machine);
  }

  void StopSome() {
    for (Machine* machine : SomeVoters()) Stop(&world_, machine);
  }

  void Scale() {
    if (!std::exchange(settings_.has_auto_members, true)) site_.RestartAll();
    const size_t before = std::exchange(settings_.size, AnySize());
    RemoveUnlisted(&world_, site_.FlagsOf(world_.machines[0], settings_));
    for (size_t i = settings_.size; i < before; ++i) Stop(&world_, &world_.machines[i]);
    for (size_t i = before; i < settings_.size; ++i) site_.Restart(&world_.machines[i]);
    if (random_.Chance(0.5)) site_.Roll();
  }

  void Save() {
    const Log log = AnyVoter().log();
    if (log == nullptr) return;
    saved_ = log;
    for (Machine* machine : SomeVoters()) machine->files["saved.db"] = log;
  }

  std::string AnySource() {
    return Any(std::array<std::string, 7>{"members", "members", "member:" + world_.machines[0].name,
                                          "saved.db", "saved.db", "empty",
                                          settings_.has_archive ? "archive" : "backups"});
  }

  void Restore() {
    site_.OrderRestore(AnySource());
    random_.Chance(0.2) ? RestartSome() : Deploy();
    if (random_.Chance(0.7)) return;
    // Hosts fail in the middle of it.
    for (uint64_t rounds = random_.Between(1, 5); rounds > 0; --rounds) RunRound(&world_);
    StopSome();
    random_.Chance(0.5) ? RestartSome() : Cancel();
  }

  // The other hosts may only seem lost.
  void RestoreOnFewer() {
    StopSome();
    Proceed();
    settings_.size = random_.Between(1, settings_.size);
    site_.OrderRestore(AnySource());
    site_.RestartAll();
  }

  // With the names and the token of the originals, and perhaps with their next --restore-id.
  void RestoreCopies() {
    Settings copied = {.size = random_.Between(1, std::min(settings_.size, Site::kStagingHosts))};
    copied.restore = {absl::StrCat("r", random_.Between(1, 4)),
                      Any(std::array<std::string, 3>{"members", "member:" + world_.machines[0].name,
                                                     "saved.db"})};
    for (size_t i = 0; i < copied.size; ++i) CopyHost(site_.voters()[i], &site_.staging()[i]);
    if (random_.Chance(0.3)) {
      Restore();
      Proceed();
    }
    StartCopies(copied);
  }

  // The copies list only each other, while some originals are down.
  void RunCopies() {
    if (!IsPlain()) return;
    const Settings copied = {.size = std::min(settings_.size, Site::kStagingHosts),
                             .has_auto_members = false};
    for (size_t i = 0; i < copied.size; ++i) {
      CopyHost(site_.voters()[i], &site_.staging()[i]);
      site_.staging()[i].disk = SnapshotOf(site_.voters()[i]);
    }
    StopSome();
    StartCopies(copied);
  }

  void StartCopies(const Settings& copied) {
    std::vector<std::string> list;
    list.reserve(copied.size);
    for (size_t i = 0; i < copied.size; ++i)
      list.push_back(absl::StrCat(site_.voters()[i].name, "=", site_.staging()[i].url));
    for (size_t i = 0; i < copied.size; ++i) {
      Machine* const copy = &site_.staging()[i];
      Config flags = site_.FlagsOf(site_.voters()[i], copied);
      flags.initial_advertise_peer_urls = {copy->url};
      flags.initial_cluster = absl::StrJoin(list, ",");
      Start(&world_, copy, flags);
    }
  }

  void CopyHost(const Machine& original, Machine* copy) {
    Stop(&world_, copy);
    for (Machine& other : site_.staging()) other.disk.data.gave_way_to = nullptr;
    copy->disk = original.disk;
    copy->disk.data.gave_way_to = nullptr;
    copy->files = original.files;
  }

  void Mistype() {
    Settle(&world_);
    const bool was_healthy = settings_.size > 1 && site_.Serves() &&
                             AnyVoter().log()->membership->members.size() == settings_.size &&
                             std::ranges::count(world_.machines, true, &Machine::should_run) ==
                                 std::ssize(site_.voters());
    site_.OrderRestore(random_.Chance(0.5) ? "typo.db" : "damaged.db");
    site_.Roll();
    // Any restart ends a quorum of two, but the rollout must stop there.
    const Machine& last = site_.voters()[0];
    world_.Require(!was_healthy || (settings_.size == 2 ? last.running != nullptr : IsReady(last)),
                   "1: a bad source stops a healthy cluster", last);
  }

  void Cancel() {
    settings_.restore = {};
    settings_.forced = nullptr;
    if (random_.Chance(0.3)) StopSome();
    RestartSome();
  }

  void RestoreByHand() {
    if (saved_ == nullptr) return;
    const auto history = std::make_shared<TrueHistory>();
    const std::string token = random_.Chance(0.5) ? "by-hand" : absl::StrCat(random_.Next());
    Ancestry known;
    known.set_origin(Ancestry::RESTORED);
    for (Machine& machine : site_.voters()) {
      TakeDisk(&machine);
      Config flags = site_.FlagsOf(machine, settings_);
      flags.initial_cluster_token = token;
      machine.disk.data = RestoredData(&world_, flags, saved_, known, history);
    }
    site_.RestartAll();
    // The flags are older than these directories.
    history->restore_ids.insert(settings_.restore.id);
    Settle(&world_);
    if (!site_.Serves() || settings_.forced != nullptr) history->restore_ids.clear();
  }

  void Force() {
    Machine& survivor = AnyVoter();
    const bool is_needed = random_.Chance(0.7);
    for (Machine& machine : site_.voters()) {
      if (is_needed) Stop(&world_, &machine);
    }
    settings_.forced = &survivor;
    settings_.has_auto_members = true;
    site_.Restart(&survivor);
  }

  // True if only the voters run, as one cluster with their usual flags.
  bool IsPlain() {
    Settle(&world_);
    return site_.Serves() && settings_.forced == nullptr &&
           AnyVoter().log()->membership->members.size() == settings_.size &&
           std::ranges::count(world_.machines, true, &Machine::should_run) ==
               std::ssize(site_.voters()) &&
           std::ranges::all_of(site_.voters(), [&](const Machine& one) {
             return !one.is_cut_off && one.log()->membership->FindByUrls({one.url}) != nullptr &&
                    one.flags.initial_cluster == site_.FlagsOf(one, settings_).initial_cluster &&
                    one.flags.restore.id == settings_.restore.id;
           });
  }

  void RequireServes(const char* rule) {
    for (int round = 0; round < 3 && !site_.Serves(); ++round) {
      world_.now += std::chrono::seconds(11);
      Settle(&world_);
    }
    world_.Require(site_.Serves(), rule, site_.voters()[0]);
  }

  void Rename() {
    if (!IsPlain()) return;
    Machine& machine = AnyVoter();
    machine.name += "x";
    if (settings_.restore.from.starts_with("member:")) settings_.restore = {};
    site_.RestartAll();
    RequireServes("a renamed member does not serve");
  }

  void Move() {
    if (!IsPlain()) return;
    for (Machine& machine : site_.voters()) Stop(&world_, &machine);
    const Log before = AnyVoter().log();
    for (Machine* machine : SomeVoters()) machine->url.insert(machine->url.rfind(':'), "x");
    site_.RestartAll();
    for (size_t updates = 0; updates <= settings_.size; ++updates) {
      Settle(&world_);
      Machine* const leader =
          std::ranges::max_element(site_.voters(), {}, &Machine::leader)->leader;
      world_.Require(leader != nullptr, "members with new addresses elect no leader", AnyVoter());
      if (leader == nullptr || updates == settings_.size) break;
      const Machine& moved = site_.voters()[updates];
      Commit(&world_, leader, NextEntry(leader->log(), [&](Membership* next) {
        next->members.at(moved.member_id()).peer_urls = {moved.url};
      }));
    }
    RequireServes("members with new addresses do not serve");
    world_.Require(HasWritesOf(AnyVoter().log(), before), "a move loses writes", AnyVoter());
  }

  void WipeInTurn() {
    if (!IsPlain() || settings_.has_backups || settings_.has_archive ||
        !settings_.restore.id.empty())
      return;
    for (Machine& machine : site_.voters()) Stop(&world_, &machine);
    site_.Restart(&site_.voters().back());
    for (Machine& machine : site_.voters()) {
      TakeDisk(&machine);
      site_.Restart(&machine);
      Settle(&world_);
    }
    RequireServes("members without data form no cluster");
  }

  void AddReader() { site_.Restart(&site_.reader()); }

  void AddBackups() {
    (random_.Chance(0.5) ? settings_.has_backups : settings_.has_archive) = true;
    Deploy();
  }

  void UseOldFlags() {
    const Settings old = Any(earlier_);
    for (Machine* machine : SomeVoters()) Start(&world_, machine, site_.FlagsOf(*machine, old));
  }

  // The flags of a cluster of one, with the same token.
  Config FlagsAlone(const Machine& machine) {
    Settings alone = {.size = 0, .has_auto_members = random_.Chance(0.7)};
    if (random_.Chance(0.5)) alone.restore = {absl::StrCat("trial", world_.changes), "saved.db"};
    return site_.FlagsOf(machine, alone);
  }

  void RunAlone() {
    Machine& machine = AnyVoter();
    if (random_.Chance(0.7)) TakeDisk(&machine);
    Start(&world_, &machine, FlagsAlone(machine));
  }

  void LoseDisks() {
    for (Machine* machine : SomeVoters()) {
      TakeDisk(machine);
      // A host that was never started has no flags of its own.
      if (machine->flags.initial_cluster.empty()) continue;
      Start(&world_, machine, Config(machine->flags));
    }
  }

  void FindDisks() {
    for (uint64_t count = random_.Between(1, 3); count > 0 && !shelf_.empty(); --count) {
      std::swap(shelf_[random_.Below(shelf_.size())], shelf_.back());
      auto [machine, disk] = std::move(shelf_.back());
      shelf_.pop_back();
      const bool has_run = machine->should_run;
      TakeDisk(machine);
      machine->disk = std::move(disk);
      world_.Note("disk put back", machine,
                  machine->log() ? absl::StrCat("last_write=", machine->log()->last_write) : "");
      if (has_run) site_.Restart(machine);
    }
  }

  // FindDisks rolls the host back to it.
  void CopyDisk() {
    Machine& machine = AnyVoter();
    if (machine.log() != nullptr) shelf_.emplace_back(&machine, SnapshotOf(machine));
  }

  static Disk SnapshotOf(const Machine& machine) {
    if (machine.log() != nullptr) machine.log()->history->is_copied = true;
    Disk disk = machine.disk;
    disk.data.gave_way_to = nullptr;
    return disk;
  }

  // Some hosts go back to the moment of the last such step.
  void RollBack() {
    std::map<Machine*, Disk> older = std::exchange(snapshots_, {});
    for (Machine& machine : site_.voters()) snapshots_[&machine] = SnapshotOf(machine);
    if (older.empty()) return;
    if (random_.Chance(0.5)) StopSome();
    for (Machine* machine : SomeVoters()) {
      TakeDisk(machine);
      machine->disk = older[machine];
      site_.Restart(machine);
    }
  }

  void Clone() {
    const Machine& original = AnyVoter();
    if (original.log() == nullptr) return;
    Machine& clone = site_.staging()[0];
    CopyHost(original, &clone);
    Config flags = FlagsAlone(clone);
    flags.name = original.flags.name;
    flags.initial_cluster = absl::StrCat(flags.name, "=", clone.url);
    flags.force_new_cluster = flags.restore.id.empty() && random_.Chance(0.5);
    Start(&world_, &clone, flags);
  }

  void Partition() {
    for (Machine& machine : world_.machines) machine.is_cut_off = false;
    for (Machine* machine : SomeVoters()) {
      machine->is_cut_off = true;
      world_.Note("cut off", machine);
    }
    Elect(&world_);
  }

  // While no restore counts on the room that the member has shown.
  void FillDisk() {
    Machine& machine = AnyVoter();
    if (machine.starter == nullptr) machine.is_full = !machine.is_full;
  }

  void LoseArchive() { world_.archive.is_absent = !world_.archive.is_absent; }

  Site& site_;
  World& world_;
  base::Random& random_;
  Settings& settings_;
  std::vector<Settings> earlier_;
  // Disks that are in no host, with the host that they come from.
  std::vector<std::pair<Machine*, Disk>> shelf_;
  std::map<Machine*, Disk> snapshots_;
  Log saved_;
  double patience_ = Any(std::array{0.1, 0.7, 1.0});
};

}  // namespace

void Operate(Site* site) { Operator(site).Run(); }

}  // namespace server::start::simulation
