// SPDX-License-Identifier: Apache-2.0

#include "rpc/grpc/message_queue.h"

#include <memory>

#include "gtest/gtest.h"
#include "rpc/grpc/message_reader.h"
#include "tests/unit/rpc/raw_client.h"

namespace rpc {
namespace {

TEST(MessageQueueTest, GivesTheBytesOfAllPiecesInAnySteps) {
  const std::string expected = Message("onetwo") + Message("") + Message("three");
  for (size_t step = 1; step <= expected.size(); ++step) {
    MessageQueue queue;
    queue.Add(Answer({"one", "", "two", ""}, nullptr));
    queue.Add(Answer());
    queue.Add("three");
    EXPECT_EQ(queue.bytes(), expected.size());
    EXPECT_EQ(queue.front_bytes(), 11u);
    std::string out;
    size_t completed = 0;
    while (queue.Promise(step) > 0) completed += queue.Take(&out);
    EXPECT_EQ(out, expected);
    EXPECT_EQ(completed, expected.size());
    EXPECT_EQ(queue.front_bytes(), 0u);
  }
}

TEST(MessageQueueTest, ReleasesAMessageWhenItIsTaken) {
  MessageQueue queue;
  auto held = std::make_shared<int>(1);
  queue.Add(Answer({"datum"}, held));
  std::string out;
  queue.Promise(9);
  EXPECT_EQ(queue.Take(&out), 0u);
  EXPECT_EQ(held.use_count(), 2);
  queue.Promise(1);
  EXPECT_EQ(queue.Take(&out), 10u);
  EXPECT_EQ(held.use_count(), 1);
}

// nghttp2 may already have written the header of a frame with the promised bytes. So these bytes
// must still be sent.
TEST(MessageQueueTest, ClearKeepsPromisedBytes) {
  MessageQueue queue;
  queue.Add("first");
  queue.Add("second");
  EXPECT_EQ(queue.Promise(7), 7u);
  queue.Clear();
  EXPECT_EQ(queue.bytes(), 7u);
  std::string out;
  queue.Take(&out);
  EXPECT_EQ(out, Message("first").substr(0, 7));
  EXPECT_EQ(queue.bytes(), 0u);
  EXPECT_EQ(queue.Promise(100), 0u);
}

}  // namespace
}  // namespace rpc
