// SPDX-License-Identifier: Apache-2.0

#include "base/age/stream.h"

#include <string>

#include "base/age/header.h"
#include "base/age/primitives.h"
#include "base/status.h"
#include "gtest/gtest.h"

namespace age {
namespace {

constexpr size_t kChunk = 64 << 10;
constexpr Identity kAlice = {{0, 1}};
constexpr Identity kBob = {{0, 2}};

base::BytesSink AppendTo(std::string* output) {
  return [output](std::string_view bytes) {
    output->append(bytes);
    return absl::OkStatus();
  };
}

absl::Status Feed(const std::unique_ptr<Filter>& filter, std::string_view bytes,
                  size_t piece = 1 << 20) {
  for (size_t at = 0; at < bytes.size(); at += piece) {
    RETURN_IF_ERROR(filter->Add(bytes.substr(at, piece)));
  }
  return filter->Finish();
}

std::string Sealed(std::string_view plain, size_t piece = 1 << 20) {
  std::string sealed;
  const auto filter = Encrypt({RecipientOf(kAlice), RecipientOf(kBob)}, AppendTo(&sealed));
  EXPECT_EQ(Feed(filter, plain, piece), absl::OkStatus());
  return sealed;
}

absl::Status Opening(std::string_view sealed, const std::vector<Identity>& identities = {kBob}) {
  std::string plain;
  return Feed(Decrypt(identities, AppendTo(&plain)), sealed);
}

TEST(AgeStream, EachRecipientReadsEverySizeInAnyPieces) {
  for (const size_t size : {size_t{0}, size_t{1}, kChunk - 1, kChunk, kChunk + 1, 3 * kChunk}) {
    for (const size_t piece : {size_t{7}, kChunk, 4 * kChunk}) {
      const std::string plain = SecretBytes(size);
      for (const Identity& identity : {kAlice, kBob}) {
        std::string read;
        ASSERT_TRUE(Feed(Decrypt({identity}, AppendTo(&read)), Sealed(plain, piece), piece).ok());
        EXPECT_TRUE(read == plain) << size << " " << piece;
      }
    }
  }
}

TEST(AgeStream, RefusesOtherKeys) {
  EXPECT_TRUE(absl::IsUnauthenticated(Opening(Sealed("a"), {Identity{{0, 3}}})));
  EXPECT_TRUE(absl::IsUnauthenticated(Opening(Sealed("a"), {})));
}

TEST(AgeStream, NoticesEachChangedBitAndEachCut) {
  const FileKey key;
  std::string sealed;
  std::string read;
  ASSERT_TRUE(Feed(key.Encrypt({RecipientOf(kBob)}, AppendTo(&sealed)), "secret").ok());
  for (size_t at = 0; at < sealed.size(); ++at) {
    EXPECT_TRUE(absl::IsDataLoss(Opening(sealed.substr(0, at)))) << at;
    for (int bit = 0; bit < 8; ++bit) {
      std::string changed = sealed;
      changed[at] ^= 1 << bit;
      EXPECT_FALSE(Opening(changed).ok()) << at;
      EXPECT_TRUE(absl::IsDataLoss(Feed(key.Decrypt(AppendTo(&read)), changed))) << at;
    }
  }
  EXPECT_TRUE(Feed(key.Decrypt(AppendTo(&read)), sealed).ok());
  EXPECT_EQ(read, "secret");
}

TEST(AgeStream, NoticesChunksThatAreDroppedSwappedOrAdded) {
  const std::string sealed = Sealed(SecretBytes(3 * kChunk));
  const size_t size = kChunk + kTagBytes;
  const std::string start = sealed.substr(0, sealed.size() - 3 * size);
  const auto chunk = [&](int number) { return sealed.substr(start.size() + number * size, size); };
  EXPECT_TRUE(Opening(start + chunk(0) + chunk(1) + chunk(2)).ok());
  EXPECT_TRUE(absl::IsDataLoss(Opening(start + chunk(0) + chunk(1))));
  EXPECT_TRUE(absl::IsDataLoss(Opening(start + chunk(1) + chunk(0) + chunk(2))));
  EXPECT_TRUE(absl::IsDataLoss(Opening(sealed + "x")));
}

TEST(AgeStream, LimitsTheHeader) {
  const std::string endless = std::string(kVersionLine) + std::string(kChunk, 'a');
  EXPECT_TRUE(absl::IsDataLoss(Decrypt({kBob}, nullptr)->Add(endless)));
}

}  // namespace
}  // namespace age
