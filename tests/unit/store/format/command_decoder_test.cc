// SPDX-License-Identifier: Apache-2.0

#include "store/format/command_decoder.h"

#include <vector>

#include "base/random.h"
#include "google/protobuf/text_format.h"
#include "gtest/gtest.h"

namespace store {
namespace {

std::string Encoded(const std::string& text) {
  etcdserverpb::InternalRaftRequest request;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &request));
  return request.SerializeAsString();
}

// Members decode different commands before the same one, for example after a restart.
TEST(CommandDecoderTest, TheResultIsProtobufsWhateverCameBefore) {
  const google::protobuf::LogSilencer invalid_names_are_not_logged;
  const std::vector<std::string> fields = {
      Encoded("put {key: 'a' lease: 7 prev_kv: true}"),
      Encoded("put {key: 'b' value: '" + std::string(130, 'v') + "'}"),
      Encoded("put {}"),
      Encoded("txn {compare {key: 'a'} success {request_put {key: 'a' value: 'v'}}}"),
      Encoded("txn {failure {request_txn {}}}"),
      Encoded("header {username: 'root'}"),
      Encoded("time_ms: 5"),
      Encoded("delete_range {key: 'a'}"),
  };
  base::Random random(1);
  CommandDecoder decoder;
  for (int i = 0; i < 200'000; ++i) {
    std::string command;
    for (uint64_t n = 1 + random.Below(3); n > 0; --n)
      command += fields[random.Below(fields.size())];
    if (random.Chance(0.2)) command[random.Below(command.size())] = random.Below(256);
    if (random.Chance(0.1)) command.resize(random.Below(command.size()));
    etcdserverpb::InternalRaftRequest expected;
    const auto* const decoded = decoder.Decode(command);
    ASSERT_EQ(decoded != nullptr, expected.ParseFromString(command)) << i;
    if (decoded == nullptr) continue;
    ASSERT_EQ(decoded->SerializeAsString(), expected.SerializeAsString()) << i;
  }
}

TEST(CommandDecoderTest, OnlyAValueThatIsMostOfItsCommandIsFound) {
  const std::string value(2000, 'v');
  const std::string put = "success {request_put {key: 'a' value: '" + value + "'}}";
  const std::string command =
      Encoded("txn {compare {target: MOD key: 'a'} " + put + "} time_ms: 5");
  EXPECT_EQ(FindMainValue(command, value).value().data(), command.data() + command.find(value));
  EXPECT_EQ(FindMainValue(command, std::string(2000, 'w')), std::nullopt);
  EXPECT_EQ(FindMainValue(Encoded("txn {" + put + put + "}"), value), std::nullopt);
}

TEST(CommandDecoderTest, OnlyAPutHasAKeyToPrefetch) {
  EXPECT_EQ(FirstKeyOf(Encoded("put {key: 'a' value: 'b'} time_ms: 5")), "a");
  EXPECT_EQ(FirstKeyOf(Encoded("txn {compare {result: LESS target: MOD key: 'a'}}")), "a");
  EXPECT_EQ(FirstKeyOf(Encoded("delete_range {key: 'a'}")), std::nullopt);
}

}  // namespace
}  // namespace store
