// SPDX-License-Identifier: Apache-2.0
//
// Turns rights in Nacos's terms into permissions on keys.

#include <iostream>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "base/status.h"
#include "client/ctl/commands.h"
#include "common/nacos/instance.h"
#include "common/nacos/layout.h"

namespace client {
namespace {

struct GrantArguments {
  std::string role;
  std::string right;
  std::string namespace_id = "public";
  // An empty filter matches everything.
  std::string group;
  std::string data_id;
  std::string service;
  std::string only;
};

absl::StatusOr<std::vector<authpb::Permission>> NacosPermissions(const GrantArguments& wanted) {
  std::vector<authpb::Permission> permissions;
  const auto add = [&](const std::string& key, const std::string& end) {
    authpb::Permission& permission = permissions.emplace_back();
    permission.set_permtype(wanted.right == "read" ? authpb::Permission::READ
                                                   : authpb::Permission::READWRITE);
    permission.set_key(key);
    permission.set_range_end(end);
  };
  const auto add_prefix = [&](const std::string& prefix) {
    add(prefix, PrefixOf(prefix).range_end());
  };
  const std::string group = wanted.group.empty() ? nacos::kDefaultGroup : wanted.group;
  RETURN_IF_ERROR(nacos::CheckName("--namespace", wanted.namespace_id, nacos::kNamespaceBytesMax));
  RETURN_IF_ERROR(nacos::CheckName("--group", group, nacos::kGroupBytesMax));
  if (!wanted.data_id.empty()) {
    RETURN_IF_ERROR(nacos::CheckName("--data-id", wanted.data_id, nacos::kDataIdBytesMax));
    const nacos::ConfigId id = {wanted.namespace_id, group, wanted.data_id};
    add(id.Key(), id.End());
  } else if (!wanted.service.empty()) {
    ASSIGN_OR_RETURN(const auto id,
                     nacos::ServiceId::Of(wanted.namespace_id, group, wanted.service));
    add_prefix(id.Prefix());
  } else {
    const std::string folder =
        wanted.namespace_id + (wanted.group.empty() ? "/" : "/" + group + "/");
    if (wanted.only != "services") add_prefix(nacos::kConfigPrefix + folder);
    if (wanted.only != "configs") add_prefix(nacos::kServicePrefix + folder);
  }
  return permissions;
}

// Succeeds if the role had any of the permissions, so that an interrupted command can be repeated.
absl::Status RevokeEach(const Client& client, const std::string& role,
                        const std::vector<authpb::Permission>& permissions) {
  size_t missing = 0;
  for (const authpb::Permission& permission : permissions) {
    absl::Status revoked =
        client.RoleRevokePermission(role, permission.key(), permission.range_end()).status();
    if (revoked.ok()) continue;
    if (!absl::StrContains(revoked.message(), "permission is not granted") ||
        ++missing == permissions.size())
      return revoked;
  }
  return absl::OkStatus();
}

absl::Status GrantEach(const Client& client, const std::string& role,
                       const std::vector<authpb::Permission>& permissions) {
  for (const authpb::Permission& permission : permissions)
    RETURN_IF_ERROR(client.RoleGrantPermission(role, permission).status());
  return absl::OkStatus();
}

Exit RunNacosGrant(Command* command, const GrantArguments& wanted, decltype(&GrantEach) change) {
  const auto permissions = NacosPermissions(wanted);
  if (!permissions.ok()) return Fail(permissions.status(), kBadUsage);
  RETURN_IF_ERROR(change(*command->client, wanted.role, *permissions));
  std::cout << "Role " << wanted.role << " updated\n";
  return kDone;
}

}  // namespace

void AddNacosRights(CLI::App* parent, Arguments* arguments) {
  const auto wanted = std::make_shared<GrantArguments>();
  CLI::App* const grant = AddVerb(
      parent, "grant", "Gives a role a right on a namespace, group, configuration or service",
      {With(RunNacosGrant, wanted, GrantEach), kOnlySimple}, arguments);
  CLI::App* const revoke =
      AddVerb(parent, "revoke", "Takes back the grant with the same flags",
              {With(RunNacosGrant, wanted, RevokeEach), kOnlySimple}, arguments);
  for (CLI::App* const verb : {grant, revoke}) {
    verb->add_option("role", wanted->role, "the role")->required();
    verb->add_option("--namespace", wanted->namespace_id, "the id of the namespace, such as public")
        ->check(CheckNotBlank)
        ->required();
    verb->add_option("--group", wanted->group,
                     "one group (default: all, or DEFAULT_GROUP with --data-id or --service)")
        ->check(CheckNotBlank);
    CLI::Option* const config =
        verb->add_option("--data-id", wanted->data_id, "one configuration")->check(CheckNotBlank);
    CLI::Option* const service = verb->add_option("--service", wanted->service, "one service")
                                     ->check(CheckNotBlank)
                                     ->excludes(config);
    verb->add_option("--only", wanted->only, "one kind in the namespace or group (default: both)")
        ->check(CLI::IsMember({"configs", "services"}))
        ->excludes(config, service);
  }
  grant->add_option("right", wanted->right, "to publish or register, a client needs readwrite")
      ->check(CLI::IsMember({"read", "readwrite"}))
      ->required();
  AddExamples(grant, {"nacos grant shop read --namespace public"});
}

}  // namespace client
