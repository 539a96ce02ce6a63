// SPDX-License-Identifier: Apache-2.0
//
// random_clients.h: clients with random users, rights and requests, whose answers are compared with
// a model (rights_model.h).

#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/random.h"
#include "tests/unit/server/auth/guarded_member.h"
#include "tests/unit/server/auth/rights_model.h"

namespace server {

class RandomClients {
 public:
  explicit RandomClients(uint64_t seed);

  // Sends one request, or changes a user or role. Returns false, and explains it in mistake(), if
  // the request was answered though it should not be, or the other way round.
  bool Step();
  const std::string& mistake() const { return mistake_; }
  // The number of requests that were allowed, and that were refused.
  int allowed() const { return allowed_; }
  int refused() const { return refused_; }
  // The RPCs that were not yet judged for each kind of client: without a token, with an invalid
  // one, a user, and an administrator.
  std::vector<std::string> MethodsNotJudged() const;

 private:
  using Answer = RightsModel::Answer;
  struct Client {
    std::string text;
    std::optional<RightsModel::Token> token;
  };

  void ChangeUsers();
  void ChangeRoles();
  void AddClient(const std::string& user, int password);
  std::string PasswordOf(const std::string& user) const;

  bool SendKeys(const Client& client);
  bool SendLease(const Client& client);
  bool Watch(const Client& client);
  bool Stream(const Client& client, const std::string& path, const std::string& request,
              Answer wanted);
  template <typename Response, typename Request>
  bool Send(const Client& client, const std::string& path, const Request& request, Answer wanted);
  bool Compare(const Client& client, const std::string& path, const std::string& request,
               const absl::Status& status, Answer wanted);

  // These are in random_calls.cc.
  bool SendOther(const Client& client);
  bool SendLockOrElection(const Client& client);
  bool SendAuth(const Client& client);
  bool SendAuthChange(const Client& client);
  bool ChangePassword(const Client& client);
  bool DisableAuth(const Client& client);
  // `text` is the request in protobuf's text format.
  bool Call(const Client& client, const std::string& path, const std::string& text, Answer wanted);

  std::string UserName();
  std::string RoleName();
  std::string Key();
  std::string End();
  int64_t Lease() { return static_cast<int64_t>(random_.Below(4)); }
  etcdserverpb::RangeRequest RandomRange();
  etcdserverpb::PutRequest RandomPut();
  etcdserverpb::DeleteRangeRequest RandomDelete();
  etcdserverpb::TxnRequest RandomTxn(int depth);
  etcdserverpb::RequestOp RandomOperation(int depth);
  // The keys of each lease, as the store knows them.
  std::map<int64_t, std::set<std::string>> Leases() const;

  GuardedMember member_;
  RightsModel model_;
  base::Random random_;
  std::string root_;
  std::vector<Client> clients_;
  // The kinds of clients that have called each RPC. JudgeAdmin has one answer for each kind.
  std::map<std::string, std::set<Answer>> callers_;
  std::string mistake_;
  int allowed_ = 0;
  int refused_ = 0;
};

}  // namespace server
