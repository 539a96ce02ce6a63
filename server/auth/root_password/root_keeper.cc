// SPDX-License-Identifier: Apache-2.0

#include "server/auth/root_password/root_keeper.h"

#include <filesystem>
#include <future>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/log_values.h"
#include "base/password_file.h"
#include "base/status.h"
#include "base/utf8.h"
#include "glog/logging.h"
#include "server/auth/root_password/required_auth.h"
#include "server/replica/errors.h"

namespace server {
namespace {

constexpr char kRootTask[] = "--root-password-file is not in effect yet";
constexpr char kStaleText[] =
    "the file has a former password of root. Write the present one or a new one into it. To go "
    "back, change the files of all voters while they run";
constexpr char kOutvotedText[] =
    "the files of other voters have another password. Write the same one into all files";
constexpr base::Duration kFilePause = std::chrono::seconds(1);
constexpr base::Duration kLeaderPause = std::chrono::milliseconds(100);
constexpr size_t kBcryptBytesMax = 72;

void WarnIfNew(const absl::Status& status, absl::Status* last) {
  if (std::exchange(*last, status) == status || status.ok()) return;
  LOG(WARNING) << "root password file not applied error=" << base::Quoted(status.message());
}

}  // namespace

absl::StatusOr<std::string> ReadRootPassword(const std::string& path, size_t min_length) {
  // A second read of a pipe would never end.
  if (std::error_code ignored; std::filesystem::is_other(path, ignored)) {
    return absl::InvalidArgumentError(path + " is not a regular file");
  }
  ASSIGN_OR_RETURN(std::string password, base::ReadPasswordFile(path));
  if (password.size() > kBcryptBytesMax) {
    return absl::InvalidArgumentError(
        absl::StrCat(path, " has a password of more than ", kBcryptBytesMax, " bytes"));
  }
  if (base::CountCharacters(password) < min_length) {
    return absl::InvalidArgumentError(absl::StrCat(
        path, " has a password of fewer than ", min_length, " characters (--min-password-length)"));
  }
  return password;
}

RootKeeper::RootKeeper(Parts parts)
    : parts_(std::move(parts)), stale_file_(parts_.state, parts_.peers) {
  parts_.start_tasks->Begin(kRootTask);
}

void RootKeeper::Start() {
  worker_.Repeat("root password", [this] { return Step(); });
}

void RootKeeper::Stop() {
  worker_.Stop();
  stale_file_.Stop();
}

base::Duration RootKeeper::Step() {
  ReadFile();
  const Replica& replica = parts_.gate->replica();
  const absl::Status is_on = CheckAuthIsOn(replica, *parts_.state);
  if (!is_on.ok()) {
    is_due_ = true;
    parts_.start_tasks->Begin(kRootTask);
  }
  // A standby or a fenced cluster cannot write. It keeps root's present password until it can.
  const bool can_write = replica.mode() == ReplicaMode::kInCharge;
  if (is_due_ && can_write && !password_.empty()) return MakeNextChange();
  if (is_on.ok()) parts_.start_tasks->Finish(kRootTask);
  if (!can_write) WarnIfNew(is_on, &change_error_);
  if (WatchStaleFile()) is_due_ = true;
  return kFilePause;
}

bool RootKeeper::WatchStaleFile() {
  const absl::StatusOr<StaleFile::Password> kind = stale_file_.Classify();
  if (!kind.ok()) return false;
  waits_for_voters_ &= *kind != StaleFile::Password::kPresent;
  absl::Status warning;
  if (waits_for_voters_) warning = absl::FailedPreconditionError(kOutvotedText);
  if (*kind == StaleFile::Password::kFormer) warning = absl::FailedPreconditionError(kStaleText);
  WarnIfNew(warning, &stale_error_);
  return waits_for_voters_ && stale_file_.MayApply(/*was_edited=*/false).value_or(false);
}

void RootKeeper::ReadFile() {
  absl::StatusOr<std::string> read = ReadRootPassword(parts_.path, parts_.min_length);
  WarnIfNew(read.status(), &file_error_);
  if (!read.ok() || *read == password_) return;
  file_has_changed_ = !password_.empty();
  password_ = *std::move(read);
  stale_file_.Set(password_, parts_.bcrypt_cost);
  is_due_ = true;
}

base::Duration RootKeeper::MakeNextChange() {
  if (!WaitForCurrentState()) return kLeaderPause;
  const std::shared_ptr<const store::AuthView> view = parts_.state->auth();
  // The wait may have been long, and another member may have set a newer password from this file.
  ReadFile();
  const absl::StatusOr<bool> may_apply = stale_file_.MayApply(file_has_changed_);
  if (!may_apply.ok()) return kFilePause;
  waits_for_voters_ = !*may_apply;
  const auto next = NextRootChange(*view, password_, parts_.bcrypt_cost, waits_for_voters_);
  if (!next.ok()) {
    WarnIfNew(next.status(), &change_error_);
    is_due_ = !absl::IsFailedPrecondition(next.status());
    return kFilePause;
  }
  const std::optional<RootChange>& change = *next;
  if (!change.has_value()) {
    LOG_IF(INFO, !waits_for_voters_)
        << "root password file in effect path=" << base::Quoted(parts_.path);
    is_due_ = false;
    file_has_changed_ = false;
    return {};
  }
  const absl::Status published = Publish(*change);
  parts_.audit(*change, published);
  LOG_IF(INFO, published.ok()) << "root password file caused a change method=" << change->method;
  const bool lost_race = !published.ok() && parts_.state->auth()->revision != view->revision;
  if (lost_race || parts_.gate->stopping()) return {};
  WarnIfNew(published, &change_error_);
  return published.ok() ? base::Duration() : kFilePause;
}

bool RootKeeper::WaitForCurrentState() const {
  std::promise<raft::ReadOutcome> promise;
  parts_.gate->replica().ReadIndex(Deadline(),
                                   [&](raft::ReadOutcome outcome) { promise.set_value(outcome); });
  return promise.get_future().get() == raft::ReadOutcome::kReady;
}

// This does not use PublishAsServer. Apply would then skip the check of the auth revision, and a
// late command could bring an old password back.
absl::Status RootKeeper::Publish(const RootChange& change) const {
  std::promise<raft::PublishOutcome> promise;
  parts_.gate->replica().Publish(
      change.command.SerializeAsString(), Deadline(),
      [&](raft::PublishOutcome outcome) { promise.set_value(std::move(outcome)); });
  const raft::PublishOutcome outcome = promise.get_future().get();
  if (outcome.kind == raft::PublishOutcome::Kind::kApplied) return FromStore(outcome.result.status);
  return FromPublish(outcome.kind, /*leader_lost_meanwhile=*/false);
}

base::TimePoint RootKeeper::Deadline() const {
  return parts_.gate->Now() + parts_.gate->options().request_timeout;
}

}  // namespace server
