// SPDX-License-Identifier: Apache-2.0

#include "server/features/applications/applications_report.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/utf8.h"
#include "common/verdicts.h"
#include "rpc/client_memory.h"
#include "rpc/typed.h"
#include "server/members/survey.h"
#include "server/replica/errors.h"
#include "store/history/reads.h"
#include "store/members/cluster_record.h"

namespace server {
namespace {

using datum::applications::Application;
using datum::applications::Health;
using datum::applications::ListRequest;
using datum::applications::ListResponse;
using datum::applications::MemberApplications;
using datum::applications::ReportRequest;

// The memory for two copies of an entry with the longest texts, and for its nodes in the table.
constexpr size_t kApplicationBytes = 8 << 10;
constexpr size_t kFollowedPrefixBytes = 256;
constexpr int kLabelsMax = 32;
constexpr base::Duration kCountPause = std::chrono::seconds(2);
constexpr base::Duration kCountTimeMax = std::chrono::seconds(1);
// How long listings name a removed member. Its applications need 5 s to move to another member.
constexpr base::Duration kRemovedTime = std::chrono::seconds(7) + kCountPause;

void TakeHealth(const Health& sent, Health* health) {
  health->set_requests(sent.requests());
  health->set_failed_requests(sent.failed_requests());
  health->set_failing(ValidText(sent.failing()));
}

// The reports of one application.
class ReportCall final : public rpc::StreamHandler {
 public:
  ReportCall(std::shared_ptr<rpc::Stream> stream, const Gate* gate, const State* state,
             std::shared_ptr<ApplicationTable> table, std::function<void(bool waits)> on_joined)
      : stream_(std::move(stream)),
        gate_(gate),
        state_(state),
        table_(std::move(table)),
        on_joined_(std::move(on_joined)),
        memory_(stream_->account()) {}

  void OnMessage(std::string message) override {
    if (const absl::Status taken = Take(message); !taken.ok()) End(taken);
  }
  void OnHalfClose() override { End(absl::OkStatus()); }
  void OnDone() override { Leave(); }

 private:
  void Leave() {
    if (entry_.application.has_report()) table_->Remove(stream_, state_->revision());
  }

  void End(const absl::Status& status) {
    Leave();
    stream_->Finish(status);
  }

  absl::Status Take(const std::string& message) {
    ASSIGN_OR_RETURN(const ReportRequest sent, rpc::Decode<ReportRequest>(message));
    const bool is_first = !entry_.application.has_report();
    if (is_first) RETURN_IF_ERROR(Introduce(sent));
    RETURN_IF_ERROR(CheckRights());
    ReportRequest* const report = entry_.application.mutable_report();
    report->set_accepted_revision(sent.accepted_revision());
    report->set_refused_revision(sent.refused_revision());
    report->set_refusal(base::AsUtf8(sent.refusal(), ReportRequest::REFUSAL_BYTES_MAX));
    report->set_needs_restart(base::AsUtf8(sent.needs_restart(), ReportRequest::REFUSAL_BYTES_MAX));
    report->set_had_keys(sent.had_keys());
    RETURN_IF_ERROR(TakeTrial(sent, report));
    entry_.heard_at = gate_->Now();
    table_->Set(stream_, entry_);
    // Trials answers an application that starts.
    if (is_first && !sent.starts()) stream_->Write("");
    if (is_first) on_joined_(/*waits=*/sent.starts() || sent.rollout() != 0);
    return absl::OkStatus();
  }

  absl::Status TakeTrial(const ReportRequest& sent, ReportRequest* report) {
    constexpr size_t kListBytesMax = ReportRequest::LIST_BYTES_MAX;
    size_t label_bytes = 0;
    for (const std::string& label : sent.labels()) label_bytes += label.size();
    if (label_bytes > kListBytesMax || sent.labels_size() > kLabelsMax) {
      return absl::InvalidArgumentError(absl::StrCat("datum: a report has up to ", kLabelsMax,
                                                     " labels, with ", kListBytesMax, " bytes"));
    }
    report->set_tries(sent.tries());
    *report->mutable_labels() = sent.labels();
    report->clear_read_keys();
    if (sizeof(uint32_t) * sent.read_keys_size() <= kListBytesMax)
      *report->mutable_read_keys() = sent.read_keys();
    report->set_rollout(sent.rollout());
    report->set_tried_ms(sent.tried_ms());
    report->set_trial_failure(base::AsUtf8(sent.trial_failure(), ReportRequest::REFUSAL_BYTES_MAX));
    report->set_stops(sent.stops());
    report->set_starts(sent.starts());
    report->clear_before();
    if (sent.has_before()) TakeHealth(sent.before(), report->mutable_before());
    if (sent.has_during()) TakeHealth(sent.during(), report->mutable_during());
    memory_.Set(fixed_bytes_ +
                2 * (label_bytes + sizeof(std::string) * sent.labels_size() +
                     sizeof(uint32_t) * report->read_keys_size() + report->trial_failure().size()));
    return absl::OkStatus();
  }

  absl::Status Introduce(const ReportRequest& sent) {
    const auto count = static_cast<size_t>(sent.prefixes_size());
    size_t bytes = 0;
    for (const std::string& prefix : sent.prefixes()) bytes += prefix.size();
    if (count == 0 || count > ReportRequest::PREFIXES_MAX ||
        bytes > ReportRequest::PREFIX_BYTES_MAX) {
      return absl::InvalidArgumentError(
          absl::StrCat("datum: a report has 1 to ", int{ReportRequest::PREFIXES_MAX},
                       " prefixes, with up to ", int{ReportRequest::PREFIX_BYTES_MAX}, " bytes"));
    }
    fixed_bytes_ = kApplicationBytes + count * kFollowedPrefixBytes + 3 * bytes;
    RETURN_IF_ERROR(memory_.TrySet(fixed_bytes_));
    entry_.joined_at = state_->revision();
    entry_.connected_at = gate_->Now();
    ReportRequest* const report = entry_.application.mutable_report();
    report->set_id(sent.id());
    report->set_name(base::AsUtf8(sent.name(), ReportRequest::NAME_BYTES_MAX));
    *report->mutable_prefixes() = sent.prefixes();
    entry_.application.set_client(ValidText(stream_->peer()));
    return absl::OkStatus();
  }

  // Like a watch, the call goes on when its token expires, but ends when its user loses the right.
  absl::Status CheckRights() {
    const std::shared_ptr<const store::AuthView> rights = state_->auth();
    if (!rights->enabled) return absl::OkStatus();
    if (entry_.caller.user.empty()) {
      ASSIGN_OR_RETURN(entry_.caller, gate_->CallerOf(*stream_));
      entry_.application.set_user(ValidText(entry_.caller.user));
    }
    const absl::Status allowed =
        CheckPrefixes(store::Access(*rights, entry_.caller), entry_.application.report());
    return allowed.ok() ? allowed : FromStore(allowed);
  }

  const std::shared_ptr<rpc::Stream> stream_;
  const Gate* const gate_;
  const State* const state_;
  const std::shared_ptr<ApplicationTable> table_;
  const std::function<void(bool waits)> on_joined_;
  size_t fixed_bytes_ = 0;
  rpc::MemoryClaim memory_;
  ApplicationTable::Entry entry_;
};

// Finds the newest change of a prefix, also if a compaction has dropped its history.
// Errors: those of the view's reads; DeadlineExceeded.
absl::Status UpdateLastChange(const store::View& view, const std::string& prefix,
                              absl::FunctionRef<bool()> is_late, LastChange* known) {
  const std::string end = store::EndOfPrefix(prefix);
  datum::config::HistoryRequest request;
  request.set_key(prefix.empty() ? std::string(1, '\0') : prefix);
  request.set_range_end(end.empty() ? std::string(1, '\0') : end);
  request.set_limit(1);
  datum::config::HistoryResponse history;
  RETURN_IF_ERROR(store::ReadHistory(view, store::Caller::Server(), request, &history));
  LastChange next = {known->revision, view.numbers.revision, known->keys};
  if (!history.changes().empty()) {
    next.revision = std::max(next.revision, history.changes(0).mod_revision());
  }
  const bool has_gap =
      std::max(next.revision, known->seen_at) < view.CompactRevisionOf({prefix, end}) ||
      (history.changes().empty() && !history.next().empty());
  if (has_gap || next.revision > known->revision) {
    next.keys = 0;
    const auto visit = [&](std::string_view, const store::Datum& datum) {
      next.revision = std::max(next.revision, datum.mod_revision.main);
      ++next.keys;
      return !is_late();
    };
    RETURN_IF_ERROR(view.keys().WithoutValues().Scan({prefix, end}, store::kNewest, visit));
    if (is_late()) return absl::DeadlineExceededError("the prefix has too many keys");
  }
  *known = next;
  return absl::OkStatus();
}

}  // namespace

ListResponse ApplicationsReport::Join(const std::vector<Survey::Reply>& replies) const {
  using datum::console::Source;
  ListResponse response;
  for (const uint64_t id : JustRemoved()) response.add_removed_ids(id);
  for (const Survey::Reply& reply : replies) {
    MemberApplications* const member = response.add_members();
    const Source source = reply.Decode(member);
    member->set_id(source.id());
    member->set_name(source.name());
    if (source.outcome() != Source::ANSWERED) {
      member->set_outcome(source.outcome() == Source::TOO_OLD ? MemberApplications::TOO_OLD
                                                              : MemberApplications::UNREACHABLE);
    }
  }
  return response;
}

ApplicationsReport::ApplicationsReport(const Survey::Parts& parts, const Gate* gate,
                                       MethodRegistry* registry)
    : state_(parts.state),
      gate_(gate),
      trials_(gate, state_, table_.get()),
      survey_(parts, "applications", "/datum.Peer/ApplicationsReport",
              std::bind_front(&ApplicationsReport::ListOwn, this)) {
  OnInstalled();
  const auto on_joined = [this](bool waits) {
    waits ? trials_.Wake() : trials_.KeepAwake();
    counter_.KeepAwake();
  };
  registry->AddStream(kReportMethod, [this, on_joined](std::shared_ptr<rpc::Stream> stream) {
    return std::make_unique<ReportCall>(std::move(stream), gate_, state_, table_, on_joined);
  });
  registry->AddUnary(kApplicationsMethod, rpc::TypedUnary<ListRequest>(
                                              std::bind_front(&ApplicationsReport::Serve, this)));
}

void ApplicationsReport::Start() {
  counter_.Repeat("reports", [this] { return Recount(); }, base::Worker::kUntilWoken);
  trials_.Start();
}

void ApplicationsReport::OnCommit(std::span<const store::WriteOperation> batch) {
  table_->OnCommit(batch, state_->revision());
  if (std::ranges::any_of(batch, store::IsMemberRecord)) NoteMembers();
}

void ApplicationsReport::OnInstalled() {
  table_->OnInstalled(state_->revision());
  NoteMembers();
}

void ApplicationsReport::Stop() {
  counter_.Stop();
  trials_.Stop();
  counter_.Join();
  for (const auto& [stream, entry] : table_->All()) stream->Abort(ErrorStatus(WireError::kStopped));
}

base::Duration ApplicationsReport::Recount() {
  const base::TimePoint began = gate_->Now();
  // A stop of the server waits for this function.
  const auto is_late = [&] { return gate_->Now() - began > kCountTimeMax; };
  const auto look_up = [&](const std::string& prefix, LastChange* known) {
    const auto read = [&](const std::shared_ptr<const store::View>& view) {
      return UpdateLastChange(*view, prefix, is_late, known);
    };
    return !is_late() && state_->WithView(read).ok();
  };
  ApplicationTable::Counts counts =
      table_->Count(look_up, *state_->PartOfView(&store::View::policy), began);
  if (!table_->All().empty()) counter_.KeepAwake();
  const std::lock_guard lock(mutex_);
  counts_ = std::move(counts);
  return kCountPause + 20 * (gate_->Now() - began);
}

ApplicationTable::Counts ApplicationsReport::counts() const {
  const std::lock_guard lock(mutex_);
  return counts_;
}

void ApplicationsReport::NoteMembers() {
  const auto members = state_->membership().members;
  const base::TimePoint now = gate_->Now();
  const std::lock_guard lock(mutex_);
  std::erase_if(removed_at_, [&](const auto& each) { return each.second < now - kRemovedTime; });
  for (auto& [id, at] : removed_at_) at = std::min(at, now);
  for (const auto& [id, member] : members) removed_at_[id] = base::kForever;
}

std::vector<uint64_t> ApplicationsReport::JustRemoved() const {
  const base::TimePoint now = gate_->Now();
  const std::lock_guard lock(mutex_);
  std::vector<uint64_t> removed;
  for (const auto& [id, at] : removed_at_) {
    if (at != base::kForever && at >= now - kRemovedTime) removed.push_back(id);
  }
  return removed;
}

void ApplicationsReport::Serve(const rpc::Call& call, ListRequest request,
                               const rpc::UnaryDone& done) {
  // Treat an empty range as one key, so that the caller needs the right to read that key.
  if (request.range_end() <= request.key() && request.range_end() != std::string(1, '\0')) {
    request.clear_range_end();
  }
  request.DiscardUnknownFields();
  request.clear_connected_at();
  request.clear_with_ended_trials();
  request.set_guards_restarts(true);
  std::vector<std::string> keys(request.keys().begin(), request.keys().end());
  // The caller must not learn who reads a key outside the range, on which it may lack the right.
  std::erase_if(
      keys, [&](const std::string& key) { return key < request.key() || !Concerns(request, key); });
  common::AskAbout(keys, &request);
  survey_.AskForReader(
      gate_, call, request.key(), request.range_end(), request.SerializeAsString(),
      [this, request](auto& all, auto& access) {
        ListResponse response = Join(all);
        for (MemberApplications& member : *response.mutable_members()) {
          for (Application& one : *member.mutable_applications())
            HideUnreadable(request, access, &one);
        }
        return response.SerializeAsString();
      },
      done);
}

void ApplicationsReport::ListOwn(const std::string& question, const rpc::UnaryDone& done) const {
  const absl::StatusOr<ListRequest> request = rpc::Decode<ListRequest>(question);
  if (!request.ok()) return done(request.status(), "");
  rpc::Reply(done, absl::OkStatus(),
             table_->List(*request, *state_->auth(), *state_->PartOfView(&store::View::policy),
                          gate_->Now()));
}

}  // namespace server
