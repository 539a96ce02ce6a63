// SPDX-License-Identifier: Apache-2.0

#include "store/format/datum.h"

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/hex.h"
#include "base/random.h"
#include "gtest/gtest.h"

namespace store {
namespace {

Change SampleChange(std::string_view key, std::string_view value) {
  Change change;
  change.previous = {7, 3};
  change.key = key;
  change.datum = {5, {9, 2}, 4, -6, value};
  return change;
}

std::string Encode(const Change& change) {
  std::string bytes(EncodedChangeBytes(change), '\0');
  EncodeChange(bytes.data(), change);
  return bytes;
}

TEST(DatumTest, AChangeSurvivesEncodingAndDecoding) {
  const std::string bytes = Encode(SampleChange("key", std::string("\0value", 6)));
  const auto change = DecodeChange(bytes);
  ASSERT_TRUE(change.ok());
  EXPECT_EQ(change->kind, ChangeKind::kPut);
  EXPECT_EQ(change->previous, (Revision{7, 3}));
  EXPECT_EQ(change->key, "key");
  EXPECT_EQ(change->datum.create_revision, 5);
  EXPECT_EQ(change->datum.mod_revision, (Revision{9, 2}));
  EXPECT_EQ(change->datum.timestamp, 4);
  EXPECT_EQ(change->datum.lease, -6);
  EXPECT_EQ(change->datum.value, std::string_view("\0value", 6));
  EXPECT_FALSE(change->creates());
}

TEST(DatumTest, AnEncodedChangeEndsWithItsDatum) {
  const std::string bytes = Encode(SampleChange("key", "value"));
  const auto change = DecodeChange(bytes);
  ASSERT_TRUE(change.ok());
  const auto datum = DecodeDatum(DatumBytesOf(*change, bytes));
  ASSERT_TRUE(datum.ok());
  EXPECT_EQ(datum->value, "value");
  EXPECT_EQ(datum->mod_revision, (Revision{9, 2}));
}

TEST(DatumTest, AnOriginIsStoredBetweenLinksAndValue) {
  Change change = SampleChange("key", "value");
  const std::string links(2 * kRevisionBytes, 'l');
  const size_t without_origin = Encode(change).size();
  for (const Origin& origin : {Origin{1'800'000'000'123, "ann"}, Origin{1, ""}, Origin{0, "b"}}) {
    for (const std::string& present : {links, std::string()}) {
      change.datum.links = present;
      change.datum.origin = origin;
      const std::string bytes = Encode(change);
      EXPECT_EQ(bytes.size(), without_origin + present.size() + 8 + origin.user.size());
      const auto decoded = DecodeChange(bytes);
      ASSERT_TRUE(decoded.ok()) << decoded.status();
      EXPECT_EQ(decoded->datum.origin.time_ms, origin.time_ms);
      EXPECT_EQ(decoded->datum.origin.user, origin.user);
      EXPECT_EQ(decoded->datum.links, present);
      EXPECT_EQ(decoded->datum.value, "value");
      EXPECT_EQ(DecodeDatum(DatumBytesOf(*decoded, bytes))->origin.user, origin.user);
    }
  }
}

// The bytes of a put in an older data directory.
TEST(DatumTest, RecordsWithoutAnOriginCanBeRead) {
  const std::string bytes = base::BytesOfHex(absl::StrCat(
      "02", "0000000000000009",                        // a put, and the size of earlier changes
      "000000000000000000000000", "00000001", "6b",    // no previous change; the key "k"
      "0000000000000002", "000000000000000200000000",  // created and written at revision 2
      "0000000000000001", "0000000000000000", "76"));  // version 1, no lease, the value "v"
  const auto change = DecodeChange(bytes);
  ASSERT_TRUE(change.ok()) << change.status();
  EXPECT_EQ(change->key, "k");
  EXPECT_EQ(change->datum.value, "v");
  EXPECT_EQ(change->datum.timestamp, 1);
  EXPECT_EQ(change->datum.origin.time_ms, 0);
  EXPECT_EQ(change->datum.origin.user, "");
}

// Walks from the newest version to every tenth older one, as History does.
TEST(DatumTest, LinksLeadToAnyVersionInFewSteps) {
  constexpr int64_t kVersions = 70'000;
  std::vector<std::string> versions(1);
  Datum replaced;
  for (int64_t version = 1; version <= kVersions; ++version) {
    Datum datum;
    datum.mod_revision = {2 * version, 1};
    datum.timestamp = version;
    const std::string links = version == 1 ? "" : LinksAfter(replaced);
    datum.links = links;
    versions.emplace_back(EncodedDatumBytes(datum), '\0');
    EncodeDatum(versions.back().data(), datum);
    replaced = *DecodeDatum(versions.back());
  }
  for (int64_t wanted = 1; wanted < kVersions; wanted += 10) {
    int64_t version = kVersions;
    int steps = 0;
    while (version != wanted) {
      const Revision link = LinkAfter(*DecodeDatum(versions[version]), 2 * wanted);
      version = link.main != 0 ? link.main / 2 : version - 1;
      ASSERT_LE(++steps, 80) << wanted;
    }
  }
}

TEST(DatumTest, ADeleteHasNoDatum) {
  Change change = SampleChange("key", "");
  change.kind = ChangeKind::kDelete;
  std::string bytes = Encode(change);
  ASSERT_TRUE(DecodeChange(bytes).ok());
  EXPECT_EQ(DecodeChange(bytes)->kind, ChangeKind::kDelete);
  bytes += "x";
  EXPECT_FALSE(DecodeChange(bytes).ok());
}

TEST(DatumTest, TruncatedBytesAreRefusedOrDecoded) {
  Change change = SampleChange("some key", "some value");
  change.datum.origin = {1, "some user"};
  const std::string bytes = Encode(change);
  const size_t head = bytes.size() - std::string_view("some value").size();
  for (size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_EQ(DecodeChange(std::string_view(bytes).substr(0, size)).ok(), size >= head) << size;
  }
}

TEST(DatumTest, RandomBytesAreNeverReadPastTheirEnd) {
  base::Random random(1);
  for (int i = 0; i < 20'000; ++i) {
    std::string bytes(random.Below(80), '\0');
    for (char& byte : bytes) byte = static_cast<char>(random.Below(random.Chance(0.5) ? 2 : 256));
    const auto change = DecodeChange(bytes);
    if (!change.ok()) continue;
    EXPECT_LE(change->key.size() + change->datum.value.size(), bytes.size());
  }
}

}  // namespace
}  // namespace store
