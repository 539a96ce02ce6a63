// SPDX-License-Identifier: Apache-2.0

#include <cstddef>
#include <iostream>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/password_file.h"
#include "base/status.h"
#include "client/ctl/command.h"
#include "client/ctl/password.h"
#include "client/ctl/print_users.h"
#include "client/request.h"

namespace client {
namespace {

constexpr char kRoot[] = "root";

// Authentication needs the user root with the role root. As in etcdctl, only the user must exist
// before.
absl::Status EnableAuth(const Client& client) {
  const absl::Status enabled = client.AuthEnable().status();
  if (!absl::StrContains(enabled.message(), "root user does not have root role")) return enabled;
  const absl::Status added = client.RoleAdd(kRoot).status();
  if (!added.ok() && !absl::StrContains(added.message(), "role name already exists")) return added;
  RETURN_IF_ERROR(client.UserGrantRole(kRoot, kRoot).status());
  return client.AuthEnable().status();
}

// Finds the password for `user add` and `user passwd`. Asks for it if it is missing.
absl::Status CompletePassword(Verb verb, UserArguments* user) {
  if (verb == Verb::kUserAdd) {
    if (user->no_password) {
      user->password.clear();
      return absl::OkStatus();
    }
    const size_t colon = user->name.find(':');
    if (user->password.empty() && colon != std::string::npos) {
      user->password = user->name.substr(colon + 1);
      user->name.resize(colon);
    }
    if (user->name.empty()) return absl::InvalidArgumentError("empty user name is not allowed");
    if (!user->password.empty()) return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(user->password,
                   user->interactive ? AskNewPassword(user->name) : AskPassword(user->name));
  if (user->password.empty()) return absl::InvalidArgumentError("empty password");
  return absl::OkStatus();
}

// Runs one command, and prints its response.
class AccessVerbs {
 public:
  explicit AccessVerbs(Command* command)
      : arguments_(command->arguments),
        user_(command->arguments.user),
        role_(command->arguments.role),
        client_(*command->client),
        printer_({.format = arguments_.format, .hex = arguments_.hex}, &std::cout) {}

  absl::Status RunAuth() {
    if (arguments_.verb == Verb::kAuthEnable) {
      RETURN_IF_ERROR(EnableAuth(client_));
      std::cout << "Authentication Enabled\n";
    } else if (arguments_.verb == Verb::kAuthDisable) {
      RETURN_IF_ERROR(client_.AuthDisable().status());
      std::cout << "Authentication Disabled\n";
    } else {
      ASSIGN_OR_RETURN(const auto response, client_.AuthStatus());
      printer_.Status(response);
    }
    return absl::OkStatus();
  }

  absl::Status RunUser() {
    const std::string& name = user_.name;
    switch (arguments_.verb) {
      case Verb::kUserAdd: {
        authpb::UserAddOptions options;
        options.set_no_password(user_.no_password);
        return Changed(client_.UserAdd(name, user_.password, options),
                       absl::StrCat("User ", name, " created"));
      }
      case Verb::kUserDelete:
        return Changed(client_.UserDelete(name), absl::StrCat("User ", name, " deleted"));
      case Verb::kUserPassword:
        return Changed(client_.UserChangePassword(name, user_.password), "Password updated");
      case Verb::kUserGrantRole:
        return Changed(client_.UserGrantRole(name, user_.role),
                       absl::StrCat("Role ", user_.role, " is granted to user ", name));
      case Verb::kUserRevokeRole:
        return Changed(client_.UserRevokeRole(name, user_.role),
                       absl::StrCat("Role ", user_.role, " is revoked from user ", name));
      case Verb::kUserList: {
        ASSIGN_OR_RETURN(const auto response, client_.UserList());
        printer_.Users(response);
        return absl::OkStatus();
      }
      default:
        return ShowUser();
    }
  }

  // `permission` is for the two commands that change one.
  absl::Status RunRole(const authpb::Permission& permission) {
    const std::string& name = role_.name;
    switch (arguments_.verb) {
      case Verb::kRoleAdd:
        return Changed(client_.RoleAdd(name), absl::StrCat("Role ", name, " created"));
      case Verb::kRoleDelete:
        return Changed(client_.RoleDelete(name), absl::StrCat("Role ", name, " deleted"));
      case Verb::kRoleGrantPermission:
        return Changed(client_.RoleGrantPermission(name, permission),
                       absl::StrCat("Role ", name, " updated"));
      case Verb::kRoleRevokePermission:
        return Revoke(permission);
      case Verb::kRoleList: {
        ASSIGN_OR_RETURN(const auto response, client_.RoleList());
        printer_.Roles(response);
        return absl::OkStatus();
      }
      default:
        return ShowRole(name);
    }
  }

 private:
  template <typename Response>
  absl::Status Changed(const absl::StatusOr<Response>& response, const std::string& sentence) {
    if (response.ok()) printer_.Changed(sentence, *response);
    return response.status();
  }

  absl::Status ShowUser() {
    ASSIGN_OR_RETURN(const auto response, client_.UserGet(user_.name));
    if (!user_.detail) {
      printer_.User(user_.name, response);
      return absl::OkStatus();
    }
    std::cout << "User: " << user_.name << "\n";
    for (const std::string& role : response.roles()) {
      std::cout << "\n";
      RETURN_IF_ERROR(ShowRole(role));
    }
    return absl::OkStatus();
  }

  absl::Status ShowRole(const std::string& name) {
    ASSIGN_OR_RETURN(const auto response, client_.RoleGet(name));
    printer_.Role(name, response);
    return absl::OkStatus();
  }

  absl::Status Revoke(const authpb::Permission& permission) {
    const std::string& end = permission.range_end();
    const std::string range =
        end.empty() ? absl::StrCat("key ", role_.key)
                    : absl::StrCat("range [", role_.key, ", ",
                                   end == kNoEnd ? "<open ended>" : absl::StrCat(end, ")"));
    return Changed(client_.RoleRevokePermission(role_.name, permission.key(), end),
                   absl::StrCat("Permission of ", range, " is revoked from role ", role_.name));
  }

  const Arguments& arguments_;
  const UserArguments& user_;
  const RoleArguments& role_;
  const Client& client_;
  UserPrinter printer_;
};

int CodeOf(const absl::Status& status) { return status.ok() ? kDone : Fail(status, kFailed); }

}  // namespace

absl::Status CompleteUser(const LoginArguments& login, Options* options) {
  if (SetUser(login, options)) return absl::OkStatus();
  ASSIGN_OR_RETURN(options->password, login.password_file.empty()
                                          ? AskPassword(login.user)
                                          : base::ReadPasswordFile(login.password_file));
  return absl::OkStatus();
}

int RunAuth(Command* command) { return CodeOf(AccessVerbs(command).RunAuth()); }

int RunUser(Command* command) {
  const Verb verb = command->arguments.verb;
  if (verb == Verb::kUserAdd || verb == Verb::kUserPassword) {
    const absl::Status complete = CompletePassword(verb, &command->arguments.user);
    if (!complete.ok()) return Fail(complete, kBadUsage);
  }
  return CodeOf(AccessVerbs(command).RunUser());
}

int RunRole(Command* command) {
  const Verb verb = command->arguments.verb;
  authpb::Permission permission;
  if (verb == Verb::kRoleGrantPermission || verb == Verb::kRoleRevokePermission) {
    auto wanted = PermissionOf(command->arguments.role);
    if (!wanted.ok()) return Fail(wanted.status(), kBadUsage);
    permission = *std::move(wanted);
  }
  return CodeOf(AccessVerbs(command).RunRole(permission));
}

}  // namespace client
