// SPDX-License-Identifier: Apache-2.0

#include "tests/unit/server/auth/random_clients.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "server/api/validate.h"

namespace server {
namespace {

using etcdserverpb::Compare;
using etcdserverpb::RequestOp;

constexpr int kNamesMax = 4;
constexpr size_t kClientsMax = 12;

Compare ComparisonOf(const std::string& key, const std::string& range_end) {
  Compare compare;
  compare.set_key(key);
  compare.set_range_end(range_end);
  compare.set_target(Compare::VERSION);
  return compare;
}

}  // namespace

RandomClients::RandomClients(uint64_t seed) : random_(seed) {
  root_ = member_.Enable();
  model_.users["root"].roles = {"root"};
  model_.generations["root"] = 1;
  clients_.push_back({"", std::nullopt});
  clients_.push_back({"not a token", RightsModel::Token{"nobody"}});
  clients_.push_back({root_, RightsModel::Token{"root", 1, 0}});
  for (int64_t lease = 1; lease < 4; ++lease) {
    etcdserverpb::LeaseGrantRequest grant;
    grant.set_id(lease);
    grant.set_ttl(60);
    EXPECT_TRUE(
        member_
            .Ask<etcdserverpb::LeaseGrantResponse>(root_, "/etcdserverpb.Lease/LeaseGrant", grant)
            .ok());
  }
}

std::string RandomClients::PasswordOf(const std::string& user) const {
  return absl::StrCat("password ", model_.users.at(user).password);
}

void RandomClients::AddClient(const std::string& user, int password) {
  const auto token = member_.LogIn(user, PasswordOf(user));
  ASSERT_TRUE(token.ok()) << token.status();
  // The first three clients stay.
  if (clients_.size() >= kClientsMax) clients_.erase(clients_.begin() + 3);
  clients_.push_back({*token, RightsModel::Token{user, model_.generations[user], password}});
}

void RandomClients::ChangeUsers() {
  const std::string name = UserName();
  const auto found = model_.users.find(name);
  if (found == model_.users.end()) {
    model_.users[name] = {};
    ++model_.generations[name];
    ASSERT_TRUE(member_.AddUser(root_, name, PasswordOf(name)).ok());
    return AddClient(name, 0);
  }
  RightsModel::User& user = found->second;
  const std::string role = RoleName();
  if (random_.Chance(0.1)) {
    etcdserverpb::AuthUserDeleteRequest request;
    request.set_name(name);
    ASSERT_TRUE(member_
                    .Ask<etcdserverpb::AuthUserDeleteResponse>(
                        root_, "/etcdserverpb.Auth/UserDelete", request)
                    .ok());
    model_.users.erase(found);
  } else if (random_.Chance(0.2)) {
    ++user.password;
    etcdserverpb::AuthUserChangePasswordRequest request;
    request.set_name(name);
    request.set_password(PasswordOf(name));
    ASSERT_TRUE(member_
                    .Ask<etcdserverpb::AuthUserChangePasswordResponse>(
                        root_, "/etcdserverpb.Auth/UserChangePassword", request)
                    .ok());
    AddClient(name, user.password);
  } else if (user.roles.count(role) > 0) {
    etcdserverpb::AuthUserRevokeRoleRequest request;
    request.set_name(name);
    request.set_role(role);
    ASSERT_TRUE(member_
                    .Ask<etcdserverpb::AuthUserRevokeRoleResponse>(
                        root_, "/etcdserverpb.Auth/UserRevokeRole", request)
                    .ok());
    user.roles.erase(role);
  } else if (model_.roles.count(role) > 0) {
    ASSERT_TRUE(member_.GrantRole(root_, name, role).ok());
    user.roles.insert(role);
  }
}

void RandomClients::ChangeRoles() {
  const std::string name = RoleName();
  const auto found = model_.roles.find(name);
  if (found == model_.roles.end()) {
    ASSERT_TRUE(member_.AddRole(root_, name).ok());
    model_.roles[name] = {};
    return;
  }
  std::vector<RightsModel::Permission>& permissions = found->second;
  if (random_.Chance(0.05)) {
    etcdserverpb::AuthRoleDeleteRequest request;
    request.set_role(name);
    ASSERT_TRUE(member_
                    .Ask<etcdserverpb::AuthRoleDeleteResponse>(
                        root_, "/etcdserverpb.Auth/RoleDelete", request)
                    .ok());
    model_.roles.erase(found);
    for (auto& [user_name, user] : model_.users) user.roles.erase(name);
    return;
  }
  if (!permissions.empty() && random_.Chance(0.4)) {
    etcdserverpb::AuthRoleRevokePermissionRequest request;
    request.set_role(name);
    request.set_key(permissions.back().key);
    request.set_range_end(permissions.back().range_end);
    ASSERT_TRUE(member_
                    .Ask<etcdserverpb::AuthRoleRevokePermissionResponse>(
                        root_, "/etcdserverpb.Auth/RoleRevokePermission", request)
                    .ok());
    permissions.pop_back();
    return;
  }
  const auto type = static_cast<authpb::Permission::Type>(random_.Below(3));
  const RightsModel::Permission granted{type != authpb::Permission::WRITE,
                                        type != authpb::Permission::READ, Key(), End()};
  const bool is_valid = granted.range_end.empty() || granted.range_end == std::string(1, '\0') ||
                        granted.range_end > granted.key;
  const absl::Status status = member_.Grant(root_, name, type, granted.key, granted.range_end);
  ASSERT_EQ(status.ok(), is_valid) << status;
  if (!is_valid) return;
  std::erase_if(permissions, [&](const RightsModel::Permission& known) {
    return known.key == granted.key && known.range_end == granted.range_end;
  });
  permissions.push_back(granted);
}

std::string RandomClients::UserName() { return absl::StrCat("user", random_.Below(kNamesMax)); }

std::string RandomClients::RoleName() { return absl::StrCat("role", random_.Below(kNamesMax)); }

std::string RandomClients::Key() {
  std::string key;
  do {
    key.push_back(static_cast<char>('a' + random_.Below(3)));
  } while (random_.Chance(0.3));
  if (random_.Chance(0.05)) key.push_back('\0');
  return key;
}

std::string RandomClients::End() {
  if (random_.Chance(0.4)) return "";
  return random_.Chance(0.1) ? std::string(1, '\0') : Key();
}

etcdserverpb::RangeRequest RandomClients::RandomRange() {
  etcdserverpb::RangeRequest range;
  range.set_key(Key());
  range.set_range_end(End());
  range.set_serializable(random_.Chance(0.5));
  range.set_count_only(random_.Chance(0.1));
  range.set_limit(static_cast<int64_t>(random_.Below(3)));
  return range;
}

etcdserverpb::PutRequest RandomClients::RandomPut() {
  etcdserverpb::PutRequest put;
  put.set_key(Key());
  put.set_prev_kv(random_.Chance(0.3));
  if (random_.Chance(0.3)) put.set_lease(Lease());
  return put;
}

etcdserverpb::DeleteRangeRequest RandomClients::RandomDelete() {
  etcdserverpb::DeleteRangeRequest remove;
  remove.set_key(Key());
  remove.set_range_end(End());
  remove.set_prev_kv(random_.Chance(0.3));
  return remove;
}

RequestOp RandomClients::RandomOperation(int depth) {
  RequestOp operation;
  switch (random_.Below(depth > 0 ? 4 : 3)) {
    case 0:
      *operation.mutable_request_range() = RandomRange();
      break;
    case 1:
      *operation.mutable_request_put() = RandomPut();
      break;
    case 2:
      *operation.mutable_request_delete_range() = RandomDelete();
      break;
    default:
      *operation.mutable_request_txn() = RandomTxn(depth - 1);
  }
  return operation;
}

etcdserverpb::TxnRequest RandomClients::RandomTxn(int depth) {
  etcdserverpb::TxnRequest txn;
  if (random_.Chance(0.6)) *txn.add_compare() = ComparisonOf(Key(), End());
  while (random_.Chance(0.5)) *txn.add_success() = RandomOperation(depth);
  while (random_.Chance(0.4)) *txn.add_failure() = RandomOperation(depth);
  return txn;
}

std::map<int64_t, std::set<std::string>> RandomClients::Leases() const {
  std::map<int64_t, std::set<std::string>> leases;
  for (int64_t lease = 1; lease < 4; ++lease) {
    const auto keys = member_.state.KeysOfLease(lease);
    leases[lease] = {keys->begin(), keys->end()};
  }
  return leases;
}

bool RandomClients::Compare(const Client& client, const std::string& path,
                            const std::string& request, const absl::Status& status, Answer wanted) {
  const absl::string_view text = status.message();
  const auto says = [&](const char* reason) { return text.find(reason) != text.npos; };
  Answer answer = Answer::kAllowed;
  if (says("etcdserver: user name is empty")) answer = Answer::kNoUser;
  if (says("etcdserver: invalid auth token")) answer = Answer::kInvalidToken;
  if (says("etcdserver: permission denied")) answer = Answer::kDenied;
  ++(answer == Answer::kAllowed ? allowed_ : refused_);
  callers_[path].insert(model_.JudgeAdmin(client.token));
  if (answer == wanted) return true;
  mistake_ = absl::StrCat(path, " ", request, " of ", client.token ? client.token->user : "nobody",
                          ": ", status.ToString(), "; wanted answer ", static_cast<int>(wanted));
  return false;
}

template <typename Response, typename Request>
bool RandomClients::Send(const Client& client, const std::string& path, const Request& request,
                         Answer wanted) {
  const absl::Status status = member_.Ask<Response>(client.text, path, request).status();
  return Compare(client, path, request.ShortDebugString(), status, wanted);
}

bool RandomClients::Stream(const Client& client, const std::string& path,
                           const std::string& request, Answer wanted) {
  const auto stream = std::make_shared<LoneStream>();
  stream->metadata = GuardedMember::MetadataOf(client.text);
  const auto handler = std::get<rpc::StreamOpener>(*member_.registry.Find(path))(stream);
  handler->OnMessage(request);
  for (int i = 0; i < 100 && !stream->finished; ++i) handler->OnDrained();
  handler->OnHalfClose();
  const absl::Status status = stream->finished.value_or(absl::OkStatus());
  handler->OnDone();
  return Compare(client, path, absl::CEscape(request), status, wanted);
}

bool RandomClients::Watch(const Client& client) {
  etcdserverpb::RangeRequest range;
  range.set_key(Key());
  range.set_range_end(End());
  etcdserverpb::WatchRequest request;
  request.mutable_create_request()->set_key(range.key());
  request.mutable_create_request()->set_range_end(range.range_end());
  const auto stream = std::make_shared<LoneStream>();
  stream->metadata = GuardedMember::MetadataOf(client.text);
  const auto handler =
      std::get<rpc::StreamOpener>(*member_.registry.Find("/etcdserverpb.Watch/Watch"))(stream);
  handler->OnMessage(request.SerializeAsString());
  member_.Settle();
  etcdserverpb::WatchResponse response;
  EXPECT_TRUE(!stream->written.empty() && response.ParseFromString(stream->written[0]));
  handler->OnDone();
  member_.Settle();
  return Compare(client, "/etcdserverpb.Watch/Watch", request.ShortDebugString(),
                 absl::UnknownError(response.cancel_reason()), model_.Judge(client.token, range));
}

bool RandomClients::SendKeys(const Client& client) {
  switch (random_.Below(6)) {
    case 0: {
      const auto range = RandomRange();
      return Send<etcdserverpb::RangeResponse>(client, "/etcdserverpb.KV/Range", range,
                                               model_.Judge(client.token, range));
    }
    case 1: {
      const auto put = RandomPut();
      return Send<etcdserverpb::PutResponse>(client, "/etcdserverpb.KV/Put", put,
                                             model_.Judge(client.token, put, Leases()));
    }
    case 2: {
      const auto remove = RandomDelete();
      return Send<etcdserverpb::DeleteRangeResponse>(client, "/etcdserverpb.KV/DeleteRange", remove,
                                                     model_.Judge(client.token, remove));
    }
    case 3:
      return Watch(client);
    case 4: {
      auto range = RandomRange();
      range.set_count_only(false);
      return Stream(client, "/etcdserverpb.KV/RangeStream", range.SerializeAsString(),
                    model_.Judge(client.token, range));
    }
    default:
      break;
  }
  // A Txn that changes a key twice is refused for its form, before anybody asks for rights.
  for (;;) {
    const auto txn = RandomTxn(3);
    const absl::Status checked = CheckTxn(txn, 128);
    if (!checked.ok()) continue;
    return Send<etcdserverpb::TxnResponse>(client, "/etcdserverpb.KV/Txn", txn,
                                           model_.Judge(client.token, txn, Leases()));
  }
}

bool RandomClients::SendLease(const Client& client) {
  if (random_.Chance(0.1)) {
    std::set<std::string> all;
    for (const auto& [id, attached] : Leases()) all.insert(attached.begin(), attached.end());
    return Call(client, "/etcdserverpb.Lease/LeaseLeases", "",
                model_.JudgeLease(client.token, all, false));
  }
  const int64_t lease = 1 + Lease() % 3;
  const std::set<std::string> keys = Leases().at(lease);
  if (random_.Chance(0.5)) {
    etcdserverpb::LeaseTimeToLiveRequest request;
    request.set_id(lease);
    request.set_keys(random_.Chance(0.5));
    return Send<etcdserverpb::LeaseTimeToLiveResponse>(
        client, "/etcdserverpb.Lease/LeaseTimeToLive", request,
        model_.JudgeLease(client.token, request.keys() ? keys : std::set<std::string>(), false));
  }
  if (random_.Chance(0.7)) {
    etcdserverpb::LeaseKeepAliveRequest request;
    request.set_id(lease);
    return Stream(client, "/etcdserverpb.Lease/LeaseKeepAlive", request.SerializeAsString(),
                  model_.JudgeLease(client.token, keys, true));
  }
  etcdserverpb::LeaseRevokeRequest revoke;
  revoke.set_id(lease);
  const bool right =
      Send<etcdserverpb::LeaseRevokeResponse>(client, "/etcdserverpb.Lease/LeaseRevoke", revoke,
                                              model_.JudgeLease(client.token, keys, true));
  // If it was revoked, it is granted again.
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_id(lease);
  grant.set_ttl(60);
  return Send<etcdserverpb::LeaseGrantResponse>(client, "/etcdserverpb.Lease/LeaseGrant", grant,
                                                model_.JudgeUser(client.token)) &&
         member_.Ask<etcdserverpb::LeaseGrantResponse>(root_, "/etcdserverpb.Lease/LeaseGrant",
                                                       grant)
                 .status()
                 .code() != absl::StatusCode::kInternal &&
         right;
}

bool RandomClients::Step() {
  if (random_.Chance(0.01)) ChangeUsers();
  if (random_.Chance(0.01)) ChangeRoles();
  const Client client = clients_[random_.Below(clients_.size())];
  if (random_.Chance(0.6)) return SendKeys(client);
  switch (random_.Below(4)) {
    case 0:
      return SendLease(client);
    case 1:
      return SendLockOrElection(client);
    case 2:
      return SendAuth(client);
    default:
      return SendOther(client);
  }
}

}  // namespace server
