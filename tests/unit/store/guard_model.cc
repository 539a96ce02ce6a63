// SPDX-License-Identifier: Apache-2.0

#include "tests/unit/store/guard_model.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/utf8.h"
#include "store/format/errors.h"
#include "store/kv/txn.h"

namespace store {
namespace {

using Command = GuardModel::Command;

const std::string kZero(1, '\0');

std::string TextOf(Error error) { return std::string(ErrorStatus(error).message()); }

Command Grant(const std::string& user, const std::string& role) {
  Command command;
  command.mutable_auth_user_grant_role()->set_user(user);
  command.mutable_auth_user_grant_role()->set_role(role);
  return command;
}

bool Counts(const Limit& limit, const std::string& key, const std::string& user) {
  return key.starts_with(limit.prefix()) && (limit.user().empty() || limit.user() == user);
}

Use UseOf(const VersionModel& model, const Limit& limit, const std::vector<mvccpb::KeyValue>& kvs) {
  Use use;
  for (const mvccpb::KeyValue& kv : kvs) {
    if (!Counts(limit, kv.key(), model.NoteOf(kv.mod_revision()).user)) continue;
    use = {use.keys + 1, use.bytes + std::ssize(kv.key()) + std::ssize(kv.value())};
  }
  return use;
}

}  // namespace

Use UseOf(const VersionModel& model, const Limit& limit) {
  return UseOf(model, limit, model.Range(limit.prefix(), limit.prefix() + "~", 0));
}

std::string GuardModel::Text(size_t bytes) {
  std::string text;
  while (text.size() < bytes) {
    base::AppendUtf8(random_.Below(uint64_t{1} << random_.Between(1, 20)), &text);
  }
  return text;
}

std::string GuardModel::Bytes() {
  std::string bytes = Text(20);
  if (random_.Chance(0.5)) bytes[random_.Below(bytes.size())] = static_cast<char>(random_.Next());
  return bytes;
}

std::vector<Command> GuardModel::FirstCommands() {
  std::vector<Command> commands;
  for (const auto& [key, end] : {std::pair<std::string, std::string>("a", "g"), {"g", kZero}}) {
    commands.emplace_back().mutable_auth_role_add()->set_name(key);
    auto& grant = *commands.emplace_back().mutable_auth_role_grant_permission();
    grant.set_name(key);
    grant.mutable_perm()->set_permtype(authpb::Permission::READWRITE);
    grant.mutable_perm()->set_key(key);
    grant.mutable_perm()->set_range_end(end);
  }
  // The last name is cut within a character.
  users_ = {"root", Text(5), Text(60), std::string(kUserBytesMax - 1, 'u') + "é"};
  for (const std::string& user : users_) {
    commands.emplace_back().mutable_auth_user_add()->set_name(user);
    commands.push_back(Grant(user, user == "root" ? "root" : "a"));
    commands.push_back(Grant(user, "g"));
  }
  commands.emplace_back().mutable_auth_enable();
  return commands;
}

Command GuardModel::Alarm(etcdserverpb::AlarmType type, bool is_raised) {
  Command command;
  command.mutable_alarm()->set_alarm(type);
  command.mutable_alarm()->set_action(is_raised ? etcdserverpb::AlarmRequest::ACTIVATE
                                                : etcdserverpb::AlarmRequest::DEACTIVATE);
  return command;
}

std::vector<Command> GuardModel::NextCommands(Command during_alarm) {
  if (alarms_.contains(etcdserverpb::NOSPACE)) return {Alarm(etcdserverpb::NOSPACE, false)};
  const std::string& user = users_[random_.Between(1, 2)];
  Command command;
  switch (random_.Below(8)) {
    case 0:
      return {Alarm(etcdserverpb::NOSPACE, true), std::move(during_alarm)};
    case 1:
      return {Alarm(etcdserverpb::CORRUPT, true), std::move(during_alarm),
              Alarm(etcdserverpb::CORRUPT, false)};
    case 2:
      command.mutable_auth_role_add()->set_name(Bytes());
      return {command, Grant(user, command.auth_role_add().name())};
    case 3:
      command.mutable_auth_user_add()->set_name(Bytes());
      command.mutable_auth_user_add()->set_hashedpassword(Bytes());
      return {command};
    case 4: {
      Limit& limit = *command.mutable_limit_set()->mutable_limit();
      limit.set_name(Bytes());
      limit.set_user(Bytes());
      limit.set_prefix(Bytes());
      limit.set_requests_per_second(1);
      return {command};
    }
    default:
      if (!trusted_.contains(user)) return {Grant(user, "g")};
      command.mutable_auth_user_revoke_role()->set_name(user);
      command.mutable_auth_user_revoke_role()->set_role("g");
      return {command};
  }
}

Command GuardModel::FromClient(Command request, bool has_messages) {
  request.mutable_header()->set_username(random_.Chance(0.02)   ? users_.back()
                                         : random_.Chance(0.02) ? Bytes()
                                                                : users_[random_.Below(3)]);
  // The model does not add up a Txn in advance. Its keys count all the same.
  request.set_unlimited(request.has_txn());
  request.set_uses_margin(alarms_.contains(etcdserverpb::NOSPACE) && random_.Chance(0.2));
  if (has_messages && request.has_txn() && random_.Chance(0.4)) {
    request.set_apply_message(random_.Chance(0.5) ? Bytes() : Text(kMessageBytesMax));
  }
  policies_.AddChecks(&request);
  return request;
}

// Each token of a name may have other roles. Some tokens claim the name of a local user.
PolicyModel::Sender GuardModel::NextOutsider() {
  const std::vector<std::vector<std::string>> choices = {
      {"a"}, {"a", "g"}, {"a", "unknown"}, {"root"}};
  PolicyModel::Sender sender;
  sender.set_username(random_.Chance(0.15) ? users_[random_.Below(3)]
                                           : absl::StrCat("provider:", random_.Below(2)));
  for (const std::string& role : choices[random_.Below(choices.size())])
    sender.add_outside_roles(role);
  // A person may take the name of another. Format 6 names no persons.
  sender.set_outside_person(std::string(random_.Below(3), 'p'));
  return sender;
}

Command GuardModel::FromOutside(Command request, bool has_messages) {
  request = FromClient(std::move(request), has_messages);
  *request.mutable_header() = NextOutsider();
  return request;
}

Command GuardModel::NextPolicyCommand(RandomRequests* requests) {
  PolicyModel::Sender local;
  local.set_username(users_[random_.Below(3)]);
  return policies_.NextCommand(random_.Chance(0.4) ? NextOutsider() : local, requests);
}

Limit GuardModel::NextLimit(const std::string& prefix, bool refuses_bytes) {
  Limit limit;
  limit.set_name("limit" + prefix);
  limit.set_prefix(prefix);
  if (random_.Chance(0.4)) limit.set_user(users_[random_.Below(3)]);
  const Use use = UseOf(model_, limit);
  limit.set_keys_max(use.keys + 2);
  limit.set_bytes_max(refuses_bytes ? use.bytes + 20 : INT32_MAX);
  return limit;
}

bool GuardModel::MayUse(const std::string& key, const std::string& range_end) const {
  const auto& roles = sender_.outside_roles();
  const bool is_local = std::ranges::count(users_, sender_.username()) == 1;
  if (is_local != roles.empty()) return false;
  const auto has = [&](const char* role) { return std::ranges::contains(roles, role); };
  if (trusted_.contains(sender_.username()) || has("g") || has("root")) return true;
  return key < "g" && range_end != kZero && range_end <= "g";
}

bool GuardModel::MayUseLease(int64_t lease) const {
  return lease == 0 || std::ranges::all_of(model_.Range(kZero, kZero, 0), [&](const auto& kv) {
           return kv.lease() != lease || MayUse(kv.key(), "");
         });
}

bool GuardModel::Allows(const etcdserverpb::TxnRequest& txn) const {
  const auto may_use = [&](const auto& part) { return MayUse(part.key(), part.range_end()); };
  const auto allows = [&](const etcdserverpb::RequestOp& operation) {
    if (operation.has_request_txn()) return Allows(operation.request_txn());
    if (operation.has_request_range()) return may_use(operation.request_range());
    if (operation.has_request_delete_range()) return may_use(operation.request_delete_range());
    return MayUse(operation.request_put().key(), "") &&
           MayUseLease(operation.request_put().lease());
  };
  return std::ranges::all_of(txn.compare(), may_use) &&
         std::ranges::all_of(txn.success(), allows) && std::ranges::all_of(txn.failure(), allows);
}

std::string GuardModel::CheckLimits(const etcdserverpb::PutRequest& put) const {
  const std::vector<mvccpb::KeyValue> prior = model_.Range(put.key(), "", 0);
  const int64_t bytes =
      std::ssize(put.key()) + std::ssize(put.ignore_value() ? prior.at(0).value() : put.value());
  for (const auto& [name, limit] : limits_) {
    if (!Counts(limit, put.key(), sender_.username())) continue;
    const Use use = UseOf(model_, limit);
    const Use freed = UseOf(model_, limit, prior);
    const bool keys = freed.keys == 0 && use.keys >= limit.keys_max();
    if (keys || (bytes > freed.bytes && use.bytes + bytes - freed.bytes > limit.bytes_max())) {
      return absl::StrCat("datum: limit \"", name, "\": more than ",
                          keys ? limit.keys_max() : limit.bytes_max(), keys ? " keys" : " bytes");
    }
  }
  return "";
}

std::string GuardModel::Check(const Command& command) {
  if (!Command().ParseFromString(command.SerializeAsString())) return TextOf(Error::kUndecodable);
  if (command.has_alarm()) return "";
  const bool ends_trial = command.policy().step().has_fail() ||
                          command.policy().steer().action() == datum::policy::SteerRequest::ABORT;
  if (alarms_.contains(etcdserverpb::CORRUPT) && !ends_trial) return TextOf(Error::kCorrupt);
  etcdserverpb::TxnRequest txn = command.txn();
  if (command.has_put()) *txn.add_success()->mutable_request_put() = command.put();
  if (command.has_delete_range()) {
    *txn.add_success()->mutable_request_delete_range() = command.delete_range();
  }
  const bool takes_space =
      HasPut(txn) || command.has_lease_grant() || !command.retention().step().adds().empty();
  if (takes_space && !command.uses_margin() && alarms_.contains(etcdserverpb::NOSPACE))
    return TextOf(Error::kNoSpace);
  if (HasCount(command.limit_set().limit()) &&
      command.limit_set().counted_at() < model_.compact_revision()) {
    return TextOf(Error::kCountOutdated);
  }
  sender_ = command.header();
  if (!command.by_server() && (!Allows(txn) || !MayUseLease(command.lease_revoke().id()))) {
    return TextOf(Error::kPermissionDenied);
  }
  if (command.has_policy()) return "";
  if (const auto refusal = policies_.CheckWrite(command)) return TextOf(*refusal);
  if (command.by_server()) return "";
  return command.has_put() && model_.CheckPut(command.put()).empty() ? CheckLimits(command.put())
                                                                     : "";
}

std::optional<std::string> GuardModel::Apply(const Command& command, std::string* refusal) {
  *refusal = Check(command);
  if (!refusal->empty()) return std::nullopt;
  if (command.has_policy()) {
    const auto error = policies_.Apply(command, !alarms_.contains(etcdserverpb::NOSPACE));
    if (error) *refusal = TextOf(*error);
    return std::nullopt;
  }
  if (command.has_put() || command.has_delete_range() || command.has_txn() ||
      command.has_compaction() || command.has_lease_grant() || command.has_lease_revoke()) {
    return model_.Apply(command, refusal);
  }
  const Limit& limit = command.limit_set().limit();
  if (HasCount(limit)) limits_[limit.name()] = limit;
  const auto& grant = command.auth_user_grant_role();
  if (grant.role() == "g") trusted_.insert(grant.user());
  trusted_.erase(command.auth_user_revoke_role().name());
  alarms_.erase(command.alarm().alarm());
  if (command.alarm().action() == etcdserverpb::AlarmRequest::ACTIVATE) {
    alarms_.insert(command.alarm().alarm());
  }
  return std::nullopt;
}

}  // namespace store
