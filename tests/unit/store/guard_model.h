// SPDX-License-Identifier: Apache-2.0
//
// guard_model.h: a simple model of what refuses a request: its texts, alarms, rights, policies
// and limits.

#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/random.h"
#include "store/kv/limit_table.h"
#include "tests/unit/store/policy_model.h"
#include "tests/unit/store/version_model.h"

namespace store {

// What counts towards the limit, without retained history.
Use UseOf(const VersionModel& model, const Limit& limit);

class GuardModel {
 public:
  using Command = etcdserverpb::InternalRaftRequest;

  // Both must outlive this.
  GuardModel(VersionModel* model, base::Random* random) : model_(*model), random_(*random) {}

  // Adds users with odd names, and turns authentication on.
  std::vector<Command> FirstCommands();
  // Changes a right or an alarm, or has arbitrary bytes in a text. A CORRUPT alarm ends within
  // them.
  std::vector<Command> NextCommands(Command during_alarm);
  static Command Alarm(etcdserverpb::AlarmType type, bool is_raised);
  // Gives a client's request its sender, and perhaps a message.
  Command FromClient(Command request, bool has_messages);
  // The same for a user of single sign-on.
  Command FromOutside(Command request, bool has_messages);
  Command NextPolicyCommand(RandomRequests* requests);
  const PolicyModel& policies() const { return policies_; }
  Limit NextLimit(const std::string& prefix, bool refuses_bytes);

  // Like VersionModel::Apply, for any command. Nothing if the model does not know the response.
  std::optional<std::string> Apply(const Command& command, std::string* refusal);

 private:
  // Any characters, of about this size.
  std::string Text(size_t bytes);
  std::string Bytes();
  PolicyModel::Sender NextOutsider();
  bool MayUse(const std::string& key, const std::string& range_end) const;
  bool MayUseLease(int64_t lease) const;
  bool Allows(const etcdserverpb::TxnRequest& txn) const;
  std::string CheckLimits(const etcdserverpb::PutRequest& put) const;
  std::string Check(const Command& command);

  VersionModel& model_;
  base::Random& random_;
  std::vector<std::string> users_;
  // All users may use the keys below "g". These may use the others too.
  std::set<std::string> trusted_;
  std::set<int> alarms_;
  std::map<std::string, Limit> limits_;
  // That of the command which is being checked.
  PolicyModel::Sender sender_;
  PolicyModel policies_{&model_, &random_, [this](const auto& sender, const auto& plan) {
                          sender_ = sender;
                          return Allows(plan);
                        }};
};

}  // namespace store
