// SPDX-License-Identifier: Apache-2.0
//
// errors.h: the table of all errors that clients get, with code and exact text.
//
// Clients compare the texts, so a row must never be reworded.

#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "raft/node/node.h"

namespace server {

enum class WireError : uint8_t {
  kEmptyKey,
  kKeyNotFound,
  kValueProvided,
  kLeaseProvided,
  kTooManyOps,
  kDuplicateKey,
  kInvalidSortOption,
  kCompacted,
  kFutureRevision,
  kNoSpace,
  kLeaseNotFound,
  kLeaseExists,
  kLeaseTtlTooLarge,
  kRequestTooLarge,
  kTooManyRequests,
  kNoLeader,
  kLeaderChanged,
  kStopped,
  kTimeout,
  kTimeoutLeaderFailed,
  kTimeoutWaitApplied,
  kCorrupt,
  kUnknownMethod,
  kMemberExists,
  kPeerUrlExists,
  kMemberNotEnoughStarted,
  kMemberBadUrls,
  kMemberNotFound,
  kMemberNotLearner,
  kLearnerNotReady,
  kTooManyLearners,
  kNotSupportedForLearner,
  kNotLeader,
  kBadLeaderTransferee,
  kTransferTimeout,
  kUnhealthy,
  kStateLost,
  kDiskFull,
  kDowngradeVersionFormat,
  kDowngradeTarget,
  kAnswerMemoryFull,
  kStreamSort,
  kStreamFilter,
  kAuthNotEnabled,
  kUserNotFound,
  kRoleNotFound,
  kInvalidAuthToken,
  kAuthFailed,
  kNoPasswordUser,
  kBadLimit,
};
inline constexpr int kWireErrorCount = 50;

absl::Status ErrorStatus(WireError error);

// Turns an error of the store into the error for the client. Other errors pass unchanged.
absl::Status FromStore(const absl::Status& status);
// True if a policy asks for a review, so that a repeated request would be refused again.
bool IsReviewRefusal(const absl::Status& status);

// Returns the error for a proposal that ended like this. Requires: kind is not kApplied.
// `leader_lost_meanwhile`: there was no leader for a while since the request came.
absl::Status FromPublish(raft::PublishOutcome::Kind kind, bool leader_lost_meanwhile);

// Returns the error for a read that ended like this. Requires: outcome is not kReady.
absl::Status FromRead(raft::ReadOutcome outcome);

}  // namespace server
