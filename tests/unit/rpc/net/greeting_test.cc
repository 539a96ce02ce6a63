// SPDX-License-Identifier: Apache-2.0

#include "rpc/net/greeting.h"

#include "gtest/gtest.h"

namespace rpc {
namespace {

TEST(GreetingTest, TheFirstBytesShowTheProtocol) {
  EXPECT_EQ(ProtocolOf(""), Protocol::kUnknown);
  // POST, PUT and PATCH begin with the same letter as the preface of HTTP/2.
  EXPECT_EQ(ProtocolOf("P"), Protocol::kUnknown);
  EXPECT_EQ(ProtocolOf("PR"), Protocol::kUnknown);
  EXPECT_EQ(ProtocolOf("PRI"), Protocol::kHttp2);
  EXPECT_EQ(ProtocolOf("PRI * HTTP/2.0\r\n"), Protocol::kHttp2);
  EXPECT_EQ(ProtocolOf("PO"), Protocol::kHttp1);
  EXPECT_EQ(ProtocolOf("G"), Protocol::kHttp1);
  EXPECT_EQ(ProtocolOf("\x16\x03\x01"), Protocol::kNone) << "TLS on a port without TLS";
  EXPECT_EQ(ProtocolOf("get / HTTP/1.1"), Protocol::kNone);
}

}  // namespace
}  // namespace rpc
