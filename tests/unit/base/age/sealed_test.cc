// SPDX-License-Identifier: Apache-2.0

#include "base/age/sealed.h"

#include <string>
#include <vector>

#include "absl/strings/str_replace.h"
#include "base/age/header.h"
#include "gtest/gtest.h"

namespace age {
namespace {

const Identity kOwn = {{1, 2}};
const Identity kOther = {{3, 4}};

TEST(SealedTest, OpensEachSizeWithEitherLineEnd) {
  for (size_t size = 0; size < 100; ++size) {
    const std::string plain(size, '\xff');
    const std::string sealed = *Seal({RecipientOf(kOther), RecipientOf(kOwn)}, plain);
    for (const std::string& saved : {sealed, absl::StrReplaceAll(sealed, {{"\n", "\r\n"}}),
                                     "\n " + sealed + "\n", sealed.substr(0, sealed.size() - 1)}) {
      EXPECT_EQ(Unseal({kOwn}, saved).value_or("?"), plain);
      EXPECT_EQ(CountRecipients(saved).value_or(0), 2U);
    }
  }
}

TEST(SealedTest, EachCauseHasItsOwnError) {
  const std::string sealed = *Seal({RecipientOf(kOwn)}, "plain");
  EXPECT_TRUE(absl::IsInvalidArgument(Unseal({kOwn}, "plain").status()));
  EXPECT_TRUE(absl::IsUnauthenticated(Unseal({kOther}, sealed).status()));
  EXPECT_TRUE(absl::IsDataLoss(CountRecipients(sealed + "plain").status()));
  const std::vector<Recipient> many(kStanzasMax + 1, RecipientOf(kOwn));
  EXPECT_TRUE(absl::IsDataLoss(Unseal({kOwn}, *Seal(many, "plain")).status()));
}

TEST(SealedTest, NoChangedOrCutValueOpens) {
  const std::string sealed = *Seal({RecipientOf(kOwn)}, "plain");
  for (size_t at = 0; at + 1 < sealed.size(); ++at) {
    std::string changed = sealed;
    changed[at] ^= 1;
    EXPECT_FALSE(Unseal({kOwn}, changed).ok()) << at;
    EXPECT_FALSE(CountRecipients(sealed.substr(0, at)).ok()) << at;
  }
}

}  // namespace
}  // namespace age
