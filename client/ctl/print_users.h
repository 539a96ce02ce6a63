// SPDX-License-Identifier: Apache-2.0
//
// print_users.h: prints users, roles and permissions exactly as etcdctl 3.7 does. There are no
// tables for them.
//
// Threads: one.

#pragma once

#include <ostream>
#include <string>

#include "client/ctl/print.h"
#include "proto/etcd/rpc.pb.h"

namespace client {

class UserPrinter {
 public:
  // *out must outlive the printer.
  UserPrinter(const PrintOptions& options, std::ostream* out) : options_(options), out_(*out) {}

  // For responses that have only a header. The simple format is `sentence`.
  template <typename Response>
  void Changed(const std::string& sentence, const Response& response) {
    if (Encoded(response, response.header())) return;
    out_ << options_.Name(sentence) << "\n";
  }

  void Status(const etcdserverpb::AuthStatusResponse& response);
  void User(const std::string& name, const etcdserverpb::AuthUserGetResponse& response);
  void Users(const etcdserverpb::AuthUserListResponse& response);
  void Role(const std::string& name, const etcdserverpb::AuthRoleGetResponse& response);
  void Roles(const etcdserverpb::AuthRoleListResponse& response);

 private:
  // Prints the whole response as json, or its header as fields. Returns false for other formats.
  bool Encoded(const google::protobuf::Message& response,
               const etcdserverpb::ResponseHeader& header);
  // Prints the permissions that allow `type`.
  void Permissions(const etcdserverpb::AuthRoleGetResponse& response,
                   authpb::Permission::Type type);

  const PrintOptions options_;
  std::ostream& out_;
};

}  // namespace client
