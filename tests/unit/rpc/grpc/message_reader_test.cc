// SPDX-License-Identifier: Apache-2.0

#include "rpc/grpc/message_reader.h"

#include <zlib.h>

#include <vector>

#include "gtest/gtest.h"
#include "tests/unit/rpc/raw_client.h"

namespace rpc {
namespace {

constexpr size_t kBytesMax = 1000;

std::string Gzip(const std::string& text) {
  z_stream stream = {};
  EXPECT_EQ(deflateInit2(&stream, 9, Z_DEFLATED, MAX_WBITS + 16, 8, Z_DEFAULT_STRATEGY), Z_OK);
  std::string compressed(deflateBound(&stream, text.size()), '\0');
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(text.data()));
  stream.avail_in = static_cast<uInt>(text.size());
  stream.next_out = reinterpret_cast<Bytef*>(compressed.data());
  stream.avail_out = static_cast<uInt>(compressed.size());
  EXPECT_EQ(deflate(&stream, Z_FINISH), Z_STREAM_END);
  compressed.resize(stream.total_out);
  deflateEnd(&stream);
  return compressed;
}

class MessageReaderTest : public testing::Test {
 protected:
  absl::Status Add(std::string_view piece) {
    return reader_.Add(piece, [this](std::string message) { taken_.push_back(message); });
  }
  // Returns the error of a message whose prefix has this flag.
  absl::Status ErrorOf(const std::string& bytes, char flag) {
    MessageReader reader(kBytesMax);
    EXPECT_TRUE(reader.SetEncoding("gzip").ok());
    return reader.Add(Message(bytes, flag), [](const std::string&) { ADD_FAILURE(); });
  }

  MessageReader reader_{kBytesMax};
  std::vector<std::string> taken_;
};

TEST_F(MessageReaderTest, LimitsWhatTheMessagesOfOnePieceGrowTo) {
  ASSERT_TRUE(reader_.SetEncoding("gzip").ok());
  const std::string message = Message(Gzip(std::string(kBytesMax, 'x')), 1);
  EXPECT_TRUE(Add(message).ok());
  EXPECT_TRUE(absl::IsResourceExhausted(Add(message + message)));
  EXPECT_EQ(taken_.size(), 2u);
}

TEST_F(MessageReaderTest, JoinsPiecesThatAreCutAnywhere) {
  const std::string all = Message("one") + Message("") + Message(std::string(kBytesMax, 'x'));
  for (size_t size = 1; size <= all.size(); size += size < 20 ? 1 : 97) {
    taken_.clear();
    for (size_t at = 0; at < all.size(); at += size) {
      ASSERT_TRUE(Add(std::string_view(all).substr(at, size)).ok());
    }
    EXPECT_EQ(taken_, (std::vector<std::string>{"one", "", std::string(kBytesMax, 'x')}));
    EXPECT_TRUE(reader_.End().ok());
    EXPECT_EQ(reader_.expected_bytes(), 0u);
  }
}

TEST_F(MessageReaderTest, RefusesALargeMessageAtItsPrefix) {
  const std::string four_gigabytes("\0\xff\xff\xff\xff", 5);
  EXPECT_EQ(
      Add(four_gigabytes),
      absl::ResourceExhaustedError("grpc: received message larger than max (4294967295 vs. 1000)"));
}

TEST_F(MessageReaderTest, ReportsAnIncompleteMessage) {
  ASSERT_TRUE(Add(Message("datum").substr(0, 3)).ok());
  EXPECT_EQ(reader_.End(), absl::InternalError("unexpected EOF")) << "the prefix is incomplete";
  ASSERT_TRUE(Add(Message("datum").substr(3, 4)).ok());
  EXPECT_EQ(reader_.expected_bytes(), 5u);
  EXPECT_EQ(reader_.End(), absl::InternalError("unexpected EOF"));
}

TEST_F(MessageReaderTest, RefusesUnknownFlagsAndEncodings) {
  EXPECT_EQ(Add(Message("x", 1)),
            absl::InternalError("grpc: compressed flag set with identity or empty encoding"));
  EXPECT_EQ(ErrorOf("x", 2), absl::InternalError("grpc: received unexpected payload format 2"));
  EXPECT_TRUE(reader_.SetEncoding("identity").ok());
  EXPECT_EQ(
      reader_.SetEncoding("zstd"),
      absl::UnimplementedError("grpc: Decompressor is not installed for grpc-encoding \"zstd\""));
}

TEST_F(MessageReaderTest, DecompressesUpToTheLimit) {
  ASSERT_TRUE(reader_.SetEncoding("gzip").ok());
  const std::string text(kBytesMax, 'x');
  ASSERT_TRUE(Add(Message(Gzip(text), 1) + Message("plain")).ok());
  EXPECT_EQ(taken_, (std::vector<std::string>{text, "plain"}));
  EXPECT_EQ(ErrorOf(Gzip(text + "x"), 1),
            absl::ResourceExhaustedError(
                "grpc: received message after decompression larger than max 1000"));
  EXPECT_EQ(ErrorOf(Gzip(std::string(500'000, 'x')), 1).code(),
            absl::StatusCode::kResourceExhausted);
}

TEST_F(MessageReaderTest, RefusesDamagedCompression) {
  const std::string compressed = Gzip("datum");
  EXPECT_EQ(ErrorOf("", 1).code(), absl::StatusCode::kInternal);
  EXPECT_EQ(ErrorOf("not gzip", 1).code(), absl::StatusCode::kInternal);
  EXPECT_EQ(ErrorOf(compressed.substr(0, compressed.size() - 1), 1).code(),
            absl::StatusCode::kInternal);
}

}  // namespace
}  // namespace rpc
