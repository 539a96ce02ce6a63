// SPDX-License-Identifier: Apache-2.0

#include "store/engine/write_gate.h"

#include <atomic>
#include <thread>

#include "gtest/gtest.h"

namespace store {
namespace {

void Write(
    WriteGate* gate, Family family, std::string_view key, absl::FunctionRef<void()> write = [] {}) {
  const WriteOperation operation{family, false, key, {}};
  gate->Pass({&operation, 1}, write);
}

bool NeedsFlush(WriteGate* gate, const char* first, const char* last) {
  const bool needs = gate->Close({Family::kKept, first, last});
  gate->Open();
  return needs;
}

TEST(WriteGateTest, ARangeNeedsAFlushUntilOneHasEndedThatBeganAfterItsWrites) {
  WriteGate gate;
  Write(&gate, Family::kKept, "c");
  Write(&gate, Family::kDatum, "a");
  EXPECT_FALSE(NeedsFlush(&gate, "a", "b"));
  EXPECT_TRUE(NeedsFlush(&gate, "a", "c"));
  gate.Flush([&] {
    EXPECT_TRUE(NeedsFlush(&gate, "a", "c"));
    Write(&gate, Family::kKept, "d");
  });
  EXPECT_FALSE(NeedsFlush(&gate, "a", "c"));
  EXPECT_TRUE(NeedsFlush(&gate, "a", "d"));
}

TEST(WriteGateTest, OnlyWritesIntoTheClosedRangeWait) {
  WriteGate gate;
  gate.Close({Family::kKept, "b", "c"});
  std::atomic<bool> open = false;
  std::thread inside([&] { Write(&gate, Family::kKept, "c", [&] { EXPECT_TRUE(open); }); });
  for (int i = 0; i < 1000; ++i) {
    Write(&gate, Family::kKept, "d");
    Write(&gate, Family::kDatum, "b");
    std::this_thread::yield();
  }
  open = true;
  gate.Open();
  inside.join();
}

}  // namespace
}  // namespace store
