// SPDX-License-Identifier: Apache-2.0
//
// user_keys.h: the keys that the roles of a user give together.
//
// They are merged when they are first needed. Otherwise a change of a role would cost its
// permissions times its users, on the apply thread.
//
// Threads: any.

#pragma once

#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "proto/etcd/auth.pb.h"
#include "store/auth/key_set.h"

namespace store {

class UserKeys {
 public:
  struct Sets {
    KeySet reads;
    KeySet writes;
  };

  explicit UserKeys(std::vector<std::shared_ptr<const authpb::Role>> roles)
      : roles_(std::move(roles)) {}

  const Sets& sets() const;

 private:
  const std::vector<std::shared_ptr<const authpb::Role>> roles_;
  mutable std::once_flag merged_;
  mutable Sets sets_;
};

}  // namespace store
