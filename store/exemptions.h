// SPDX-License-Identifier: Apache-2.0
//
// exemptions.h: the checks that a command may skip. Clients cannot set the fields that decide this.

#pragma once

#include "proto/etcd/raft_internal.pb.h"

namespace store {

struct Exemptions {
  static Exemptions Of(const etcdserverpb::InternalRaftRequest& request) {
    // Only the server proposes something for one term.
    const bool is_of_server = request.by_server() || request.in_term() != 0;
    // The leader's probe of a Nacos instance is a fact like the expiry of a lease, and must not
    // wait for a person. The leader sends such a Txn only from kFormatOfWiderRegistry on.
    const bool is_probe =
        request.in_term() != 0 && request.unlimited() && request.has_txn() && !request.has_policy();
    // The leader writes a rollout or an undo in the name of an author, whose limits count.
    const bool is_for_author = request.policy().has_step() || request.policy().has_judge();
    return {.rights = is_of_server,
            .quota = request.uses_margin() || is_probe,
            .limits = request.unlimited() || (is_of_server && !is_for_author),
            .policies = is_probe};
  }

  bool rights = false;
  // The NOSPACE alarm.
  bool quota = false;
  // The limits of keys and bytes.
  bool limits = false;
  bool policies = false;
};

}  // namespace store
