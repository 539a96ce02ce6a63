// SPDX-License-Identifier: Apache-2.0

#include "server/methods/request_keys.h"

#include "gtest/gtest.h"
#include "proto/etcd/rpc.pb.h"
#include "tests/unit/server/auth/guarded_member.h"

namespace server {
namespace {

constexpr KeyFinder kRange = kRangeOf<etcdserverpb::RangeRequest>;

KeyFinder OfTxn() { return *GuardedMember().registry.methods().at("/etcdserverpb.KV/Txn").keys; }

bool RangeTouches(const std::string& key, const std::string& end, const std::string& prefix) {
  etcdserverpb::RangeRequest range;
  range.set_key(key);
  range.set_range_end(end);
  return RequestKeys(kRange, range.SerializeAsString()).Touch(prefix);
}

TEST(RequestKeysTest, ARangeTouchesAPrefixIfTheyOverlap) {
  EXPECT_TRUE(RangeTouches("b/1", "", "b/"));
  EXPECT_FALSE(RangeTouches("b", "", "b/"));
  EXPECT_TRUE(RangeTouches("b/1", "b/2", "b/"));
  EXPECT_TRUE(RangeTouches("a", "c", "b/"));
  EXPECT_TRUE(RangeTouches("a", "b/1", "b/"));
  EXPECT_FALSE(RangeTouches("a", "b/", "b/"));
  EXPECT_FALSE(RangeTouches("b0", "c", "b/"));
  EXPECT_TRUE(RangeTouches("a", std::string(1, '\0'), "b/"));
  EXPECT_FALSE(RangeTouches("c", std::string(1, '\0'), "b/"));
}

TEST(RequestKeysTest, ATxnTouchesThePrefixesOfAllItsParts) {
  etcdserverpb::TxnRequest txn;
  txn.add_compare()->set_key("compared");
  auto* const nested = txn.add_failure()->mutable_request_txn();
  nested->add_success()->mutable_request_put()->set_key("put");
  nested->add_failure()->mutable_request_range()->set_key("read");
  txn.add_success()->mutable_request_delete_range()->set_key("deleted");
  const RequestKeys keys(OfTxn(), txn.SerializeAsString());
  for (const char* prefix : {"compared", "put", "read", "deleted"}) {
    EXPECT_TRUE(keys.Touch(prefix)) << prefix;
  }
  EXPECT_FALSE(keys.Touch("other"));
}

TEST(RequestKeysTest, ARangeIsNotHiddenByThoseThatBeginInsideIt) {
  etcdserverpb::TxnRequest txn;
  const std::vector<std::pair<std::string, std::string>> ranges = {
      {"d", "e"}, {"b", "m"}, {"c", ""}, {"f", "a"}, {"p", ""}, {"x", ""}, {"w", {'\0'}}};
  for (const auto& [key, end] : ranges) {
    txn.add_compare()->set_key(key);
    txn.mutable_compare()->rbegin()->set_range_end(end);
  }
  const RequestKeys keys(OfTxn(), txn.SerializeAsString());
  for (const char* prefix : {"b", "cc", "e", "l", "p", "z"})
    EXPECT_TRUE(keys.Touch(prefix)) << prefix;
  for (const char* prefix : {"a", "m", "pp", "v"}) EXPECT_FALSE(keys.Touch(prefix)) << prefix;
}

TEST(RequestKeysTest, OtherRequestsHaveNoKeys) {
  EXPECT_FALSE(RequestKeys(kNoKeys, "").Touch("a"));
  EXPECT_FALSE(RequestKeys(kRange, "not a message").Touch("n"));
}

}  // namespace
}  // namespace server
