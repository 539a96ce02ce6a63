// SPDX-License-Identifier: Apache-2.0

#include "server/metrics/call_metrics.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <string_view>
#include <utility>
#include <variant>

#include "absl/strings/strip.h"
#include "google/protobuf/descriptor.h"
#include "rpc/forwarded_stream.h"

namespace server {
namespace {

using absl::StatusCode;

// The names of gRPC's codes in Go, which dashboards know.
constexpr const char* kCodeNames[] = {
    "OK",       "Canceled",       "Unknown",          "InvalidArgument",   "DeadlineExceeded",
    "NotFound", "AlreadyExists",  "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
    "Aborted",  "OutOfRange",     "Unimplemented",    "Internal",          "Unavailable",
    "DataLoss", "Unauthenticated"};

// The bounds of grpc_server_handling_seconds, in nanoseconds.
std::vector<uint64_t> HandlingBounds() {
  std::vector<uint64_t> bounds;
  for (const uint64_t ms : {5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10'000}) {
    bounds.push_back(ms * 1'000'000);
  }
  return bounds;
}

// etcd measures the duration of requests that it may write to its log.
bool IsMeasured(const std::string& service) {
  return service == "etcdserverpb.KV" || service == "etcdserverpb.Lease" ||
         service == "etcdserverpb.Auth";
}

}  // namespace

// From 10 microseconds to half a minute, two for each doubling. etcd's bounds begin at a
// millisecond, which is more than most reads take.
std::vector<uint64_t> CallMetrics::LoadBounds() {
  std::vector<uint64_t> bounds;
  for (uint64_t bound = 10'000; bound < 30'000'000'000; bound *= 2) {
    bounds.insert(bounds.end(), {bound, bound + bound / 2});
  }
  return bounds;
}

// Records how the service ends the call.
class CallMetrics::CountedStream final : public rpc::ForwardedStream {
 public:
  CountedStream(std::shared_ptr<rpc::Stream> stream, Method* method)
      : ForwardedStream(std::move(stream)), method_(*method) {}

  size_t Write(std::string message) override {
    method_.counts.Add(kSent);
    method_.counts.Add(kSentBytes, message.size());
    return ForwardedStream::Write(std::move(message));
  }
  size_t WriteShared(rpc::SharedMessage message) override {
    method_.counts.Add(kSent);
    method_.counts.Add(kSentBytes, message.bytes());
    return ForwardedStream::WriteShared(std::move(message));
  }
  void Finish(absl::Status status) override {
    int none = kNone;
    code_.compare_exchange_strong(none, static_cast<int>(status.code()));
    ForwardedStream::Finish(std::move(status));
  }
  void Abort(absl::Status status) override {
    code_ = static_cast<int>(status.code());
    ForwardedStream::Abort(std::move(status));
  }

  // A client that leaves a stream has cancelled it.
  StatusCode code() const {
    const int code = code_;
    return code == kNone ? StatusCode::kCancelled : static_cast<StatusCode>(code);
  }

 private:
  static constexpr int kNone = -1;

  Method& method_;
  std::atomic<int> code_{kNone};
};

class CallMetrics::CountedHandler final : public rpc::StreamHandler {
 public:
  CountedHandler(const CallMetrics* metrics, Method* method, std::shared_ptr<CountedStream> stream)
      : metrics_(*metrics),
        method_(*method),
        began_(metrics->clock_.Now()),
        stream_(std::move(stream)) {
    method_.counts.Add(kStarted);
  }
  // The dashboards compute the number of open streams, so each end must be counted once.
  ~CountedHandler() override {
    metrics_.Ended(&method_, code_at_end_.value_or(stream_->code()), began_);
  }

  void set_handler(std::unique_ptr<rpc::StreamHandler> handler) { handler_ = std::move(handler); }

  void OnMessage(std::string message) override {
    method_.counts.Add(kReceived);
    method_.counts.Add(kReceivedBytes, message.size());
    handler_->OnMessage(std::move(message));
  }
  void OnHalfClose() override { handler_->OnHalfClose(); }
  void OnDrained() override { handler_->OnDrained(); }
  void OnDone() override {
    // The watch service ends its stream when it learns that the client has left. That is too late
    // to matter, and happens on another thread.
    code_at_end_ = stream_->code();
    handler_->OnDone();
  }

 private:
  const CallMetrics& metrics_;
  Method& method_;
  const base::TimePoint began_;
  const std::shared_ptr<CountedStream> stream_;
  std::unique_ptr<rpc::StreamHandler> handler_;
  // Empty until the call has ended.
  std::optional<StatusCode> code_at_end_;
};

void CallMetrics::Measure(MethodRegistry* registry) {
  registry->Wrap([this](const DeclaredMethod& declared, rpc::Registry::Method handler) {
    if (auto* unary = std::get_if<rpc::UnaryHandler>(&handler)) {
      return rpc::Registry::Method(MeasureUnary(AddMethod(declared, true), std::move(*unary)));
    }
    return rpc::Registry::Method(
        MeasureStream(AddMethod(declared, false), std::get<rpc::StreamOpener>(std::move(handler))));
  });
}

CallMetrics::Method* CallMetrics::AddMethod(const DeclaredMethod& declared, bool unary) {
  auto method = std::make_unique<Method>();
  const google::protobuf::MethodDescriptor* const known = declared.descriptor;
  method->service = known->service()->full_name();
  method->name = known->name();
  const char* const stream = known->client_streaming() ? "bidi_stream" : "server_stream";
  method->type = unary ? "unary" : stream;
  if (unary && !declared.waits_for_others) method->logged_path = declared.path;
  if (unary && IsMeasured(method->service)) {
    method->request = std::string(absl::StripSuffix(known->input_type()->name(), "Request"));
  }
  if (extensive_) method->handling = std::make_unique<base::Histogram>(HandlingBounds());
  if (declared.durations.name != nullptr) {
    method->own = std::make_unique<OwnDurations>(declared.durations);
  }
  if (declared.load == MethodLoad::kRead) method->load = &reads_;
  if (declared.load == MethodLoad::kWrite) method->load = &writes_;
  methods_.push_back(std::move(method));
  return methods_.back().get();
}

rpc::UnaryHandler CallMetrics::MeasureUnary(Method* method, rpc::UnaryHandler handler) const {
  return [this, method, handler = std::move(handler)](const rpc::Call& call, std::string request,
                                                      rpc::UnaryDone done) {
    const base::TimePoint began = clock_.Now();
    method->counts.Add(kStarted);
    method->counts.Add(kReceived);
    versions_.Count(call, ClientVersions::kUnary);
    const size_t request_bytes = request.size();
    method->counts.Add(kReceivedBytes, request_bytes);
    handler(call, std::move(request),
            [this, method, began, request_bytes, &call, done = std::move(done)](
                absl::Status status, rpc::Answer response) {
              StatusCode code = status.code();
              if (status.ok()) {
                method->counts.Add(kSent);
                method->counts.Add(kSentBytes, response.bytes());
              } else if (call.cancelled() && clock_.Now() < call.deadline()) {
                // The client has cancelled the call. The error is only a consequence of that.
                code = StatusCode::kCancelled;
              }
              const base::Duration duration = Ended(method, code, began);
              if (slow_.IsSlow(duration) && !method->logged_path.empty()) {
                slow_.Log({method->logged_path, call.peer(), code, began, began + duration,
                           request_bytes, response.bytes()});
              }
              done(std::move(status), std::move(response));
            });
  };
}

rpc::StreamOpener CallMetrics::MeasureStream(Method* method, rpc::StreamOpener opener) const {
  return [this, method, opener = std::move(opener)](
             std::shared_ptr<rpc::Stream> stream) -> std::unique_ptr<rpc::StreamHandler> {
    versions_.Count(*stream, ClientVersions::kStream);
    auto counted = std::make_shared<CountedStream>(std::move(stream), method);
    auto handler = std::make_unique<CountedHandler>(this, method, counted);
    handler->set_handler(opener(std::move(counted)));
    return handler;
  };
}

base::Duration CallMetrics::Ended(Method* method, StatusCode code, base::TimePoint began) const {
  const int number = std::clamp(static_cast<int>(code), 0, kCodes - 1);
  method->counts.Add(static_cast<size_t>(kHandled + number));
  const base::Duration duration = clock_.Now() - began;
  if (!method->request.empty()) {
    (code == StatusCode::kOk ? method->succeeded : method->failed).Add(duration);
  }
  if (method->handling != nullptr) method->handling->Add(duration);
  if (method->load != nullptr) method->load->Add(duration);
  if (method->own != nullptr) {
    (code == StatusCode::kOk ? method->own->succeeded : method->own->failed).Add(duration);
  }
  return duration;
}

double CallMetrics::TotalOf(std::string_view service, std::string_view name, int count) const {
  double total = 0;
  for (const auto& method : methods_) {
    if (method->service != service || method->name != name) continue;
    total += static_cast<double>(method->counts.Total(static_cast<size_t>(count)));
  }
  return total;
}

MetricLabels CallMetrics::LabelsOf(const Method& method) {
  return {
      {"grpc_type", method.type}, {"grpc_service", method.service}, {"grpc_method", method.name}};
}

void CallMetrics::WriteTo(MetricsPage* page) const {
  const auto write = [&](const char* name, const char* help, Count count) {
    MetricsPage::Metric metric = page->Counter(name, help);
    for (const auto& method : methods_) metric.Add(method->counts.Total(count), LabelsOf(*method));
  };
  write("grpc_server_started_total", "RPCs that clients have started.", kStarted);
  write("grpc_server_msg_received_total", "Messages that clients have sent.", kReceived);
  write("grpc_server_msg_sent_total", "Messages that were sent to clients.", kSent);

  MetricsPage::Metric handled =
      page->Counter("grpc_server_handled_total", "RPCs that have ended, by their status code.");
  uint64_t received = 0;
  uint64_t sent = 0;
  for (const auto& method : methods_) {
    received += method->counts.Total(kReceivedBytes);
    sent += method->counts.Total(kSentBytes);
    for (int code = 0; code < kCodes; ++code) {
      MetricLabels with_code = LabelsOf(*method);
      with_code.emplace_back("grpc_code", kCodeNames[code]);
      handled.Add(method->counts.Total(static_cast<size_t>(kHandled + code)), with_code);
    }
  }
  page->Counter("etcd_network_client_grpc_received_bytes_total",
                "The size of all messages from clients.")
      .Add(received);
  page->Counter("etcd_network_client_grpc_sent_bytes_total", "The size of all messages to clients.")
      .Add(sent);

  page->Counter("etcd_mvcc_range_total", "Range requests.")
      .Add(TotalOf("etcdserverpb.KV", "Range", kStarted));
  versions_.WriteTo(page);
  WritePromotions(page);
  WriteDurations(page);
}

void CallMetrics::WritePromotions(MetricsPage* page) const {
  const auto promoted = [this](int code) {
    return TotalOf("etcdserverpb.Cluster", "MemberPromote", kHandled + code);
  };
  page->Counter("etcd_server_learner_promote_successes",
                "Learners that became voters through a request to this member.")
      .Add(promoted(0));
  MetricsPage::Metric failures =
      page->Counter("etcd_server_learner_promote_failures",
                    "Requests to promote a learner that have failed, by their status code.");
  for (int code = 1; code < kCodes; ++code) {
    if (promoted(code) > 0) failures.Add(promoted(code), {{"Reason", kCodeNames[code]}});
  }
}

void CallMetrics::WriteDurations(MetricsPage* page) const {
  MetricsPage::Metric durations =
      page->Histogram("etcd_server_request_duration_seconds",
                      "The duration of requests to the KV, Lease and Auth services.");
  for (const auto& method : methods_) {
    if (method->request.empty()) continue;
    durations.Add(method->succeeded, kNanosecondsPerSecond,
                  {{"type", method->request}, {"success", "true"}});
    durations.Add(method->failed, kNanosecondsPerSecond,
                  {{"type", method->request}, {"success", "false"}});
  }
  for (const auto& method : methods_) {
    if (method->own == nullptr) continue;
    const DurationMetric& metric = method->own->metric;
    MetricsPage::Metric own = page->Histogram(metric.name, metric.help);
    const MetricLabels good = {{"success", "true"}};
    own.Add(method->own->succeeded, kNanosecondsPerSecond,
            metric.has_failures ? good : MetricLabels());
    if (!metric.has_failures) continue;
    own.Add(method->own->failed, kNanosecondsPerSecond, {{"success", "false"}});
  }
  if (!extensive_) return;
  MetricsPage::Metric handling = page->Histogram(
      "grpc_server_handling_seconds", "The duration of RPCs. Only with `--metrics=extensive`.");
  for (const auto& method : methods_) {
    handling.Add(*method->handling, kNanosecondsPerSecond, LabelsOf(*method));
  }
}

}  // namespace server
