// SPDX-License-Identifier: Apache-2.0

#include "store/auth/sender.h"

#include <algorithm>

namespace store {

etcdserverpb::RequestHeader HeaderOfCaller(const Caller& caller) {
  etcdserverpb::RequestHeader header;
  header.set_username(caller.user);
  header.set_auth_revision(caller.token_revision);
  header.mutable_outside_roles()->Assign(caller.outside_roles.begin(), caller.outside_roles.end());
  header.set_outside_person(caller.outside_person);
  return header;
}

Caller CallerOfHeader(const etcdserverpb::RequestHeader& header) {
  return {.user = header.username(),
          .token_revision = header.auth_revision(),
          .outside_roles = {header.outside_roles().begin(), header.outside_roles().end()},
          .outside_person = header.outside_person()};
}

bool IsHeaderOfCaller(const etcdserverpb::RequestHeader& header, const Caller& caller) {
  return caller.token_revision == header.auth_revision() && caller.user == header.username() &&
         caller.outside_person == header.outside_person() &&
         std::ranges::equal(caller.outside_roles, header.outside_roles());
}

}  // namespace store
