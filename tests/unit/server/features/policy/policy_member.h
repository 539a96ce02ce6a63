// SPDX-License-Identifier: Apache-2.0
//
// policy_member.h: a member whose users ann, bob and cy may write all keys that begin with a slash.
// Requests are in protobuf's text format.

#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <string>

#include "gmock/gmock.h"
#include "google/protobuf/text_format.h"
#include "tests/unit/server/auth/all_methods.h"
#include "tests/unit/server/auth/guarded_member.h"
#include "tests/unit/store/text_commands.h"

namespace server {

class PolicyMember : public GuardedMember {
 public:
  PolicyMember() {
    EXPECT_TRUE(store::ApplyEntries(*replica.machine(), {store::EncodeFormat(base::kNewestFormat)},
                                    raft::EntryKind::kFormat)
                    .ok());
    time_ms = 1'000'000;
    tokens["root"] = Enable();
    for (const char* user : {"ann", "bob", "cy"})
      Add(user, authpb::Permission::READWRITE, "/", "0");
  }

  void Add(const std::string& user, authpb::Permission::Type right, const std::string& key,
           const std::string& range_end) {
    const std::string& root = tokens["root"];
    EXPECT_TRUE(AddUser(root, user, "p").ok() && AddRole(root, user).ok() &&
                Grant(root, user, right, key, range_end).ok() && GrantRole(root, user, user).ok());
    tokens[user] = LogIn(user, "p").value();
  }

  // `method` is the end of a path. Returns "OK " and the response, or the error.
  std::string Do(const std::string& user, const std::string& method, const std::string& text) {
    static const auto* const kMethods = new Methods(ListMethods());
    const auto found = std::ranges::find_if(
        *kMethods, [&](const auto& each) { return each.first.ends_with(method); });
    if (found == kMethods->end()) return "no such method";
    const auto make = [](const google::protobuf::Descriptor* type) {
      return std::unique_ptr<google::protobuf::Message>(
          google::protobuf::MessageFactory::generated_factory()->GetPrototype(type)->New());
    };
    const auto request = make(found->second->input_type());
    EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, request.get())) << text;
    const auto answer = Ask<etcdserverpb::EmptyResponse>(tokens.at(user), found->first, *request);
    if (!answer.ok()) return std::string(answer.status().message());
    const auto response = make(found->second->output_type());
    EXPECT_TRUE(response->ParseFromString(answer->SerializeAsString()));
    return "OK " + response->ShortDebugString();
  }
  void Must(const std::string& user, const std::string& method, const std::string& text) {
    EXPECT_THAT(Do(user, method, text), testing::StartsWith("OK ")) << text.substr(0, 200);
  }

  void SetPolicy(const std::string& fields) {
    Must("root", "Policies/Set", "policy {" + fields + "}");
  }
  // Another member has done this, and this one has not applied it yet.
  void Elsewhere(const std::string& command) {
    replica.lagging.push_back(
        store::ParseCommand("by_server: true " + command).SerializeAsString());
  }
  // Returns the request that approves it.
  std::string Propose(const std::string& user, const std::string& plan) {
    const std::string answer = Do(user, "/Propose", "plan {" + plan + "}");
    const auto field = [&](const std::string& name) {
      const size_t at = answer.find(name);
      EXPECT_NE(at, std::string::npos) << answer;
      return at == std::string::npos ? ""
                                     : answer.substr(at, answer.find(' ', at + name.size()) - at);
    };
    return field(" id: ") + field(" digest: ");
  }

  std::map<std::string, std::string> tokens;
};

}  // namespace server
