// SPDX-License-Identifier: Apache-2.0
//
// A driver and the real apply, under a virtual time. Steps are lost, late and repeated, leaders
// change, a person pauses, and a supervisor restarts each application that ends. The cluster has
// format 7, so no seat changes hands. team_model_test.cc has the newest format.

#include "server/features/applications/rollout_driver.h"

#include <algorithm>
#include <deque>
#include <memory>
#include <set>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "base/random.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/features/applications/seats.h"
#include "tests/unit/store/text_commands.h"

namespace server {
namespace {

using datum::applications::Application;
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
    const store::Canaries canaries = store::Canaries(*Policies());
    EXPECT_EQ(canaries.size(), admitted_.size());
    bool is_healthy = store::HasChosen(Record().proposal().rollout()) &&
                      !Record().proposal().rollout().is_paused();
    datum::applications::ListResponse listing;
    auto& member = *listing.add_members();
    for (Process& each : fleet_) {
      const bool is_canary = canaries.RolloutOf(each.report.id(), "") != 0;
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
                                      std::chrono::milliseconds(std::exchange(gap_ms_, kTickMs)),
                                      /*has_seats=*/false);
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
  const std::unique_ptr<store::KvMachine> machine_ = store::OpenRaised(store::kFormatOfRollouts);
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

// Applications that can try a change of any key.
class Fleet {
 public:
  Application& Add(const std::string& name, const std::string& prefix = "") {
    Application& one = all_.emplace_back();
    one.mutable_report()->set_id(all_.size());
    one.mutable_report()->set_name(name);
    one.mutable_report()->set_tries(true);
    one.mutable_report()->add_prefixes(prefix);
    return one;
  }
  ReportRequest& operator[](size_t index) { return *all_[index].mutable_report(); }
  Audience::Applications Pick(const std::vector<size_t>& indexes) const {
    Audience::Applications some;
    for (const size_t index : indexes) some.push_back(&all_[index]);
    return some;
  }
  Audience::Applications all() const {
    Audience::Applications all;
    for (const Application& one : all_) all.push_back(&one);
    return all;
  }

 private:
  std::deque<Application> all_;
};

TEST(AudienceTest, TheFirstCanariesCoverAllKeysAndPrograms) {
  const Audience audience({"/eu/a", "/unread", "/us/a"});
  Fleet fleet;
  for (const char* name : {"web@0", "web@1"}) fleet.Add(name, "/eu/");
  Application& mail = fleet.Add("mail@2", "/eu/");
  fleet.Add("web@3", "/us/");
  EXPECT_EQ(audience.Order(fleet.all(), {}), fleet.Pick({0, 3, 1, 2}));
  const auto lack = [&](const std::vector<size_t>& then, const std::vector<size_t>& now) {
    const auto earlier = audience.FindUntried({}, fleet.all(), fleet.Pick(then), kBakeMs);
    return audience.LackOf(
        audience.FindUntried(earlier, fleet.Pick(now), fleet.Pick(now), kBakeMs));
  };
  EXPECT_EQ(lack({0}, {0}), R"(no canary reads "/us/a", but other applications do)");
  EXPECT_EQ(lack({0}, {0, 3}), "");
  EXPECT_EQ(lack({2}, {2}), R"(no instance of "web" has tried it)");
  mail.set_connected_ms(kBakeMs);
  EXPECT_EQ(lack({}, {}), R"(no instance of "web" or "mail" has tried it)");
  fleet[2].set_name("mail-2");
  EXPECT_EQ(lack({}, {}), R"(no instance of "web" has tried it)");
}

TEST(AudienceTest, ACanaryThatWasUnhealthyBeforeGetsOneMoreBesideIt) {
  const Audience audience({"a"});
  Fleet fleet;
  for (const char* name : {"web@0", "web@1", "web@2"})
    fleet.Add(name).mutable_report()->mutable_before()->set_failing("db");
  EXPECT_EQ(audience.Cover(fleet.Pick({1, 2}), fleet.Pick({0}), {}), fleet.Pick({1}));
  EXPECT_EQ(audience.Cover(fleet.Pick({2}), fleet.Pick({0, 1}), {}), fleet.Pick({}));
  fleet[1].clear_before();
  EXPECT_EQ(audience.Cover(fleet.Pick({2}), fleet.Pick({1}), {}), fleet.Pick({}));
  EXPECT_EQ(audience.Order(fleet.all(), {}), fleet.Pick({1, 0, 2}));
}

TEST(AudienceTest, AProgramOutlastsTheVersionOfItsJar) {
  for (const char* name : {"web-api", "web-api@h", "web-api-1.2.3-SNAPSHOT.jar@h", "web-api-7.jar"})
    EXPECT_EQ(ProgramOf(name), "web-api") << name;
  EXPECT_EQ(ProgramOf("web-api.jar@h"), "web-api.jar");
}

TEST(AudienceTest, HalfOfTheFleetLeavesAnInstanceOfASmallProgram) {
  Fleet fleet;
  for (int i = 0; i < 16; ++i) fleet.Add(i < 2 ? "billing" : "web");
  const Audience::Applications ordered = Audience({"a"}).Order(fleet.all(), {});
  EXPECT_EQ((Audience::Applications{ordered[0], ordered[8]}), fleet.Pick({0, 1}));
}

TEST(AudienceTest, ARetryChoosesTheCanaryThatIsStillReturning) {
  Fleet fleet;
  for (int i = 0; i < 3; ++i) fleet.Add("");
  fleet[0].set_refused_revision(2);
  fleet[2].set_accepted_revision(2);
  EXPECT_EQ(Audience({"a"}).Order(fleet.all(), {}), fleet.Pick({1, 2, 0}));
}

TEST(AudienceTest, AProcessTriesAllItsKeysTogether) {
  Fleet fleet;
  for (uint64_t i = 0; i < 6; ++i)
    fleet.Add("", i == 4 ? "/p/db/" : "/p/").mutable_report()->set_id(((1 + i % 2) << 40) + i);
  fleet[5].add_read_keys(1);
  EXPECT_EQ(FirstWithTheirProcesses(fleet.all(), 1, {}), fleet.Pick({0, 4}));
  EXPECT_EQ(FirstWithTheirProcesses(fleet.Pick({3, 4, 5}), 0, fleet.Pick({1})), fleet.Pick({5}));
}

// Rollout 8 has one stage with one seat, and changes /p/a.
class OneSeatTest : public testing::Test {
 protected:
  OneSeatTest() {
    record_.mutable_proposal()->set_id(8);
    strategy().add_stages("1");
    strategy().set_bake_ms(1);
  }
  store::Strategy& strategy() {
    return *record_.mutable_proposal()->mutable_rollout()->mutable_strategy();
  }
  std::optional<RolloutDriver::Step> Decide(const store::Canaries& taken = {}) {
    datum::applications::ListResponse listing;
    auto& member = *listing.add_members();
    for (const Application* one : fleet_.all()) *member.add_applications() = *one;
    return driver_.Decide(record_, taken, listing, std::chrono::seconds(1));
  }
  // Returns the reason of a failure, or why the rollout waits after 50 s.
  std::string Run() {
    for (int second = 0; second < 50 && record_.proposal().rollout().stage() == 0; ++second) {
      const auto taken = Taken(record_);
      const auto step = Decide(taken);
      if (step.has_value() && step->has_fail()) return step->fail().reason();
      if (step.has_value()) store::TakeStep(*step, taken, &record_);
      for (const auto& seat : record_.canaries()) {
        ReportRequest& canary = fleet_[seat.id() - 1];
        canary.set_rollout(8);
        canary.set_tried_ms(canary.tried_ms() + 1000);
      }
    }
    return driver_.progress().waiting();
  }
  static store::Canaries Taken(const store::ProposalRecord& record) {
    store::PolicyState state;
    state.proposals[record.proposal().id()] = std::make_shared<store::ProposalRecord>(record);
    return store::Canaries(state);
  }

  Fleet fleet_;
  store::ProposalRecord record_;
  RolloutDriver driver_{{"/p/a"}};
};

TEST_F(OneSeatTest, AProcessIsInOneRolloutAtATime) {
  constexpr uint64_t kProcess = uint64_t{1} << 40;
  store::ProposalRecord other;
  other.mutable_proposal()->set_id(7);
  other.add_canaries()->set_id(kProcess + 1);
  fleet_.Add("").mutable_report()->set_id(kProcess + 2);
  EXPECT_FALSE(Decide(Taken(other)).has_value());
  // The other rollout has chosen after this look.
  store::TakeStep(Decide().value(), Taken(other), &record_);
  EXPECT_TRUE(record_.canaries().empty());
  other.mutable_canaries(0)->set_user("eve");
  store::TakeStep(Decide(Taken(other)).value(), Taken(other), &record_);
  EXPECT_EQ(record_.canaries_size(), 1);
}

TEST_F(OneSeatTest, AnIdBelongsToItsUser) {
  fleet_.Add("web@0").set_user("app");
  for (const char* prefix : {"/p/public/", "/p/"}) {
    Application& borrowed = fleet_.Add("eve@1", prefix);
    borrowed.set_user("eve");
    borrowed.mutable_report()->set_id(fleet_[0].id());
    borrowed.mutable_report()->set_tries(false);
    borrowed.mutable_report()->set_accepted_revision(1);
    borrowed.mutable_report()->set_rollout(8);
    borrowed.mutable_report()->set_trial_failure("no reason");
  }
  EXPECT_EQ(Run(), "");
  EXPECT_EQ(record_.proposal().rollout().stage(), 1);
}

TEST_F(OneSeatTest, TheLastStageWaitsForAProgramThatIsStarting) {
  fleet_.Add("web@0");
  for (const char* name : {"web@1", "mail@2"}) fleet_.Add(name).mutable_report()->set_tries(false);
  EXPECT_EQ(Run(), "mail@2 is still starting");
  fleet_[2].set_accepted_revision(2);
  EXPECT_EQ(Run(), "");
}

TEST_F(OneSeatTest, ASuccessorThatIsWarmingUpGivesNoSignOfHealth) {
  strategy().set_bake_ms(60'000);
  for (const char* name : {"web@0", "web@1"}) fleet_.Add(name);
  EXPECT_EQ(Run(), "");
  fleet_[0].set_stops(true);
  fleet_[1].mutable_before()->set_failing("the health check");
  EXPECT_EQ(Run(), "web@1 is not healthy with it yet");
  EXPECT_EQ(Run(), "web@1 has given no sign of health for 60 s");
}

TEST_F(OneSeatTest, OnlyANewLibraryIsAskedForARestart) {
  fleet_.Add("web@0").mutable_report()->set_needs_restart("port");
  EXPECT_THAT(Run(), testing::EndsWith("Promote or abort the rollout"));
  EXPECT_FALSE(record_.canaries(0).awaits_start());
  fleet_[0].mutable_during();
  EXPECT_THAT(Run(), testing::EndsWith("Restart it to try them"));
  EXPECT_TRUE(record_.canaries(0).awaits_start());
}

TEST_F(OneSeatTest, AFleetMayShrinkToHalfOfItsSeats) {
  strategy().set_stages(0, "100%");
  strategy().set_bake_ms(120'000);
  for (int i = 0; i < 4; ++i) fleet_.Add(absl::StrCat("web@", i));
  EXPECT_EQ(Run(), "");
  for (const size_t stopped : {0, 1}) fleet_[stopped].set_stops(true);
  EXPECT_EQ(Run(), "");
  fleet_[2].set_stops(true);
  EXPECT_THAT(Run(), testing::HasSubstr("has stopped"));
}

TEST(NewKeysTest, OnlyAReaderOfTheirNeighboursShowsThatTheFleetIsOnline) {
  store::ProposalRecord record;
  record.mutable_proposal()->mutable_rollout()->mutable_strategy()->add_stages("1");
  for (const std::string read : {"/p/gateway/a", "/p/shop/a"}) {
    datum::applications::ListResponse listing;
    ReportRequest& report = *listing.add_members()->add_applications()->mutable_report();
    report.add_prefixes("/p/");
    report.add_read_keys(base::Crc32c(read));
    RolloutDriver driver({"/p/shop/new"}, std::vector<std::string>{"/p/shop/a"});
    bool begins = false;
    for (int second = 0; second < 10; ++second)
      begins |= driver.Decide(record, {}, listing, std::chrono::seconds(1)).has_value();
    EXPECT_EQ(begins, read == "/p/shop/a");
  }
}

// The oracle is the true chance of a failure. The rule sees each second of a minute.
TEST(RequestsTest, OnlyALargerShareOfFailuresFailsACanary) {
  base::Random random(1);
  for (const int each_second : {1, 10, 300}) {
    for (const double before : {0.0, 0.01, 0.3, 0.9}) {
      const auto failures_in_100_trials = [&](double during) {
        int failures = 0;
        for (int trial = 0; trial < 100; ++trial) {
          ReportRequest report;
          const auto serve = [&](double chance, int count, datum::applications::Health* health) {
            health->set_requests(health->requests() + count);
            while (count-- > 0)
              health->set_failed_requests(health->failed_requests() +
                                          (random.Chance(chance) ? 1 : 0));
          };
          serve(before, 45 * each_second, report.mutable_before());
          for (int second = 0; second < 60 && !FailsMoreRequests(report.before(), report.during());
               ++second)
            serve(during, each_second, report.mutable_during());
          failures += FailsMoreRequests(report.before(), report.during()) ? 1 : 0;
        }
        return failures;
      };
      SCOPED_TRACE(absl::StrCat(each_second, " a second, of which ", before, " failed before"));
      EXPECT_LE(failures_in_100_trials(before), 3);
      if (before < 0.5) {
        EXPECT_GE(failures_in_100_trials(before + 0.5), 97);
      }
    }
  }
}

}  // namespace
}  // namespace server
