// SPDX-License-Identifier: Apache-2.0

#include "store/index/datum_cache.h"

#include <unistd.h>

#include <fstream>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/random.h"
#include "gtest/gtest.h"
#include "store/format/datum.h"

namespace store {
namespace {

std::string DatumAt(int64_t revision, std::string_view value) {
  Datum datum;
  datum.create_revision = datum.mod_revision.main = revision;
  datum.timestamp = 1;
  datum.value = value;
  std::string bytes(EncodedDatumBytes(datum), '\0');
  EncodeDatum(bytes.data(), datum);
  return bytes;
}

// Nothing if the cache does not know. An empty string if the key does not exist.
std::optional<std::string> Find(DatumCache* cache, const std::string& key, int64_t revision) {
  std::string datum;
  const auto found = cache->Find(key, revision, [&](std::string_view bytes) { datum = bytes; });
  if (!found) return std::nullopt;
  EXPECT_EQ(*found, !datum.empty());
  return datum;
}

TEST(DatumCacheTest, AnswersFromTheRevisionOfTheChange) {
  DatumCache cache(1 << 20);
  EXPECT_EQ(Find(&cache, "a", 100), std::nullopt);
  cache.Update("a", DatumAt(10, "v"), 10);
  EXPECT_EQ(Find(&cache, "a", 9), std::nullopt);
  EXPECT_EQ(Find(&cache, "a", 10), DatumAt(10, "v"));
  EXPECT_EQ(cache.uses().hits, 1u);
  EXPECT_EQ(cache.uses().misses, 2u);
}

TEST(DatumCacheTest, RemembersMissingKeysThatWereRead) {
  DatumCache cache(1 << 20);
  cache.Offer("b", {}, 20);
  EXPECT_EQ(Find(&cache, "b", 20), "");
  EXPECT_EQ(Find(&cache, "b", 19), std::nullopt) << "the key may have existed at revision 19";
}

TEST(DatumCacheTest, AnOldReaderCannotInsertAnOldDatum) {
  DatumCache cache(1 << 20);
  cache.Update("a", DatumAt(10, "new"), 10);
  cache.Offer("a", DatumAt(5, "old"), 9);
  EXPECT_EQ(Find(&cache, "a", 10), DatumAt(10, "new"));
  cache.Update("a", {}, 11);
  cache.Offer("a", DatumAt(10, "new"), 10);
  EXPECT_EQ(Find(&cache, "a", 11), std::nullopt);
}

TEST(DatumCacheTest, FillsItsBudgetAndKeepsAKeyThatIsRead) {
  constexpr int kKeys = 20'000;
  constexpr int kItemBytes = 320;
  DatumCache cache(1 << 20);
  const std::string value(256, 'v');
  for (int i = 0; i < kKeys; ++i) {
    cache.Update(std::to_string(i), DatumAt(i, value), i);
    ASSERT_TRUE(Find(&cache, "0", i)) << i;
  }
  int found = 0;
  for (int i = 0; i < kKeys; ++i) found += Find(&cache, std::to_string(i), kKeys).has_value();
  EXPECT_GT(found * kItemBytes, 800 << 10);
  EXPECT_LT(found * kItemBytes, 1 << 20);
}

// Some of the values are too large for the cache. They must still remove their old version.
TEST(DatumCacheTest, EqualsAMapForTheKeysThatItHas) {
  DatumCache cache(128 << 10);
  base::Random random(1);
  std::map<std::string, std::string> model;
  for (int64_t revision = 1; revision < 100'000; ++revision) {
    const std::string key = std::to_string(random.Below(1000));
    std::string& datum = model[key];
    ASSERT_EQ(Find(&cache, key, revision).value_or(datum), datum);
    if (random.Chance(0.3)) {
      cache.Offer(key, datum, revision);
      continue;
    }
    datum = random.Chance(0.2) ? "" : DatumAt(revision, std::string(random.Below(600), 'v'));
    cache.Update(key, datum, revision);
  }
  EXPECT_GT(cache.uses().hits, 10'000u);
}

TEST(DatumCacheTest, ItsTableGrowsWithTheKeysAndLosesNone) {
  const auto resident_pages = [] {
    size_t pages = 0;
    std::ifstream("/proc/self/statm") >> pages >> pages;
    return pages;
  };
  const size_t before = resident_pages();
  DatumCache cache(size_t{4} << 30);
  // The whole table has 256 MiB. Sanitizers keep an eighth of that for themselves.
  EXPECT_LT(resident_pages(), before + (64 << 20) / sysconf(_SC_PAGESIZE));
  constexpr int kKeys = 50'000;
  for (int i = 0; i < kKeys; ++i) cache.Update(std::to_string(i), "datum", 1);
  for (int i = 0; i < kKeys; ++i)
    ASSERT_EQ(cache.Find(std::to_string(i), 1, [](std::string_view) {}), true) << i;
}

TEST(DatumCacheTest, TheCallbackMayChangeTheCache) {
  DatumCache cache(1 << 20);
  cache.Update("a", DatumAt(1, "old"), 1);
  const auto found = cache.Find("a", 1, [&](std::string_view bytes) {
    cache.Update("a", DatumAt(2, "new"), 2);
    EXPECT_EQ(bytes, DatumAt(1, "old"));
  });
  EXPECT_EQ(found, true);
}

TEST(DatumCacheTest, WithoutABudgetItHoldsNothing) {
  DatumCache cache(0);
  cache.Update("a", DatumAt(10, "v"), 10);
  cache.Offer("b", {}, 10);
  EXPECT_EQ(Find(&cache, "a", 10), std::nullopt);
  EXPECT_EQ(Find(&cache, "b", 10), std::nullopt);
}

TEST(SharedValueCacheTest, KeepsTheOwnerInPlaceOfACopyAndCountsIt) {
  DatumCache cache(8 << 20);
  const SharedBytes owner = std::make_shared<const std::string>(20'000, 'v');
  const std::string_view value = std::string_view(*owner).substr(100);
  cache.Update("key", value, 0, &owner);
  EXPECT_EQ(cache.Find("key", 0,
                       [&](std::string_view found) { EXPECT_EQ(&found.back(), &value.back()); }),
            true);
  cache.Update("key", {}, 0);
  EXPECT_EQ(owner.use_count(), 1);
  for (int i = 0; i < 5'000; ++i) cache.Update(std::to_string(i), value, 0, &owner);
  EXPECT_LT(owner.use_count() * 20'000, 8 << 20);
}

}  // namespace
}  // namespace store
