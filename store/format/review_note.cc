// SPDX-License-Identifier: Apache-2.0

#include "store/format/review_note.h"

#include "base/utf8.h"
#include "store/format/datum.h"

namespace store {
namespace {

constexpr char kReviewMark = '\xff';
constexpr size_t kApproverBytesMax = 512;

}  // namespace

std::string MessageWithReview(std::string_view text, datum::config::Review review) {
  for (std::string& name : *review.mutable_approvers())
    name = base::AsUtf8(name, kApproverBytesMax);
  review.set_bypass_reason(base::AsUtf8(review.bypass_reason(), kMessageBytesMax));
  return base::AsUtf8(text, kMessageBytesMax) + kReviewMark + review.SerializeAsString();
}

void ShowMessage(std::string_view stored, datum::config::Change* shown) {
  const size_t mark = stored.find(kReviewMark);
  shown->set_message(base::AsUtf8(stored.substr(0, mark)));
  if (mark == std::string_view::npos ||
      !shown->mutable_review()->ParseFromString(std::string(stored.substr(mark + 1)))) {
    shown->clear_review();
  }
}

std::string StoredMessageOf(const datum::config::Change& shown) {
  return shown.has_review() ? MessageWithReview(shown.message(), shown.review())
                            : base::AsUtf8(shown.message());
}

}  // namespace store
