// SPDX-License-Identifier: Apache-2.0
//
// Limits as clients set and reach them.

#include "server/limits/request_limits.h"

#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "proto/console.pb.h"
#include "server/limits/limit_service.h"
#include "tests/unit/server/auth/guarded_member.h"

namespace server {
namespace {

using datum::limits::Limit;

constexpr char kPut[] = "/etcdserverpb.KV/Put";
constexpr char kWatchers[] = "/datum.console.Console/Watchers";

class RequestLimitsTest : public testing::Test {
 protected:
  RequestLimitsTest() {
    member_.kv.Register(&registry_);
    member_.range_streams.Register(&registry_);
    member_.leases.Register(&registry_);
    member_.browse.Register(&registry_);
    registry_.AddUnary(kWatchersMethod,
                       std::get<rpc::UnaryHandler>(*member_.registry.Find(kWatchers)));
    service_.Register(&registry_);
    limits_.Guard(&registry_);
    GuardMethods(&member_.gate, &member_.authenticator, &member_.state, &registry_);
  }

  template <typename Response, typename Request>
  absl::Status Ask(const std::string& token, const std::string& path, const Request& request) {
    Asked<Response> asked(registry_, path, request, GuardedMember::MetadataOf(token));
    EXPECT_TRUE(asked.ended) << path;
    return asked.result;
  }
  absl::Status Set(const Limit& limit, const std::string& token = "") {
    datum::limits::LimitSetRequest request;
    *request.mutable_limit() = limit;
    return Ask<datum::limits::LimitSetResponse>(token, "/datum.limits.Limits/Set", request);
  }
  static Limit OfRequests(const std::string& name, int64_t requests, const std::string& user = "",
                          const std::string& prefix = "") {
    Limit limit;
    limit.set_name(name);
    limit.set_user(user);
    limit.set_prefix(prefix);
    limit.set_requests_per_second(requests);
    return limit;
  }
  absl::Status Put(const std::string& token, const std::string& key) {
    etcdserverpb::PutRequest request;
    request.set_key(key);
    return Ask<etcdserverpb::PutResponse>(token, kPut, request);
  }
  // How many puts in a row succeed.
  int Puts(const std::string& token, const std::string& key = "a") {
    int puts = 0;
    while (puts < 100 && Put(token, key).ok()) ++puts;
    return puts;
  }
  std::string AddUser(const std::string& root, const std::string& name) {
    EXPECT_TRUE(member_.AddUser(root, name, "pw").ok());
    EXPECT_TRUE(member_.GrantRole(root, name, "all").ok());
    return member_.LogIn(name, "pw").value();
  }

  GuardedMember member_;
  RequestLimits limits_{&member_.state, &member_.authenticator, &member_.clock};
  LimitService service_{&member_.gate, &member_.state, GuardedMember::RunNow};
  MethodRegistry registry_;
};

TEST_F(RequestLimitsTest, FoldersAndWatchersCountByTheirKeys) {
  const auto folder = [&](const std::string& prefix) {
    datum::console::FolderRequest request;
    request.set_prefix(prefix);
    return Ask<datum::console::FolderResponse>("", "/datum.console.Console/Folder", request);
  };
  const auto watchers = [&](const std::string& key) {
    datum::console::WatchersRequest request;
    request.set_key(key);
    return Ask<datum::console::WatchersResponse>("", kWatchers, request);
  };
  ASSERT_TRUE(Set(OfRequests("slow", 1, "", "a/")).ok());
  EXPECT_TRUE(folder("a/b/").ok());
  EXPECT_TRUE(absl::IsResourceExhausted(folder("")));
  EXPECT_TRUE(absl::IsResourceExhausted(watchers("a/b")));
  EXPECT_TRUE(folder("b/").ok());
  EXPECT_TRUE(watchers("a").ok());
}

TEST_F(RequestLimitsTest, ASecondHasAsManyRequestsAsTheLimitAllows) {
  ASSERT_TRUE(Set(OfRequests("slow", 10)).ok());
  EXPECT_EQ(Puts(""), 10);
  EXPECT_EQ(Put("", "a"),
            absl::ResourceExhaustedError("datum: limit \"slow\": more than 10 requests a second"));
  member_.clock.now += std::chrono::milliseconds(300);
  EXPECT_EQ(Puts(""), 3);
  member_.clock.now += std::chrono::hours(1);
  EXPECT_EQ(Puts(""), 10) << "no more than those of a second are saved";
  EXPECT_EQ(limits_.refusals().at("slow"), 4u);
  datum::limits::LimitRemoveRequest request;
  request.set_name("slow");
  ASSERT_TRUE(
      Ask<datum::limits::LimitRemoveResponse>("", "/datum.limits.Limits/Remove", request).ok());
  EXPECT_EQ(Puts(""), 100);
}

TEST_F(RequestLimitsTest, EachUserHasHisOwnRequests) {
  const std::string root = member_.Enable();
  ASSERT_TRUE(member_.AddRole(root, "all").ok());
  ASSERT_TRUE(member_.Grant(root, "all", authpb::Permission::READWRITE, "a", "z").ok());
  const std::string ann = AddUser(root, "ann");
  const std::string bob = AddUser(root, "bob");
  EXPECT_TRUE(absl::IsPermissionDenied(Set(OfRequests("all", 20), ann)));
  ASSERT_TRUE(Set(OfRequests("all", 20), root).ok());
  ASSERT_TRUE(Set(OfRequests("ann", 5, "ann"), root).ok());
  EXPECT_EQ(Puts(ann), 5);
  EXPECT_EQ(Puts(bob), 20);
  // Renewals of leases are never limited.
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_ttl(60);
  EXPECT_TRUE(
      Ask<etcdserverpb::LeaseGrantResponse>(ann, "/etcdserverpb.Lease/LeaseGrant", grant).ok());
}

TEST_F(RequestLimitsTest, ARefusedRequestDoesNotCountForOtherLimits) {
  ASSERT_TRUE(Set(OfRequests("a", 10)).ok());
  ASSERT_TRUE(Set(OfRequests("b", 2, "", "b/")).ok());
  EXPECT_EQ(Puts("", "b/1"), 2);
  EXPECT_FALSE(Put("", "b/1").ok());
  EXPECT_EQ(Puts("", "c"), 8);
}

TEST_F(RequestLimitsTest, AStreamCountsOnce) {
  ASSERT_TRUE(Set(OfRequests("one", 1)).ok());
  const auto& open = std::get<rpc::StreamOpener>(*registry_.Find("/etcdserverpb.KV/RangeStream"));
  etcdserverpb::RangeRequest request;
  request.set_key("a");
  for (const bool allowed : {true, false}) {
    const auto stream = std::make_shared<LoneStream>();
    const auto handler = open(stream);
    handler->OnMessage(request.SerializeAsString());
    handler->OnHalfClose();
    ASSERT_TRUE(stream->finished.has_value());
    EXPECT_EQ(stream->finished->message(),
              allowed ? "" : "datum: limit \"one\": more than 1 request a second");
    handler->OnDone();
  }
}

TEST_F(RequestLimitsTest, TheServiceRefusesLimitsWithoutANameOrAMaximum) {
  const absl::Status refused = ErrorStatus(WireError::kBadLimit);
  EXPECT_EQ(Set(OfRequests("", 1)), refused);
  EXPECT_EQ(Set(OfRequests("a", 0)), refused);
  EXPECT_EQ(Set(OfRequests("a", -1)), refused);
  EXPECT_EQ(Set(OfRequests(std::string(101, 'a'), 1)), refused);
  Limit limit = OfRequests("a", 1);
  limit.set_keys_max(-1);
  EXPECT_EQ(Set(limit), refused);
}

TEST_F(RequestLimitsTest, TheListHasTheUseOfEachLimit) {
  ASSERT_TRUE(Put("", "a/1").ok());
  Limit limit = OfRequests("a", 0, "", "a/");
  limit.set_keys_max(5);
  ASSERT_TRUE(Set(limit).ok());
  ASSERT_TRUE(Put("", "a/2").ok());
  Asked<datum::limits::LimitListResponse> list(registry_, "/datum.limits.Limits/List",
                                               datum::limits::LimitListRequest());
  ASSERT_TRUE(list.result.ok()) << list.result;
  ASSERT_EQ(list.response.limits_size(), 1);
  EXPECT_EQ(list.response.limits(0).limit().prefix(), "a/");
  EXPECT_EQ(list.response.limits(0).keys(), 2);
  EXPECT_EQ(list.response.limits(0).bytes(), 6);
}

}  // namespace
}  // namespace server
