// SPDX-License-Identifier: Apache-2.0

#include "server/features/applications/seats.h"

#include <algorithm>
#include <cmath>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/crc32c.h"
#include "base/utf8.h"
#include "server/features/applications/audience.h"

namespace server {
namespace {

using datum::applications::ReportRequest;
using datum::policy::Canary;

uint32_t KindOf(const ReportRequest& report, const std::string& stage) {
  const bool has_label = std::ranges::contains(report.labels(), stage);
  return base::Crc32c(absl::StrCat(std::string(ProgramOf(report.name())), "\n",
                                   absl::StrJoin(report.prefixes(), "\n"), has_label ? stage : ""));
}

}  // namespace

Canary SeatOf(const datum::applications::Application& application, const store::Strategy& strategy,
              int stage, bool has_seats) {
  constexpr size_t kNameBytesMax = 64;
  Canary seat;
  seat.set_id(application.report().id());
  seat.set_name(base::AsUtf8(application.report().name(), kNameBytesMax));
  seat.set_stage(stage);
  seat.set_client(application.client());
  if (!has_seats) return seat;
  seat.set_user(application.user());
  seat.set_kind(KindOf(application.report(), strategy.stages(stage)));
  return seat;
}

bool FitsSeat(const ReportRequest& report, const Canary& seat, const store::Strategy& strategy) {
  return ProgramOf(report.name()) == ProgramOf(seat.name()) &&
         KindOf(report, strategy.stages(seat.stage())) == seat.kind();
}

bool HasSeatForStart(const store::PolicyState& state, const ReportRequest& report) {
  return std::ranges::any_of(state.proposals, [&](const auto& each) {
    const datum::policy::Rollout& rollout = each.second->proposal().rollout();
    return !rollout.is_paused() && std::ranges::any_of(each.second->canaries(), [&](auto& seat) {
      return AwaitsStart(seat) && FitsSeat(report, seat, rollout.strategy());
    });
  });
}

// A test of two proportions. An application that had few requests before counts as if it had had
// 100, or nothing could be told from chance.
bool FailsMoreRequests(const datum::applications::Health& before,
                       const datum::applications::Health& during) {
  constexpr double kFailedMin = 5;
  constexpr double kMargin = 0.02;
  constexpr double kDeviations = 3;
  const auto failed = static_cast<double>(during.failed_requests());
  const auto all = static_cast<double>(during.requests());
  const auto all_before = static_cast<double>(before.requests());
  const double share_before =
      static_cast<double>(before.failed_requests()) / std::max(all_before, 1.0);
  const double weight = std::max(all_before, 100.0);
  const double both = (failed + share_before * weight) / (all + weight);
  return failed >= kFailedMin &&
         failed / all > share_before + kMargin +
                            kDeviations * std::sqrt(both * (1 - both) * (1 / all + 1 / weight));
}

}  // namespace server
