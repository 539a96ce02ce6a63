// SPDX-License-Identifier: Apache-2.0
//
// rights_model.h: a second opinion on who may do what. It shares no code with the product, and uses
// another method: it looks at single points of the key space, not at intervals.
//
// The rules are etcd's: https://etcd.io/docs/v3.6/op-guide/authentication/rbac/

#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "proto/etcd/rpc.pb.h"

namespace server {

struct RightsModel {
  struct Permission {
    bool reads = false;
    bool writes = false;
    std::string key;
    std::string range_end;
  };
  struct User {
    std::set<std::string> roles;
    // Raised when the user gets a new password.
    int password = 0;
  };
  struct Token {
    std::string user;
    // Which user of this name it was, and with which password.
    int generation = 0;
    int password = 0;
  };

  enum class Answer { kAllowed, kNoUser, kInvalidToken, kDenied };

  std::map<std::string, User> users;
  std::map<std::string, std::vector<Permission>> roles;
  // Raised when a user of the name is added, and when authentication is disabled.
  std::map<std::string, int> generations;

  // `token` is empty for a client without one.
  Answer Judge(const std::optional<Token>& token, const etcdserverpb::RangeRequest& request) const;
  Answer Judge(const std::optional<Token>& token, const etcdserverpb::PutRequest& request,
               const std::map<int64_t, std::set<std::string>>& leases) const;
  Answer Judge(const std::optional<Token>& token,
               const etcdserverpb::DeleteRangeRequest& request) const;
  Answer Judge(const std::optional<Token>& token, const etcdserverpb::TxnRequest& request,
               const std::map<int64_t, std::set<std::string>>& leases) const;
  Answer JudgeKeys(const std::optional<Token>& token, bool reads, bool writes,
                   const std::string& key, const std::string& range_end) const;
  // For all keys of a lease. An unknown lease has none.
  Answer JudgeLease(const std::optional<Token>& token, const std::set<std::string>& keys,
                    bool writes) const;
  Answer JudgeAdmin(const std::optional<Token>& token) const;
  // What every user may do.
  Answer JudgeUser(const std::optional<Token>& token) const;

 private:
  bool MayTouch(const std::string& user, bool writes, const std::string& key,
                const std::string& range_end) const;
};

}  // namespace server
