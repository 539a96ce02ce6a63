// SPDX-License-Identifier: Apache-2.0

#include "rpc/http/http_exchange.h"

#include <algorithm>

namespace rpc {

std::shared_ptr<ServedExchange> ServedExchange::Start(Loop* loop, HttpRequest request,
                                                      std::string peer, Output* output,
                                                      const HttpHandler& handler) {
  std::shared_ptr<ServedExchange> exchange(
      new ServedExchange(loop, std::move(request), std::move(peer), output));
  exchange->self_ = exchange;
  exchange->handler_ = handler(exchange);
  return exchange;
}

void ServedExchange::OnBody(std::string piece) {
  if (handler_ != nullptr && !Ends()) handler_->OnMessage(std::move(piece));
}

void ServedExchange::OnBodyEnd() {
  if (handler_ != nullptr && !Ends()) handler_->OnHalfClose();
}

void ServedExchange::OnSent(size_t bytes) {
  bool drained;
  {
    std::lock_guard lock(mutex_);
    queued_bytes_ -= std::min(queued_bytes_, bytes);
    drained = queued_bytes_ == 0;
  }
  if (drained && handler_ != nullptr) handler_->OnDrained();
}

void ServedExchange::Close() {
  output_ = nullptr;
  {
    std::lock_guard lock(mutex_);
    closed_ = true;
    written_.clear();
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
  HandOver([&] {
    if (!status_) head_ = Head{status, std::move(fields), length};
    // The status and the fields are sent together with the body.
    return false;
  });
}

size_t ServedExchange::Write(std::string message) {
  size_t waiting = 0;
  HandOver([&] {
    if (status_) return false;
    waiting = queued_bytes_ += message.size();
    written_.push_back(std::move(message));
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
