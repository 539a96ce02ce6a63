// SPDX-License-Identifier: Apache-2.0
//
// A team's week under a virtual time, against the real driver, the real apply and datumctl's rule
// for rivals. The team commits, runs jobs, and restarts an instance when a rollout asks for that.
// It never promotes, resumes or bypasses anything.

#include <algorithm>
#include <iostream>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/random.h"
#include "client/ctl/configuration/rivals.h"
#include "gtest/gtest.h"
#include "server/features/applications/rollout_runner.h"
#include "server/features/applications/seats.h"
#include "server/features/configuration/edits.h"
#include "server/features/policy/proposal_reads.h"
#include "tests/unit/repetitions.h"
#include "tests/unit/store/text_commands.h"

namespace server {
namespace {

using datum::applications::Application;
using datum::applications::ReportRequest;
using store::Proposal;
using Files = std::map<std::string, std::string>;
// How often each thing has happened, over all seeds.
using Counts = std::map<std::string, int>;

// One tick is a second.
constexpr int kBakeTicks = 30;
constexpr char kShared[] = "/prod/shared/";

// A value is like "7 kills cart": its commit, its effect, and the program that feels the effect.
// "pool" is good, and needs a restart. "typo" needs one too, and fails that start.
constexpr const char* kFatal[] = {"refused", "sickens", "kills", "exits", "errors", "typo"};

bool IsFatal(const std::string& value) {
  return std::ranges::any_of(kFatal, [&](auto* word) { return absl::StrContains(value, word); });
}

struct Process {
  std::string program;
  Application listed;
  int born_at = 0;
  // It is not running yet.
  int ready_at = 0;
  int connected_at = 0;
  // When a deployment or the autoscaler stops it.
  int stops_at = INT32_MAX;
  int tried_from = 0;
  bool has_started_with_trial = false;

  ReportRequest& report() { return *listed.mutable_report(); }
};

class Team {
 public:
  Team(uint64_t seed, Counts* counts) : random_(seed), counts_(*counts) {
    for (const char* program : {"shop", "cart"}) {
      for (const char* file : {"/a", "/b"}) git_[absl::StrCat("/prod/", program, file)] = "0";
      for (uint64_t count = random_.Between(1, program[0] == 's' ? 12 : 3); count > 0; --count)
        Launch(program, 0);
    }
    git_[absl::StrCat(kShared, "mail")] = "0";
    for (const auto& [key, value] : git_)
      store::ApplyText(*machine_, absl::StrCat("put { key: '", key, "' value: '0' }"));
    store::ApplyText(
        *machine_,
        absl::StrCat("policy { set { prefix: '/prod/' rollout { stages: ['1', '25%'] bake_ms: ",
                     1000 * kBakeTicks, " } } }"));
    for (int tick = 0; tick < 2 * kBakeTicks; ++tick) Tick();
  }

  void LiveOneDay() {
    for (int tick = 0; tick < 200; ++tick) {
      Work();
      Tick();
    }
    ComeToRest();
    EXPECT_EQ(Stored(), git_);
    // The new service starts when it has its files.
    if (git_.contains("/prod/pay/a") && Of("pay").empty()) {
      for (int i = 0; i < 2; ++i) Launch("pay", 0);
      for (int tick = 0; tick < 2 * kBakeTicks; ++tick) Tick();
    }
  }

 private:
  std::shared_ptr<const store::View> View() const {
    std::shared_ptr<const store::View> newest;
    const auto take = [&](const auto& view) {
      newest = view;
      return absl::OkStatus();
    };
    EXPECT_TRUE(machine_->WithView(take).ok());
    return newest;
  }

  client::KeysAtMoment Read() const {
    client::KeysAtMoment keys = {machine_->revision()};
    const auto visit = [&](std::string_view key, const store::Datum& datum) {
      keys.datums[std::string(key)].set_value(std::string(datum.value));
      keys.datums[std::string(key)].set_mod_revision(datum.mod_revision.main);
      return true;
    };
    EXPECT_TRUE(View()->keys().Scan({"/", "0"}, store::kNewest, visit).ok());
    return keys;
  }

  Files Stored() const {
    Files files;
    for (const auto& [key, datum] : Read().datums) files[key] = datum.value();
    return files;
  }

  absl::Status Apply(const etcdserverpb::InternalRaftRequest& command) {
    return store::ApplyEntries(*machine_, {command.SerializeAsString()});
  }

  // --- The team

  void Commit(const std::string& effect) {
    const std::string victim = random_.Chance(0.5) ? "shop" : "cart";
    const std::string key = random_.Chance(0.3)
                                ? absl::StrCat(kShared, "mail")
                                : absl::StrCat("/prod/", victim, random_.Chance(0.5) ? "/a" : "/b");
    git_[key] = absl::StrCat(++commits_, " ", effect, " ", victim);
    RunJob();
  }

  // What `datumctl apply --prune --rollout` does.
  void RunJob() {
    const client::KeysAtMoment present = Read();
    client::Plan plan("/prod/", &present, /*owns_prefix=*/true);
    for (const auto& [key, value] : git_) plan.Put(key, value, 0);
    bool follows = false;
    const auto view = View();
    for (const auto& [id, record] : view->policy->proposals) {
      datum::policy::ShowRequest request;
      request.set_id(id);
      datum::policy::ShowResponse shown;
      const auto unbroken = [](int64_t, const auto&) { return std::string(); };
      ASSERT_TRUE(policy::ShowProposal(*view, {}, 0, unbroken, request, &shown).ok());
      const auto relation = client::RivalOf(plan, shown).relation;
      ASSERT_LE(relation, client::Rival::kOlder);
      follows |= relation == client::Rival::kSame;
      if (relation != client::Rival::kOlder) continue;
      store::ApplyText(*machine_, absl::StrCat("policy { withdraw { id: ", id, " } }"));
      ++counts_[plan.Keys(plan.kChanged).empty() ? "a revert ends a rollout" : "a correction wins"];
    }
    counts_["a repeated job follows"] += follows ? 1 : 0;
    // The CI system may cancel the job at its worst moment.
    if (follows || plan.Keys(plan.kChanged).empty() || random_.Chance(0.1)) return;
    datum::config::ApplyRequest request;
    request.set_message(absl::StrCat("job ", now_));
    for (const auto& edit : plan.edits()) {
      if (ChangesKey(edit)) *request.add_edits() = edit;
    }
    auto command = CommandOf(&request, 1000).value();
    command.MergeFrom(store::ParseCommand(absl::StrCat(
        "policy { propose { ttl_seconds: 99999 begins: true prefix: '/prod/' digest: '", ++jobs_,
        "' strategy { stages: ['1', '25%'] } } }")));
    ASSERT_EQ(Apply(command), absl::OkStatus());
  }

  void Work() {
    if (random_.Chance(0.01)) Commit(random_.Chance(0.3) ? "pool" : "good");
    if (random_.Chance(0.007)) Commit(kFatal[random_.Below(std::size(kFatal))]);
    if (random_.Chance(0.005)) RunJob();
    if (random_.Chance(0.003)) {
      // A revert takes back only what has not been written. datumctl's tests have the undo.
      for (const auto& [key, value] : Stored()) git_[key] = value;
      RunJob();
    }
    if (random_.Chance(0.001) && git_.emplace("/prod/pay/a", "0").second) RunJob();
    const std::string program = random_.Chance(0.5) ? "shop" : "cart";
    if (random_.Chance(0.006) && now_ >= deployed_at_[program] + 3 * kBakeTicks) Deploy(program);
    if (random_.Chance(0.01)) Launch(program, 0);
    // Kubernetes prefers to stop the youngest.
    if (const auto all = Of(program); random_.Chance(0.01) && all.size() > 2)
      (random_.Chance(0.7) ? all.back() : all[random_.Below(all.size())])->stops_at = now_;
    if (random_.Chance(0.004)) Elect();
  }

  // The team mends what has failed, and repeats a job that has been cancelled or unlucky.
  void ComeToRest() {
    for (int attempt = 0; attempt < 8; ++attempt) {
      for (int tick = 0; !rolling_.empty() || tick == 0; ++tick) {
        ASSERT_LT(tick, 3000) << rolling_.begin()->second.driver->progress().DebugString();
        Tick();
      }
      if (Stored() == git_) return;
      for (auto& [key, value] : git_) {
        if (IsFatal(value)) value = absl::StrCat(++commits_, " good");
      }
      RunJob();
    }
  }

  // --- The fleet

  std::vector<Process*> Of(const std::string& program) {
    std::vector<Process*> all;
    for (Process& one : fleet_) {
      if (one.program == program && one.stops_at == INT32_MAX) all.push_back(&one);
    }
    return all;
  }

  void Launch(const std::string& program, int delay) {
    Process& one = fleet_.emplace_back(Process{program, {}, now_ + delay, INT32_MAX, now_ + delay});
    one.report().set_id(random_.Next());
    one.report().set_name(absl::StrCat(program, "@", ++processes_));
    one.report().add_prefixes(absl::StrCat("/prod/", program, "/"));
    one.report().add_prefixes(kShared);
    one.report().set_starts(true);
    // An old trouble.
    one.report().mutable_before()->set_requests(500);
    one.report().mutable_before()->set_failed_requests(program == "cart" ? 100 : 0);
  }

  // One instance after the other, with the new one before or after the stop, or all at once.
  void Deploy(const std::string& program) {
    std::vector<Process*> old = Of(program);
    const int gap = static_cast<int>(random_.Below(3) * 4);
    const int lead = gap == 0 || random_.Chance(0.5) ? -2 : 6;
    for (int at = 7; !old.empty(); at += gap) {
      std::swap(old[random_.Below(old.size())], old.back());
      old.back()->stops_at = deployed_at_[program] = now_ + at;
      old.pop_back();
      Launch(program, at - lead);
    }
  }

  void Elect() {
    for (auto& [id, rollout] : rolling_) rollout.driver.reset();
    for (Process& one : fleet_)
      one.connected_at = std::max(one.connected_at, now_ + static_cast<int>(random_.Below(5)));
  }

  // What the trial does to the process.
  static std::string EffectOn(const Process& one, const Files& trial) {
    std::string effects;
    for (const auto& [key, value] : trial) {
      if (value.ends_with(one.program)) effects += value;
    }
    return effects;
  }

  // Returns false if the process has ended.
  bool Live(Process* one, const store::View& view, const store::Canaries& canaries) {
    ReportRequest& report = one->report();
    const int64_t id = canaries.RolloutOf(report.id(), "");
    const bool is_held = one->ready_at == INT32_MAX;
    if (is_held && id == 0 && now_ < one->born_at + 5 && HasSeatForStart(*view.policy, report))
      return true;
    if (is_held) one->ready_at = now_ + static_cast<int>(random_.Below(5));
    if (report.rollout() != id) {
      one->tried_from = std::max(now_, one->ready_at);
      one->has_started_with_trial = is_held;
      counts_["a start tries a value"] += is_held ? 1 : 0;
      report.set_rollout(id);
      report.clear_trial_failure();
      report.clear_during();
    }
    const int age = id == 0 ? -1 : now_ - one->tried_from;
    const std::string effect = id == 0 ? "" : EffectOn(*one, rolling_.at(id).values);
    const auto has = [&](const char* word) { return absl::StrContains(effect, word); };
    if (IsFatal(effect)) rolling_.at(id).harmed.insert(report.id());
    report.set_starts(id != 0 && one->has_started_with_trial && age < 1);
    report.set_tries(now_ >= one->ready_at);
    report.set_accepted_revision(report.tries() ? 1 : 0);
    report.set_tried_ms(age < 0 ? 0 : 1 + 1000 * age);
    const bool needs_restart =
        age >= 0 && !one->has_started_with_trial && (has("pool") || has("typo"));
    report.set_needs_restart(needs_restart ? "url" : "");
    const bool hurts = age >= 0 && age >= static_cast<int>(report.id() % (kBakeTicks - 5));
    if ((has("refused") && age >= 0) || (has("sickens") && hurts)) report.set_trial_failure("no");
    if (age >= 0) {
      report.mutable_during()->set_requests(10 * int64_t{age});
      report.mutable_during()->set_failed_requests(int64_t{age} * (has("errors")            ? 8
                                                                   : one->program == "cart" ? 2
                                                                                            : 0));
    }
    const bool is_stopped = now_ >= one->stops_at && now_ >= one->ready_at;
    const bool dies = has("kills") && hurts;
    const bool exits =
        (has("exits") && hurts) || (has("typo") && one->has_started_with_trial && age >= 0);
    if (!is_stopped && !dies && !exits) return true;
    report.set_stops(!dies);
    if (!dies) *departed_.add_departed() = one->listed;
    if (is_stopped && id != 0) rolling_.at(id).stops += report.starts() ? 3 : 1;
    if (one->stops_at == INT32_MAX) Launch(one->program, static_cast<int>(random_.Between(1, 15)));
    return false;
  }

  // --- The cluster

  struct Rolling {
    Files values;
    std::unique_ptr<RolloutDriver> driver;
    std::set<uint64_t> harmed;
    // The canaries that the team has stopped, or has replaced by a start.
    int stops = 0;
    size_t largest_fleet = 0;
  };

  void FindRollouts(const store::View& view) {
    for (const auto& [id, record] : view.policy->proposals) {
      if (!store::IsRolling(record->proposal())) {
        if (const auto ended = rolling_.extract(id)) Judge(ended.mapped(), record->proposal());
        continue;
      }
      const bool is_inherited = rolling_.contains(id);
      Rolling& rollout = rolling_[id];
      rollout.largest_fleet = std::max(rollout.largest_fleet, fleet_.size());
      if (rollout.driver != nullptr) continue;
      auto plan = store::ReadOutline(*view.reader, id).value();
      ASSERT_TRUE(store::AddProposedValues(*view.reader, id, &plan).ok());
      std::vector<std::string> keys;
      for (const auto& edit : plan.success()) {
        keys.push_back(edit.request_put().key());
        rollout.values[keys.back()] = edit.request_put().value();
      }
      rollout.driver =
          std::make_unique<RolloutDriver>(keys, NeighboursOf(view, *record, keys).value());
      if (is_inherited) rollout.driver->NoteFault();
    }
  }

  void Judge(const Rolling& rollout, const Proposal& ended) {
    const bool is_fatal =
        std::ranges::any_of(rollout.values, [](auto& each) { return IsFatal(each.second); });
    // A quarter of the fleet, or one instance of each program, and two successors on each seat.
    const size_t seats = ended.rollout().stage() == 0 ? 1 : 1 + rollout.largest_fleet / 4 + 2;
    EXPECT_LE(rollout.harmed.size(), 3 * seats + (ended.rollout().stage() == 0 ? 0 : 2));
    if (ended.state() == Proposal::WRITTEN) {
      EXPECT_FALSE(is_fatal);
      ++counts_[rollout.stops > 0 ? "written despite stops" : "written"];
      counts_["a new service needs no canary"] += *ended.rollout().sizes().rbegin() == 0 ? 1 : 0;
    } else if (ended.state() == Proposal::FAILED) {
      EXPECT_TRUE(is_fatal || rollout.stops >= 2) << ended.reason();
      ++counts_[is_fatal ? "a fatal value fails" : "a good value fails"];
      counts_["the seats are used up"] += absl::StrContains(ended.reason(), "too many") ? 1 : 0;
    } else {
      EXPECT_EQ(ended.state(), Proposal::WITHDRAWN) << ended.reason();
    }
  }

  void Restart(const datum::policy::Progress& progress) {
    for (const datum::policy::Canary& seat : progress.canaries()) {
      if (!AwaitsStart(seat)) continue;
      const auto all = Of(std::string(ProgramOf(seat.name())));
      const auto own =
          std::ranges::find(all, seat.id(), [](Process* one) { return one->report().id(); });
      if (all.empty() || (*std::ranges::max_element(all, {}, &Process::ready_at))->ready_at > now_)
        return;
      Process& one = **(own == all.end() ? all.begin() : own);
      one.stops_at = now_;
      return Launch(one.program, 2);
    }
  }

  void Tick() {
    ++now_;
    const auto view = View();
    FindRollouts(*view);
    const store::Canaries canaries(*view->policy);
    datum::applications::ListResponse listing;
    auto& member = *listing.add_members();
    for (auto one = fleet_.begin(); one != fleet_.end();) {
      const bool is_connected = now_ >= one->connected_at;
      if (is_connected && !Live(&*one, *view, canaries)) {
        one = fleet_.erase(one);
        continue;
      }
      one->listed.set_connected_ms(int64_t{1000} * (now_ - one->connected_at));
      if (is_connected && (one->report().tries() || one->report().starts()))
        *member.add_applications() = one->listed;
      ++one;
    }
    if (rolling_.empty()) departed_.Clear();
    member.MergeFrom(departed_);
    for (auto& [id, rollout] : rolling_) {
      const auto step = rollout.driver->Decide(*view->policy->FindProposal(id), canaries, listing,
                                               std::chrono::seconds(1));
      const auto& progress = rollout.driver->progress();
      EXPECT_NE(progress.waits_for(), "user");
      if (progress.waits_for() == "restart" && random_.Chance(0.1)) Restart(progress);
      if (!step.has_value() || random_.Chance(0.05)) continue;
      counts_["a stage grows"] +=
          step->reseat().all_size() > step->reseat().changed_ids_size() ? 1 : 0;
      etcdserverpb::InternalRaftRequest command;
      command.set_by_server(true);
      *command.mutable_policy()->mutable_step() = *step;
      EXPECT_EQ(Apply(command), absl::OkStatus());
    }
  }

  base::Random random_;
  Counts& counts_;
  const std::unique_ptr<store::KvMachine> machine_ = store::OpenRaised();
  int now_ = 0;
  int commits_ = 0;
  int jobs_ = 0;
  int processes_ = 0;
  // The newest commit.
  Files git_;
  std::list<Process> fleet_;
  std::map<std::string, int> deployed_at_;
  datum::applications::MemberApplications departed_;
  std::map<int64_t, Rolling> rolling_;
};

TEST(TeamModelTest, ProductionEndsWithTheNewestGoodCommit) {
  Counts counts;
  for (uint64_t seed = 0; seed < tests::Repetitions(60, 3000) && !HasFailure(); ++seed) {
    SCOPED_TRACE(absl::StrCat("seed ", seed));
    Team team(seed, &counts);
    for (int day = 0; day < 5 && !HasFailure(); ++day) team.LiveOneDay();
  }
  for (const char* event :
       {"a correction wins", "a revert ends a rollout", "a repeated job follows",
        "a start tries a value", "written despite stops", "a new service needs no canary",
        "a fatal value fails", "the seats are used up", "a stage grows"})
    EXPECT_GT(counts[event], 0) << event;
  for (const auto& [event, count] : counts) std::cout << count << " times: " << event << "\n";
  // The job of such a commit is repeated, which must stay rare.
  EXPECT_LT(10 * counts["a good value fails"], counts["written despite stops"]);
}

}  // namespace
}  // namespace server
