// SPDX-License-Identifier: Apache-2.0
//
// auto_membership.h: the part of a running member that follows --auto-members. It removes others.
//
// Threads: one of its own.

#pragma once

#include <atomic>
#include <memory>
#include <optional>

#include "base/worker.h"
#include "server/members/goodbye.h"
#include "server/members/member_remover.h"
#include "server/parts/local_member.h"

namespace server {

class AutoMembership {
 public:
  // Null without the flag, and on a standby.
  static std::unique_ptr<AutoMembership> Of(LocalMember* member);

  void Start();
  void SayGoodbye() { goodbye_.Say(); }
  void Stop() { removals_.Stop(); }
  // Requires: the node has stopped.
  void Join() { removals_.Join(); }

  // How long this member stays away after its removal. Empty if it must not come back.
  std::optional<base::Duration> PauseAfterRemoval() const;

 private:
  AutoMembership(LocalMember* member, const UrlsByName& listed);

  LocalMember* const member_;
  MemberRemover remover_;
  Goodbye goodbye_{{member_->config.auto_members,
                    &member_->state,
                    &remover_,
                    &member_->clock,
                    {&member_->peers, &member_->dialer, &member_->peer_registry}}};
  std::atomic<bool> has_had_leader_{false};
  base::Worker removals_;
};

}  // namespace server
