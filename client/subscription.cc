// SPDX-License-Identifier: Apache-2.0

#include "client/subscription.h"

#include <condition_variable>
#include <mutex>
#include <string>
#include <thread>
#include <utility>

#include "base/status.h"
#include "client/connections.h"
#include "client/watch.h"

namespace client {

using datum::applications::ReportRequest;

class Subscription::Calls final : public Subscription {
 public:
  Calls(const Endpoint& endpoint, const std::string& token, const ReportRequest& report,
        int64_t revision, base::Duration patience)
      : patience_(patience), report_(report) {
    for (grpc::ClientContext* context : {&watch_context_, &report_context_}) {
      // A member without a leader may miss changes, so it must end the watch.
      context->AddMetadata("hasleader", "true");
      if (!token.empty()) context->AddMetadata("token", token);
    }
    etcdserverpb::WatchRequest request;
    *request.mutable_create_request() = WatchPrefix(report.prefixes(0));
    // A watch that begins after the newest revision gets no progress.
    request.mutable_create_request()->set_start_revision(revision);
    request.mutable_create_request()->set_fragment(true);
    watch_ = endpoint.watch->Watch(&watch_context_);
    watch_->Write(request);
    threads_.emplace_back([this] { Listen(); });
    threads_.emplace_back([this] { AskForProgress(); });
    threads_.emplace_back([this, &endpoint] { KeepReporting(endpoint); });
  }

  ~Calls() override {
    End(absl::CancelledError("closed"));
    for (std::thread& thread : threads_) thread.join();
  }

  absl::StatusOr<bool> AwaitChange(int64_t revision, absl::Duration timeout) override {
    std::unique_lock lock(mutex_);
    const bool has_news = news_.wait_for(lock, absl::ToChronoNanoseconds(timeout), [&] {
      return !ended_.ok() || changed_at_ > revision || trial_;
    });
    RETURN_IF_ERROR(ended_);
    return has_news;
  }

  std::optional<datum::applications::Trial> TakeTrial() override {
    const std::lock_guard lock(mutex_);
    first_end_.reset();
    return std::exchange(trial_, std::nullopt);
  }

  void SayStop() override {
    std::unique_lock lock(mutex_);
    report_.set_stops(true);
    is_report_new_ = true;
    news_.notify_all();
    news_.wait_for(lock, std::chrono::seconds(1), [&] { return !is_reporting_; });
  }

  void Report(const ReportRequest& report) override {
    const std::lock_guard lock(mutex_);
    report_ = report;
    is_report_new_ = true;
    news_.notify_all();
  }

 private:
  void End(const absl::Status& cause) {
    const std::lock_guard lock(mutex_);
    ended_.Update(cause.ok() ? absl::UnavailableError("the member has ended the call") : cause);
    watch_context_.TryCancel();
    report_context_.TryCancel();
    news_.notify_all();
  }

  void Listen() {
    for (etcdserverpb::WatchResponse response; watch_->Read(&response);) {
      if (response.canceled()) {
        End(absl::AbortedError(response.compact_revision() > 0 ? "a compaction has ended the watch"
                                                               : response.cancel_reason()));
      }
      const std::lock_guard lock(mutex_);
      unanswered_ = 0;
      if (!response.events().empty()) changed_at_ = response.events().rbegin()->kv().mod_revision();
      news_.notify_all();
    }
    const std::lock_guard lock(write_mutex_);
    End(StatusOf(watch_->Finish()));
    watch_ = nullptr;
  }

  void AskForProgress() {
    constexpr int kQuestions = 3;
    etcdserverpb::WatchRequest request;
    request.mutable_progress_request();
    while (true) {
      {
        std::unique_lock lock(mutex_);
        if (news_.wait_for(lock, patience_ / kQuestions, [&] { return !ended_.ok(); })) return;
        if (++unanswered_ == kQuestions) break;
      }
      const std::lock_guard lock(write_mutex_);
      if (watch_ != nullptr) watch_->Write(request);
    }
    End(absl::UnavailableError("no answer for " +
                               absl::FormatDuration(absl::FromChrono(patience_))));
  }

  void KeepReporting(const Endpoint& endpoint) {
    const auto call = endpoint.applications->Report(&report_context_);
    std::thread writer([&] {
      while (const std::optional<ReportRequest> report = NextReport()) {
        if (!call->Write(*report) || report->stops()) break;
      }
      call->WritesDone();
    });
    for (datum::applications::ReportResponse response; is_reporting_;) {
      const bool is_open = call->Read(&response);
      const std::lock_guard lock(mutex_);
      is_reporting_ = is_open;
      if (is_open && response.has_trial()) {
        trial_ = std::move(*response.mutable_trial());
        if (!first_end_ && trial_->rollout() == 0) first_end_ = trial_->written_as();
        trial_->set_written_as(first_end_.value_or(0));
      }
      news_.notify_all();
    }
    writer.join();
    const absl::Status cause = StatusOf(call->Finish());
    if (!absl::IsUnimplemented(cause)) End(cause);
  }

  std::optional<ReportRequest> NextReport() {
    std::unique_lock lock(mutex_);
    news_.wait_for(lock, std::chrono::seconds(int{ReportRequest::REPEAT_SECONDS}),
                   [&] { return !is_reporting_ || is_report_new_; });
    if (!is_reporting_) return std::nullopt;
    is_report_new_ = false;
    return report_;
  }

  const base::Duration patience_;
  grpc::ClientContext watch_context_;
  grpc::ClientContext report_context_;
  // No thread may write during or after Finish().
  std::mutex write_mutex_;
  std::unique_ptr<grpc::ClientReaderWriter<etcdserverpb::WatchRequest, etcdserverpb::WatchResponse>>
      watch_;
  std::vector<std::thread> threads_;

  // Guards the rest.
  std::mutex mutex_;
  std::condition_variable news_;
  absl::Status ended_;
  int64_t changed_at_ = 0;
  int unanswered_ = 0;
  ReportRequest report_;
  bool is_report_new_ = true;
  bool is_reporting_ = true;
  std::optional<datum::applications::Trial> trial_;
  std::optional<int64_t> first_end_;
};

absl::StatusOr<std::unique_ptr<Subscription>> Subscription::Open(const Client& client,
                                                                 const ReportRequest& report,
                                                                 int64_t revision) {
  Connections& connections = *client.connections_;
  const Endpoint& endpoint = connections.endpoints()[connections.preferred()];
  ASSIGN_OR_RETURN(const std::string token, connections.TokenFor(endpoint, base::kForever));
  const base::Duration patience = absl::ToChronoNanoseconds(connections.options().call_timeout);
  return std::make_unique<Calls>(endpoint, token, report, revision, patience);
}

}  // namespace client
