// SPDX-License-Identifier: Apache-2.0
//
// all_methods.h: lists the RPCs from their descriptors, for tests that must cover each one.

#pragma once

#include <map>
#include <string>

#include "absl/strings/str_cat.h"
#include "google/protobuf/descriptor.h"
#include "proto/applications.pb.h"
#include "proto/archive.pb.h"
#include "proto/cluster_format.pb.h"
#include "proto/configuration.pb.h"
#include "proto/console.pb.h"
#include "proto/etcd/rpc.pb.h"
#include "proto/etcd/v3election.pb.h"
#include "proto/etcd/v3lock.pb.h"
#include "proto/inspect.pb.h"
#include "proto/limits.pb.h"
#include "proto/policy.pb.h"
#include "proto/sign_on.pb.h"

namespace server {

using Methods = std::map<std::string, const google::protobuf::MethodDescriptor*>;

// All RPCs for clients by their paths, except those of gRPC itself.
inline Methods ListMethods() {
  Methods methods;
  for (const auto* file :
       {etcdserverpb::RangeRequest::descriptor()->file(),
        v3lockpb::LockRequest::descriptor()->file(),
        v3electionpb::LeaderRequest::descriptor()->file(),
        datum::limits::Limit::descriptor()->file(), datum::config::Change::descriptor()->file(),
        datum::policy::Policy::descriptor()->file(), datum::signon::CodeGrant::descriptor()->file(),
        datum::format::MemberBuild::descriptor()->file(),
        datum::inspect::Advice::descriptor()->file(),
        datum::archive::StatusRequest::descriptor()->file(),
        datum::applications::Application::descriptor()->file(),
        datum::console::Source::descriptor()->file()}) {
    for (int i = 0; i < file->service_count(); ++i) {
      const auto* service = file->service(i);
      for (int j = 0; j < service->method_count(); ++j) {
        const auto* method = service->method(j);
        methods[absl::StrCat("/", service->full_name(), "/", method->name())] = method;
      }
    }
  }
  return methods;
}

}  // namespace server
