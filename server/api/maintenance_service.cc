// SPDX-License-Identifier: Apache-2.0

#include "server/api/maintenance_service.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "rpc/typed.h"
#include "server/config/flags.h"
#include "server/replica/errors.h"

namespace server {
namespace {

// The text of an alarm in Status.errors, as in etcd.
std::string AlarmText(const etcdserverpb::AlarmMember& alarm) {
  return absl::StrCat("memberID:", alarm.memberid(),
                      "  alarm:", etcdserverpb::AlarmType_Name(alarm.alarm()));
}

// The only downgrade target that etcd accepts: one minor version below kClusterVersion.
constexpr char kOneMinorBelow[] = "3.6";

absl::Status CheckDowngradeTarget(const std::string& version) {
  const std::vector<std::string> parts = absl::StrSplit(version, '.');
  const bool formed = (parts.size() == 2 || parts.size() == 3) &&
                      std::all_of(parts.begin(), parts.end(), [](const std::string& part) {
                        uint32_t number;
                        return absl::SimpleAtoi(part, &number);
                      });
  if (!formed) return ErrorStatus(WireError::kDowngradeVersionFormat);
  if (absl::StrCat(parts[0], ".", parts[1]) != kOneMinorBelow) {
    return ErrorStatus(WireError::kDowngradeTarget);
  }
  return absl::OkStatus();
}

constexpr Method kAlarm = {
    .path = "/etcdserverpb.Maintenance/Alarm",
    .routes = {"/v3/maintenance/alarm"},
    // The service lets only an administrator change an alarm.
    .right = MethodRight::kUser,
    .keys = kNoKeys,
    .audited_fields = "action memberID alarm",
};

constexpr Method kStatus = {
    .path = "/etcdserverpb.Maintenance/Status",
    .routes = {"/v3/maintenance/status"},
    .right = MethodRight::kUser,
    .for_emergencies = true,
    .keys = kNoKeys,
};

constexpr Method kDefragment = {
    .path = "/etcdserverpb.Maintenance/Defragment",
    .routes = {"/v3/maintenance/defragment"},
    .right = MethodRight::kAdmin,
    .needs_no_leader = EveryRequest,
    .keys = kNoKeys,
    .durations = {.name = "etcd_disk_backend_defrag_duration_seconds",
                  .help = "The duration of Defragment requests, which have nothing to do.",
                  .first_bound = std::chrono::milliseconds(100),
                  .bounds = 13},
};

constexpr Method kHash = {
    .path = "/etcdserverpb.Maintenance/Hash",
    .routes = {"/v3/maintenance/hash"},
    .right = MethodRight::kAdmin,
    .needs_no_leader = EveryRequest,
    .keys = kNoKeys,
    .durations = {.name = "etcd_mvcc_hash_duration_seconds",
                  .help = "The duration of Hash requests.",
                  .first_bound = std::chrono::milliseconds(10),
                  .bounds = 15},
};

constexpr Method kHashKV = {
    .path = "/etcdserverpb.Maintenance/HashKV",
    .routes = {"/v3/maintenance/hashkv"},
    .right = MethodRight::kAdmin,
    .needs_no_leader = EveryRequest,
    .keys = kNoKeys,
    .audited_fields = "revision",
    .durations = {.name = "etcd_mvcc_hash_rev_duration_seconds",
                  .help = "The duration of HashKV requests.",
                  .first_bound = std::chrono::milliseconds(10),
                  .bounds = 15},
};

constexpr Method kMoveLeader = {
    .path = "/etcdserverpb.Maintenance/MoveLeader",
    .routes = {"/v3/maintenance/transfer-leadership"},
    .right = MethodRight::kAdmin,
    .keys = kNoKeys,
    .audited_fields = "targetID",
};

constexpr Method kDowngrade = {
    .path = "/etcdserverpb.Maintenance/Downgrade",
    .routes = {"/v3/maintenance/downgrade"},
    .right = MethodRight::kAdmin,
    .keys = kNoKeys,
    .audited_fields = "action version",
};

}  // namespace

void MaintenanceService::Register(MethodRegistry* registry) const {
  registry->AddUnary(kStatus, rpc::TypedUnary<etcdserverpb::StatusRequest>(
                                  [this](const rpc::Call&, const etcdserverpb::StatusRequest&,
                                         const rpc::UnaryDone& done) { Status(done); }));
  registry->AddUnary(
      kAlarm,
      rpc::TypedUnary<etcdserverpb::AlarmRequest>(
          [this](const rpc::Call& call, etcdserverpb::AlarmRequest request, rpc::UnaryDone done) {
            if (request.action() != etcdserverpb::AlarmRequest::GET) {
              const auto caller = gate_->CallerOf(call);
              const absl::Status allowed =
                  caller.ok() ? FromStore(state_->auth()->CheckAdmin(*caller)) : caller.status();
              if (!allowed.ok()) return done(allowed, "");
            } else if (!gate_->takes_writes()) {
              return ListAlarms(request.alarm(), done);
            }
            etcdserverpb::InternalRaftRequest command;
            command.mutable_alarm()->Swap(&request);
            gate_->Publish(call, command, std::move(done));
          }));
  registry->AddUnary(
      kMoveLeader,
      rpc::TypedUnary<etcdserverpb::MoveLeaderRequest>(
          [this](const rpc::Call& call, const etcdserverpb::MoveLeaderRequest& request,
                 const rpc::UnaryDone& done) { MoveLeader(call, request.targetid(), done); }));
  // There is nothing to defragment, because free space is reused without a pause. As in etcd, the
  // answer has no header.
  registry->AddUnary(
      kDefragment,
      rpc::TypedUnary<etcdserverpb::DefragmentRequest>(
          [](const rpc::Call&, const etcdserverpb::DefragmentRequest&, const rpc::UnaryDone& done) {
            rpc::Reply(done, absl::OkStatus(), etcdserverpb::DefragmentResponse());
          }));
  registry->AddUnary(kHash, rpc::TypedUnary<etcdserverpb::HashRequest>(
                                [this](const rpc::Call&, const etcdserverpb::HashRequest&,
                                       const rpc::UnaryDone& done) { Hash(done); }));
  registry->AddUnary(
      kHashKV, rpc::TypedUnary<etcdserverpb::HashKVRequest>(
                   [this](const rpc::Call& call, const etcdserverpb::HashKVRequest& request,
                          const rpc::UnaryDone& done) { HashKv(call, request.revision(), done); }));
  registry->AddUnary(kDowngrade,
                     rpc::TypedUnary<etcdserverpb::DowngradeRequest>(
                         [this](const rpc::Call&, const etcdserverpb::DowngradeRequest& request,
                                const rpc::UnaryDone& done) { Downgrade(request, done); }));
}

void MaintenanceService::ListAlarms(etcdserverpb::AlarmType type,
                                    const rpc::UnaryDone& done) const {
  etcdserverpb::AlarmResponse response;
  gate_->FillHeader(response.mutable_header());
  response.mutable_header()->set_revision(state_->revision());
  for (const etcdserverpb::AlarmMember& alarm : state_->alarms()) {
    if (type == etcdserverpb::NONE || type == alarm.alarm()) *response.add_alarms() = alarm;
  }
  rpc::Reply(done, absl::OkStatus(), response);
}

void MaintenanceService::Hash(const rpc::UnaryDone& done) const {
  etcdserverpb::HashResponse response;
  gate_->FillHeader(response.mutable_header());
  response.mutable_header()->set_revision(state_->revision());
  const uint64_t hash = state_->state_hash();
  response.set_hash(static_cast<uint32_t>(hash ^ hash >> 32));
  rpc::Reply(done, absl::OkStatus(), response);
}

void MaintenanceService::HashKv(const rpc::Call& call, int64_t revision,
                                const rpc::UnaryDone& done) const {
  const auto hash = [this, revision, done] {
    if (gate_->stopping()) return done(ErrorStatus(WireError::kStopped), "");
    etcdserverpb::HashKVResponse response;
    gate_->FillHeader(response.mutable_header());
    const absl::Status status = state_->HashKv(revision, &response);
    rpc::Reply(done, FromStore(status), response);
  };
  gate_->ReadAt(call, /*serializable=*/true, revision, *state_,
                [this, hash, done](const absl::Status& ready) {
                  if (!ready.ok()) return done(ready, "");
                  if (!run_long_(hash)) done(ErrorStatus(WireError::kTooManyRequests), "");
                });
}

// Going back needs no preparation (docs/operations/upgrade.md). Requests are checked as in etcd,
// and change nothing.
void MaintenanceService::Downgrade(const etcdserverpb::DowngradeRequest& request,
                                   const rpc::UnaryDone& done) const {
  if (request.action() == etcdserverpb::DowngradeRequest::CANCEL) {
    etcdserverpb::DowngradeResponse response;
    gate_->FillHeader(response.mutable_header());
    response.mutable_header()->set_revision(state_->revision());
    response.set_version(kClusterVersion);
    return rpc::Reply(done, absl::OkStatus(), response);
  }
  if (!etcdserverpb::DowngradeRequest::DowngradeAction_IsValid(request.action())) {
    return done(ErrorStatus(WireError::kUnknownMethod), "");
  }
  const absl::Status target = CheckDowngradeTarget(request.version());
  if (!target.ok()) return done(target, "");
  done(
      absl::UnimplementedError("datum: Downgrade is not supported; see docs/operations/upgrade.md"),
      "");
}

// As in etcd, the answer has no header.
void MaintenanceService::MoveLeader(const rpc::Call& call, uint64_t target,
                                    const rpc::UnaryDone& done) const {
  const raft::NodeStatus node = gate_->replica().status();
  if (node.leader != node.self) return done(ErrorStatus(WireError::kNotLeader), "");
  if (target == node.self.value()) return done(absl::OkStatus(), "");
  const Membership membership = state_->membership();
  const Member* successor = membership.Find(target);
  if (successor == nullptr || successor->is_learner) {
    return done(ErrorStatus(WireError::kBadLeaderTransferee), "");
  }
  transfers_->Add(raft::NodeId(target), node, gate_->DeadlineOf(call),
                  [done](const absl::Status& ended) { done(ended, ""); });
  gate_->replica().TransferLeadership(raft::NodeId(target));
}

void MaintenanceService::Status(const rpc::UnaryDone& done) const {
  const raft::NodeStatus node = gate_->replica().status();
  etcdserverpb::StatusResponse response;
  gate_->FillHeader(response.mutable_header());
  response.mutable_header()->set_revision(state_->revision());
  response.set_version(kApiVersion);
  response.set_storageversion(absl::StrCat(kClusterVersion, ".0"));
  // JSON leaves out fields that are 0, and scripts expect both sizes. etcd's store is never empty.
  response.set_dbsize(std::max<int64_t>(1, state_->size_bytes()));
  response.set_dbsizeinuse(std::max<int64_t>(1, state_->size_in_use_bytes()));
  response.set_dbsizequota(static_cast<int64_t>(quota_bytes_));
  response.set_leader(node.leader.value());
  response.set_raftindex(node.commit_index.value());
  response.set_raftterm(node.term.value());
  response.set_raftappliedindex(node.applied_index.value());
  response.set_islearner(node.is_learner);
  response.mutable_downgradeinfo();
  if (const absl::Status in_charge = gate_->CheckInCharge(); !in_charge.ok()) {
    response.add_errors(std::string(in_charge.message()));
  }
  if (node.leader == raft::kNobody && !gate_->IsStandby()) {
    response.add_errors(std::string(ErrorStatus(WireError::kNoLeader).message()));
  }
  if (node.state_lost) {
    response.add_errors(std::string(ErrorStatus(WireError::kStateLost).message()));
  }
  // Tools take any error for ill health, so a disk is named only when it has an effect.
  if (node.steps_back) {
    response.add_errors(std::string(ErrorStatus(WireError::kDiskFull).message()));
  } else if (node.quorum_lacks_room) {
    response.add_errors("datum: the disk of this member is nearly full");
  }
  for (const auto& alarm : state_->alarms()) response.add_errors(AlarmText(alarm));
  rpc::Reply(done, absl::OkStatus(), response);
}

}  // namespace server
