// SPDX-License-Identifier: Apache-2.0
//
// Limits of keys and bytes, as the log builds and checks them.

#include "store/kv/limit_table.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "base/random.h"
#include "gtest/gtest.h"
#include "store/format/errors.h"
#include "tests/unit/store/machine_driver.h"

namespace store {
namespace {

using etcdserverpb::InternalRaftRequest;

class LimitTableTest : public testing::Test {
 protected:
  static Limit LimitOf(const std::string& name, const std::string& user, const std::string& prefix,
                       int64_t keys_max, int64_t bytes_max) {
    Limit limit;
    limit.set_name(name);
    limit.set_user(user);
    limit.set_prefix(prefix);
    limit.set_keys_max(keys_max);
    limit.set_bytes_max(bytes_max);
    return limit;
  }
  // Counts, and applies the limit later.
  InternalRaftRequest Counted(const Limit& limit) {
    InternalRaftRequest request;
    auto counted = machine_->CountFor(limit);
    EXPECT_TRUE(counted.ok()) << counted.status();
    if (counted.ok()) request.mutable_limit_set()->Swap(&*counted);
    return request;
  }
  absl::Status Set(const Limit& limit) { return machine_.Apply(Counted(limit)).status; }

  static InternalRaftRequest PutOf(const std::string& user, const std::string& key,
                                   const std::string& value) {
    InternalRaftRequest request;
    request.mutable_header()->set_username(user);
    request.mutable_put()->set_key(key);
    request.mutable_put()->set_value(value);
    return request;
  }
  std::string Put(const std::string& user, const std::string& key, const std::string& value = "") {
    return std::string(machine_.Apply(PutOf(user, key, value)).status.message());
  }
  // "keys bytes" of the first limit.
  std::string UseNow() {
    const std::vector<LimitState> all = machine_->limits().all();
    return all.empty() ? "none" : absl::StrCat(all[0].keys(), " ", all[0].bytes());
  }

  MachineDriver machine_;
};

TEST_F(LimitTableTest, RefusesTheKeyAboveTheMaximum) {
  ASSERT_TRUE(Set(LimitOf("few", "", "a/", 2, 0)).ok());
  EXPECT_EQ(Put("", "a/1"), "");
  EXPECT_EQ(Put("", "a/2"), "");
  const int64_t revision = machine_->revision();
  EXPECT_EQ(Put("", "a/3"), "datum: limit \"few\": more than 2 keys");
  EXPECT_EQ(machine_->revision(), revision);
  EXPECT_EQ(Put("", "a/1", "another value"), "") << "the key exists";
  EXPECT_EQ(Put("", "b/1"), "") << "it has another prefix";
  EXPECT_EQ(machine_->limits().refusals().at("few"), 1u);
  // A delete makes room.
  EXPECT_EQ(machine_.Delete("a/1").deleted(), 1);
  EXPECT_EQ(Put("", "a/3"), "");
  EXPECT_EQ(UseNow(), "2 6");
}

TEST_F(LimitTableTest, RefusesTheByteAboveTheMaximum) {
  ASSERT_TRUE(Set(LimitOf("small", "", "", 0, 10)).ok());
  EXPECT_EQ(Put("", "a", "12345678"), "");
  EXPECT_EQ(Put("", "b", "1"), "datum: limit \"small\": more than 10 bytes");
  EXPECT_EQ(Put("", "b", ""), "");
  EXPECT_EQ(Put("", "a", "123456789"), "datum: limit \"small\": more than 10 bytes");
  EXPECT_EQ(Put("", "a", "1234567"), "") << "it needs less than before";
  EXPECT_EQ(UseNow(), "2 9");
}

TEST_F(LimitTableTest, WithAUserCountsOnlyWhatHeHasWritten) {
  EXPECT_EQ(Put("ann", "1"), "");
  EXPECT_EQ(Put("bob", "2"), "");
  ASSERT_TRUE(Set(LimitOf("ann", "ann", "", 2, 0)).ok());
  EXPECT_EQ(UseNow(), "1 1");
  EXPECT_EQ(Put("ann", "3"), "");
  EXPECT_EQ(Put("ann", "2"), "datum: limit \"ann\": more than 2 keys") << "it would become hers";
  EXPECT_EQ(Put("bob", "4"), "");
  EXPECT_EQ(Put("bob", "3"), "") << "it becomes his";
  EXPECT_EQ(Put("ann", "5"), "");
  EXPECT_EQ(UseNow(), "2 2");
}

TEST_F(LimitTableTest, ATxnCountsAsAWhole) {
  ASSERT_TRUE(Set(LimitOf("few", "", "", 2, 0)).ok());
  EXPECT_EQ(Put("", "a"), "");
  InternalRaftRequest request;
  auto* const operations = request.mutable_txn()->mutable_success();
  operations->Add()->mutable_request_put()->set_key("b");
  operations->Add()->mutable_request_put()->set_key("c");
  EXPECT_EQ(ErrorOf(machine_.Apply(request).status), Error::kLimitReached);
  EXPECT_EQ(UseNow(), "1 1") << "nothing was written";
  // It makes room for its own puts.
  operations->Add()->mutable_request_delete_range()->set_key("a");
  EXPECT_TRUE(machine_.Apply(request).status.ok());
  EXPECT_EQ(UseNow(), "2 2");
  // The other branch does not count.
  auto* const never = request.mutable_txn()->add_compare();
  never->set_key("none");
  never->set_target(etcdserverpb::Compare::VERSION);
  never->set_version(1);
  operations->Add()->mutable_request_put()->set_key("d");
  EXPECT_TRUE(machine_.Apply(request).status.ok());
}

TEST_F(LimitTableTest, AKeyThatATxnDeletesAndPutsCountsOnce) {
  ASSERT_TRUE(Set(LimitOf("small", "", "", 0, 10)).ok());
  EXPECT_EQ(Put("", "a", "123456789"), "");
  InternalRaftRequest request;
  auto* const remove = request.mutable_txn()->add_success()->mutable_request_delete_range();
  remove->set_key("a");
  remove->set_range_end(std::string(1, '\0'));
  auto* const put = request.mutable_txn()->add_success()->mutable_request_put();
  put->set_key("a");
  put->set_value("1234567890");
  // The whole range is gone first, so the use would be 11 bytes, one more than before.
  EXPECT_EQ(ErrorOf(machine_.Apply(request).status), Error::kLimitReached);
  put->set_value("123456789");
  EXPECT_TRUE(machine_.Apply(request).status.ok());
  EXPECT_EQ(UseNow(), "1 10");
}

TEST_F(LimitTableTest, LocksAndTheServerAreNotRefused) {
  ASSERT_TRUE(Set(LimitOf("few", "", "", 1, 0)).ok());
  EXPECT_EQ(Put("", "a"), "");
  InternalRaftRequest request = PutOf("ann", "lock", "");
  request.set_unlimited(true);
  EXPECT_TRUE(machine_.Apply(request).status.ok());
  request = PutOf("", "own", "");
  request.set_by_server(true);
  EXPECT_TRUE(machine_.Apply(request).status.ok());
  EXPECT_EQ(UseNow(), "3 8") << "but they count";
  EXPECT_EQ(Put("ann", "b"), "datum: limit \"few\": more than 1 key");
}

TEST_F(LimitTableTest, SurvivesCrashesAndSnapshots) {
  ASSERT_TRUE(Set(LimitOf("few", "ann", "k", 2, 0)).ok());
  EXPECT_EQ(Put("ann", "k1"), "");
  machine_->Flush();
  EXPECT_EQ(Put("ann", "k2"), "");
  const uint64_t hash = machine_->state_hash();
  machine_.Crash();
  EXPECT_EQ(UseNow(), "1 2");
  EXPECT_EQ(Put("ann", "k2"), "");
  EXPECT_EQ(machine_->state_hash(), hash);
  ASSERT_TRUE(machine_.MoveToCopy().ok());
  EXPECT_EQ(UseNow(), "2 4");
  EXPECT_EQ(Put("ann", "k3"), "datum: limit \"few\": more than 2 keys");
  EXPECT_EQ(Put("bob", "k3"), "");
}

TEST_F(LimitTableTest, AnOutdatedCountIsCorrectedOrRefused) {
  EXPECT_EQ(Put("", "a", "old"), "");
  EXPECT_EQ(Put("", "b"), "");
  const InternalRaftRequest counted = Counted(LimitOf("few", "", "", 100, 0));
  EXPECT_EQ(Put("", "a", "longer"), "");
  EXPECT_EQ(Put("", "c"), "");
  EXPECT_EQ(machine_.Delete("b").deleted(), 1);
  ASSERT_TRUE(machine_.Apply(counted).status.ok());
  EXPECT_EQ(UseNow(), "2 8");
  ASSERT_TRUE(machine_.Compact(machine_->revision()).ok());
  EXPECT_EQ(ErrorOf(machine_.Apply(counted).status), Error::kCountOutdated);
  EXPECT_EQ(UseNow(), "2 8");
}

TEST_F(LimitTableTest, OnlyAdministratorsChangeLimits) {
  for (const std::string name : {"root", "ann"}) {
    InternalRaftRequest request;
    request.mutable_auth_user_add()->set_name(name);
    ASSERT_TRUE(machine_.Apply(request).status.ok());
  }
  InternalRaftRequest request;
  request.mutable_auth_user_grant_role()->set_user("root");
  request.mutable_auth_user_grant_role()->set_role("root");
  ASSERT_TRUE(machine_.Apply(request).status.ok());
  request.Clear();
  request.mutable_auth_enable();
  ASSERT_TRUE(machine_.Apply(request).status.ok());
  request = Counted(LimitOf("few", "", "", 1, 0));
  request.mutable_header()->set_username("ann");
  EXPECT_EQ(ErrorOf(machine_.Apply(request).status), Error::kPermissionDenied);
  request.mutable_header()->set_username("root");
  EXPECT_TRUE(machine_.Apply(request).status.ok());
  request.Clear();
  request.mutable_limit_remove()->set_name("few");
  request.mutable_header()->set_username("ann");
  EXPECT_EQ(ErrorOf(machine_.Apply(request).status), Error::kPermissionDenied);
  request.mutable_header()->set_username("root");
  EXPECT_TRUE(machine_.Apply(request).status.ok());
  EXPECT_EQ(ErrorOf(machine_.Apply(request).status), Error::kLimitNotFound);
  EXPECT_EQ(UseNow(), "none");
}

TEST_F(LimitTableTest, HasAMaximumOfItsOwn) {
  for (size_t i = 0; i < LimitTable::kLimitsMax; ++i) {
    ASSERT_TRUE(Set(LimitOf(absl::StrCat("limit ", i), "", "", 1, 0)).ok());
  }
  EXPECT_EQ(ErrorOf(Set(LimitOf("more", "", "", 1, 0))), Error::kTooManyLimits);
  EXPECT_TRUE(Set(LimitOf("limit 7", "", "", 2, 0)).ok()) << "it replaces one";
}

TEST_F(LimitTableTest, EqualsAFullCountAfterRandomWrites) {
  base::Random random(7);
  const std::vector<Limit> limits = {
      LimitOf("all", "", "", 10, 0), LimitOf("ann", "ann", "", 0, 40),
      LimitOf("prefix", "", "b", 3, 0), LimitOf("prefix of bob", "bob", "b", 0, 20)};
  const auto key = [&] {
    return std::string(1 + random.Below(2), static_cast<char>('a' + random.Below(4)));
  };
  int refused = 0;
  for (int i = 0; i < 5'000; ++i) {
    // Every limit is set again and again, with counts that are already outdated.
    const InternalRaftRequest counted = Counted(limits[random.Below(limits.size())]);
    for (uint64_t writes = random.Below(4); writes > 0; --writes) {
      InternalRaftRequest request;
      request.mutable_header()->set_username(random.Chance(0.5) ? "ann" : "bob");
      auto* const txn = request.mutable_txn();
      txn->add_success()->mutable_request_put()->set_key(key() + "x");
      txn->mutable_success(0)->mutable_request_put()->set_value(std::string(random.Below(9), 'v'));
      if (random.Chance(0.4)) {
        txn->add_success()->mutable_request_delete_range()->set_key(key());
        txn->mutable_success(1)->mutable_request_delete_range()->set_range_end(key());
      }
      if (random.Chance(0.4)) txn->add_success()->mutable_request_put()->set_key(key() + "y");
      if (!machine_.Apply(request).status.ok()) ++refused;
    }
    if (random.Chance(0.02)) machine_.Delete("b", "c");
    if (random.Chance(0.5)) {
      ASSERT_TRUE(machine_.Apply(counted).status.ok());
    }
    for (const LimitState& state : machine_->limits().all()) {
      const auto recount = machine_->CountFor(state.limit());
      ASSERT_TRUE(recount.ok());
      ASSERT_EQ(state.keys(), recount->keys()) << state.limit().name();
      ASSERT_EQ(state.bytes(), recount->bytes()) << state.limit().name();
    }
  }
  EXPECT_GT(refused, 100);
}

}  // namespace
}  // namespace store
