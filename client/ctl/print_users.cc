// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/print_users.h"

#include "client/ctl/json.h"
#include "client/ctl/text.h"
#include "client/request.h"

namespace client {

bool UserPrinter::Encoded(const google::protobuf::Message& response,
                          const etcdserverpb::ResponseHeader& header) {
  if (options_.format == OutputFormat::kJson) {
    out_ << GoJson(response) << "\n";
    return true;
  }
  if (options_.format != OutputFormat::kFields) return false;
  PrintHeader(header, options_.hex, &out_);
  return true;
}

void UserPrinter::Status(const etcdserverpb::AuthStatusResponse& response) {
  if (Encoded(response, response.header())) return;
  out_ << "Authentication Status: " << (response.enabled() ? "true" : "false")
       << "\nAuthRevision: " << response.authrevision() << "\n";
}

void UserPrinter::User(const std::string& name, const etcdserverpb::AuthUserGetResponse& response) {
  if (Encoded(response, response.header())) return;
  out_ << "User: " << options_.Name(name) << "\nRoles:";
  for (const std::string& role : response.roles()) out_ << " " << options_.Name(role);
  out_ << "\n";
}

void UserPrinter::Users(const etcdserverpb::AuthUserListResponse& response) {
  if (Encoded(response, response.header())) return;
  for (const std::string& user : response.users()) out_ << options_.Name(user) << "\n";
}

void UserPrinter::Role(const std::string& name, const etcdserverpb::AuthRoleGetResponse& response) {
  if (Encoded(response, response.header())) {
    if (options_.format != OutputFormat::kFields) return;
    for (const authpb::Permission& permission : response.perm()) {
      out_ << "\"PermType\" :  " << authpb::Permission::Type_Name(permission.permtype())
           << "\n\"Key\" : " << GoQuoted(permission.key())
           << "\n\"RangeEnd\" : " << GoQuoted(permission.range_end()) << "\n";
    }
    return;
  }
  out_ << "Role " << options_.Name(name) << "\nKV Read:\n";
  Permissions(response, authpb::Permission::READ);
  out_ << "KV Write:\n";
  Permissions(response, authpb::Permission::WRITE);
}

void UserPrinter::Roles(const etcdserverpb::AuthRoleListResponse& response) {
  if (Encoded(response, response.header())) {
    if (options_.format != OutputFormat::kFields) return;
    out_ << "\"Roles\" :";
    for (const std::string& role : response.roles()) out_ << " " << GoQuoted(role);
    out_ << "\n";
    return;
  }
  for (const std::string& role : response.roles()) out_ << options_.Name(role) << "\n";
}

void UserPrinter::Permissions(const etcdserverpb::AuthRoleGetResponse& response,
                              authpb::Permission::Type type) {
  for (const authpb::Permission& permission : response.perm()) {
    if (permission.permtype() != type && permission.permtype() != authpb::Permission::READWRITE) {
      continue;
    }
    const std::string& key = permission.key();
    const std::string& end = permission.range_end();
    const std::string shown = options_.Name(key);
    if (end.empty()) {
      out_ << "\t" << shown << "\n";
      continue;
    }
    out_ << "\t[" << shown << ", " << (end == kNoEnd ? "<open ended>" : options_.Name(end) + ")");
    if (!key.empty() && end == PrefixEnd(key)) out_ << " (prefix " << shown << ")";
    out_ << "\n";
  }
}

}  // namespace client
