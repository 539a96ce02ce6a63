// SPDX-License-Identifier: Apache-2.0

#include "server/calls/decoded_memory.h"

#include <memory>
#include <string>
#include <variant>

#include "gtest/gtest.h"
#include "proto/etcd/rpc.pb.h"
#include "rpc/client_memory.h"
#include "tests/unit/server/lone_member.h"

namespace server {
namespace {

using etcdserverpb::TxnRequest;

std::string Repeated(const std::string& text, int times) {
  std::string all;
  for (int i = 0; i < times; ++i) all += text;
  return all;
}

TEST(DecodedMemoryTest, IsNearWhatProtobufNeeds) {
  TxnRequest nested;
  TxnRequest* const inner = nested.add_failure()->mutable_request_txn();
  for (int i = 0; i < 1000; ++i) inner->add_success()->mutable_request_range()->set_key("k");
  const std::string empty_compares = Repeated(std::string("\x0a\0", 2), 1000);
  const std::string unknown_texts = Repeated(std::string("\x7a\0", 2), 1000);
  const std::string unknown_group = '\x7b' + unknown_texts + '\x7c';
  for (const std::string& request :
       {nested.SerializeAsString(), empty_compares, unknown_texts, unknown_group}) {
    TxnRequest decoded;
    ASSERT_TRUE(decoded.ParseFromString(request));
    const size_t bytes = DecodedBytes(request, TxnRequest::descriptor());
    EXPECT_GT(bytes, decoded.SpaceUsedLong() * 3 / 4);
    EXPECT_LT(bytes, decoded.SpaceUsedLong() * 3);
  }
}

TEST(DecodedMemoryTest, ARequestIsClaimedUntilItIsAnsweredOrIsRefused) {
  rpc::Registry registry;
  rpc::UnaryDone waiting;
  registry.AddUnary("/etcdserverpb.KV/Txn",
                    [&waiting](const rpc::Call&, const std::string&, const rpc::UnaryDone& done) {
                      waiting = done;
                    });
  registry.Wrap(ClaimDecodedRequests);
  const auto memory = std::make_shared<rpc::ClientMemory>(200'000);
  LoneStream call;
  call.memory_account = memory->OpenAccount(0);
  absl::Status refusal;
  for (int i = 0; i < 2; ++i) {
    std::get<rpc::UnaryHandler> (*registry.Find("/etcdserverpb.KV/Txn"))(
        call, Repeated(std::string("\x0a\0", 2), 1000),
        [&refusal](const absl::Status& status, const rpc::Answer&) { refusal = status; });
    EXPECT_EQ(refusal.ok(), i == 0);
  }
  EXPECT_GT(memory->bytes(), 90'000u);
  waiting = nullptr;
  EXPECT_EQ(memory->bytes(), 0u);
}

}  // namespace
}  // namespace server
