// SPDX-License-Identifier: Apache-2.0

#include "server/members/cluster_format.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/log_values.h"
#include "glog/logging.h"
#include "rpc/typed.h"
#include "server/replica/errors.h"
#include "store/format/state_format.h"

namespace server {
namespace {

using datum::format::FormatStatusRequest;
using datum::format::FormatStatusResponse;
using datum::format::MemberBuild;
using datum::format::UpgradeRequest;

constexpr base::Duration kLookPause = std::chrono::milliseconds(20);
constexpr base::Duration kRaisePause = std::chrono::milliseconds(100);

bool IsConnected(const MemberBuild& member) { return member.newest_format() != 0; }

// The newest format that any member knows.
base::Format TargetOf(const FormatStatusResponse& status) {
  base::Format target = base::kNewestFormat;
  for (const MemberBuild& member : status.members()) {
    target = std::max(target, member.newest_format());
  }
  return target;
}

// The members that prevent `target`, each with the reason.
std::vector<std::string> Obstacles(const FormatStatusResponse& status, base::Format target) {
  std::vector<std::string> obstacles;
  for (const MemberBuild& member : status.members()) {
    if (member.newest_format() >= target) continue;
    obstacles.push_back(
        absl::StrCat("member ", member.name(), "(", base::Hex(member.id()), ") ",
                     IsConnected(member) ? "runs Datum " + member.version() : "is not connected"));
  }
  return obstacles;
}

// True if the cluster can move to the newest format of this build.
bool MayRaise(const FormatStatusResponse& status) {
  return status.format() < base::kNewestFormat && !status.members().empty() &&
         Obstacles(status, base::kNewestFormat).empty();
}

constexpr Method kStatus = {
    .path = "/datum.format.ClusterFormat/Status",
    .right = MethodRight::kUser,
    .needs_no_leader = EveryRequest,
    .keys = kNoKeys,
};

constexpr Method kUpgrade = {
    .path = "/datum.format.ClusterFormat/Upgrade",
    .right = MethodRight::kAdmin,
    .keys = kNoKeys,
};

}  // namespace

void ClusterFormat::Register(MethodRegistry* registry) const {
  registry->AddUnary(
      kStatus,
      rpc::TypedUnary<FormatStatusRequest>([this](const rpc::Call& call, const FormatStatusRequest&,
                                                  const rpc::UnaryDone& done) {
        // A learner may serve only reads of its own state.
        const bool is_limited = !parts_.gate->CheckServed().ok();
        parts_.gate->Read(
            call, /*serializable=*/is_limited,
            [this, done](const absl::Status& read) { rpc::Reply(done, read, CurrentStatus()); });
      }));
  registry->AddUnary(
      kUpgrade, rpc::TypedUnary<UpgradeRequest>([this](const rpc::Call& call, const UpgradeRequest&,
                                                       const rpc::UnaryDone& done) {
        // The read makes sure that all members are known here. `call` is valid until `done` is
        // called.
        parts_.gate->Read(call, /*serializable=*/false,
                          [this, &call, done](const absl::Status& read) {
                            if (!read.ok()) return done(read, "");
                            Upgrade(call, done);
                          });
      }));
}

std::optional<PeerBuild> ClusterFormat::BuildOf(uint64_t id) const {
  return id == parts_.gate->options().member_id ? own_ : parts_.build_of(id);
}

// A cluster is new if a majority still runs the processes that formed it. One new member proves
// nothing: the others may have run an older release for a year before its first start.
bool ClusterFormat::IsNew(const Status& status) const {
  const auto began = [this](const MemberBuild& member) {
    return BuildOf(member.id()).value_or(PeerBuild()).began_cluster;
  };
  return may_be_new_ && 2 * std::ranges::count_if(status.members(), began) > status.members_size();
}

FormatStatusResponse ClusterFormat::CurrentStatus() const {
  FormatStatusResponse status;
  status.set_format(parts_.format());
  status.set_raise_unfinished(parts_.directory_format() > status.format());
  for (const auto& [id, member] : parts_.membership().members) {
    MemberBuild* shown = status.add_members();
    shown->set_id(id);
    shown->set_name(member.name);
    const std::optional<PeerBuild> build = BuildOf(id);
    if (!build) continue;
    shown->set_version(build->version);
    shown->set_newest_format(build->newest_format);
  }
  return status;
}

void ClusterFormat::Upgrade(const rpc::Call& call, const rpc::UnaryDone& done) const {
  if (parts_.gate->IsStandby()) return done(parts_.gate->CheckInCharge(), "");
  const FormatStatusResponse status = CurrentStatus();
  const base::Format target = TargetOf(status);
  datum::format::UpgradeResponse response;
  response.set_format(target);
  response.set_raised(status.format() < target);
  if (!response.raised()) return rpc::Reply(done, absl::OkStatus(), response);
  const std::vector<std::string> obstacles = Obstacles(status, target);
  if (!obstacles.empty()) {
    return done(absl::FailedPreconditionError(absl::StrCat(
                    "datum: the cluster stays at format ", status.format(), ": ",
                    absl::StrJoin(obstacles, "; "), ". All members must run a version that knows ",
                    "format ", target, ". Upgrade and start them, or remove them")),
                "");
  }
  parts_.publish(store::EncodeFormat(target), parts_.gate->DeadlineOf(call),
                 [response, done](const raft::PublishOutcome& outcome) {
                   const bool applied = outcome.kind == raft::PublishOutcome::Kind::kApplied;
                   rpc::Reply(done,
                              applied ? outcome.result.status : FromPublish(outcome.kind, false),
                              response);
                 });
}

bool ClusterFormat::raises_soon() const {
  const Status status = CurrentStatus();
  return MayRaise(status) && IsNew(status);
}

void ClusterFormat::Start(const base::Clock* clock) {
  worker_.Repeat("format", [this, clock]() -> std::optional<base::Duration> {
    RunOnce(clock->Now());
    if (logged_format_ == base::kNewestFormat) return std::nullopt;
    return kLookPause;
  });
}

void ClusterFormat::RunOnce(base::TimePoint now) {
  if (logged_format_ == base::kNewestFormat) return;
  const FormatStatusResponse status = CurrentStatus();
  for (const MemberBuild& member : status.members()) {
    if (IsConnected(member) && member.newest_format() < base::kNewestFormat) may_be_new_ = false;
  }
  LogChange(status);
  if (raising_ || now < raise_due_ || !MayRaise(status) || !IsNew(status)) return;
  raising_ = true;
  raise_due_ = now + kRaisePause;
  parts_.publish(store::EncodeFormat(base::kNewestFormat),
                 now + parts_.gate->options().request_timeout,
                 [this](const raft::PublishOutcome&) { raising_ = false; });
}

void ClusterFormat::LogChange(const Status& status) {
  if (std::exchange(logged_format_, status.format()) != status.format()) {
    LOG(INFO) << "cluster format in use format=" << status.format();
  }
  // Until this member has caught up, the format in its state may be outdated.
  const raft::NodeStatus node = parts_.gate->replica().status();
  if (node.leader != node.self || node.applied_index < node.last_index) return;
  if (!MayRaise(status) || IsNew(status) || std::exchange(logged_hint_, true)) return;
  LOG(INFO) << "cluster format can be raised to=" << base::kNewestFormat
            << " help=\"datumctl cluster upgrade\"";
}

}  // namespace server
