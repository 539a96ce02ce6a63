// SPDX-License-Identifier: Apache-2.0

#include "tests/simulation/administrator.h"

#include "store/auth/auth_view.h"

namespace simulation {

using etcdserverpb::InternalRaftRequest;
using std::chrono::milliseconds;
using std::chrono::seconds;

void Administrator::Start() {
  InternalRaftRequest root;
  root.mutable_auth_user_add()->set_name(std::string(store::kRootName));
  Send(root);
  PlanNext();
}

void Administrator::PlanNext() {
  world_->After(world_->RandomDelay(milliseconds(20), seconds(1)), [this] {
    if (stopped_) return;
    Send(NewRequest());
    PlanNext();
  });
}

std::string Administrator::Name(const char* kind) {
  return kind + std::to_string(world_->random()->Below(3));
}

// The keys do not exist, so these requests never change the revision that clients compare.
InternalRaftRequest Administrator::NewRequest() {
  InternalRaftRequest request;
  base::Random* const random = world_->random();
  const uint64_t kind = random->Below(100);
  if (kind < 55) {
    auto* remove = request.mutable_delete_range();
    remove->set_key(Name("USER/"));
    if (random->Chance(0.3)) remove->set_range_end(Name("USER/"));
    remove->set_prev_kv(random->Chance(0.3));
    request.mutable_header()->set_username(Name("user"));
    // Some tokens become invalid before the command is applied.
    if (kind < 30) request.mutable_header()->set_auth_revision(kind + 1);
    return request;
  }
  if (kind < 60) {
    // The clocks of members differ, so the times have no order.
    auto* use = request.mutable_token_uses()->add_uses();
    use->set_token_id(Name("token"));
    use->set_used_at(static_cast<int64_t>(random->Below(100)));
    request.mutable_token_uses()->set_forget_before(static_cast<int64_t>(random->Below(50)));
    return request;
  }
  // Root has his role only after a while, so some of these are refused.
  request.mutable_header()->set_username(std::string(store::kRootName));
  if (kind < 65) {
    request.mutable_auth_user_grant_role()->set_user(std::string(store::kRootName));
    request.mutable_auth_user_grant_role()->set_role(std::string(store::kRootName));
  } else if (kind < 72) {
    request.mutable_auth_enable();
  } else if (kind < 73) {
    request.mutable_auth_disable();
  } else if (kind < 87) {
    ChangeUser(&request);
  } else if (kind < 91) {
    ChangeLimit(&request);
  } else {
    ChangeRole(&request);
  }
  return request;
}

void Administrator::ChangeUser(InternalRaftRequest* request) {
  switch (world_->random()->Below(5)) {
    case 0:
      return request->mutable_auth_user_add()->set_name(Name("user"));
    case 1:
      return request->mutable_auth_user_delete()->set_name(Name("user"));
    case 2:
      return request->mutable_auth_user_change_password()->set_name(Name("user"));
    case 3:
      request->mutable_auth_user_revoke_role()->set_name(Name("user"));
      return request->mutable_auth_user_revoke_role()->set_role(Name("role"));
    default:
      request->mutable_auth_user_grant_role()->set_user(Name("user"));
      return request->mutable_auth_user_grant_role()->set_role(Name("role"));
  }
}

void Administrator::ChangeRole(InternalRaftRequest* request) {
  switch (world_->random()->Below(5)) {
    case 0:
    case 1:
      return request->mutable_auth_role_add()->set_name(Name("role"));
    case 2:
      return request->mutable_auth_role_delete()->set_role(Name("role"));
    default:
      break;
  }
  auto* grant = request->mutable_auth_role_grant_permission();
  grant->set_name(Name("role"));
  grant->mutable_perm()->set_permtype(
      static_cast<authpb::Permission::Type>(world_->random()->Below(3)));
  grant->mutable_perm()->set_key(Name("USER/"));
  if (world_->random()->Chance(0.5)) grant->mutable_perm()->set_range_end("USER/9");
}

// The limit counts the keys of all clients, but refuses none of their requests: they are sent as
// those of the server. The use of each limit is part of the state hash.
void Administrator::ChangeLimit(InternalRaftRequest* request) {
  request->mutable_limit_remove()->set_name(Name("limit"));
  const SimNode* const node = clients_->RandomNode();
  if (world_->random()->Chance(0.2) || !node->running() || node->damaged()) return;
  store::Limit limit;
  limit.set_name(Name("limit"));
  limit.set_keys_max(1);
  if (world_->random()->Chance(0.5)) limit.set_prefix("a");
  auto counted = node->kv()->CountFor(limit);
  if (!counted.ok()) return;
  request->clear_limit_remove();
  request->mutable_limit_set()->Swap(&*counted);
}

void Administrator::Send(const InternalRaftRequest& request) {
  SimNode* const node = clients_->RandomNode();
  if (!node->running() || node->paused()) return;
  node->Publish(request.SerializeAsString(), seconds(2), [](const raft::PublishOutcome&) {});
}

}  // namespace simulation
