// SPDX-License-Identifier: Apache-2.0

#include "rpc/client/send_stream.h"

#include <algorithm>
#include <deque>
#include <mutex>
#include <utility>
#include <vector>

#include "glog/logging.h"
#include "rpc/client/client_connection.h"
#include "rpc/frames.h"
#include "rpc/grpc/message_reader.h"

namespace rpc {
namespace {

constexpr base::Duration kConnectTimeout = std::chrono::seconds(1);

}  // namespace

class SendStream::Impl final : public Http2Stream,
                               public Loop::Arrival,
                               public std::enable_shared_from_this<SendStream::Impl> {
 public:
  Impl(Dialer* dialer, SendStreamOptions options, OnChange on_change)
      : dialer_(*dialer),
        options_(std::move(options)),
        on_change_(std::move(on_change)),
        pause_(options_.pause_min),
        connections_(&dialer->loop()),
        retry_(&dialer->loop(), [this] { Connect(); }) {}

  void Connect() {
    if (stopped_) return;
    addresses_ = options_.addresses();
    failure_ = absl::OkStatus();
    TryNextAddress();
  }

  bool Send(absl::Cord bytes) {
    {
      std::lock_guard lock(mutex_);
      const size_t largest = std::max(queued_bytes_ == 0 ? 0 : largest_bytes_, bytes.size());
      const bool full = queued_bytes_ + bytes.size() > options_.queue_bytes_max + largest;
      if (!connected_ || full) return false;
      largest_bytes_ = largest;
      queued_bytes_ += bytes.size();
      queue_.push_back(std::move(bytes));
      if (std::exchange(arriving_, true)) return true;
    }
    // Stop waits until this arrival has been handled.
    dialer_.loop().Bring(this);
    return true;
  }

  bool connected() const {
    std::lock_guard lock(mutex_);
    return connected_;
  }

  void ConnectNow() {
    dialer_.loop().Run([self = shared_from_this()] {
      // The timer is set only while the stream waits for its next attempt.
      if (!self->retry_.set()) return;
      self->retry_.Clear();
      self->Connect();
    });
  }

  // Threads: any but the loop's.
  void Stop() {
    dialer_.loop().RunAndWait([this] {
      stopped_ = true;
      retry_.Clear();
      connections_.EndAll();
    });
    // Arrivals that Send has brought are handled before this job.
    dialer_.loop().RunAndWait([] {});
  }

 private:
  void TryNextAddress() {
    address_ = addresses_.at(0);
    addresses_.erase(addresses_.begin());
    dialer_.Connect(address_, kConnectTimeout,
                    [self = shared_from_this()](absl::StatusOr<std::unique_ptr<Socket>> socket) {
                      self->OnConnected(std::move(socket));
                    });
  }

  void OnConnected(absl::StatusOr<std::unique_ptr<Socket>> socket) {
    if (stopped_) return;
    if (!socket.ok()) return Retry(socket.status());
    status_ = ResponseStatus();
    sending_.Clear();
    connection_ =
        connections_.Add(*std::move(socket), {options_.keepalive_time, options_.keepalive_timeout},
                         [](ClientConnection*) {});
    connection_->set_on_round_trip(options_.on_round_trip);
    std::map<std::string, std::string> metadata = options_.metadata;
    if (options_.fresh_metadata) metadata.merge(options_.fresh_metadata());
    id_ = connection_->Call(options_.method, address_, metadata, base::kForever, this);
    CHECK_GE(id_, 0) << "a new connection takes a call";
  }

  void Retry(const absl::Status& why) {
    // A refusal says more than an address at which nobody listens.
    if (failure_.ok() || (absl::IsFailedPrecondition(why) && !absl::IsFailedPrecondition(failure_)))
      failure_ = why;
    if (!addresses_.empty()) return TryNextAddress();
    on_change_(false, std::string(failure_.message()));
    // The peer does not accept this member. It is useless to try again soon.
    if (absl::IsFailedPrecondition(failure_)) pause_ = options_.pause_max;
    retry_.Set(dialer_.loop().now() + pause_);
    pause_ = std::min(pause_ * 2, options_.pause_max);
  }

  void Arrive() override {
    {
      std::lock_guard lock(mutex_);
      arriving_ = false;
    }
    if (connection_ != nullptr) connection_->Resume(id_);
  }

  // The functions of Http2Stream.
  void OnHeader(std::string_view name, std::string_view value) override {
    status_.Add(name, value);
  }
  void OnHeadersEnd(bool ended) override {
    // A peer that refuses the stream ends it together with its headers. Other servers answer with a
    // page.
    if (ended || !status_.is_grpc()) return;
    pause_ = options_.pause_min;
    {
      std::lock_guard lock(mutex_);
      connected_ = true;
    }
    addresses_.clear();
    failure_ = absl::OkStatus();
    on_change_(true, address_);
  }
  void OnData(std::string_view) override {}
  void OnEnd() override { connection_->Cancel(id_); }
  void OnClose(uint32_t error_code) override {
    {
      std::lock_guard lock(mutex_);
      connected_ = false;
      queue_.clear();
      queued_bytes_ = 0;
    }
    // The connection has no other stream, so it ends too.
    ClientConnection* const connection = std::exchange(connection_, nullptr);
    connection->EndInOrder();
    if (!stopped_) Retry(status_.Get(error_code, connection->why_closed()));
  }
  Body NextBody(size_t bytes_max) override {
    if (sending_.empty()) JoinStrings();
    return {std::min(sending_.size(), bytes_max), /*last=*/false};
  }
  void TakeBody(size_t bytes, std::string* out) override {
    const size_t end = out->size() + bytes;
    for (auto chunk = sending_.chunk_begin(); out->size() < end; ++chunk)
      out->append(chunk->data(), std::min(chunk->size(), end - out->size()));
    sending_.RemovePrefix(bytes);
  }
  std::vector<Http2Field> Trailers() override { return {}; }

  // Makes one message of the strings that wait.
  void JoinStrings() {
    std::lock_guard lock(mutex_);
    if (queue_.empty()) return;
    do {
      queued_bytes_ -= queue_.front().size();
      sending_.Append(FrameHeader(queue_.front().size()));
      sending_.Append(std::move(queue_.front()));
      queue_.pop_front();
    } while (!queue_.empty() &&
             sending_.size() + queue_.front().size() <= options_.message_bytes_max);
    std::string prefix;
    AppendMessagePrefix(sending_.size(), &prefix);
    sending_.Prepend(prefix);
  }

  Dialer& dialer_;
  const SendStreamOptions options_;
  const OnChange on_change_;

  // The fields from here to mutex_ belong to the loop's thread.
  bool stopped_ = false;
  base::Duration pause_;
  // The address in use, those that this attempt has not tried yet, and why the others have failed.
  std::string address_;
  std::vector<std::string> addresses_;
  absl::Status failure_;
  ClientConnections connections_;
  Loop::Timer retry_;
  // Null while the stream is not open.
  ClientConnection* connection_ = nullptr;
  int32_t id_ = -1;
  ResponseStatus status_;
  // At most one message, so that the limit of the queue holds.
  absl::Cord sending_;

  mutable std::mutex mutex_;
  // The fields below are guarded by mutex_.
  bool connected_ = false;
  bool arriving_ = false;
  std::deque<absl::Cord> queue_;
  size_t queued_bytes_ = 0;
  // The largest string since the queue was empty.
  size_t largest_bytes_ = 0;
};

SendStream::SendStream(Dialer* dialer, SendStreamOptions options, OnChange on_change)
    : impl_(std::make_shared<Impl>(dialer, std::move(options), std::move(on_change))) {
  dialer->loop().Run([impl = impl_] { impl->Connect(); });
}

SendStream::~SendStream() { impl_->Stop(); }

bool SendStream::Send(absl::Cord bytes) { return impl_->Send(std::move(bytes)); }

bool SendStream::connected() const { return impl_->connected(); }

void SendStream::ConnectNow() { impl_->ConnectNow(); }

}  // namespace rpc
