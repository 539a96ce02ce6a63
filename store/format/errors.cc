// SPDX-License-Identifier: Apache-2.0

#include "store/format/errors.h"

#include <string>
#include <utility>

#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "base/log_values.h"
#include "base/utf8.h"
#include "glog/logging.h"

namespace store {
namespace {

constexpr char kPayload[] = "datum/store.Error";
constexpr char kCommandPayload[] = "datum/store.Command";

struct Row {
  Error error;
  absl::StatusCode code;
  const char* message;
};

using absl::StatusCode;

constexpr Row kTable[] = {
    {Error::kCompacted, StatusCode::kOutOfRange,
     "etcdserver: mvcc: required revision has been compacted"},
    {Error::kFutureRevision, StatusCode::kOutOfRange,
     "etcdserver: mvcc: required revision is a future revision"},
    {Error::kKeyNotFound, StatusCode::kInvalidArgument, "etcdserver: key not found"},
    {Error::kLeaseNotFound, StatusCode::kNotFound, "etcdserver: requested lease not found"},
    {Error::kLeaseExists, StatusCode::kFailedPrecondition, "etcdserver: lease already exists"},
    {Error::kLeaseTtlTooLarge, StatusCode::kOutOfRange, "etcdserver: too large lease TTL"},
    {Error::kNoSpace, StatusCode::kResourceExhausted, "etcdserver: mvcc: database space exceeded"},
    {Error::kCorrupt, StatusCode::kDataLoss, "etcdserver: corrupt cluster"},
    {Error::kUnknownRequest, StatusCode::kUnknown, "etcdserver: unknown method"},
    {Error::kUndecodable, StatusCode::kInternal, "the command cannot be decoded"},
    {Error::kAnswerTooLarge, StatusCode::kResourceExhausted,
     "datum: the answer is larger than max"},
    {Error::kMemberExists, StatusCode::kFailedPrecondition, "etcdserver: member ID already exist"},
    {Error::kPeerUrlExists, StatusCode::kFailedPrecondition,
     "etcdserver: Peer URLs already exists"},
    {Error::kMemberNotFound, StatusCode::kNotFound, "etcdserver: member not found"},
    {Error::kMemberNotLearner, StatusCode::kFailedPrecondition,
     "etcdserver: can only promote a learner member"},
    {Error::kMemberBound, StatusCode::kFailedPrecondition,
     "datum: the member was started with another data directory"},
    {Error::kOtherTerm, StatusCode::kFailedPrecondition,
     "datum: the leader that proposed this is no longer the leader"},
    {Error::kUserEmpty, StatusCode::kInvalidArgument, "etcdserver: user name is empty"},
    {Error::kPermissionDenied, StatusCode::kPermissionDenied, "etcdserver: permission denied"},
    {Error::kAuthNotEnabled, StatusCode::kFailedPrecondition,
     "etcdserver: authentication is not enabled"},
    {Error::kRootUserNotExist, StatusCode::kFailedPrecondition,
     "etcdserver: root user does not exist"},
    {Error::kRootRoleNotExist, StatusCode::kFailedPrecondition,
     "etcdserver: root user does not have root role"},
    {Error::kUserExists, StatusCode::kFailedPrecondition, "etcdserver: user name already exists"},
    {Error::kUserNotFound, StatusCode::kFailedPrecondition, "etcdserver: user name not found"},
    {Error::kRoleEmpty, StatusCode::kInvalidArgument, "etcdserver: role name is empty"},
    {Error::kRoleExists, StatusCode::kFailedPrecondition, "etcdserver: role name already exists"},
    {Error::kRoleNotFound, StatusCode::kFailedPrecondition, "etcdserver: role name not found"},
    {Error::kRoleNotGranted, StatusCode::kFailedPrecondition,
     "etcdserver: role is not granted to the user"},
    {Error::kPermissionNotGiven, StatusCode::kInvalidArgument, "etcdserver: permission not given"},
    {Error::kPermissionNotGranted, StatusCode::kFailedPrecondition,
     "etcdserver: permission is not granted to the role"},
    {Error::kInvalidAuthManagement, StatusCode::kInvalidArgument,
     "etcdserver: invalid auth management"},
    {Error::kLimitReached, StatusCode::kResourceExhausted,
     "datum: limit \"NAME\": more than MAXIMUM"},
    {Error::kLimitNotFound, StatusCode::kNotFound, "datum: there is no limit with this name"},
    {Error::kTooManyLimits, StatusCode::kFailedPrecondition,
     "datum: there are too many limits; remove one first"},
    {Error::kCountOutdated, StatusCode::kAborted,
     "datum: too much was written while the keys of the limit were counted; try again"},
    {Error::kTokenInvalid, StatusCode::kUnauthenticated, "etcdserver: invalid auth token"},
    {Error::kRuleNotFound, StatusCode::kNotFound,
     "datum: there is no retention rule with this prefix"},
    {Error::kTooManyRules, StatusCode::kFailedPrecondition,
     "datum: there are 256 retention rules; remove one first"},
    {Error::kRetentionBusy, StatusCode::kAborted,
     "datum: retained history is still being dropped; try again"},
    {Error::kStepOutdated, StatusCode::kAborted, "datum: the retention rules have changed"},
    {Error::kFenced, StatusCode::kFailedPrecondition,
     "datum: read-only: this cluster is fenced, because another one takes its place"},
    {Error::kPolicyNotFound, StatusCode::kNotFound,
     "datum: there is no policy with this prefix and match"},
    {Error::kTooManyPolicies, StatusCode::kFailedPrecondition,
     "datum: there may be 256 policies with 2 MiB of schemas; remove one first"},
    {Error::kValuesNotChecked, StatusCode::kAborted,
     "datum: nothing was written, because the policies keep changing; try again"},
    {Error::kReviewNeeded, StatusCode::kFailedPrecondition, "datum: this change needs a review"},
    {Error::kLeaseUnderReview, StatusCode::kFailedPrecondition,
     "datum: a key under review cannot have a lease"},
    {Error::kReviewWithoutUsers, StatusCode::kFailedPrecondition,
     "datum: a review needs users, but authentication is off"},
    {Error::kProposalNotFound, StatusCode::kNotFound,
     "datum: there is no such proposal, or you may not read all its keys"},
    {Error::kTooManyProposals, StatusCode::kResourceExhausted,
     "datum: there are too many open proposals"},
    {Error::kProposalClosed, StatusCode::kFailedPrecondition, "datum: the proposal is closed"},
    {Error::kOtherDigest, StatusCode::kFailedPrecondition,
     "datum: the proposal has another digest; read it again"},
    {Error::kOwnProposal, StatusCode::kFailedPrecondition,
     "datum: this is your own proposal; another user must review it"},
    {Error::kAuthorLacksRights, StatusCode::kFailedPrecondition,
     "datum: the author may no longer write these keys; reject the proposal, and propose it again"},
    {Error::kPlanOutdated, StatusCode::kAborted,
     "datum: nothing was written, because keys have changed"},
    {Error::kRoleNeeded, StatusCode::kPermissionDenied, "datum: you lack a role"},
    {Error::kStagesNeeded, StatusCode::kFailedPrecondition, "datum: this change needs a rollout"},
    {Error::kNoRollout, StatusCode::kFailedPrecondition,
     "datum: the proposal has no rollout that runs"},
    {Error::kWaitNotFound, StatusCode::kNotFound,
     "datum: the cluster has no wait for this revision, or you may not read all its keys"},
    {Error::kTooManyWaits, StatusCode::kResourceExhausted,
     "datum: too many changes wait for their applications; try again"},
};
static_assert(sizeof(kTable) / sizeof(kTable[0]) == kErrorCount);

const Row& RowOf(Error error) {
  const Row& row = kTable[static_cast<size_t>(error)];
  CHECK(row.error == error) << "the table is not in the order of the enum";
  return row;
}

absl::Status Named(Error error, absl::StatusCode code, absl::string_view message) {
  absl::Status status(code, message);
  status.SetPayload(kPayload, absl::Cord(std::string(1, static_cast<char>(error))));
  return status;
}

}  // namespace

absl::Status ErrorStatus(Error error) {
  const Row& row = RowOf(error);
  return Named(error, row.code, row.message);
}

absl::Status ErrorStatus(Error error, std::string_view detail) {
  const Row& row = RowOf(error);
  return Named(error, row.code, absl::StrCat(row.message, ": ", std::string(detail)));
}

std::string KeyInError(std::string_view key) {
  constexpr size_t kBytesMax = 100;
  return base::Quoted(base::AsUtf8(key, kBytesMax)) + (key.size() > kBytesMax ? "..." : "");
}

void AttachCommand(std::string command, absl::Status* status) {
  status->SetPayload(kCommandPayload, absl::Cord(std::move(command)));
}

std::optional<std::string> AttachedCommand(const absl::Status& status) {
  const auto command = status.GetPayload(kCommandPayload);
  return command.has_value() ? std::optional(std::string(*command)) : std::nullopt;
}

absl::Status ReadAnswerTooLarge(uint64_t bytes_max) {
  return Named(Error::kAnswerTooLarge, absl::StatusCode::kResourceExhausted,
               absl::StrCat("datum: the answer is larger than max (", bytes_max,
                            " bytes); ask for less at once, with a limit"));
}

absl::Status AppliedAnswerTooLarge(uint64_t bytes_max) {
  return Named(
      Error::kAnswerTooLarge, absl::StatusCode::kResourceExhausted,
      absl::StrCat("datum: the request was applied, but its answer is not sent, because it "
                   "is larger than max (",
                   bytes_max, " bytes)"));
}

absl::Status AppliedAnswerTooSlow(int64_t counted_max, int64_t read_max) {
  return Named(
      Error::kAnswerTooLarge, absl::StatusCode::kResourceExhausted,
      absl::StrCat("datum: the request was applied, but its answer is not sent, because its ranges "
                   "count more than ",
                   counted_max, " keys, or read more than ", read_max));
}

absl::Status LimitReached(std::string_view name, std::string_view maximum) {
  return Named(
      Error::kLimitReached, absl::StatusCode::kResourceExhausted,
      absl::StrCat("datum: limit \"", std::string(name), "\": more than ", std::string(maximum)));
}

std::optional<Error> ErrorOf(const absl::Status& status) {
  const auto payload = status.GetPayload(kPayload);
  if (!payload.has_value()) return std::nullopt;
  return static_cast<Error>(std::string(*payload)[0]);
}

}  // namespace store
