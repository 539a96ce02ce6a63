// SPDX-License-Identifier: Apache-2.0
//
// Runs seeds of StateScenario. For a longer run, or for one seed:
//
//   ./bazelw run //tests/unit/store:state_model_test -- --first_seed=100 --seeds=1000

#include <unistd.h>

#include <cstdint>
#include <cstdio>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "base/canary.h"
#include "glog/logging.h"
#include "gtest/gtest.h"
#include "tests/unit/run_tests.h"
#include "tests/unit/store/rocks_bugs.h"
#include "tests/unit/store/state_scenario.h"

namespace store {
namespace {

constexpr int kSteps = 400;
constexpr uint64_t kDefaultSeeds = 6;

uint64_t first_seed = 1;
uint64_t seeds = kDefaultSeeds;

std::string Directory() { return absl::StrCat(testing::TempDir(), "/state-model-", getpid()); }

absl::Status RunSeed(uint64_t seed, Happened* happened) {
  return StateScenario(seed, Directory(), happened).Run(kSteps);
}

#ifdef DATUM_CANARIES

struct Bug {
  const char* name;
  // Only the seeds that are multiples of this are tried.
  uint64_t stride = 1;
};

std::vector<Bug> Bugs() {
  // Each sixth seed retains history, and spends no time on repairs.
  std::vector<Bug> bugs = {{"history-from-last-batch"},
                           {"checkpoint-not-checked"},
                           {"value-erased-early"},
                           {"retained-key-forgotten-silently", 6}};
  // This one removes a guard, which does no harm in a mended RocksDB.
  if (kScansSwallowDamage) bugs.push_back({"scan-swallows-damage"});
  return bugs;
}

class PlantedTest : public testing::TestWithParam<Bug> {};

TEST_P(PlantedTest, IsFound) {
  constexpr uint64_t kSeedsMax = 300;
  const Bug& bug = GetParam();
  base::PlantedCanary() = bug.name;
  Happened happened;
  absl::Status status;
  uint64_t seed = 0;
  for (uint64_t run = 0; status.ok() && run < kSeedsMax; ++run) {
    seed = (first_seed + run) * bug.stride;
    status = RunSeed(seed, &happened);
  }
  base::PlantedCanary().clear();
  ASSERT_FALSE(status.ok()) << bug.name << " is not found in " << kSeedsMax << " seeds";
  std::puts(absl::StrCat(bug.name, ": found by seed ", seed, ": ", status.message()).c_str());
}

INSTANTIATE_TEST_SUITE_P(State, PlantedTest, testing::ValuesIn(Bugs()));

#else

// The kinds of events that the seeds have not reached.
std::vector<std::string> Missing(const Happened& happened) {
  std::vector<std::string> missing;
  for (const char* what : {"approved write",
                           "write of a rollout",
                           "undo",
                           "refusal for a review",
                           "refusal by a newer policy",
                           "backup",
                           "clean restart",
                           "compaction",
                           "crash",
                           "damage reported",
                           "interruption",
                           "limit",
                           "purge",
                           "reclaim",
                           "recount",
                           "refusal by a limit",
                           "refusal by an alarm",
                           "refusal by rights",
                           "refusal of a text",
                           "restore",
                           "space",
                           "retained copy",
                           "retained drop",
                           "snapshot"}) {
    const auto found = happened.find(what);
    if (found == happened.end() || found->second == 0) missing.emplace_back(what);
  }
  return missing;
}

TEST(StateModelTest, EachAnswerEqualsTheModelOrIsReportedDamage) {
  // RocksDB's threads decide which files exist, and so a seed does not always take the same course.
  // More seeds follow until each kind of event has happened. A wrong answer fails at once.
  constexpr uint64_t kMoreSeedsMax = 18;
  const bool covers_all = seeds >= kDefaultSeeds;
  Happened happened;
  for (uint64_t run = 0; run < seeds || (covers_all && !Missing(happened).empty()); ++run) {
    ASSERT_LT(run, seeds + kMoreSeedsMax) << "no " << absl::StrJoin(Missing(happened), ", no ");
    const uint64_t seed = first_seed + run;
    // Printed first, because a failed check of RocksDB ends the process.
    std::fprintf(stderr, "seed %s\n", absl::StrCat(seed).c_str());
    const absl::Status status = RunSeed(seed, &happened);
    ASSERT_TRUE(status.ok()) << "seed " << seed << ", " << status.message();
  }
  std::puts(absl::StrJoin(happened, ", ", absl::PairFormatter(": ")).c_str());
}

TEST(StateModelTest, EachReviewEqualsTheModel) {
  constexpr uint64_t kRunsPerSeed = 10;
  Happened happened;
  for (uint64_t run = 0; run < seeds * kRunsPerSeed; ++run) {
    const uint64_t seed = first_seed * kRunsPerSeed + run;
    const absl::Status status = StateScenario(seed, Directory(), &happened).RunReviews(60);
    EXPECT_TRUE(status.ok()) << "seed " << seed / kRunsPerSeed << ", " << status.message();
  }
  EXPECT_GT(happened["undo"], 0);
  std::puts(absl::StrJoin(happened, ", ", absl::PairFormatter(": ")).c_str());
}

#endif

bool TakeNumber(absl::string_view argument, absl::string_view flag, uint64_t* number) {
  return absl::ConsumePrefix(&argument, flag) && absl::SimpleAtoi(argument, number);
}

}  // namespace
}  // namespace store

int main(int argc, char** argv) {
  testing::InitGoogleTest(&argc, argv);
  // Each reported damage would be logged.
  FLAGS_minloglevel = google::GLOG_FATAL;
  google::protobuf::SetLogHandler(nullptr);
  for (int i = 1; i < argc; ++i) {
    if (store::TakeNumber(argv[i], "--first_seed=", &store::first_seed)) continue;
    if (store::TakeNumber(argv[i], "--seeds=", &store::seeds)) continue;
    std::fprintf(stderr, "usage: %s [--first_seed=N] [--seeds=N]\n", argv[0]);
    return 2;
  }
  return tests::RunTests();
}
