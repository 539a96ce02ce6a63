// SPDX-License-Identifier: Apache-2.0
//
// The tests that need no server. tests/go/compat compares the output with that of etcdctl.

#include "client/ctl/print_users.h"

#include <sstream>
#include <string>

#include "client/request.h"
#include "gtest/gtest.h"

namespace client {
namespace {

std::string Printed(OutputFormat format) {
  etcdserverpb::AuthRoleGetResponse response;
  using authpb::Permission;
  *response.add_perm() = PermissionOf(Permission::READWRITE, "a");
  *response.add_perm() = PermissionOf(Permission::READ, "b", "c");
  *response.add_perm() = PermissionOf(Permission::WRITE, "b", "d");
  *response.add_perm() = PermissionOf(Permission::WRITE, "e", kNoEnd);
  std::ostringstream out;
  UserPrinter({.format = format}, &out).Role("r", response);
  return out.str();
}

TEST(DatumctlPrintUsers, ThePermissionsOfARole) {
  EXPECT_EQ(Printed(OutputFormat::kSimple),
            "Role r\nKV Read:\n\ta\n\t[b, c) (prefix b)\nKV Write:\n\ta\n\t[b, d)\n\t[e, <open "
            "ended>\n");
  EXPECT_EQ(Printed(OutputFormat::kJson),
            "{\"perm\":[{\"permType\":2,\"key\":\"YQ==\"},{\"key\":\"Yg==\",\"range_end\":\"Yw==\"}"
            ",{\"permType\":1,\"key\":\"Yg==\",\"range_end\":\"ZA==\"},{\"permType\":1,\"key\":"
            "\"ZQ==\",\"range_end\":\"AA==\"}]}\n");
  EXPECT_NE(Printed(OutputFormat::kFields)
                .find("\"PermType\" :  WRITE\n\"Key\" : \"e\"\n"
                      "\"RangeEnd\" : \"\\x00\"\n"),
            std::string::npos);
}

TEST(DatumctlPrintUsers, ATerminalGetsNoControlCharacters) {
  etcdserverpb::AuthRoleGetResponse role;
  *role.add_perm() = PermissionOf(authpb::Permission::READ, "\x1b", "\x1c");
  etcdserverpb::AuthUserListResponse users;
  users.add_users("a\nroot");
  std::ostringstream out;
  UserPrinter printer({.terminal = true}, &out);
  printer.Role("\a", role);
  printer.Users(users);
  EXPECT_EQ(out.str(),
            "Role \\x07\nKV Read:\n\t[\\x1b, \\x1c) (prefix \\x1b)\nKV Write:\na\\nroot\n");
}

}  // namespace
}  // namespace client
