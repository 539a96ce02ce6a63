// SPDX-License-Identifier: Apache-2.0

#include "store/policy/stages.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "store/format/errors.h"
#include "store/policy/plans.h"

namespace store {
namespace {

// The message of a revision names the stages, and has no room for more.
constexpr int kStagesMax = 16;
constexpr size_t kStageBytesMax = 80;

template <typename... Parts>
absl::Status InvalidRollout(const Parts&... parts) {
  return absl::InvalidArgumentError(absl::StrCat("datum: the rollout is not valid: ", parts...));
}

std::set<const Policy*> PoliciesWithStages(const etcdserverpb::TxnRequest& plan,
                                           const PolicySet& policies) {
  std::set<const Policy*> asking;
  for (const etcdserverpb::RequestOp& edit : plan.success()) {
    policies.Find(KeyOfEdit(edit), [&](const Policy& policy) {
      if (policy.has_rollout()) asking.insert(&policy);
      return false;
    });
  }
  return asking;
}

struct Merge {
  std::vector<std::string> stages;
  // Why the stages do not satisfy each policy. Empty if they do.
  std::string conflict;
};

struct NextStage {
  Stage::Kind kind;
  int number;
  std::string text;
  const Policy* policy;
  int index;
  auto operator<=>(const NextStage&) const = default;
};

// Each step takes the smallest of the policies' next stages, so no policy skips those of another.
Merge MergedStages(const std::set<const Policy*>& policies) {
  std::set<NextStage> next;
  const auto advance = [&](const Policy* policy, int index) {
    if (index == policy->rollout().stages_size()) return;
    const std::string& text = policy->rollout().stages(index);
    next.insert({Stage::Of(text).kind, Stage::Of(text).number, text, policy, index});
  };
  for (const Policy* policy : policies) advance(policy, 0);
  std::string conflict;
  Strategy merged;
  // A count may be larger than another policy's share, so begin with one application.
  if (!next.empty() && next.begin()->kind == Stage::kCount && next.rbegin()->kind != Stage::kCount)
    merged.add_stages("1");
  while (!next.empty()) {
    const auto [kind, number, text, policy, index] = *next.begin();
    for (const NextStage& other : std::exchange(next, {})) {
      advance(other.policy, other.index + (other.text == text ? 1 : 0));
      // A count or a share may choose applications without the label.
      if (conflict.empty() && other.text != text && other.text != "100%" &&
          (kind == Stage::kLabel || other.kind == Stage::kLabel))
        conflict = absl::StrCat("the policy ", NameOfPolicy(*policy), " asks for the stage ", text,
                                " where ", NameOfPolicy(*other.policy), " asks for ", other.text);
    }
    if (std::count(merged.stages().begin(), merged.stages().end(), text) > 0) continue;
    merged.add_stages(text);
    if (merged.stages_size() > kStagesMax) conflict = "its policies have too many stages together";
    // Drop a stage that makes the list invalid, because an author must be able to pass this list.
    if (!CheckStrategy(merged).ok()) merged.mutable_stages()->RemoveLast();
  }
  return {{merged.stages().begin(), merged.stages().end()}, conflict};
}

}  // namespace

Stage Stage::Of(const std::string& text) {
  const auto is_odd = [](unsigned char byte) { return byte <= ' ' || byte == ',' || byte == 127; };
  if (text.size() > kStageBytesMax || std::ranges::any_of(text, is_odd)) return {};
  if (const size_t mark = text.find('='); mark != text.npos)
    return {mark > 0 && mark + 1 < text.size() ? kLabel : kInvalid};
  Stage stage = {text.ends_with('%') ? kShare : kCount};
  const std::string digits = text.substr(0, text.size() - (stage.kind == kShare ? 1 : 0));
  const bool is_number =
      std::ranges::all_of(digits, absl::ascii_isdigit) && absl::SimpleAtoi(digits, &stage.number);
  return is_number && stage.number > 0 && (stage.kind == kCount || stage.number <= 100) ? stage
                                                                                        : Stage();
}

absl::Status CheckStrategy(const Strategy& strategy) {
  if (strategy.stages_size() > kStagesMax)
    return InvalidRollout("it can have ", kStagesMax, " stages");
  std::map<Stage::Kind, int> largest;
  for (const std::string& text : strategy.stages()) {
    const Stage stage = Stage::Of(text);
    if (stage.kind == Stage::kInvalid) {
      return InvalidRollout(
          "the stage ", KeyInError(text),
          " is no count like 2, no share from 1% to 100%, and no label like zone=a of up to ",
          kStageBytesMax, " bytes");
    }
    if (largest[Stage::kShare] == 100 ||
        (stage.kind != Stage::kLabel && stage.number <= largest[stage.kind]))
      return InvalidRollout("the stage ", text, " includes the earlier ones, so it must be larger");
    largest[stage.kind] = stage.number;
  }
  for (const int64_t time_ms : {strategy.bake_ms(), strategy.timeout_ms()}) {
    if (time_ms < 0 || time_ms > kRolloutTimeMaxMs)
      return InvalidRollout("its bake time and its timeout can be up to a day");
  }
  return absl::OkStatus();
}

Strategy StrategyFor(const etcdserverpb::TxnRequest& plan, const PolicySet& policies,
                     Strategy wanted) {
  const std::set<const Policy*> asking = PoliciesWithStages(plan, policies);
  for (const Policy* policy : asking) {
    wanted.set_bake_ms(std::max(wanted.bake_ms(), OrOneMinute(policy->rollout().bake_ms())));
    wanted.set_timeout_ms(std::max(wanted.timeout_ms(), policy->rollout().timeout_ms()));
  }
  wanted.set_bake_ms(OrOneMinute(wanted.bake_ms()));
  if (!wanted.stages().empty()) return wanted;
  for (const std::string& text : MergedStages(asking).stages) wanted.add_stages(text);
  return wanted;
}

absl::Status CheckStages(const etcdserverpb::TxnRequest& plan, const PolicySet& policies,
                         const Strategy& wanted) {
  const auto [first, conflict] = MergedStages(PoliciesWithStages(plan, policies));
  if (!conflict.empty())
    return ErrorStatus(Error::kStagesNeeded,
                       conflict + ". Split the change, or give the policies the same stages");
  const auto& own = wanted.stages();
  const bool begins_so =
      std::ssize(first) <= own.size() && std::equal(first.begin(), first.end(), own.begin());
  return own.empty() || begins_so ? absl::OkStatus() : StagesNeeded(StrategyFor(plan, policies));
}

absl::Status StagesNeeded(const Strategy& strategy) {
  return ErrorStatus(Error::kStagesNeeded,
                     "a policy asks for stages. Use the console, or datumctl with --rollout " +
                         absl::StrJoin(strategy.stages(), ","));
}

}  // namespace store
