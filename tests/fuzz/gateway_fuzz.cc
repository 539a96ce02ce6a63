// SPDX-License-Identifier: Apache-2.0
//
// Sends random requests to the paths of the client port, above all to the JSON gateway. The input
// is like an HTTP request, and a zero byte cuts its body into pieces:
//
//   POST /v3/kv/put            the method WEBSOCKET opens a WebSocket
//   grpc-timeout: 1S
//
//   {"key":"Zm9v"}
//
// The services are not real. Their response is the first JSON object of the request, as far as its
// fields exist in the response. The gateway must pass only valid messages to them, and send only
// valid JSON. After the request, no memory may stay reserved.

#include <algorithm>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/str_split.h"
#include "glog/logging.h"
#include "google/protobuf/descriptor.h"
#include "google/protobuf/message.h"
#include "nlohmann/json.hpp"
#include "rpc/client_memory.h"
#include "server/http/gateway.h"
#include "server/http/json_messages.h"
#include "server/http/json_values.h"
#include "server/http/router.h"
#include "tests/unit/server/auth/guarded_member.h"

namespace server {
namespace {

class FuzzClock final : public base::Clock {
 public:
  base::TimePoint Now() const override { return now; }
  base::TimePoint now{std::chrono::hours(1)};
};

// Checks that the response is valid.
class FuzzExchange final : public rpc::HttpExchange {
 public:
  FuzzExchange(rpc::HttpRequest request, std::shared_ptr<rpc::MemoryAccount> account)
      : request_(std::move(request)), account_(std::move(account)) {}

  const rpc::HttpRequest& request() const override { return request_; }
  void Begin(int status, rpc::HttpFields fields, std::optional<size_t> length) override {
    CHECK_EQ(std::exchange(status_, status), 0);
    length_ = length;
    for (const auto& [name, value] : fields) {
      // A redirect must stay on this host, also in a browser.
      if (name == "location") {
        CHECK(value.starts_with('/') && !value.starts_with("//")) << value;
        CHECK_EQ(value.find_first_of("\\\t\r\n"), value.npos) << value;
      }
      if (name == "content-type") is_json_ = value == "application/json";
    }
  }
  std::optional<std::string_view> Metadata(std::string_view) const override { return std::nullopt; }
  base::TimePoint deadline() const override { return base::kForever; }
  std::string peer() const override { return "client"; }
  bool cancelled() const override { return false; }
  size_t Write(std::string message) override {
    CHECK_NE(status_, 0);
    CHECK(!ended_);
    CHECK(!is_json_ || nlohmann::json::accept(message)) << message;
    bytes_ += message.size();
    unread_ = true;
    return message.size();
  }
  void Finish(absl::Status status) override {
    CHECK_NE(status_, 0);
    CHECK(!std::exchange(ended_, true));
    CHECK(!length_ || *length_ == bytes_ || request_.method == "HEAD");
  }
  void Abort(absl::Status) override { ended_ = true; }
  void EndIfUnread() override {}
  std::shared_ptr<rpc::MemoryAccount> account() const override { return account_; }
  void Hold(std::shared_ptr<const void>) override {}

  bool ended() const { return ended_; }
  // Returns true if there was something to read.
  bool Read() { return std::exchange(unread_, false); }

 private:
  const rpc::HttpRequest request_;
  const std::shared_ptr<rpc::MemoryAccount> account_;
  int status_ = 0;
  std::optional<size_t> length_;
  size_t bytes_ = 0;
  bool is_json_ = false;
  bool unread_ = false;
  bool ended_ = false;
};

class GatewayFuzz {
 public:
  GatewayFuzz() {
    member_.registry.Wrap([this](const DeclaredMethod& method, const MethodRegistry::Handler&) {
      return StandInFor(method);
    });
  }

  void Run(std::string_view input) {
    rpc::HttpRequest request = TakeHead(&input);
    first_object_ = "{}";
    JsonValues values;
    bool found = false;
    const std::vector<std::string> pieces = absl::StrSplit(View(input), '\0');
    for (const std::string& piece : pieces) {
      const absl::Status status = values.Add(piece, [&](std::string object) {
        if (!std::exchange(found, true)) first_object_ = std::move(object);
      });
      if (!status.ok()) break;
    }
    Send(std::move(request), pieces);
    CHECK_EQ(open_, 0);
    CHECK_EQ(memory_->bytes(), 0u);
  }

 private:
  // Answers each message. A watch stays open until its client leaves.
  class Stream final : public rpc::StreamHandler {
   public:
    Stream(GatewayFuzz* fuzz, const DeclaredMethod* method, std::shared_ptr<rpc::Stream> stream)
        : fuzz_(*fuzz), method_(*method), stream_(std::move(stream)) {
      ++fuzz_.open_;
    }
    void OnMessage(std::string message) override {
      absl::StatusOr<std::string> answer = fuzz_.Answer(method_, message);
      if (!answer.ok()) return stream_->Abort(answer.status());
      stream_->Write(*std::move(answer));
    }
    void OnHalfClose() override {
      if (!method_.routes[0].ends_with("watch")) stream_->Finish(absl::OkStatus());
    }
    void OnDone() override { --fuzz_.open_; }

   private:
    GatewayFuzz& fuzz_;
    const DeclaredMethod& method_;
    const std::shared_ptr<rpc::Stream> stream_;
  };

  static absl::string_view View(std::string_view text) { return {text.data(), text.size()}; }

  static rpc::HttpRequest TakeHead(std::string_view* input) {
    const auto take_line = [input] {
      const std::string_view line = input->substr(0, input->find('\n'));
      input->remove_prefix(std::min(line.size() + 1, input->size()));
      return line;
    };
    // Splits the line at the first separator.
    const auto split = [](std::string_view line, std::string_view separator) {
      const size_t end = std::min(line.find(separator), line.size());
      return std::pair(std::string(line.substr(0, end)),
                       std::string(line.substr(std::min(end + separator.size(), line.size()))));
    };
    rpc::HttpRequest request;
    std::string target;
    std::tie(request.method, target) = split(take_line(), " ");
    std::tie(request.path, request.query) = split(target, "?");
    request.websocket = request.method == "WEBSOCKET";
    for (std::string_view line = take_line(); !line.empty(); line = take_line()) {
      request.fields.push_back(split(line, ": "));
    }
    return request;
  }

  MethodRegistry::Handler StandInFor(const DeclaredMethod& method) {
    if (method.descriptor->client_streaming() || method.descriptor->server_streaming()) {
      return rpc::StreamOpener([this, &method](std::shared_ptr<rpc::Stream> stream) {
        return std::make_unique<Stream>(this, &method, std::move(stream));
      });
    }
    const bool waits = method.routes[0] == "/v3/lock/lock";
    return rpc::UnaryHandler([this, &method, waits](const rpc::Call& call,
                                                    const std::string& request,
                                                    const rpc::UnaryDone& done) {
      ++open_;
      absl::StatusOr<std::string> answer = Answer(method, request);
      const auto end = [this, done, answer = std::move(answer)] {
        --open_;
        done(answer.status(), answer.ok() ? *answer : "");
      };
      if (!waits) return end();
      call.WhenCancelled(end);
    });
  }

  absl::StatusOr<std::string> Answer(const DeclaredMethod& method, const std::string& request) {
    const std::unique_ptr<google::protobuf::Message> message(method.empty_request->New());
    CHECK(message->ParseFromString(request)) << first_object_;
    // Otherwise the time of a stream would be its messages times the size of the first one.
    return MessageOfJson(method.descriptor->output_type()->full_name(),
                         std::exchange(first_object_, "{}"));
  }

  void Send(rpc::HttpRequest request, const std::vector<std::string>& pieces) {
    const auto exchange =
        std::make_shared<FuzzExchange>(std::move(request), memory_->OpenAccount(0));
    const std::unique_ptr<rpc::StreamHandler> handler = handler_(exchange);
    for (const std::string& piece : pieces) {
      if (!exchange->ended()) handler->OnMessage(piece);
      if (exchange->Read()) handler->OnDrained();
    }
    if (!exchange->ended()) handler->OnHalfClose();
    for (; !jobs_.empty(); jobs_.pop_front()) jobs_.front()();
    clock_.now += std::chrono::minutes(1);
    gateway_.EndOverdue();
    if (exchange->Read()) handler->OnDrained();
    handler->OnDone();
  }

  int open_ = 0;
  std::string first_object_;
  FuzzClock clock_;
  // Only its declarations are used.
  GuardedMember member_;
  const std::shared_ptr<rpc::ClientMemory> memory_ = std::make_shared<rpc::ClientMemory>(1 << 20);
  std::deque<std::function<void()>> jobs_;
  Gateway gateway_{
      {.request_bytes_max = 50'000,
       .run_long = [this](const std::string&,
                          std::function<void()> job) { jobs_.push_back(std::move(job)); }},
      &member_.registry,
      &clock_};
  const HealthHandlers health_{
      {.no_space_alarm = [] { return false; },
       .corrupt_alarm = [] { return false; },
       .has_leader = [] { return true; },
       .is_learner = [] { return false; },
       .voting = [] { return absl::OkStatus(); },
       .serializable_read = [](base::Duration, const auto& done) { done(absl::OkStatus()); },
       .linearizable_read = [](base::Duration, const auto& done) { done(absl::OkStatus()); },
       .versions =
           [] {
             return Versions{"3.7.1", "3.7.0", "3.7.0"};
           }}};
  const Router router_{{}, &health_, &gateway_};
  const rpc::HttpHandler handler_ = router_.HandlerOf(Port::kClient);
};

}  // namespace
}  // namespace server

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* bytes, size_t size) {
  static auto* const fuzz = new server::GatewayFuzz;
  FLAGS_minloglevel = google::GLOG_FATAL;
  // Protobuf writes its own messages about invalid texts.
  static const auto* const silence = new google::protobuf::LogSilencer;
  static_cast<void>(silence);
  fuzz->Run({reinterpret_cast<const char*>(bytes), size});
  return 0;
}
