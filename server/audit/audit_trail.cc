// SPDX-License-Identifier: Apache-2.0

#include "server/audit/audit_trail.h"

#include <algorithm>
#include <deque>
#include <mutex>
#include <optional>
#include <tuple>
#include <utility>
#include <variant>

#include "absl/strings/match.h"
#include "absl/time/clock.h"
#include "base/log_values.h"
#include "glog/logging.h"
#include "google/protobuf/arena.h"
#include "google/protobuf/descriptor.h"
#include "google/protobuf/message.h"
#include "proto/etcd/rpc.pb.h"
#include "rpc/forwarded_stream.h"
#include "rpc/tls/certificate.h"
#include "rpc/typed.h"

namespace server {
namespace {

template <typename Response>
bool RespondsWith(const DeclaredMethod& method) {
  return method.descriptor->output_type() == Response::descriptor();
}

// If not, the first field of a response is something else, which must not be read as a header.
bool HasHeader(const DeclaredMethod& method) {
  return method.descriptor->output_type()->FindFieldByName("header") != nullptr;
}

// The header of a chunk is one level deeper than that of other responses.
int64_t RevisionOfChunk(const std::string& message) {
  etcdserverpb::RangeStreamResponse chunk;
  return chunk.ParseFromString(message) ? chunk.range_response().header().revision() : 0;
}

// How the request for a watch ended. The reason of a refusal is a text that begins with a code.
absl::Status StatusOf(const etcdserverpb::WatchResponse& created) {
  const std::string& reason = created.cancel_reason();
  if (!created.canceled()) return absl::OkStatus();
  if (absl::StrContains(reason, "PermissionDenied")) return absl::PermissionDeniedError(reason);
  if (absl::StrContains(reason, "Unauthenticated")) return absl::UnauthenticatedError(reason);
  return absl::InvalidArgumentError(reason);
}

// An assignment would keep the memory.
void Forget(RequestSummary* request) { std::ignore = std::exchange(*request, {}); }

}  // namespace

bool AuditTrail::IsWanted(const DeclaredMethod& method) const {
  if (options_.methods.empty()) return method.audited_by_default;
  return std::ranges::any_of(options_.methods, [&](const std::string& part) {
    return method.path.find(part) != std::string_view::npos;
  });
}

bool AuditTrail::IsWanted(const RequestKeys& keys) const {
  return keys.empty() || std::ranges::any_of(options_.prefixes, [&](const std::string& prefix) {
           return keys.Touch(prefix);
         });
}

bool AuditTrail::Begin(const DeclaredMethod& method, const rpc::Call& call,
                       const std::string& request, AuditLine* line) const {
  // A large Txn has many small messages. An arena frees them at once.
  google::protobuf::Arena arena;
  google::protobuf::Message* const message = method.empty_request->New(&arena);
  if (rpc::Parse(request, message)) {
    // A stream that was refused before its request may have concerned any key.
    const bool chooses = !options_.prefixes.empty() && !request.empty();
    if (chooses && !IsWanted(RequestKeys(*method.keys, *message))) return false;
    line->request = SummaryOf(*message, method.audited_names);
  }
  line->user = UserOf(call);
  if (const auto certificate = call.certificate()) line->certificate = certificate->common_name();
  line->client = call.peer();
  line->method = method.path;
  return true;
}

std::string AuditTrail::UserOf(const rpc::Call& call) const {
  const auto caller = callers_->CallerOf(call);
  return caller.ok() ? caller->user : "";
}

void AuditTrail::Write(const rpc::Call& call, AuditLine line,
                       std::optional<absl::Status> status) const {
  // Right after a start, users are known only when the call has waited for the state.
  if (line.user.empty()) line.user = UserOf(call);
  line.is_anonymous = line.user.empty() && callers_->needs_names();
  line.at = absl::Now();
  line.status = std::move(status);
  write_(line.at, line.Text());
}

void AuditTrail::ReportOwn(const DeclaredMethod& method, const std::string& cause,
                           const google::protobuf::Message& request, const absl::Status& status,
                           int64_t revision, const std::string& user) const {
  if (!IsWanted(method)) return;
  if (!options_.prefixes.empty() && !IsWanted(RequestKeys(*method.keys, request))) return;
  const AuditLine line = {.at = absl::Now(),
                          .user = user,
                          .client = cause,
                          .method = std::string(method.path),
                          .request = SummaryOf(request, method.audited_names),
                          .revision = revision,
                          .status = status};
  write_(line.at, line.Text());
}

// A line that waits for the end of its call. Its bytes count until it is destroyed.
class AuditTrail::Waiting {
 public:
  Waiting(const AuditTrail* trail, AuditLine line)
      : trail_(*trail),
        all_bytes_(trail->waiting_bytes_),
        line_(std::move(line)),
        bytes_(sizeof(*this) + line_.user.size() + line_.certificate.size() +
               line_.request.json.capacity()) {
    *all_bytes_ += bytes_;
  }
  ~Waiting() { *all_bytes_ -= bytes_; }
  Waiting(const Waiting&) = delete;
  Waiting& operator=(const Waiting&) = delete;

  // Call it once. A line without a method only keeps a place in a queue.
  void Write(const rpc::Call& call, std::optional<absl::Status> status, int64_t revision) {
    if (line_.method.empty()) return;
    line_.revision = revision;
    trail_.Write(call, std::move(line_), std::move(status));
  }

 private:
  const AuditTrail& trail_;
  const std::shared_ptr<std::atomic<size_t>> all_bytes_;
  AuditLine line_;
  const size_t bytes_;
};

// A stream that reports its end, and the watches that it creates.
class AuditTrail::Reported final : public rpc::ForwardedStream {
 public:
  Reported(const AuditTrail* trail, const DeclaredMethod* method,
           std::shared_ptr<rpc::Stream> stream)
      : ForwardedStream(std::move(stream)), trail_(*trail), method_(*method) {}

  size_t Write(std::string message) override {
    if (RespondsWith<etcdserverpb::WatchResponse>(method_)) {
      ReportWatch(message);
    } else {
      std::lock_guard lock(mutex_);
      if (revision_ == 0) {
        revision_ = RespondsWith<etcdserverpb::RangeStreamResponse>(method_)
                        ? RevisionOfChunk(message)
                        : RevisionOf(message);
      }
    }
    return ForwardedStream::Write(std::move(message));
  }
  void Finish(absl::Status status) override {
    SetEnd(status);
    ForwardedStream::Finish(std::move(status));
  }
  void Abort(absl::Status status) override {
    SetEnd(status);
    ForwardedStream::Abort(std::move(status));
  }

  void OnRequest(const std::string& message) {
    const bool is_first = !std::exchange(has_request_, true);
    if (RespondsWith<etcdserverpb::WatchResponse>(method_)) return OnWatchRequest(message);
    AuditLine line;
    if (!is_first || !trail_.Begin(method_, *this, message, &line)) return;
    std::lock_guard lock(mutex_);
    // A stream that was refused has not started.
    if (!end_) trail_.Write(*this, line, std::nullopt);
    if (!end_ && trail_.IsFull()) Forget(&line.request);
    requests_.emplace_back(&trail_, std::move(line));
  }
  void OnEnd() {
    // A stream can be refused before its request arrives.
    AuditLine refused;
    const bool is_refused = !has_request_ && trail_.Begin(method_, *this, "", &refused);
    std::lock_guard lock(mutex_);
    if (is_refused) requests_.emplace_back(&trail_, std::move(refused));
    const absl::Status status =
        end_.value_or(absl::CancelledError("the call ended before its answer was complete"));
    for (Waiting& line : requests_) line.Write(*this, status, revision_);
    requests_.clear();
  }

 private:
  void SetEnd(const absl::Status& status) {
    std::lock_guard lock(mutex_);
    if (!end_) end_ = status;
  }
  void OnWatchRequest(const std::string& message) {
    etcdserverpb::WatchRequest request;
    if (!rpc::Parse(message, &request) || !request.has_create_request()) return;
    // If nobody wants this line, it stays empty. Its response still takes a place in the queue.
    AuditLine line;
    trail_.Begin(method_, *this, message, &line);
    std::lock_guard lock(mutex_);
    requests_.emplace_back(&trail_, std::move(line));
    for (; trail_.IsFull() && !requests_.empty(); ++written_early_) {
      requests_.front().Write(*this, std::nullopt, 0);
      requests_.pop_front();
    }
  }
  // The responses to create requests come in their order.
  void ReportWatch(const std::string& message) {
    etcdserverpb::WatchResponse response;
    // Responses with events are not parsed for this: they begin with another field behind the
    // header, but may be large.
    if (message.size() > 4096 || !response.ParseFromString(message) || !response.created()) return;
    std::lock_guard lock(mutex_);
    if (written_early_ > 0) {
      --written_early_;
    } else if (!requests_.empty()) {
      requests_.front().Write(*this, StatusOf(response), response.header().revision());
      requests_.pop_front();
    }
  }

  const AuditTrail& trail_;
  const DeclaredMethod& method_;
  // Only OnRequest and OnEnd use this.
  bool has_request_ = false;
  std::mutex mutex_;
  // Guarded by mutex_. Requests whose end has not been reported yet.
  std::deque<Waiting> requests_;
  // The number of watches before those of requests_ whose responses are still to come.
  size_t written_early_ = 0;
  std::optional<absl::Status> end_;
  int64_t revision_ = 0;
};

class AuditTrail::Session final : public rpc::StreamHandler {
 public:
  Session(std::shared_ptr<Reported> stream, std::unique_ptr<rpc::StreamHandler> handler)
      : stream_(std::move(stream)), handler_(std::move(handler)) {}

  void OnMessage(std::string message) override {
    stream_->OnRequest(message);
    handler_->OnMessage(std::move(message));
  }
  void OnHalfClose() override { handler_->OnHalfClose(); }
  void OnDrained() override { handler_->OnDrained(); }
  void OnDone() override {
    // First, because the handler may still set a status, but the client has already left.
    stream_->OnEnd();
    handler_->OnDone();
  }

 private:
  const std::shared_ptr<Reported> stream_;
  const std::unique_ptr<rpc::StreamHandler> handler_;
};

void AuditTrail::FollowCall(const DeclaredMethod& method, const rpc::UnaryHandler& handler,
                            const rpc::Call& call, std::string request, rpc::UnaryDone done) const {
  AuditLine line;
  if (!Begin(method, call, request, &line))
    return handler(call, std::move(request), std::move(done));
  if (IsFull()) {
    Write(call, line, std::nullopt);
    Forget(&line.request);
  }
  // `call` is valid until `done` is called.
  handler(call, std::move(request),
          [&call, &method, waiting = std::make_shared<Waiting>(this, std::move(line)),
           done = std::move(done)](absl::Status status, rpc::Answer answer) {
            const bool has_header = HasHeader(method) && status.ok() && !answer.pieces().empty();
            waiting->Write(call, status, has_header ? RevisionOf(answer.pieces().front()) : 0);
            done(std::move(status), std::move(answer));
          });
}

void AuditTrail::Follow(MethodRegistry* registry) const {
  const std::vector<std::string> paths = registry->handlers().paths();
  for (const std::string& part : options_.methods) {
    const auto matches = [&](const std::string& path) { return absl::StrContains(path, part); };
    LOG_IF(WARNING, std::none_of(paths.begin(), paths.end(), matches))
        << "--audit-log-methods matches no method value=" << base::Quoted(part)
        << " help=\"use a part of a gRPC method, such as KV/Put\"";
  }
  registry->Wrap([this](const DeclaredMethod& method, rpc::Registry::Method wrapped) {
    if (!IsWanted(method)) return wrapped;
    if (auto* const opener = std::get_if<rpc::StreamOpener>(&wrapped)) {
      return rpc::Registry::Method(
          [this, &method, opener = std::move(*opener)](
              std::shared_ptr<rpc::Stream> stream) -> std::unique_ptr<rpc::StreamHandler> {
            auto reported = std::make_shared<Reported>(this, &method, std::move(stream));
            return std::make_unique<Session>(reported, opener(reported));
          });
    }
    return rpc::Registry::Method(
        [this, &method, handler = std::get<rpc::UnaryHandler>(std::move(wrapped))](
            const rpc::Call& call, std::string request, rpc::UnaryDone done) {
          FollowCall(method, handler, call, std::move(request), std::move(done));
        });
  });
}

}  // namespace server
