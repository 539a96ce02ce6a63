// SPDX-License-Identifier: Apache-2.0

#include "server/calls/long_work.h"

#include <memory>
#include <utility>
#include <variant>

#include "rpc/client_memory.h"
#include "rpc/queued_handler.h"
#include "server/http/respond.h"

namespace server {
namespace {

// The memory of a waiting HTTP exchange and its job, without the text of the request.
constexpr size_t kWaitingPageBytes = 2 << 10;

size_t BytesOf(const rpc::HttpRequest& request) {
  size_t bytes = kWaitingPageBytes + request.path.size() + request.query.size();
  for (const auto& field : request.fields) {
    bytes += sizeof(field) + field.first.size() + field.second.size();
  }
  return bytes;
}

class QueueableStream final : public rpc::QueueableHandler {
 public:
  QueueableStream(const std::shared_ptr<rpc::Stream>& stream, const rpc::StreamOpener& open)
      : stream_(stream), handler_(open(stream)) {}

  bool IsQuick(size_t bytes) const override { return bytes <= LongWork::kQuickRequestBytes; }
  void Refuse(const absl::Status& status) override { stream_->Abort(status); }
  void OnMessage(std::string message) override { handler_->OnMessage(std::move(message)); }
  void OnHalfClose() override { handler_->OnHalfClose(); }
  void OnDrained() override { handler_->OnDrained(); }
  void OnDone() override { handler_->OnDone(); }

 private:
  const std::shared_ptr<rpc::Stream> stream_;
  const std::unique_ptr<rpc::StreamHandler> handler_;
};

}  // namespace

void LongWork::Post(const std::string& connection, std::function<void()> job) {
  {
    const std::lock_guard lock(mutex_);
    const auto [jobs, is_first] = jobs_.try_emplace(connection);
    jobs->second.push_back(std::move(job));
    if (!is_first) return;
  }
  if (!threads_.Post([this, connection] { TakeTurn(connection); })) TakeTurn(connection);
}

void LongWork::TakeTurn(const std::string& connection) {
  do {
    std::unique_lock lock(mutex_);
    const auto jobs = jobs_.find(connection);
    std::function<void()> job = std::move(jobs->second.front());
    jobs->second.pop_front();
    lock.unlock();
    std::exchange(job, nullptr)();
    lock.lock();
    if (jobs->second.empty()) {
      jobs_.erase(jobs);
      return;
    }
  } while (!threads_.Post([this, connection] { TakeTurn(connection); }));
}

rpc::Registry::Method LongWork::TakeLargeRequests(rpc::Registry::Method method) {
  if (auto* const unary = std::get_if<rpc::UnaryHandler>(&method)) return Take(std::move(*unary));
  return Take(std::get<rpc::StreamOpener>(std::move(method)));
}

rpc::HttpHandler LongWork::TakePage(rpc::HttpHandler page) {
  return [this, page = std::make_shared<const rpc::HttpHandler>(std::move(page))](
             const std::shared_ptr<rpc::HttpExchange>& exchange) {
    // The job may outlive the exchange's place in the connection.
    auto memory = std::make_shared<rpc::MemoryClaim>(exchange->account());
    if (const absl::Status claimed = memory->TrySet(BytesOf(exchange->request())); !claimed.ok()) {
      RespondText(exchange.get(), 503, std::string(claimed.message()) + "\n");
      return IgnoreBody();
    }
    Post(exchange->peer(), [page, exchange, memory] {
      if (!exchange->cancelled()) (*page)(exchange);
    });
    return IgnoreBody();
  };
}

rpc::UnaryHandler LongWork::Take(rpc::UnaryHandler handler) {
  return [this, handler = std::move(handler)](const rpc::Call& call, std::string request,
                                              rpc::UnaryDone done) {
    if (request.size() <= kQuickRequestBytes) {
      return handler(call, std::move(request), std::move(done));
    }
    // `call` is valid until `done` is called.
    Post(call.peer(),
         [&handler, &call, request = std::move(request), done = std::move(done)]() mutable {
           handler(call, std::move(request), std::move(done));
         });
  };
}

rpc::StreamOpener LongWork::Take(rpc::StreamOpener open) {
  return [this, open = std::move(open)](const std::shared_ptr<rpc::Stream>& stream) {
    return rpc::Queued(
        std::make_unique<QueueableStream>(stream, open), stream->account(),
        [this, peer = stream->peer()](std::function<void()> job) { Post(peer, std::move(job)); });
  };
}

}  // namespace server
