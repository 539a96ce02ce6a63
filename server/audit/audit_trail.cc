// SPDX-License-Identifier: Apache-2.0

#include "server/audit/audit_trail.h"

#include <algorithm>
#include <deque>
#include <mutex>
#include <optional>
#include <utility>
#include <variant>

#include "absl/strings/match.h"
#include "absl/strings/str_replace.h"
#include "absl/time/clock.h"
#include "google/protobuf/descriptor.h"
#include "google/protobuf/message.h"
#include "proto/etcd/rpc.pb.h"
#include "rpc/forwarded_stream.h"
#include "rpc/tls/certificate.h"
#include "rpc/typed.h"
#include "server/replica/key_prefix.h"

namespace server {
namespace {

constexpr char kKeepAlive[] = "/etcdserverpb.Lease/LeaseKeepAlive";
constexpr char kWatch[] = "/etcdserverpb.Watch/Watch";
constexpr char kRangeStream[] = "/etcdserverpb.KV/RangeStream";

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

}  // namespace

struct AuditTrail::Method {
  std::string path;
  // An empty request. Null for a method without a description.
  const google::protobuf::Message* request = nullptr;
};

bool AuditTrail::IsWanted(const std::string& path) const {
  if (options_.methods.empty()) return path != kKeepAlive;
  return std::any_of(options_.methods.begin(), options_.methods.end(),
                     [&](const std::string& part) { return absl::StrContains(path, part); });
}

bool AuditTrail::ConcernsPrefixes(const google::protobuf::Message& request) const {
  if (options_.prefixes.empty()) return true;
  const std::vector<RequestedKeys> keys = KeysOf(request);
  const auto is_wanted = [&](const RequestedKeys& range) {
    return std::any_of(options_.prefixes.begin(), options_.prefixes.end(),
                       [&](const std::string& prefix) {
                         return ConcernsPrefix(range.key, range.range_end, prefix);
                       });
  };
  return keys.empty() || std::any_of(keys.begin(), keys.end(), is_wanted);
}

bool AuditTrail::Begin(const Method& method, const rpc::Call& call, const std::string& request,
                       AuditLine* line) const {
  if (method.request != nullptr) {
    const std::unique_ptr<google::protobuf::Message> message(method.request->New());
    if (rpc::Parse(request, message.get())) {
      if (!ConcernsPrefixes(*message)) return false;
      line->request = DescribeRequest(*message);
    }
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

void AuditTrail::End(const rpc::Call& call, AuditLine line, const absl::Status& status) const {
  // Right after a start, users are known only when the call has waited for the state.
  if (line.user.empty()) line.user = UserOf(call);
  line.is_anonymous = line.user.empty() && callers_->needs_names();
  line.at = absl::Now();
  line.status = status;
  write_(line.at, line.Text());
}

// A stream that reports its end, and the watches that it creates.
class AuditTrail::Reported final : public rpc::ForwardedStream {
 public:
  Reported(const AuditTrail* trail, const Method* method, std::shared_ptr<rpc::Stream> stream)
      : ForwardedStream(std::move(stream)), trail_(*trail), method_(*method) {}

  size_t Write(std::string message) override {
    if (method_.path == kWatch) {
      ReportWatch(message);
    } else {
      std::lock_guard lock(mutex_);
      if (revision_ == 0) {
        revision_ = method_.path == kRangeStream ? RevisionOfChunk(message) : RevisionOf(message);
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
    has_request_ = true;
    const bool is_watch = method_.path == kWatch;
    AuditLine line;
    if (!trail_.Begin(method_, *this, message, &line)) {
      // An empty method: nobody wants this line. But its response takes its place in the queue.
      etcdserverpb::WatchRequest request;
      if (!is_watch || !request.ParseFromString(message) || !request.has_create_request()) return;
    } else if (is_watch && !line.request.contains("create_request")) {
      return;
    }
    std::lock_guard lock(mutex_);
    if (is_watch || requests_.empty()) requests_.push_back(std::move(line));
  }
  void OnEnd() {
    // A stream can be refused before its request arrives.
    AuditLine refused;
    const bool is_refused = !has_request_ && trail_.Begin(method_, *this, "", &refused);
    std::deque<AuditLine> requests;
    absl::Status status;
    {
      std::lock_guard lock(mutex_);
      requests.swap(requests_);
      if (is_refused) requests.push_back(std::move(refused));
      status = end_.value_or(absl::CancelledError("the call ended before its answer was complete"));
      for (AuditLine& line : requests) line.revision = revision_;
    }
    for (AuditLine& line : requests) {
      if (!line.method.empty()) trail_.End(*this, std::move(line), status);
    }
  }

 private:
  void SetEnd(const absl::Status& status) {
    std::lock_guard lock(mutex_);
    if (!end_) end_ = status;
  }
  // The responses to create requests come in their order.
  void ReportWatch(const std::string& message) {
    etcdserverpb::WatchResponse response;
    // Responses with events are not parsed for this: they begin with another field behind the
    // header, but may be large.
    if (message.size() > 4096 || !response.ParseFromString(message) || !response.created()) return;
    AuditLine line;
    {
      std::lock_guard lock(mutex_);
      if (requests_.empty()) return;
      line = std::move(requests_.front());
      requests_.pop_front();
    }
    if (line.method.empty()) return;
    line.revision = response.header().revision();
    trail_.End(*this, std::move(line), StatusOf(response));
  }

  const AuditTrail& trail_;
  const Method& method_;
  // Only OnRequest and OnEnd use this.
  bool has_request_ = false;
  std::mutex mutex_;
  // Guarded by mutex_. Requests that have not been reported yet.
  std::deque<AuditLine> requests_;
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

void AuditTrail::Follow(rpc::Registry* registry) const {
  registry->Wrap([this](const std::string& path, rpc::Registry::Method wrapped) {
    if (!IsWanted(path)) return wrapped;
    auto method = std::make_shared<Method>();
    method->path = path;
    const std::string name = absl::StrReplaceAll(path.substr(1), {{"/", "."}});
    if (const auto* known =
            google::protobuf::DescriptorPool::generated_pool()->FindMethodByName(name)) {
      method->request =
          google::protobuf::MessageFactory::generated_factory()->GetPrototype(known->input_type());
    }
    if (auto* const opener = std::get_if<rpc::StreamOpener>(&wrapped)) {
      return rpc::Registry::Method(
          [this, method, opener = std::move(*opener)](
              std::shared_ptr<rpc::Stream> stream) -> std::unique_ptr<rpc::StreamHandler> {
            auto reported = std::make_shared<Reported>(this, method.get(), std::move(stream));
            return std::make_unique<Session>(reported, opener(reported));
          });
    }
    return rpc::Registry::Method(
        [this, method, handler = std::get<rpc::UnaryHandler>(std::move(wrapped))](
            const rpc::Call& call, std::string request, rpc::UnaryDone done) {
          AuditLine line;
          if (!Begin(*method, call, request, &line)) {
            return handler(call, std::move(request), std::move(done));
          }
          handler(call, std::move(request),
                  // `call` is valid until `done` is called.
                  [this, &call, line = std::move(line), done = std::move(done)](
                      absl::Status status, rpc::Answer answer) mutable {
                    if (status.ok() && !answer.pieces().empty()) {
                      line.revision = RevisionOf(answer.pieces().front());
                    }
                    End(call, std::move(line), status);
                    done(std::move(status), std::move(answer));
                  });
        });
  });
}

}  // namespace server
