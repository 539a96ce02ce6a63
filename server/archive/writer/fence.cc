// SPDX-License-Identifier: Apache-2.0

#include "server/archive/writer/fence.h"

#include "absl/strings/str_cat.h"
#include "base/random.h"
#include "base/status.h"
#include "server/replica/ancestry_change.h"
#include "store/format/state_format.h"

namespace server::archive {

constexpr char kNoUrl[] = "this member has no --archive-url";

absl::Status SetFence(const Gate& gate, bool fenced) {
  if (gate.options().format() < store::kFormatOfFence) {
    if (!fenced) return absl::OkStatus();
    return absl::FailedPreconditionError(
        absl::StrCat("a fence needs format ", store::kFormatOfFence,
                     ". Upgrade all members, then run `datumctl cluster upgrade`"));
  }
  etcdserverpb::InternalRaftRequest command;
  command.set_fence(fenced);
  return PublishAsServer(gate, command);
}

absl::Status MarkLog(const Gate& gate) {
  etcdserverpb::InternalRaftRequest command;
  command.mutable_alarm()->set_action(etcdserverpb::AlarmRequest::GET);
  command.mutable_alarm()->set_memberid(base::EntropySeed());
  return PublishAsServer(gate, command);
}

StatusResponse NoArchive::Status() const {
  StatusResponse status;
  status.set_fenced(!gate_->CheckInCharge().ok());
  return status;
}

absl::Status NoArchive::BackUp() { return absl::FailedPreconditionError(kNoUrl); }

absl::StatusOr<SwitchResponse> NoArchive::HandOver() {
  return absl::FailedPreconditionError(kNoUrl);
}

absl::StatusOr<SwitchResponse> NoArchive::Claim(bool force) {
  if (!force)
    return absl::FailedPreconditionError(
        "this member has no --archive-url. --force lifts a fence without asking the archive");
  RETURN_IF_ERROR(SetFence(*gate_, false));
  SwitchResponse response;
  response.set_revision(state_->revision());
  response.set_warning("this member has no archive, so another cluster may take writes too");
  return response;
}

}  // namespace server::archive
