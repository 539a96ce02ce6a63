// SPDX-License-Identifier: Apache-2.0

#include "store/kv/compare.h"

#include <atomic>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "gtest/gtest.h"
#include "store/engine/memory_engine.h"
#include "store/kv/txn.h"

namespace store {
namespace {

using etcdserverpb::Compare;

class CompareTest : public ::testing::Test, public Reader {
 protected:
  absl::StatusOr<bool> Get(Family family, std::string_view key, OnValue on_value) const override {
    return engine_.Get(family, key, on_value);
  }
  std::unique_ptr<Cursor> NewCursor(Family family, std::string_view upper_bound) const override {
    ++scans_;
    return engine_.NewCursor(family, upper_bound);
  }

  void Put(const std::string& key, const Datum& datum) {
    std::string bytes(EncodedDatumBytes(datum), 0);
    EncodeDatum(bytes.data(), datum);
    const WriteOperation put{Family::kDatum, false, key, bytes};
    engine_.Write({&put, 1});
  }

  MemoryEngine engine_{std::make_shared<MemoryDisk>()};
  const std::atomic<int64_t> dropped_to_ = kNeverCompacted;
  const KeySpace keys_{this, History(this, &dropped_to_)};
  mutable int scans_ = 0;
};

TEST_F(CompareTest, ManyComparesAtOnceGiveTheResultsOfEachAlone) {
  base::Random random(1);
  const auto number = [&] { return static_cast<int64_t>(random.Below(3)); };
  const auto key = [&] { return std::string(1, static_cast<char>('a' + random.Below(20))); };
  for (int round = 0; round < 40; ++round) {
    const std::string value = std::to_string(number());
    Put(key(), {number(), {number(), 0}, number(), number(), value});
    std::vector<Compare> compares(1 + random.Below(200));
    std::vector<const Compare*> all;
    for (Compare& compare : compares) {
      compare.set_key(key());
      compare.set_range_end(random.Chance(0.1) ? std::string(1, 0) : key());
      // The last of each is unknown.
      compare.set_target(static_cast<Compare::CompareTarget>(random.Below(6)));
      compare.set_result(static_cast<Compare::CompareResult>(random.Below(5)));
      if (compare.target() == Compare::VERSION) compare.set_version(number());
      if (compare.target() == Compare::CREATE) compare.set_create_revision(number());
      if (compare.target() == Compare::MOD) compare.set_mod_revision(number());
      if (compare.target() == Compare::LEASE) compare.set_lease(number());
      if (compare.target() == Compare::VALUE) compare.set_value(std::to_string(number()));
      all.push_back(&compare);
    }
    const std::vector<bool> hold = WhichHold(all, keys_).value();
    for (size_t i = 0; i < compares.size(); ++i) {
      ASSERT_EQ(hold[i], Holds(compares[i], keys_).value()) << compares[i].ShortDebugString();
    }
  }
}

TEST_F(CompareTest, ATxnReadsOverlappingRangesOnce) {
  for (int i = 100; i < 200; ++i) Put(std::to_string(i), {.timestamp = 1});
  etcdserverpb::TxnRequest txn;
  for (int i = 100; i < 200; ++i) {
    Compare* const compare = txn.add_success()->mutable_request_txn()->add_compare();
    compare->set_key(std::to_string(i));
    compare->set_range_end("2");
    compare->set_version(1);
  }
  EXPECT_EQ(ChooseBranches(txn, keys_).value(), Branches(101, true));
  EXPECT_EQ(scans_, 1);
}

}  // namespace
}  // namespace store
