// SPDX-License-Identifier: Apache-2.0

#include "rpc/grpc/grpc_text.h"

#include "gtest/gtest.h"

namespace rpc {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::nanoseconds;

TEST(GrpcTextTest, ReadsTimeoutsOfAllUnits) {
  EXPECT_EQ(ParseGrpcTimeout("1H"), hours(1));
  EXPECT_EQ(ParseGrpcTimeout("2M"), std::chrono::minutes(2));
  EXPECT_EQ(ParseGrpcTimeout("3S"), std::chrono::seconds(3));
  EXPECT_EQ(ParseGrpcTimeout("1990m"), milliseconds(1990));
  EXPECT_EQ(ParseGrpcTimeout("1989479u"), std::chrono::microseconds(1989479));
  EXPECT_EQ(ParseGrpcTimeout("0n"), nanoseconds(0));
  EXPECT_EQ(ParseGrpcTimeout("99999999H"), hours(24 * 365)) << "a longer one would overflow";
}

TEST(GrpcTextTest, RefusesMalformedTimeouts) {
  for (const char* text : {"", "S", "5", "-1S", "+1S", "1x", "1 S", "123456789S"}) {
    EXPECT_EQ(ParseGrpcTimeout(text), std::nullopt) << text;
  }
}

TEST(GrpcTextTest, WritesTimeoutsThatServersAccept) {
  EXPECT_EQ(FormatGrpcTimeout(nanoseconds(-5)), "1m");
  EXPECT_EQ(FormatGrpcTimeout(nanoseconds(1'500'001)), "2m");
  EXPECT_EQ(FormatGrpcTimeout(hours(100)), "360000S");
}

TEST(GrpcTextTest, EncodesMessages) {
  EXPECT_EQ(EncodeGrpcMessage("etcdserver: no leader"), "etcdserver: no leader");
  EXPECT_EQ(EncodeGrpcMessage("100%\n"), "100%25%0A");
  EXPECT_EQ(EncodeGrpcMessage("\xc3\xa9"), "%C3%A9");
  EXPECT_EQ(EncodeGrpcMessage("a\xff"), "a%EF%BF%BD") << "the byte is not UTF-8";
  EXPECT_EQ(EncodeGrpcMessage("\xed\xa0\x80"), "%EF%BF%BD%EF%BF%BD%EF%BF%BD")
      << "UTF-8 has no surrogates";
}

TEST(GrpcTextTest, CutsLongMessagesBetweenCharacters) {
  std::string message;
  for (int i = 0; i < 5000; ++i) message += "\xc3\xa9";
  const std::string encoded = EncodeGrpcMessage(message);
  EXPECT_EQ(encoded.size(), 4096 / 6 * 6) << "each character is encoded as 6 bytes";
  EXPECT_EQ(EncodeGrpcMessage(std::string(5000, 'x')), std::string(4096, 'x'));
}

TEST(GrpcTextTest, DecodesMessagesAndKeepsWhatIsMalformed) {
  const std::string message = "100% \xc3\xa9\n";
  EXPECT_EQ(DecodeGrpcMessage(EncodeGrpcMessage(message)), message);
  for (const char* text : {"%", "%4", "%zz", "%+1", "% 1"}) {
    EXPECT_EQ(DecodeGrpcMessage(text), text);
  }
}

TEST(GrpcTextTest, DecodesBinaryHeaders) {
  EXPECT_EQ(DecodeBinaryHeader("YWI="), "ab");
  EXPECT_EQ(DecodeBinaryHeader("YWI"), "ab") << "without padding";
  EXPECT_EQ(DecodeBinaryHeader("YQ,Yg=="), "a,b");
  EXPECT_EQ(DecodeBinaryHeader(""), "");
  for (const char* text : {"*", "Y W", "YWI=x", "Y"}) {
    EXPECT_EQ(DecodeBinaryHeader(text), std::nullopt) << text;
  }
}

TEST(GrpcTextTest, TranslatesStatuses) {
  using absl::StatusCode;
  EXPECT_EQ(StatusOfGrpc("9", "no%21"), absl::FailedPreconditionError("no!"));
  EXPECT_TRUE(StatusOfGrpc("0", "").ok());
  for (const char* code : {"99", "-1", "", "x"}) {
    EXPECT_EQ(StatusOfGrpc(code, "").code(), StatusCode::kUnknown) << code;
  }
  EXPECT_EQ(StatusOfHttp("200").code(), StatusCode::kUnknown);
  EXPECT_EQ(StatusOfHttp("404").code(), StatusCode::kUnimplemented);
  EXPECT_EQ(StatusOfHttp("503").code(), StatusCode::kUnavailable);
  EXPECT_EQ(StatusOfHttp("418").code(), StatusCode::kUnknown);
  EXPECT_EQ(StatusOfReset(7).code(), StatusCode::kUnavailable);
  EXPECT_EQ(StatusOfReset(8).code(), StatusCode::kCancelled);
  EXPECT_EQ(StatusOfReset(11).code(), StatusCode::kResourceExhausted);
  EXPECT_EQ(StatusOfReset(2).code(), StatusCode::kInternal);
  EXPECT_EQ(StatusOfReset(0xffffffff).code(), StatusCode::kUnavailable);
}

}  // namespace
}  // namespace rpc
