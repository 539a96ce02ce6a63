// SPDX-License-Identifier: Apache-2.0

#include "server/replica/command_fields.h"

#include <algorithm>
#include <set>
#include <string>

#include "gtest/gtest.h"
#include "tests/unit/server/api/services_fixture.h"

namespace server {
namespace {

using etcdserverpb::InternalRaftRequest;

void AddUnknownField(google::protobuf::Message* message) {
  message->GetReflection()->MutableUnknownFields(message)->AddVarint(99, 1);
}

etcdserverpb::PutRequest* NestedPut(InternalRaftRequest* command) {
  auto* inner = command->mutable_txn()->add_failure()->mutable_request_txn();
  return inner->add_success()->mutable_request_put();
}

void CollectFields(const google::protobuf::Descriptor& type, std::set<std::string>* names) {
  for (int i = 0; i < type.field_count(); ++i) {
    const auto* field = type.field(i);
    const bool is_new =
        std::ranges::contains(NewFields(), field->full_name(), &NewField::full_name);
    if (names->insert(field->full_name()).second && field->message_type() != nullptr && !is_new) {
      CollectFields(*field->message_type(), names);
    }
  }
}

using CommandFieldsTest = ServicesTest;

TEST_F(CommandFieldsTest, UnknownFieldsDoNotReachTheLog) {
  InternalRaftRequest put;
  AddUnknownField(put.mutable_put());
  InternalRaftRequest txn;
  AddUnknownField(NestedPut(&txn));
  InternalRaftRequest grant;
  AddUnknownField(grant.mutable_auth_role_grant_permission()->mutable_perm());
  for (InternalRaftRequest command : {put, txn, grant}) {
    gate_.Publish(call_, command, [](const absl::Status&, const std::string&) {});
    command.DiscardUnknownFields();
    command.set_by_server(true);
    EXPECT_EQ(replica_.commands.back(), command.SerializeAsString());
  }
}

TEST_F(CommandFieldsTest, AFieldOfANewerFormatIsRefusedUntilTheClusterIsRaised) {
  constexpr NewField kFields[] = {{"etcdserverpb.PutRequest.prev_kv", 2}};
  base::Format format = 1;
  const Gate gate({.format = [&] { return format; }, .new_fields = kFields}, &replica_, &clock_);
  replica_.outcome.kind = raft::PublishOutcome::Kind::kApplied;
  InternalRaftRequest command;
  const auto publish = [&] {
    absl::Status result = absl::UnknownError("no answer");
    gate.Publish(call_, command,
                 [&](const absl::Status& status, const std::string&) { result = status; });
    return result;
  };
  NestedPut(&command)->set_key("a");
  EXPECT_TRUE(publish().ok());
  NestedPut(&command)->set_prev_kv(true);
  EXPECT_NE(publish().message().find("datumctl cluster upgrade"), std::string::npos);
  EXPECT_EQ(replica_.commands.size(), 1u);
  format = 2;
  EXPECT_TRUE(publish().ok());
}

TEST_F(CommandFieldsTest, EveryFieldAfterFormatOneStatesItsFormat) {
  constexpr size_t kFieldsOfFormatOne = 143;
  std::set<std::string> names;
  CollectFields(*InternalRaftRequest::descriptor(), &names);
  for (const NewField& field : NewFields()) {
    EXPECT_EQ(names.erase(std::string(field.full_name)), 1u) << field.full_name;
    EXPECT_LE(field.format, base::kNewestFormat) << field.full_name;
  }
  // The gate adds these itself, after its own check of the format.
  EXPECT_EQ(names.erase("etcdserverpb.RequestHeader.outside_roles"), 1u);
  EXPECT_EQ(names.erase("etcdserverpb.RequestHeader.outside_person"), 1u);
  EXPECT_EQ(names.size(), kFieldsOfFormatOne) << "add the new field to NewFields()";
}

TEST_F(CommandFieldsTest, ARequestTooLargeForFormatOneIsRefusedUntilTheClusterIsRaised) {
  base::Format format = 1;
  const Gate gate({.max_request_bytes = 100 << 20, .format = [&] { return format; }}, &replica_,
                  &clock_);
  InternalRaftRequest command;
  command.mutable_put()->mutable_value()->resize(32 << 20);
  absl::Status result;
  const auto keep = [&](const absl::Status& status, const std::string&) { result = status; };
  gate.Publish(call_, command, keep);
  EXPECT_NE(result.message().find("datumctl cluster upgrade"), std::string::npos);
  EXPECT_TRUE(replica_.commands.empty());
  format = 2;
  gate.Publish(call_, command, keep);
  EXPECT_EQ(replica_.commands.size(), 1u);
}

}  // namespace
}  // namespace server
