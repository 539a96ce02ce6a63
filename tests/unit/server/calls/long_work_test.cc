// SPDX-License-Identifier: Apache-2.0

#include "server/calls/long_work.h"

#include <future>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "rpc/client_memory.h"
#include "server/http/respond.h"
#include "tests/unit/server/http/fake_exchange.h"
#include "tests/unit/server/lone_member.h"

namespace server {
namespace {

TEST(LongWorkTest, TheJobsOfOneConnectionRunInOrderAndDoNotDelayAnother) {
  LongWork work;
  std::promise<void> other_ran;
  std::vector<int> order;
  work.Post("busy", [&other_ran] { other_ran.get_future().wait(); });
  for (int i = 0; i < 3; ++i) work.Post("busy", [&order, i] { order.push_back(i); });
  work.Post("other", [&other_ran] { other_ran.set_value(); });
  work.Stop();
  work.Post("busy", [&order] { order.push_back(3); });
  EXPECT_EQ(order, (std::vector<int>{0, 1, 2, 3}));
}

TEST(LongWorkTest, OnlyLargeRequestsLeaveTheCallingThread) {
  rpc::Registry registry;
  std::vector<bool> stayed;
  registry.AddUnary("/t.T/Any", [&stayed, caller = std::this_thread::get_id()](
                                    const rpc::Call&, const std::string&, const rpc::UnaryDone&) {
    stayed.push_back(std::this_thread::get_id() == caller);
  });
  LongWork work;
  const LoneStream call;
  const auto handler =
      std::get<rpc::UnaryHandler>(work.TakeLargeRequests(*registry.Find("/t.T/Any")));
  handler(call, std::string(LongWork::kQuickRequestBytes, 'x'), nullptr);
  handler(call, std::string(LongWork::kQuickRequestBytes + 1, 'x'), nullptr);
  work.Stop();
  EXPECT_EQ(stayed, (std::vector<bool>{true, false}));
}

TEST(LongWorkTest, APageLeavesTheCallingThread) {
  LongWork work;
  std::optional<std::thread::id> writer;
  const rpc::HttpHandler page = work.TakePage([&writer](const auto& exchange) {
    writer = std::this_thread::get_id();
    RespondText(exchange.get(), 200, "page");
    return IgnoreBody();
  });
  const auto exchange = std::make_shared<FakeExchange>(rpc::HttpRequest{});
  page(exchange);
  work.Stop();
  EXPECT_EQ(exchange->body(), "page");
  EXPECT_NE(writer, std::this_thread::get_id());
}

TEST(LongWorkTest, APageDoesNotWaitWithoutMemory) {
  LongWork work;
  const auto exchange = std::make_shared<FakeExchange>(rpc::HttpRequest{});
  exchange->memory_account = std::make_shared<rpc::ClientMemory>(1024)->OpenAccount(0);
  work.TakePage(nullptr)(exchange);
  EXPECT_EQ(exchange->status, 503);
}

}  // namespace
}  // namespace server
