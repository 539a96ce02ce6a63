// SPDX-License-Identifier: Apache-2.0

#include "rpc/http/http_exchange.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"

namespace rpc {

namespace {

// The exchange, its handler, and the fields of its response.
constexpr size_t kExchangeBytes = 3 << 10;

// The fields count twice, because the gateway keeps a copy of them.
size_t MemoryOf(const HttpRequest& request) {
  size_t bytes = request.path.size() + request.query.size() + request.method.size();
  for (const auto& field : request.fields) {
    bytes += 2 * (sizeof(field) + field.first.size() + field.second.size());
  }
  return kExchangeBytes + bytes;
}

// A value must not end its line, whatever text a handler has put into it.
void ReplaceControls(HttpFields* fields) {
  for (auto& [name, value] : *fields) {
    std::replace_if(value.begin(), value.end(), absl::ascii_iscntrl, ' ');
  }
}

}  // namespace

std::string BodyTooLarge(size_t bytes_max) {
  return absl::StrCat("datum: the body of the request is larger than ", bytes_max, " bytes\n");
}

ServedExchange::ServedExchange(Loop* loop, HttpRequest request, std::string peer,
                               std::shared_ptr<MemoryAccount> account, Output* output)
    : loop_(*loop),
      request_(std::move(request)),
      peer_(std::move(peer)),
      request_bytes_(MemoryOf(request_)),
      output_(output),
      memory_(std::move(account)) {}

std::shared_ptr<ServedExchange> ServedExchange::Start(Loop* loop, HttpRequest request,
                                                      std::string peer,
                                                      std::shared_ptr<MemoryAccount> account,
                                                      Output* output, const HttpHandler& handler) {
  std::shared_ptr<ServedExchange> exchange(
      new ServedExchange(loop, std::move(request), std::move(peer), std::move(account), output));
  exchange->self_ = exchange;
  const absl::Status claimed = exchange->memory_.TrySet(exchange->request_bytes_);
  if (claimed.ok()) {
    exchange->handler_ = handler(exchange);
    return exchange;
  }
  std::string text = absl::StrCat(claimed.message(), "\n");
  if (exchange->request_.method == "HEAD") text.clear();
  exchange->Begin(429, {{"content-type", "text/plain; charset=utf-8"}}, text.size());
  exchange->Write(std::move(text));
  exchange->Finish(absl::OkStatus());
  return exchange;
}

void ServedExchange::CountMemory() {
  memory_.Set(request_bytes_ + queued_bytes_ - std::min(queued_bytes_, held_bytes_));
}

void ServedExchange::OnBody(std::string piece) {
  if (handler_ != nullptr && !Ends()) handler_->OnMessage(std::move(piece));
}

void ServedExchange::OnBodyEnd() {
  if (handler_ != nullptr && !Ends()) handler_->OnHalfClose();
}

void ServedExchange::OnSent(size_t bytes) {
  bool drained;
  // Destroyed after the lock, because that may let other calls continue.
  std::list<HeldWrite> released;
  {
    std::lock_guard lock(mutex_);
    queued_bytes_ -= std::min(queued_bytes_, bytes);
    drained = queued_bytes_ == 0;
    sent_bytes_ += bytes;
    while (!held_.empty() && held_.front().end <= sent_bytes_) {
      held_bytes_ -= held_.front().bytes;
      released.splice(released.end(), held_, held_.begin());
    }
    CountMemory();
  }
  released.clear();
  if (drained && handler_ != nullptr) handler_->OnDrained();
}

void ServedExchange::Close() {
  output_ = nullptr;
  std::list<HeldWrite> released;
  std::shared_ptr<const void> unused;
  {
    std::lock_guard lock(mutex_);
    closed_ = true;
    written_.clear();
    queued_bytes_ = 0;
    released.swap(held_);
    unused.swap(next_held_);
    CountMemory();
  }
  cancel_hook_.Close(/*cancelled=*/!ended_);
  if (handler_ != nullptr) handler_->OnDone();
  ReleaseIfDone();
}

void ServedExchange::ReleaseIfDone() {
  {
    std::lock_guard lock(mutex_);
    if (arriving_) return;
  }
  handler_.reset();
  self_.reset();
}

void ServedExchange::Arrive() {
  std::optional<Head> head;
  std::vector<std::string> written;
  std::optional<absl::Status> status;
  {
    std::lock_guard lock(mutex_);
    arriving_ = false;
    head = std::exchange(head_, std::nullopt);
    written.swap(written_);
    status = status_;
  }
  if (output_ == nullptr) return ReleaseIfDone();
  if (ended_) return;
  // If the handler ends without a response, the response has an empty body. The status is 500 after
  // an error.
  if (!head && !head_sent_ && status) head = Head{status->ok() ? 200 : 500, {}, 0};
  if (head && !std::exchange(head_sent_, true)) {
    output_->SendHead(head->status, head->fields, head->length);
  }
  for (std::string& piece : written) output_->SendBody(std::move(piece));
  if (!status) return;
  ended_ = true;
  output_->EndResponse(status->ok());
}

template <typename Change>
void ServedExchange::HandOver(const Change& change) {
  // The loop may end soon after Close, so Close must wait for Bring.
  std::lock_guard lock(mutex_);
  if (closed_ || !change() || std::exchange(arriving_, true)) return;
  // arriving_ keeps the exchange alive until Arrive.
  loop_.Bring(this);
}

void ServedExchange::Begin(int status, HttpFields fields, std::optional<size_t> length) {
  ReplaceControls(&fields);
  HandOver([&] {
    if (!status_) head_ = Head{status, std::move(fields), length};
    // The status and the fields are sent together with the body.
    return false;
  });
}

void ServedExchange::Hold(std::shared_ptr<const void> held) {
  std::lock_guard lock(mutex_);
  if (!closed_) next_held_.swap(held);
}

size_t ServedExchange::Write(std::string message) {
  size_t waiting = 0;
  HandOver([&] {
    if (status_) return false;
    waiting = queued_bytes_ += message.size();
    if (next_held_ != nullptr) {
      held_.push_back({std::move(next_held_), message.size(), sent_bytes_ + queued_bytes_});
      held_bytes_ += message.size();
    }
    written_.push_back(std::move(message));
    CountMemory();
    return true;
  });
  return waiting;
}

void ServedExchange::Finish(absl::Status status) {
  HandOver([&] {
    if (status_) return false;
    status_ = std::move(status);
    return true;
  });
}

void ServedExchange::Abort(absl::Status status) {
  HandOver([&] {
    written_.clear();
    status_ = std::move(status);
    return true;
  });
}

bool ServedExchange::Ends() const {
  std::lock_guard lock(mutex_);
  return status_.has_value();
}

std::optional<std::string_view> ServedExchange::Metadata(std::string_view name) const {
  return request_.Find(name);
}

}  // namespace rpc
