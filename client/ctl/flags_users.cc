// SPDX-License-Identifier: Apache-2.0

#include <cstddef>
#include <cstdlib>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "client/ctl/commands.h"
#include "client/ctl/flags.h"
#include "client/request.h"

namespace client {

void AddUserFlags(CLI::App* app, Arguments* arguments) {
  app->add_option("--user", arguments->login.user,
                  "the user, as NAME or NAME:PASSWORD. datumctl asks for a missing password")
      ->envname("ETCDCTL_USER");
  app->add_option("--password", arguments->login.password,
                  "the password of --user, which is then only the name")
      ->envname("ETCDCTL_PASSWORD");
  app->add_option("--password-file", arguments->login.password_file,
                  "a file with the password of --user. If ETCDCTL_USER is set, the variable's "
                  "file is only for that user")
      ->envname("DATUMCTL_PASSWORD_FILE");
  app->add_option("--auth-jwt-token", arguments->options.token,
                  "a token that was made elsewhere, instead of --user")
      ->envname("ETCDCTL_AUTH_JWT_TOKEN");
  app->add_option("--token-file", arguments->login.token_file,
                  "a file with such a token. It is read again for each request")
      ->envname("DATUMCTL_TOKEN_FILE");
}

absl::Status ChooseTokenFile(const std::set<std::string>& given_flags, Arguments* arguments) {
  if (arguments->login.token_file.empty()) return absl::OkStatus();
  if (!given_flags.contains("--user") && !given_flags.contains("--auth-jwt-token")) {
    arguments->options.token.clear();
  } else if (given_flags.contains("--token-file")) {
    return absl::InvalidArgumentError(
        "--token-file cannot be given together with --user or --auth-jwt-token");
  } else {
    arguments->login.token_file.clear();
  }
  return absl::OkStatus();
}

absl::Status ChoosePassword(const std::set<std::string>& given_flags, LoginArguments* login) {
  if (login->password_file.empty()) return absl::OkStatus();
  if (!given_flags.contains("--password-file")) {
    const char* const owner = getenv("ETCDCTL_USER");
    if (owner != nullptr && *owner != '\0' && login->user != owner) login->password_file.clear();
    return absl::OkStatus();
  }
  if (login->user.empty()) return absl::InvalidArgumentError("--password-file needs --user");
  const size_t colon = login->user.find(':');
  if ((given_flags.contains("--password") && !login->password.empty()) ||
      (given_flags.contains("--user") && colon != std::string::npos)) {
    return absl::InvalidArgumentError("a password cannot be given together with --password-file");
  }
  login->user = login->user.substr(0, colon);
  login->password.clear();
  return absl::OkStatus();
}

namespace {

void AddAuthVerbs(CLI::App* app, Arguments* arguments) {
  CLI::App* auth = AddGroup(app, "auth", "Enables, disables and shows authentication");
  CLI::App* enable =
      AddVerb(auth, "enable", "Enables authentication", {RunAuth, 0, Verb::kAuthEnable}, arguments);
  AddNote(enable,
          "First add the user root: datumctl user add root. It gets the role root, which may do\n"
          "everything. Requests without a user are refused from then on.");
  AddVerb(auth, "disable", "Disables authentication. Users and roles are kept",
          {RunAuth, 0, Verb::kAuthDisable}, arguments);
  AddVerb(auth, "status", "Shows whether authentication is enabled",
          {RunAuth, kSimpleOrJson, Verb::kAuthStatus}, arguments);
}


void AddUserVerbs(CLI::App* app, Arguments* arguments) {
  UserArguments* wanted = &arguments->user;
  CLI::App* user = AddGroup(app, "user", "Adds, changes, shows and deletes users");
  const auto of_one = VerbsOfOne(user, "name", &wanted->name, "the name of the user", arguments);
  CLI::App* add = of_one("add", "Adds a user", {RunUser, kNoTable, Verb::kUserAdd});
  add->add_option("--new-user-password", wanted->password, "the password of the new user");
  add->add_flag("--no-password", wanted->no_password,
                "the user has no password, and is only known by its certificate");
  AddNote(add, "The name may be NAME:PASSWORD. Otherwise datumctl asks for the password.");
  CLI::App* password =
      of_one("passwd", "Changes the password of a user", {RunUser, kNoTable, Verb::kUserPassword});
  for (CLI::App* asks : {add, password}) {
    asks->add_flag("--interactive", wanted->interactive,
                   "ask twice for the password (default); --interactive=false reads one line")
        ->default_str("true");
  }
  of_one("delete", "Deletes a user", {RunUser, kNoTable, Verb::kUserDelete});
  of_one("get", "Shows the roles of a user", {RunUser, kNoTable, Verb::kUserGet})
      ->callback([=] { arguments->traits |= wanted->detail ? 0 : kNoFields; })
      ->add_flag("--detail", wanted->detail, "show the permissions of each role");
  AddVerb(user, "list", "Lists the users", {RunUser, kSimpleOrJson, Verb::kUserList}, arguments);
  CLI::App* grant =
      of_one("grant-role", "Gives a role to a user", {RunUser, kNoTable, Verb::kUserGrantRole});
  CLI::App* revoke =
      of_one("revoke-role", "Takes a role from a user", {RunUser, kNoTable, Verb::kUserRevokeRole});
  for (CLI::App* changes : {grant, revoke}) {
    changes->add_option("role", wanted->role, "the name of the role")->required();
  }
}

void AddRange(CLI::App* app, RoleArguments* role) {
  app->add_option("key", role->key, "the key, or the first key of a range")->required();
  app->add_option("range_end", role->range_end, "the end of the range (exclusive)");
  app->add_flag("--prefix", role->prefix, "all keys with this prefix");
  app->add_flag("--from-key", role->from_key, "all keys greater than or equal to this key");
}

void AddRoleVerbs(CLI::App* app, Arguments* arguments) {
  RoleArguments* wanted = &arguments->role;
  CLI::App* role = AddGroup(app, "role", "Adds, changes, shows and deletes roles");
  const auto of_one = VerbsOfOne(role, "name", &wanted->name, "the name of the role", arguments);
  of_one("add", "Adds a role", {RunRole, kNoTable, Verb::kRoleAdd});
  of_one("delete", "Deletes a role, and takes it from all users",
         {RunRole, kNoTable, Verb::kRoleDelete});
  of_one("get", "Shows the permissions of a role", {RunRole, kNoTable, Verb::kRoleGet});
  AddVerb(role, "list", "Lists the roles", {RunRole, kNoTable, Verb::kRoleList}, arguments);
  CLI::App* grant = of_one("grant-permission", "Allows a role to read or write keys",
                           {RunRole, kNoTable, Verb::kRoleGrantPermission});
  grant->add_option("type", wanted->type, "read, write or readwrite")->required();
  AddRange(grant, wanted);
  AddExamples(grant, {"role grant-permission shop readwrite /shop/ --prefix"});
  AddRange(of_one("revoke-permission", "Takes a permission from a role",
                  {RunRole, kNoTable, Verb::kRoleRevokePermission}),
           wanted);
}

void AddLimitVerbs(CLI::App* app, datum::limits::Limit* limit, Arguments* arguments) {
  CLI::App* group = AddGroup(app, "limit", "Limits what users may store and send. Only for Datum");
  const auto of_one =
      VerbsOfOne(group, "name", limit->mutable_name(), "the name of the limit", arguments);
  CLI::App* set = of_one("set", "Adds a limit, or replaces the one with this name",
                         {RunLimit, kCautious, Verb::kLimitSet});
  set->add_option("--user", *limit->mutable_user(), "the user whom it limits (default: all users)");
  set->add_option("--prefix", *limit->mutable_prefix(),
                  "the prefix of the keys that it limits (default: all keys)");
  const auto add_maximum = [&](const char* name, const char* help, auto setter) {
    return set
        ->add_option_function<int64_t>(
            name, [limit, setter](int64_t maximum) { (limit->*setter)(maximum); }, help)
        ->check(CheckAboveZero, "POSITIVE");
  };
  using datum::limits::Limit;
  add_maximum("--keys", "the maximum number of keys", &Limit::set_keys_max);
  add_maximum("--bytes", "the maximum size of all keys and values", &Limit::set_bytes_max)
      ->transform(SizeInBytes);
  add_maximum("--requests", "the maximum number of requests a second",
              &Limit::set_requests_per_second);
  AddNote(set,
          "At least one maximum is needed. With --user, --keys and --bytes count the keys whose\n"
          "value this user has written. --requests holds on each member, and for each user.\n"
          "Name yourself before the command: datumctl --user root limit set NAME --user USER ...");
  AddExamples(set, {"limit set shop --prefix /shop/ --bytes 1GiB"});
  of_one("remove", "Removes a limit", {RunLimit, kCautious, Verb::kLimitRemove});
  AddVerb(group, "list", "Lists the limits, and how much of them is used",
          {RunLimit, kNoFields, Verb::kLimitList}, arguments);
}

}  // namespace

void AddAccessVerbs(CLI::App* app, Arguments* arguments) {
  AddAuthVerbs(app, arguments);
  AddUserVerbs(app, arguments);
  AddRoleVerbs(app, arguments);
  AddLimitVerbs(app, &arguments->limit, arguments);
}

bool SetUser(const LoginArguments& login, Options* options) {
  const std::string& user = login.user;
  options->username = user;
  options->password = user.empty() ? "" : login.password;
  if (user.empty() || !login.password.empty()) return true;
  const size_t colon = user.find(':');
  if (colon == std::string::npos) return false;
  options->username = user.substr(0, colon);
  options->password = user.substr(colon + 1);
  return true;
}

absl::StatusOr<authpb::Permission> PermissionOf(const RoleArguments& role) {
  if (role.prefix && role.from_key) {
    return absl::InvalidArgumentError("--from-key and --prefix flags are mutually exclusive");
  }
  if (!role.range_end.empty() && (role.prefix || role.from_key)) {
    return absl::InvalidArgumentError("unexpected endkey argument with --prefix or --from-key");
  }
  authpb::Permission permission;
  // Only a permission to grant has a type.
  std::string type = role.type.empty() ? "read" : role.type;
  for (char& letter : type) letter = absl::ascii_toupper(static_cast<unsigned char>(letter));
  authpb::Permission::Type parsed = authpb::Permission::READ;
  if (!authpb::Permission::Type_Parse(type, &parsed)) {
    return absl::InvalidArgumentError(absl::StrCat("invalid permission type: ", role.type));
  }
  const bool open = role.from_key || (role.prefix && role.key.empty());
  if (role.key.empty() && !open && role.range_end.empty()) {
    return absl::InvalidArgumentError("the key is empty; --prefix means all keys");
  }
  const std::string end = open          ? std::string(kNoEnd)
                          : role.prefix ? PrefixEnd(role.key)
                                        : role.range_end;
  if (!end.empty() && end != kNoEnd && end <= role.key) {
    return absl::InvalidArgumentError("the end of the range must be greater than its first key");
  }
  // The first key of all is a zero byte.
  return PermissionOf(parsed, role.key.empty() ? kNoEnd : std::string_view(role.key), end);
}

}  // namespace client
