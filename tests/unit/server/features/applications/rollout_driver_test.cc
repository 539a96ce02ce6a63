// SPDX-License-Identifier: Apache-2.0
//
// A driver and the real apply, under a virtual time. Steps are lost, late and repeated, leaders
// change, a person pauses, and a supervisor restarts each application that ends.

#include "server/features/applications/rollout_driver.h"

#include <algorithm>
#include <memory>
#include <set>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/random.h"
#include "gtest/gtest.h"
#include "tests/unit/store/text_commands.h"

namespace server {
namespace {

using datum::applications::ReportRequest;
using store::Proposal;

constexpr int64_t kTickMs = 500;
constexpr int64_t kBakeMs = 4'000;

// What the value does to an application, within the bake time.
enum Effect { kNone, kKills, kStops, kFreezes, kSickens, kNeedsRestart, kEffects };

class World {
 public:
  explicit World(uint64_t seed)
      : random_(seed), effect_(seed % 2 == 0 ? kNone : static_cast<Effect>(seed / 2 % kEffects)) {
    for (uint64_t i = 0, count = random_.Between(2, 12); i < count; ++i)
      fleet_.push_back(Start(i % 3));
    std::string strategy;
    for (uint64_t count = random_.Between(1, 3); stages_.size() < count;) {
      stages_.push_back(
          std::vector<std::string>{"1", "2", "25%", "60%", "zone=1"}[random_.Below(5)]);
      absl::StrAppend(&strategy, " stages: '", stages_.back(), "'");
    }
    store::ApplyText(
        *machine_,
        absl::StrCat(
            "txn { compare { key: '/p/a' target: MOD } success { request_put { key: '/p/a' } } }",
            "policy { propose { ttl_seconds: 9 begins: true strategy { timeout_ms: 9000 bake_ms: ",
            kBakeMs, strategy, "} } }"));
    // A member has hung just before.
    if (has_silent_member_) Scatter();
  }

  void Run() {
    for (int tick = 0; tick < 240 && Record().proposal().state() == Proposal::OPEN; ++tick) {
      if (tick < 80) MakeFaults();
      if (tick == 80) Steer("RESUME");
      Tick(/*loses=*/tick < 80);
    }
    for (const auto& step : steps_) Apply(step);
    const bool waits = effect_ == kStops || effect_ == kNeedsRestart || has_visitors_;
    const bool passes = effect_ == kNone && !has_visitors_;
    EXPECT_EQ(Record().proposal().state(), waits    ? Proposal::OPEN
                                           : passes ? Proposal::WRITTEN
                                                    : Proposal::FAILED);
    EXPECT_EQ(machine_->revision(), passes ? 2 : 1);
    EXPECT_TRUE(effect_ == kNone || Record().proposal().rollout().stage() == 0);
    EXPECT_TRUE(!waits || !driver_->progress().waiting().empty());
  }

 private:
  struct Process {
    uint64_t zone = 0;
    ReportRequest report;
    int away_ticks = 0;
    bool is_frozen = false;
  };

  // Those of zone 2 have an older library.
  Process Start(uint64_t zone) {
    Process process = {zone};
    process.report.set_id(random_.Below(UINT64_MAX));
    process.report.add_prefixes("/p/");
    process.report.add_labels(absl::StrCat("zone=", zone));
    process.report.set_tries(zone != 2);
    return process;
  }

  std::shared_ptr<const store::PolicyState> Policies() const {
    std::shared_ptr<const store::PolicyState> state;
    const auto take = [&](const auto& view) {
      state = view->policy;
      return absl::OkStatus();
    };
    EXPECT_TRUE(machine_->WithView(take).ok());
    return state;
  }
  const store::ProposalRecord& Record() const { return *Policies()->FindProposal(1); }

  void Steer(const char* action) {
    // With RESUME, a person would hand such a value to further applications.
    if (effect_ != kStops)
      store::ApplyText(*machine_, absl::StrCat("policy { steer { id: 1 action: ", action, "} }"));
  }

  void Scatter() {
    for (Process& each : fleet_) each.away_ticks = static_cast<int>(random_.Below(10));
  }

  void MakeFaults() {
    if (random_.Chance(0.1)) Steer(random_.Chance(0.3) ? "PAUSE" : "RESUME");
    if (random_.Chance(0.05)) gap_ms_ = 3'600'000;
    if (random_.Chance(0.03)) {
      driver_ = NewDriver();
      driver_->NoteFault();
      Scatter();
    }
    if (!steps_.empty() && random_.Chance(0.3)) Apply(steps_[random_.Below(steps_.size())]);
  }

  void Apply(const RolloutDriver::Step& step) {
    const store::ProposalRecord before = Record();
    etcdserverpb::InternalRaftRequest command;
    command.set_by_server(true);
    *command.mutable_policy()->mutable_step() = step;
    store::ApplyEntries(*machine_, {command.SerializeAsString()}).IgnoreError();
    const auto& was = before.proposal().rollout();
    const auto& is = Record().proposal().rollout();
    if (was.is_paused()) {
      EXPECT_EQ(is.DebugString(), was.DebugString());
      EXPECT_EQ(machine_->revision(), 1);
    }
    if (is.stage() > was.stage()) {
      EXPECT_GE(std::exchange(healthy_ms_, 0), kBakeMs);
    }
    if (is.sizes_size() > was.sizes_size()) Admit(stages_.at(static_cast<size_t>(is.stage())));
  }

  // The oracle for the applications of a stage.
  void Admit(const std::string& stage) {
    std::set<uint64_t> able;
    for (const Process& each : fleet_) {
      if (stage == "zone=1" && each.zone == 1) admitted_.insert(each.report.id());
      if (each.report.tries()) able.insert(each.report.id());
    }
    if (stage == "zone=1") return;
    const size_t number = std::stoul(stage);
    for (const uint64_t id : able) {
      if (stage.ends_with('%') ? 100 * admitted_.size() < number * able.size()
                               : admitted_.size() < number)
        admitted_.insert(id);
    }
  }

  void Try(Process* process) {
    ReportRequest& report = process->report;
    if (process->is_frozen) return;
    report.set_rollout(1);
    report.set_tried_ms(report.tried_ms() + kTickMs);
    if (effect_ == kNeedsRestart) report.set_needs_restart("port");
    if (report.tried_ms() < effect_ms_) return;
    process->is_frozen = effect_ == kFreezes;
    if (effect_ == kSickens) report.set_trial_failure("DOWN");
    report.set_stops(effect_ == kStops);
    if (report.stops()) *departed_.add_departed()->mutable_report() = report;
    if (report.stops() || effect_ == kKills) *process = Start(process->zone);
  }

  void Tick(bool loses) {
    if (Record().proposal().state() != Proposal::OPEN) return;
    const store::Canaries canaries = store::CanariesOf(*Policies());
    EXPECT_EQ(canaries.size(), admitted_.size());
    bool is_healthy = store::HasChosen(Record().proposal().rollout()) &&
                      !Record().proposal().rollout().is_paused();
    datum::applications::ListResponse listing;
    auto& member = *listing.add_members();
    for (Process& each : fleet_) {
      const bool is_canary = canaries.contains(each.report.id());
      EXPECT_EQ(is_canary, admitted_.contains(each.report.id()));
      if (each.away_ticks-- > 0) {
        is_healthy &= !is_canary;
        continue;
      }
      if (is_canary) Try(&each);
      *member.add_applications()->mutable_report() = each.report;
    }
    const auto& rollout = Record().proposal().rollout();
    for (int i = 0; has_visitors_ && rollout.stage() == 0 && store::HasChosen(rollout) && i < 2;
         ++i)
      (*member.add_applications()->mutable_report() = Start(0).report).set_name("visitor");
    member.MergeFrom(departed_);
    if (has_silent_member_)
      listing.add_members()->set_outcome(datum::applications::MemberApplications::UNREACHABLE);
    if (loses && is_crowded_) {
      member.set_left_out(member.applications_size() / 2);
      member.mutable_applications()->DeleteSubrange(0, member.applications_size() / 2);
    }
    if (is_healthy) healthy_ms_ += std::min<int64_t>(gap_ms_, 1000);
    const auto step = driver_->Decide(Record(), canaries, listing,
                                      std::chrono::milliseconds(std::exchange(gap_ms_, kTickMs)));
    if (!step.has_value()) return;
    steps_.push_back(*step);
    if (!loses || random_.Chance(0.6)) Apply(*step);
  }

  static std::unique_ptr<RolloutDriver> NewDriver() {
    return std::make_unique<RolloutDriver>(std::vector<std::string>{"/p/a"});
  }

  base::Random random_;
  const Effect effect_;
  const int64_t effect_ms_ = static_cast<int64_t>(random_.Below(kBakeMs));
  const bool is_crowded_ = random_.Chance(0.1);
  const bool has_silent_member_ = random_.Chance(0.2);
  // Another program runs only while the first stage bakes.
  const bool has_visitors_ = effect_ == kNone && random_.Chance(0.2);
  const std::unique_ptr<store::KvMachine> machine_ = store::OpenRaised();
  std::unique_ptr<RolloutDriver> driver_ = NewDriver();
  std::vector<Process> fleet_;
  datum::applications::MemberApplications departed_;
  std::vector<std::string> stages_;
  std::vector<RolloutDriver::Step> steps_;
  std::set<uint64_t> admitted_;
  int64_t healthy_ms_ = 0;
  int64_t gap_ms_ = kTickMs;
};

TEST(RolloutDriverTest, OnlyAStageGetsTheValueAndOnlyAGoodOneIsWrittenOnce) {
  for (uint64_t seed = 0; seed < 600 && !HasFailure(); ++seed) {
    SCOPED_TRACE(absl::StrCat("seed ", seed));
    World(seed).Run();
  }
}

TEST(AudienceTest, TheFirstCanariesCoverAllKeysAndPrograms) {
  const Audience audience({"/eu/a", "/unread", "/us/a"});
  std::vector<ReportRequest> fleet(4);
  Audience::Reports all;
  for (size_t i = 0; i < fleet.size(); ++i) {
    fleet[i].set_id(i);
    fleet[i].set_tries(true);
    fleet[i].set_name(absl::StrCat(i == 2 ? "mail@" : "web@", i));
    fleet[i].add_prefixes(i == 3 ? "/us/" : "/eu/");
    all.push_back(&fleet[i]);
  }
  EXPECT_EQ(audience.Order(all, {}), (Audience::Reports{all[0], all[3], all[2], all[1]}));
  const auto lack = [&](const Audience::Reports& then, const Audience::Reports& now) {
    return audience.LackOf(audience.FindUntried(audience.FindUntried({}, all, then), now, now));
  };
  EXPECT_EQ(lack({all[0]}, {all[0]}), R"(no canary reads "/us/a", but other applications do)");
  EXPECT_EQ(lack({all[0]}, {all[0], all[3]}), "");
  EXPECT_EQ(lack({all[2]}, {all[2]}), R"(no instance of "web" has tried it)");
  fleet[3].set_name("mail@3");
  EXPECT_EQ(lack({}, {}), R"(no instance of "mail" or "web" has tried it)");
  EXPECT_EQ(lack({}, {all[2]}), R"(no instance of "web" has tried it)");
}

TEST(AudienceTest, HalfOfTheFleetLeavesAnInstanceOfASmallProgram) {
  std::vector<ReportRequest> fleet(16);
  Audience::Reports all;
  for (ReportRequest& one : fleet) {
    one.set_id(all.size());
    one.set_tries(true);
    one.set_name(all.size() < 2 ? "billing" : "web");
    all.push_back(&one);
  }
  const Audience::Reports ordered = Audience({"a"}).Order(all, {});
  EXPECT_EQ(ordered[0], all[0]);
  EXPECT_EQ(ordered[8], all[1]);
}

TEST(AudienceTest, ARetryChoosesTheCanaryThatIsStillReturning) {
  std::vector<ReportRequest> fleet(3);
  Audience::Reports all;
  for (ReportRequest& one : fleet) {
    one.set_id(all.size());
    one.set_tries(true);
    all.push_back(&one);
  }
  fleet[0].set_refused_revision(2);
  fleet[2].set_accepted_revision(2);
  EXPECT_EQ(Audience({"a"}).Order(all, {}), (Audience::Reports{all[1], all[2], all[0]}));
}

TEST(AudienceTest, AProgramIsStartingUntilItJudgesItsKeys) {
  ReportRequest canary;
  canary.set_name("web@1");
  ReportRequest young;
  young.set_name("web@2");
  EXPECT_EQ(FindStarting({&canary, &young}, {&canary}), nullptr);
  young.set_name("mail@2");
  EXPECT_EQ(FindStarting({&canary, &young}, {&canary}), &young);
  young.set_accepted_revision(2);
  EXPECT_EQ(FindStarting({&canary, &young}, {&canary}), nullptr);
}

TEST(AudienceTest, AProcessTriesAllItsKeysTogether) {
  std::vector<ReportRequest> fleet(6);
  Audience::Reports all;
  for (uint64_t i = 0; i < fleet.size(); ++i) {
    fleet[i].set_id(((1 + i % 2) << 40) + i);
    fleet[i].add_prefixes(i == 4 ? "/p/db/" : "/p/");
    if (i == 5) fleet[i].add_read_keys(1);
    all.push_back(&fleet[i]);
  }
  EXPECT_EQ(FirstWithTheirProcesses(all, 1, {}), (Audience::Reports{all[0], all[4]}));
  EXPECT_EQ(FirstWithTheirProcesses({all[3], all[4], all[5]}, 0, {all[1]}),
            Audience::Reports{all[5]});
}

TEST(RolloutDriverTest, AProcessIsInOneRolloutAtATime) {
  constexpr uint64_t kProcess = uint64_t{1} << 40;
  const store::Canaries taken = {{kProcess + 1, 7}};
  store::ProposalRecord record;
  record.mutable_proposal()->set_id(8);
  record.mutable_proposal()->mutable_rollout()->mutable_strategy()->add_stages("1");
  datum::applications::ListResponse listing;
  ReportRequest& report = *listing.add_members()->add_applications()->mutable_report();
  report.set_id(kProcess + 2);
  report.set_tries(true);
  report.add_prefixes("/p/");
  RolloutDriver driver({"/p/a"});
  EXPECT_FALSE(driver.Decide(record, taken, listing, {}).has_value());
  // The other rollout has chosen after this look.
  store::TakeStep(driver.Decide(record, {}, listing, {}).value(), taken, &record);
  EXPECT_TRUE(record.canaries().empty());
}

}  // namespace
}  // namespace server
