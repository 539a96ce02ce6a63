// SPDX-License-Identifier: Apache-2.0
//
// errors.h: the errors of the store, carried in an absl::Status.
//
// The server maps them to etcd's codes and texts. The texts here are the same ones, for the log.

#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace store {

// The numbers are part of the state hash, so they never change.
enum class Error : uint8_t {
  kCompacted,
  kFutureRevision,
  kKeyNotFound,
  kLeaseNotFound,
  kLeaseExists,
  kLeaseTtlTooLarge,
  kNoSpace,
  kCorrupt,
  // The command is of a kind that this version does not know.
  kUnknownRequest,
  // The command cannot be decoded.
  kUndecodable,
  // A command that ends with this error was applied. Only its response is missing. With all other
  // errors, nothing was written.
  kAnswerTooLarge,
  // The id belongs to a member or a removed member.
  kMemberExists,
  kPeerUrlExists,
  kMemberNotFound,
  kMemberNotLearner,
  // The member belongs to another data directory.
  kMemberBound,
  // The command was only valid in an earlier or later term.
  kOtherTerm,
  // Authentication, users and roles.
  kUserEmpty,
  kPermissionDenied,
  kAuthNotEnabled,
  kRootUserNotExist,
  kRootRoleNotExist,
  kUserExists,
  kUserNotFound,
  kRoleEmpty,
  kRoleExists,
  kRoleNotFound,
  kRoleNotGranted,
  kPermissionNotGiven,
  kPermissionNotGranted,
  kInvalidAuthManagement,
  // Limits by user and prefix.
  kLimitReached,
  kLimitNotFound,
  kTooManyLimits,
  // Too many changes since the keys of a new limit were counted, or a compaction.
  kCountOutdated,
  // The sender's token became invalid before the command was applied.
  kTokenInvalid,
  // Retention rules.
  kRuleNotFound,
  kTooManyRules,
  kRetentionBusy,
  // The rules have changed since the leader made a step of its pass.
  kStepOutdated,
  // The cluster has given its archive to another one.
  kFenced,
  // Policies and proposals.
  kPolicyNotFound,
  kTooManyPolicies,
  kValuesNotChecked,
  kReviewNeeded,
  kLeaseUnderReview,
  kReviewWithoutUsers,
  kProposalNotFound,
  kTooManyProposals,
  kProposalClosed,
  kOtherDigest,
  kOwnProposal,
  kAuthorLacksRights,
  kPlanOutdated,
  kRoleNeeded,
  kStagesNeeded,
  kNoRollout,
  kWaitNotFound,
  kTooManyWaits,
};
inline constexpr int kErrorCount = 59;

absl::Status ErrorStatus(Error error);
// Adds `detail` behind a colon.
absl::Status ErrorStatus(Error error, std::string_view detail);
// The beginning of a key, in quotes. An error travels in a header, and gRPC's clients accept 8 KiB
// of those.
std::string KeyInError(std::string_view key);

// kValuesNotChecked brings the encoded command back, so that no member must keep a copy of each
// write for a second try.
void AttachCommand(std::string command, absl::Status* status);
std::optional<std::string> AttachedCommand(const absl::Status& status);

// kAnswerTooLarge for a read, and for a command that was applied nevertheless.
absl::Status ReadAnswerTooLarge(uint64_t bytes_max);
absl::Status AppliedAnswerTooLarge(uint64_t bytes_max);
absl::Status AppliedAnswerTooSlow(int64_t counted_max, int64_t read_max);

// kLimitReached for the limit `name`. `maximum` is for example "100 keys".
absl::Status LimitReached(std::string_view name, std::string_view maximum);

// The error that ErrorStatus put into `status`. Nothing for OK and for other statuses.
std::optional<Error> ErrorOf(const absl::Status& status);

}  // namespace store
