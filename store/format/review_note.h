// SPDX-License-Identifier: Apache-2.0
//
// review_note.h: keeps the approvers of a revision, or the reason of a bypass, in its message:
//
//   | the client's text | ff | datum.config.Review |
//
// So they go wherever the message goes: into retained history, backups and the archive. A client
// cannot forge them, because its text is UTF-8, which never has the byte ff.

#pragma once

#include <string>
#include <string_view>

#include "proto/configuration.pb.h"

namespace store {

// The result has at most kStoredMessageBytesMax, if there are at most 10 approvers.
std::string MessageWithReview(std::string_view text, datum::config::Review review);

// Fills `message` and `review`.
void ShowMessage(std::string_view stored, datum::config::Change* shown);
// The inverse of ShowMessage.
std::string StoredMessageOf(const datum::config::Change& shown);

}  // namespace store
