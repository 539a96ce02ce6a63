// SPDX-License-Identifier: Apache-2.0
//
// The calls of RandomClients to locks, elections, users, members and maintenance. The wanted
// answers are etcd's, except where docs/api/differences.md says otherwise. They must not be taken
// from the product's table of rights.

#include <iterator>
#include <memory>
#include <utility>
#include <variant>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "google/protobuf/text_format.h"
#include "tests/unit/server/auth/all_methods.h"
#include "tests/unit/server/auth/random_clients.h"

namespace server {
namespace {

std::string Encode(const std::string& path, const std::string& text) {
  static const auto* const kMethods = new Methods(ListMethods());
  auto* const factory = google::protobuf::MessageFactory::generated_factory();
  const std::unique_ptr<google::protobuf::Message> request(
      factory->GetPrototype(kMethods->at(path)->input_type())->New());
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, request.get())) << path;
  return request->SerializeAsString();
}

std::string Field(const char* name, const std::string& value) {
  return absl::StrCat(name, ": '", absl::CEscape(value), "' ");
}

std::string Auth(const char* method) { return absl::StrCat("/etcdserverpb.Auth/", method); }

}  // namespace

std::vector<std::string> RandomClients::MethodsNotJudged() const {
  constexpr size_t kKindsOfClients = 4;
  std::vector<std::string> paths;
  for (const auto& [path, method] : ListMethods()) {
    if (!callers_.contains(path) || callers_.at(path).size() < kKindsOfClients)
      paths.push_back(path);
  }
  return paths;
}

bool RandomClients::Call(const Client& client, const std::string& path, const std::string& text,
                         Answer wanted) {
  const auto* const handler = std::get_if<rpc::UnaryHandler>(member_.registry.Find(path));
  if (handler == nullptr) return Stream(client, path, Encode(path, text), wanted);
  LoneCall call;
  call.metadata = GuardedMember::MetadataOf(client.text);
  std::optional<absl::Status> result;
  (*handler)(call, Encode(path, text), [&](absl::Status status, std::string) { result = status; });
  // A call that waits was allowed. Lock and Campaign wait for their turn. MemberAdd waits because
  // LoneReplica drops changes of the configuration.
  if (!result) call.Cancel();
  EXPECT_TRUE(result || path.ends_with("/MemberAdd")) << path;
  return Compare(client, path, text, result.value_or(absl::OkStatus()), wanted);
}

bool RandomClients::SendOther(const Client& client) {
  const Answer admin = model_.JudgeAdmin(client.token);
  const Answer user = model_.JudgeUser(client.token);
  const std::string key = Key();
  const Answer reads = model_.JudgeKeys(client.token, true, false, key, "");
  const Answer edits =
      user == Answer::kAllowed ? model_.JudgeKeys(client.token, true, true, key, "") : user;
  const struct {
    const char* path;
    std::string request;
    Answer wanted;
  } calls[] = {
      {"/etcdserverpb.KV/Compact", "", admin},
      {"/etcdserverpb.Cluster/MemberList", "", user},
      {"/etcdserverpb.Cluster/MemberAdd", "peerURLs: 'http://new:2380'", admin},
      {"/etcdserverpb.Cluster/MemberRemove", "ID: 7", admin},
      {"/etcdserverpb.Cluster/MemberUpdate", "ID: 7 peerURLs: 'http://new:2380'", admin},
      {"/etcdserverpb.Cluster/MemberPromote", "ID: 7", admin},
      {"/etcdserverpb.Maintenance/Status", "", user},
      {"/etcdserverpb.Maintenance/Alarm", "action: GET", user},
      {"/etcdserverpb.Maintenance/Alarm", "action: ACTIVATE alarm: NONE", admin},
      {"/etcdserverpb.Maintenance/Alarm", "action: DEACTIVATE", admin},
      {"/etcdserverpb.Maintenance/Defragment", "", admin},
      {"/etcdserverpb.Maintenance/Hash", "", admin},
      {"/etcdserverpb.Maintenance/HashKV", "", admin},
      {"/etcdserverpb.Maintenance/Snapshot", "", admin},
      {"/etcdserverpb.Maintenance/MoveLeader", "targetID: 22", admin},
      {"/etcdserverpb.Maintenance/Downgrade", "action: CANCEL", admin},
      // docs/operations/limits.md. No client writes a key with this prefix.
      {"/datum.limits.Limits/Set", "limit { name: 'z' prefix: 'z' keys_max: 1 }", admin},
      {"/datum.limits.Limits/Remove", "name: 'z'", admin},
      {"/datum.limits.Limits/List", "", admin},
      // docs/api/configuration.md. The edit's compare fails, so it writes nothing.
      {"/datum.config.Configuration/History", Field("key", key), reads},
      {"/datum.config.Configuration/Read", Field("key", key), reads},
      {"/datum.config.Configuration/PlanRollback", Field("key", key), reads},
      {"/datum.config.Configuration/Search", "text: 'a'", user},
      {"/datum.config.Configuration/Apply", "edits { mod_revision: 1 " + Field("key", key) + "}",
       edits},
      {"/datum.config.Configuration/RetentionSet", "", admin},
      {"/datum.config.Configuration/RetentionRemove", "", admin},
      {"/datum.config.Configuration/RetentionPurge", "", admin},
      {"/datum.config.Configuration/RetentionList", "", admin},
      // docs/api/policies.md
      {"/datum.policy.Policies/Set", "", admin},
      {"/datum.policy.Policies/Remove", "", admin},
      {"/datum.policy.Policies/List", "", admin},
      {"/datum.policy.Policies/Scan", "", admin},
      {"/datum.policy.Policies/Check", "", user},
      {"/datum.policy.Policies/CheckSyntax", "", user},
      {"/datum.policy.Proposals/Propose", "", user},
      {"/datum.policy.Proposals/List", "", user},
      {"/datum.policy.Proposals/Show", "", user},
      {"/datum.policy.Proposals/Approve", "", user},
      {"/datum.policy.Proposals/Reject", "", user},
      {"/datum.policy.Proposals/Withdraw", "", user},
      {"/datum.policy.Rollouts/Start", "", user},
      {"/datum.policy.Rollouts/Progress", "", user},
      {"/datum.policy.Rollouts/Steer", "", user},
      {"/datum.policy.Rollouts/Outcome", "", user},
      // docs/api/console.md
      {"/datum.console.Console/Session", "", Answer::kAllowed},
      {"/datum.console.Console/Folder", "separator: '/'", user},
      {"/datum.console.Console/Watchers", Field("key", key), user},
      {"/datum.console.Console/Cluster", "", user},
      {"/datum.console.Console/Health", "", admin},
      // docs/operations/single-sign-on.md
      {"/datum.signon.SignOn/Provider", "", Answer::kAllowed},
      {"/datum.signon.SignOn/BeginCode", "", Answer::kAllowed},
      {"/datum.signon.SignOn/BeginDevice", "", Answer::kAllowed},
      {"/datum.signon.SignOn/Token", "", Answer::kAllowed},
      {"/datum.signon.SignOn/Revoke", "", Answer::kAllowed},
      {"/datum.signon.SignOn/WhoAmI", "", user == Answer::kInvalidToken ? user : Answer::kAllowed},
      // docs/api/applications.md
      {"/datum.applications.Applications/Report", "", user},
      {"/datum.applications.Applications/List", Field("key", key), user},
      {"/datum.format.ClusterFormat/Status", "", user},
      {"/datum.format.ClusterFormat/Upgrade", "", admin},
      {"/datum.inspect.Inspection/Inspect", "", admin},
      {"/datum.archive.Archive/Status", "", user},
      {"/datum.archive.Archive/BackUp", "", admin},
      {"/datum.archive.Archive/HandOver", "", admin},
      {"/datum.archive.Archive/Claim", "", admin},
      {"/datum.archive.Archive/Promote", "", admin},
  };
  const auto& call = calls[random_.Below(std::size(calls))];
  return Call(client, call.path, call.request, call.wanted);
}

// etcd turns these calls into KV requests with the caller's token, so they need the same rights.
bool RandomClients::SendLockOrElection(const Client& client) {
  const std::string name = Key();
  const int64_t lease = 1 + Lease() % 3;
  const std::string key = absl::StrCat(name, "/", lease);
  const auto on_prefix = [&](bool reads, bool writes) {
    return model_.JudgeKeys(client.token, reads, writes, name + "/", name + "0");
  };
  const Answer reads = on_prefix(true, false);
  const Answer writes = on_prefix(false, true);
  const Answer both = on_prefix(true, true);
  const Answer both_and_lease =
      both == Answer::kAllowed ? model_.JudgeLease(client.token, Leases().at(lease), true) : both;
  const std::string session = absl::StrCat(Field("name", name), "lease: ", lease);
  const std::string leader = absl::StrCat("leader { ", Field("key", key), session, " rev: 2 }");
  switch (random_.Below(7)) {
    case 0:
      return Call(client, "/v3lockpb.Lock/Lock", session, both_and_lease);
    case 1:
      return Call(client, "/v3lockpb.Lock/Unlock", Field("key", key), writes);
    case 2:
      return Call(client, "/v3electionpb.Election/Campaign", session, both_and_lease);
    case 3:
      return Call(client, "/v3electionpb.Election/Proclaim", leader, both_and_lease);
    case 4:
      return Call(client, "/v3electionpb.Election/Resign", leader, both);
    case 5:
      return Call(client, "/v3electionpb.Election/Leader", Field("name", name), reads);
    default:
      return Call(client, "/v3electionpb.Election/Observe", Field("name", name), reads);
  }
}

bool RandomClients::SendAuth(const Client& client) {
  if (random_.Chance(0.5)) return SendAuthChange(client);
  const Answer admin = model_.JudgeAdmin(client.token);
  const Answer user = model_.JudgeUser(client.token);
  const bool is_user = user == Answer::kAllowed;
  switch (random_.Below(6)) {
    case 0:
      return Call(client, Auth("Authenticate"), "name: 'root' password: 'secret'",
                  Answer::kAllowed);
    case 1:
      return Call(client, Auth("AuthStatus"), "", client.token ? user : Answer::kAllowed);
    case 2:
      return Call(client, Auth("UserList"), "", admin);
    case 3:
      return Call(client, Auth("RoleList"), "", admin);
    case 4: {
      const std::string name = UserName();
      const bool is_own = is_user && name == client.token->user;
      return Call(client, Auth("UserGet"), Field("name", name), is_own ? user : admin);
    }
    default: {
      const std::string role = RoleName();
      const bool is_own = is_user && model_.users.at(client.token->user).roles.contains(role);
      return Call(client, Auth("RoleGet"), Field("role", role), is_own ? user : admin);
    }
  }
}

bool RandomClients::SendAuthChange(const Client& client) {
  if (random_.Chance(0.1)) return ChangePassword(client);
  if (random_.Chance(0.05)) return DisableAuth(client);
  const Answer admin = model_.JudgeAdmin(client.token);
  // Allowed changes concern no client, so the model need not follow them.
  const std::string user = admin == Answer::kAllowed ? "spare" : UserName();
  const std::string role = admin == Answer::kAllowed ? "spare" : RoleName();
  const std::pair<const char*, std::string> calls[] = {
      {"AuthEnable", ""},
      {"UserAdd", Field("name", user) + "options { no_password: true }"},
      {"UserDelete", Field("name", user)},
      // Only an administrator may send a hash instead of a password.
      {"UserChangePassword", Field("name", user) + "hashedPassword: ''"},
      {"UserGrantRole", Field("user", user) + Field("role", role)},
      {"UserRevokeRole", Field("name", user) + Field("role", role)},
      {"RoleAdd", Field("name", role)},
      {"RoleDelete", Field("role", role)},
      {"RoleGrantPermission", Field("name", role) + "perm { permType: READWRITE key: 'a' }"},
      {"RoleRevokePermission", Field("role", role) + "key: 'a'"},
  };
  const auto& [method, request] = calls[random_.Below(std::size(calls))];
  return Call(client, Auth(method), request, admin);
}

// Unlike in etcd, users may change their own passwords.
bool RandomClients::ChangePassword(const Client& client) {
  const std::string name = UserName();
  const bool is_own = client.token && client.token->user == name;
  const Answer wanted = is_own ? model_.JudgeUser(client.token) : model_.JudgeAdmin(client.token);
  const auto user = model_.users.find(name);
  const int next = user == model_.users.end() ? 0 : user->second.password + 1;
  const std::string request =
      Field("name", name) + Field("password", absl::StrCat("password ", next));
  if (!Call(client, Auth("UserChangePassword"), request, wanted)) return false;
  if (wanted == Answer::kAllowed && user != model_.users.end()) {
    user->second.password = next;
    AddClient(name, next);
  }
  return true;
}

bool RandomClients::DisableAuth(const Client& client) {
  const Answer wanted = model_.JudgeAdmin(client.token);
  if (!Call(client, Auth("AuthDisable"), "", wanted)) return false;
  if (wanted != Answer::kAllowed) return true;
  // Now anybody may enable it again. All earlier tokens are invalid then.
  if (!Call(Client(), Auth("AuthEnable"), "", Answer::kAllowed)) return false;
  for (auto& [name, generation] : model_.generations) ++generation;
  root_ = member_.LogIn("root", "secret").value();
  clients_[2] = {root_, RightsModel::Token{"root", model_.generations["root"], 0}};
  for (const auto& [name, user] : model_.users) {
    if (name != "root") AddClient(name, user.password);
  }
  return true;
}

}  // namespace server
