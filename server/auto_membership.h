// SPDX-License-Identifier: Apache-2.0
//
// auto_membership.h: the part of a running member that follows --auto-members. It removes others,
// and notices when its own data directory is outdated.
//
// Threads: two of its own.

#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/worker.h"
#include "server/local_member.h"
#include "server/members/goodbye.h"
#include "server/members/listed_members.h"
#include "server/members/member_remover.h"
#include "server/methods/method_registry.h"

namespace server {

class AutoMembership {
 public:
  // Null without the flag, and on a standby. `restart` makes the member start again.
  static std::unique_ptr<AutoMembership> Of(LocalMember* member, std::function<void()> restart);

  // Keeps a restored member from taking writes as the only copy.
  void Guard(MethodRegistry* registry) const;
  // See HealthSources::waits_for_restarts. That is so if a restore is cancelled. Threads: any.
  bool waits_for_restarts() const { return waits_for_restarts_; }

  void Start();
  void SayGoodbye() { goodbye_.Say(); }
  void Stop();
  // Requires: the node has stopped.
  void Join();

  // How long this member stays away after its removal. Empty if it must not come back.
  std::optional<base::Duration> PauseAfterRemoval() const;

 private:
  AutoMembership(LocalMember* member, const UrlsByName& listed, std::function<void()> restart);

  void FinishStart();
  // False if the member restarts.
  bool CheckDirectory();
  void LogUnrelated(const std::string& other);

  LocalMember* const member_;
  const size_t listed_count_;
  const bool is_listed_first_;
  const datum::disk::Identity identity_;
  const std::function<void()> restart_;
  MemberRemover remover_;
  Goodbye goodbye_{{member_->config.auto_members,
                    &member_->state,
                    &remover_,
                    &member_->clock,
                    {&member_->peers, &member_->dialer, &member_->peer_registry}}};
  ListedMembers others_;
  std::atomic<bool> has_had_leader_{false};
  std::atomic<bool> must_grow_{false};
  std::atomic<bool> waits_for_restarts_{false};
  bool has_served_ = false;
  int unrelated_looks_ = 0;
  base::Worker removals_;
  base::Worker looks_;
};

}  // namespace server
