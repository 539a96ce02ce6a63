// SPDX-License-Identifier: Apache-2.0

#include <set>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "tests/unit/store/restored_state.h"
#include "tests/unit/store/text_commands.h"

namespace store {
namespace {

// Together, these must leave every kind of replicated record.
constexpr const char* kCommands[] = {
    "auth_user_add { name: 'root' hashedPassword: 'hash' }",
    "auth_user_change_password { name: 'root' hashedPassword: 'other' }",
    "auth_role_add { name: 'app' }",
    "auth_role_grant_permission { name: 'app' perm { key: 'a' } }",
    "auth_user_grant_role { user: 'root' role: 'root' }",
    "auth_enable {}",
    "authenticate { simple_token: 'key' }",
    "token_uses { uses { token_id: 'id' used_at: 1 } }",
    "limit_set { limit { name: 'l' user: 'root' bytes_max: 9000 } counted_at: 1 }",
    "retention { set { rule { prefix: 'r' versions: 2 } } }",
    "lease_grant { ID: 1 TTL: 9 }",
    "put { key: 'a' value: '1' lease: 1 }",
    "put { key: 'r' value: '2' }",
    "delete_range { key: 'r' }",
    R"(apply_message: 'a message that is long enough to be stored only once'
       txn { success { request_delete_range { key: 'a' } }
             success { request_put { key: 'r1' lease: 1 } }
             success { request_put { key: 'r2' } } })",
    "policy { set { prefix: 'r2' syntax: true approvals: 1 } }",
    "bypass_reason: 'outage' checked_edition: 1 txn { success { request_put { key: 'r2' } } }",
    R"(policy { propose { ttl_seconds: 9 } } checked_edition: 1
       txn { success { request_put { key: 'r2' value: '3' } } })",
    "policy { withdraw { id: 1 } }",
    R"(policy { propose { ttl_seconds: 9 begins: true strategy { stages: '1' } } }
       txn { success { request_put { key: 's' value: '4' } } })",
    "policy { step { id: 2 choose { all { id: 7 name: 'web' } } } }",
    "wait { rollback_on_refusal: true } txn { success { request_put { key: 'r1' value: '5' } } }",
    "compaction { revision: 4 }",
    "retention { purge { key: 'r' } }",
    "retention { tick { sample { revision: 4 } step_from { position: 4 time_ms: 1 } } }",
    "alarm { action: ACTIVATE alarm: NOSPACE }",
};

// Fields that add no record, or only one of the membership.
const std::set<std::string> kWithoutRecords = {
    "ID", "in_term", "by_server", "unlimited", "range", "lease_revoke", "lease_checkpoint",
    "limit_remove", "uses_margin",
    // Users and roles.
    "auth_disable", "auth_status", "auth_user_delete", "auth_user_get", "auth_user_revoke_role",
    "auth_user_list", "auth_role_list", "auth_role_delete", "auth_role_get",
    "auth_role_revoke_permission",
    // The cluster.
    "cluster_version_set", "cluster_member_attr_set", "downgrade_info_set",
    "downgrade_version_test", "fence", "ancestry"};

std::string WithSender(const std::string& command) {
  return command + " time_ms: 1234 header { username: 'root' }";
}

TEST(AllCommandsTest, EachFieldOfACommandIsTriedOrAddsNoRecord) {
  etcdserverpb::InternalRaftRequest all;
  for (const char* command : kCommands) all.MergeFrom(ParseCommand(WithSender(command)));
  const google::protobuf::Descriptor& type = *etcdserverpb::InternalRaftRequest::descriptor();
  for (int i = 0; i < type.field_count(); ++i) {
    EXPECT_NE(etcdserverpb::InternalRaftRequest::GetReflection()->HasField(all, type.field(i)),
              kWithoutRecords.contains(type.field(i)->name()))
        << "add " << type.field(i)->name() << " to kCommands, so that its backup is tested";
  }
}

TEST(AllCommandsTest, ABackupHasTheRecordsOfEachCommand) {
  const std::unique_ptr<KvMachine> machine = OpenRaised();
  for (const char* command : kCommands) {
    ApplyText(*machine, WithSender(command));
    std::unique_ptr<Engine> engine = NewMemoryEngine();
    ASSERT_TRUE(RestoreInto(*machine, testing::TempDir() + "/all.db", {}, engine.get()).ok());
    const auto restored = KvMachine::Open(std::move(engine), {}).value();
    ASSERT_EQ(RecordsToRestore(*restored).value(), RecordsToRestore(*machine).value()) << command;
  }
}

}  // namespace
}  // namespace store
