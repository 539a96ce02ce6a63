// SPDX-License-Identifier: Apache-2.0

#include "server/replica/errors.h"

#include <optional>

#include "absl/strings/match.h"
#include "glog/logging.h"
#include "store/format/errors.h"

namespace server {
namespace {

using absl::StatusCode;

struct Row {
  WireError error;
  StatusCode code;
  const char* text;
};

// Clients retry reads that end with Unavailable.
constexpr Row kTable[] = {
    {WireError::kEmptyKey, StatusCode::kInvalidArgument, "etcdserver: key is not provided"},
    {WireError::kKeyNotFound, StatusCode::kInvalidArgument, "etcdserver: key not found"},
    {WireError::kValueProvided, StatusCode::kInvalidArgument, "etcdserver: value is provided"},
    {WireError::kLeaseProvided, StatusCode::kInvalidArgument, "etcdserver: lease is provided"},
    {WireError::kTooManyOps, StatusCode::kInvalidArgument,
     "etcdserver: too many operations in txn request"},
    {WireError::kDuplicateKey, StatusCode::kInvalidArgument,
     "etcdserver: duplicate key given in txn request"},
    {WireError::kInvalidSortOption, StatusCode::kInvalidArgument,
     "etcdserver: invalid sort option"},
    {WireError::kCompacted, StatusCode::kOutOfRange,
     "etcdserver: mvcc: required revision has been compacted"},
    {WireError::kFutureRevision, StatusCode::kOutOfRange,
     "etcdserver: mvcc: required revision is a future revision"},
    {WireError::kNoSpace, StatusCode::kResourceExhausted,
     "etcdserver: mvcc: database space exceeded"},
    {WireError::kLeaseNotFound, StatusCode::kNotFound, "etcdserver: requested lease not found"},
    {WireError::kLeaseExists, StatusCode::kFailedPrecondition, "etcdserver: lease already exists"},
    {WireError::kLeaseTtlTooLarge, StatusCode::kOutOfRange, "etcdserver: too large lease TTL"},
    {WireError::kRequestTooLarge, StatusCode::kInvalidArgument, "etcdserver: request is too large"},
    {WireError::kTooManyRequests, StatusCode::kResourceExhausted, "etcdserver: too many requests"},
    {WireError::kNoLeader, StatusCode::kUnavailable, "etcdserver: no leader"},
    {WireError::kLeaderChanged, StatusCode::kUnavailable, "etcdserver: leader changed"},
    {WireError::kStopped, StatusCode::kUnavailable, "etcdserver: server stopped"},
    {WireError::kTimeout, StatusCode::kUnavailable, "etcdserver: request timed out"},
    {WireError::kTimeoutLeaderFailed, StatusCode::kUnavailable,
     "etcdserver: request timed out, possibly due to previous leader failure"},
    {WireError::kTimeoutWaitApplied, StatusCode::kUnavailable,
     "etcdserver: request timed out, waiting for the applied index took too long"},
    {WireError::kCorrupt, StatusCode::kDataLoss, "etcdserver: corrupt cluster"},
    {WireError::kUnknownMethod, StatusCode::kUnknown, "etcdserver: unknown method"},
    {WireError::kMemberExists, StatusCode::kFailedPrecondition,
     "etcdserver: member ID already exist"},
    {WireError::kPeerUrlExists, StatusCode::kFailedPrecondition,
     "etcdserver: Peer URLs already exists"},
    {WireError::kMemberNotEnoughStarted, StatusCode::kFailedPrecondition,
     "etcdserver: re-configuration failed due to not enough started members"},
    {WireError::kMemberBadUrls, StatusCode::kInvalidArgument,
     "etcdserver: given member URLs are invalid"},
    {WireError::kMemberNotFound, StatusCode::kNotFound, "etcdserver: member not found"},
    {WireError::kMemberNotLearner, StatusCode::kFailedPrecondition,
     "etcdserver: can only promote a learner member"},
    {WireError::kLearnerNotReady, StatusCode::kFailedPrecondition,
     "etcdserver: can only promote a learner member which is in sync with leader"},
    {WireError::kTooManyLearners, StatusCode::kFailedPrecondition,
     "etcdserver: too many learner members in cluster"},
    {WireError::kNotSupportedForLearner, StatusCode::kFailedPrecondition,
     "etcdserver: rpc not supported for learner"},
    {WireError::kNotLeader, StatusCode::kFailedPrecondition, "etcdserver: not leader"},
    {WireError::kBadLeaderTransferee, StatusCode::kFailedPrecondition,
     "etcdserver: bad leader transferee"},
    {WireError::kTransferTimeout, StatusCode::kUnknown,
     "etcdserver: request timed out, leader transfer took too long"},
    {WireError::kUnhealthy, StatusCode::kUnavailable, "etcdserver: unhealthy cluster"},
    {WireError::kStateLost, StatusCode::kUnavailable,
     "datum: this member's state is lost and is being fetched from the leader; ask another member"},
    {WireError::kDiskFull, StatusCode::kUnavailable,
     "datum: the disk of this member is full; ask another member"},
    {WireError::kDowngradeVersionFormat, StatusCode::kInvalidArgument,
     "etcdserver: wrong downgrade target version format"},
    {WireError::kDowngradeTarget, StatusCode::kInvalidArgument,
     "etcdserver: invalid downgrade target version"},
    {WireError::kAnswerMemoryFull, StatusCode::kResourceExhausted,
     "datum: the memory for large answers is taken by answers that clients have not read; try "
     "again, ask for less (limit), or use RangeStream"},
    {WireError::kStreamSort, StatusCode::kUnimplemented,
     "RangeStream does not support custom sort orders"},
    {WireError::kStreamFilter, StatusCode::kUnimplemented,
     "RangeStream does not support revision filters"},
    {WireError::kAuthNotEnabled, StatusCode::kFailedPrecondition,
     "etcdserver: authentication is not enabled"},
    {WireError::kUserNotFound, StatusCode::kFailedPrecondition, "etcdserver: user name not found"},
    {WireError::kRoleNotFound, StatusCode::kFailedPrecondition, "etcdserver: role name not found"},
    {WireError::kInvalidAuthToken, StatusCode::kUnauthenticated, "etcdserver: invalid auth token"},
    {WireError::kAuthFailed, StatusCode::kInvalidArgument,
     "etcdserver: authentication failed, invalid user ID or password"},
    {WireError::kNoPasswordUser, StatusCode::kUnknown,
     "auth: authentication failed, password was given for no password user"},
    {WireError::kBadLimit, StatusCode::kInvalidArgument,
     "datum: a limit needs a name of up to 100 bytes and a maximum above 0"},
};
static_assert(sizeof(kTable) / sizeof(kTable[0]) == kWireErrorCount);

const Row& RowOf(WireError error) {
  const Row& row = kTable[static_cast<size_t>(error)];
  CHECK(row.error == error) << "the table is not in the order of the enum";
  return row;
}

// Empty if the client gets the code and text of the store.
std::optional<WireError> Named(store::Error error) {
  switch (error) {
    case store::Error::kCompacted:
      return WireError::kCompacted;
    case store::Error::kFutureRevision:
      return WireError::kFutureRevision;
    case store::Error::kKeyNotFound:
      return WireError::kKeyNotFound;
    case store::Error::kLeaseNotFound:
      return WireError::kLeaseNotFound;
    case store::Error::kLeaseExists:
      return WireError::kLeaseExists;
    case store::Error::kLeaseTtlTooLarge:
      return WireError::kLeaseTtlTooLarge;
    case store::Error::kNoSpace:
      return WireError::kNoSpace;
    case store::Error::kCorrupt:
      return WireError::kCorrupt;
    case store::Error::kTokenInvalid:
      return WireError::kInvalidAuthToken;
    case store::Error::kAnswerTooLarge:
    case store::Error::kMemberExists:
    case store::Error::kPeerUrlExists:
    case store::Error::kMemberNotFound:
    case store::Error::kMemberNotLearner:
    case store::Error::kMemberBound:
    case store::Error::kOtherTerm:
    case store::Error::kUserEmpty:
    case store::Error::kPermissionDenied:
    case store::Error::kAuthNotEnabled:
    case store::Error::kRootUserNotExist:
    case store::Error::kRootRoleNotExist:
    case store::Error::kUserExists:
    case store::Error::kUserNotFound:
    case store::Error::kRoleEmpty:
    case store::Error::kRoleExists:
    case store::Error::kRoleNotFound:
    case store::Error::kRoleNotGranted:
    case store::Error::kPermissionNotGiven:
    case store::Error::kPermissionNotGranted:
    case store::Error::kInvalidAuthManagement:
    case store::Error::kLimitReached:
    case store::Error::kLimitNotFound:
    case store::Error::kTooManyLimits:
    case store::Error::kCountOutdated:
    case store::Error::kRuleNotFound:
    case store::Error::kTooManyRules:
    case store::Error::kRetentionBusy:
    case store::Error::kStepOutdated:
    case store::Error::kFenced:
    case store::Error::kPolicyNotFound:
    case store::Error::kTooManyPolicies:
    case store::Error::kValuesNotChecked:
    case store::Error::kReviewNeeded:
    case store::Error::kStagesNeeded:
    case store::Error::kNoRollout:
    case store::Error::kWaitNotFound:
    case store::Error::kTooManyWaits:
    case store::Error::kLeaseUnderReview:
    case store::Error::kReviewWithoutUsers:
    case store::Error::kProposalNotFound:
    case store::Error::kTooManyProposals:
    case store::Error::kProposalClosed:
    case store::Error::kOtherDigest:
    case store::Error::kOwnProposal:
    case store::Error::kAuthorLacksRights:
    case store::Error::kPlanOutdated:
    case store::Error::kRoleNeeded:
      break;  // clients get the code and text of store/format/errors.cc
    case store::Error::kUnknownRequest:
    case store::Error::kUndecodable:
      return WireError::kUnknownMethod;
  }
  return std::nullopt;
}

}  // namespace

absl::Status ErrorStatus(WireError error) {
  const Row& row = RowOf(error);
  return absl::Status(row.code, row.text);
}


absl::Status FromStore(const absl::Status& status) {
  if (status.ok()) return status;
  const auto named = store::ErrorOf(status);
  // Another member may be able to read the data, so the client should ask there.
  if (!named.has_value()) {
    return absl::IsDataLoss(status) ? ErrorStatus(WireError::kStateLost) : status;
  }
  // An error without a row keeps its own text.
  const std::optional<WireError> wire = Named(*named);
  return wire.has_value() ? ErrorStatus(*wire) : absl::Status(status.code(), status.message());
}

bool IsReviewRefusal(const absl::Status& status) {
  const auto is = [&](store::Error error) {
    return absl::StartsWith(status.message(), store::ErrorStatus(error).message());
  };
  return is(store::Error::kReviewNeeded) || is(store::Error::kStagesNeeded) ||
         is(store::Error::kLeaseUnderReview);
}

absl::Status FromPublish(raft::PublishOutcome::Kind kind, bool leader_lost_meanwhile) {
  switch (kind) {
    case raft::PublishOutcome::Kind::kDropped:
      return ErrorStatus(WireError::kLeaderChanged);
    case raft::PublishOutcome::Kind::kTimedOut:
    case raft::PublishOutcome::Kind::kUnknown:
      return ErrorStatus(leader_lost_meanwhile ? WireError::kTimeoutLeaderFailed
                                               : WireError::kTimeout);
    case raft::PublishOutcome::Kind::kRefused:
      return ErrorStatus(WireError::kTooManyRequests);
    case raft::PublishOutcome::Kind::kNoLeader:
      return ErrorStatus(WireError::kNoLeader);
    case raft::PublishOutcome::Kind::kLearnerNotReady:
      return ErrorStatus(WireError::kLearnerNotReady);
    // Until the deadline, another change was pending, or no leader had committed an entry of its
    // term.
    case raft::PublishOutcome::Kind::kConfigurationChanged:
      return ErrorStatus(WireError::kTimeout);
    case raft::PublishOutcome::Kind::kBadConfiguration:
      return ErrorStatus(WireError::kUnhealthy);
    case raft::PublishOutcome::Kind::kApplied:
      break;
  }
  LOG(FATAL) << "FromPublish was called for an applied write";
  return absl::OkStatus();
}

absl::Status FromRead(raft::ReadOutcome outcome) {
  switch (outcome) {
    case raft::ReadOutcome::kTimedOut:
      return ErrorStatus(WireError::kTimeout);
    case raft::ReadOutcome::kNoLeader:
      return ErrorStatus(WireError::kNoLeader);
    case raft::ReadOutcome::kRefused:
      return ErrorStatus(WireError::kTooManyRequests);
    case raft::ReadOutcome::kStopped:
      return ErrorStatus(WireError::kStopped);
    case raft::ReadOutcome::kReady:
      break;
  }
  LOG(FATAL) << "FromRead was called for a successful read";
  return absl::OkStatus();
}

}  // namespace server
