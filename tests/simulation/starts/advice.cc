// SPDX-License-Identifier: Apache-2.0

#include "tests/simulation/starts/advice.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "server/backups/copies.h"
#include "server/start/advice.h"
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

// Does what the first way of the first voter with advice says.
class Reader {
 public:
  explicit Reader(Site* site) : site_(*site), world_(site->world) {}

  // False if no member says what to do.
  bool FollowOne() {
    for (Machine& machine : site_.voters()) {
      const Advice advice = machine.last.advice;
      for (const Way& way : advice.ways()) {
        if (!IsPossible(way)) continue;
        world_.Note("advice: " + Reason_Name(advice.reason()), &machine, advice.cause());
        for (const Step& step : way.steps()) Take(step);
        return true;
      }
    }
    return false;
  }

 private:
  Machine* Named(const std::string& name) const {
    const auto found = std::ranges::find(world_.machines, name, &Machine::name);
    return found == world_.machines.end() || found->is_staging ? nullptr : &*found;
  }

  bool IsPossible(const Way& way) const {
    return std::ranges::none_of(way.steps(), [&](const Step& step) {
      const auto has = [&](const char* words) { return absl::StrContains(step.text(), words); };
      // All hosts that are left run already, with the present list.
      const bool starts_silent =
          (step.kind() == Step::START && way.condition().ends_with(" can run")) ||
          way.condition().ends_with(" have new addresses too");
      return step.text() == "wait" || has("=FILE") || starts_silent ||
             (has("from=archive") && world_.archive.log == nullptr) ||
             (has("from=backups") &&
              std::ranges::none_of(site_.voters(),
                                   [](const Machine& one) { return one.backup != nullptr; })) ||
             std::ranges::any_of(step.hosts(),
                                 [&](const std::string& name) { return Named(name) == nullptr; });
    });
  }

  void Take(const Step& step) {
    world_.Note("step", nullptr, step.text());
    if (absl::StrContains(step.text(), "--archive-url readable")) world_.archive.is_absent = false;
    for (const std::string& name : step.hosts()) {
      Machine* const host = Named(name);
      if (absl::StrContains(step.text(), "free disk space")) host->is_full = false;
      if (step.kind() == Step::STOP) Stop(&world_, host);
      if (step.kind() == Step::RUN) Run({step.words().begin(), step.words().end()}, host);
      if (step.kind() == Step::START || step.kind() == Step::START_WITHOUT) Restart(step, host);
    }
  }

  void Restart(const Step& step, Machine* host) {
    Config flags =
        host->flags.initial_cluster.empty() ? site_.FlagsOf(*host, site_.settings) : host->flags;
    for (const std::string& word : step.words()) {
      const std::pair<std::string, std::string> flag =
          absl::StrSplit(word, absl::MaxSplits('=', 1));
      const std::map<std::string, std::string*> texts = {
          {"--restore-id", &flags.restore.id},
          {"--restore-from", &flags.restore.from},
          {"--initial-cluster", &flags.initial_cluster},
          {"--initial-cluster-state", &flags.initial_cluster_state},
          {"--initial-cluster-token", &flags.initial_cluster_token}};
      if (flag.first == "--force-new-cluster") {
        flags.force_new_cluster = flag.second != "false";
      } else {
        *texts.at(flag.first) = flag.second;
      }
    }
    world_.Require(flags.restore.id.empty() || !flags.force_new_cluster,
                   "the advice has flags that exclude each other", *host);
    Start(&world_, host, flags);
  }

  void Run(const std::vector<std::string>& words, Machine* host) {
    if (words[0] == "mv") {
      host->disk = {};
      return;
    }
    Machine* const leader = host->leader;
    const auto verb = std::ranges::find(words, "member") + 1;
    if (leader == nullptr) return;
    const std::string url(absl::StripPrefix(words.back(), "--peer-urls="));
    uint64_t id = 0;
    if (!absl::SimpleHexAtoi(verb[1], &id)) id = world_.random.Next();
    Commit(&world_, leader, NextEntry(leader->log(), [&](Membership* next) {
      if (*verb == "remove") next->removed.insert(next->members.extract(id).key());
      if (*verb == "update") next->members.at(id).peer_urls = {url};
      if (*verb == "add")
        next->members[id] = {
            .id = id, .peer_urls = {url}, .is_learner = true, .votes_when_ready = true};
    }));
  }

  Site& site_;
  World& world_;
};

}  // namespace

void FollowAdvice(Site* site) {
  constexpr int kStepsMax = 16;
  World& world = site->world;
  world.Note("repair");
  world.needs_advice = true;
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
