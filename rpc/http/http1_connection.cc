// SPDX-License-Identifier: Apache-2.0

#include "rpc/http/http1_connection.h"

#include <sys/epoll.h>

#include <array>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "glog/logging.h"
#include "rpc/http/byte_queue.h"
#include "rpc/http/http1_parser.h"
#include "rpc/http/http_exchange.h"
#include "rpc/http/websocket.h"
#include "rpc/http_status.h"

namespace rpc {
namespace {

// Requests that arrive before the current one is answered wait in this buffer. When it is full,
// they wait in the kernel.
constexpr size_t kWaitingBytesMax = 64 << 10;
constexpr base::Duration kEndingMax = std::chrono::seconds(1);
// After a client has closed its sending side, its response may take this long. A stream ends
// sooner, because it holds resources, and most such clients have gone.
constexpr base::Duration kHalfClosedMax = std::chrono::seconds(10);
constexpr base::Duration kHalfClosedStreamMax = std::chrono::milliseconds(200);

std::string StatusLine(int status) {
  return absl::StrCat("HTTP/1.1 ", status, " ", std::string(HttpReason(status)), "\r\n");
}

bool Has(const HttpRequest& request, std::string_view name, std::string_view word) {
  const std::optional<std::string_view> value = request.Find(name);
  return value && absl::StrContains(absl::AsciiStrToLower({value->data(), value->size()}),
                                    {word.data(), word.size()});
}

class Connection final : public Http1Connection, private ServedExchange::Output {
 public:
  Connection(Loop* loop, std::unique_ptr<Socket> socket, std::string first_bytes,
             const Http1Options& options, const HttpHandler* handler,
             std::function<void(Http1Connection*)> ended)
      : loop_(*loop),
        socket_(std::move(socket)),
        peer_(PeerOf(socket_->descriptor())),
        options_(options),
        handler_(*handler),
        ended_(std::move(ended)),
        input_(std::move(first_bytes)),
        input_timer_(loop, [this] { End(); }),
        output_timer_(loop, [this] { End(); }),
        memory_(options.account) {
    loop_.Watch(socket_->descriptor(), events_, this);
    input_timer_.Set(loop_.now() + options_.request_timeout);
    // The caller does not have this object yet, so the connection must not end here.
    loop_.AtTurnEnd(this);
  }
  ~Connection() override { CHECK(state_ == State::kEnded); }

  void Drain() override {
    draining_ = true;
    if (state_ == State::kOpen && exchange_ == nullptr) WaitForEnd();
  }

  void End() override {
    if (std::exchange(state_, State::kEnded) == State::kEnded) return;
    input_timer_.Clear();
    output_timer_.Clear();
    loop_.Forget(socket_->descriptor());
    CloseExchange();
    ended_(this);
  }

  const std::string& peer() const override { return peer_; }
  const std::shared_ptr<MemoryAccount>& account() const override { return options_.account; }

 private:
  enum class State { kOpen, kEnding, kEnded };

  void OnReady(uint32_t events) override {
    if (state_ == State::kEnded) return;
    if ((events & EPOLLOUT) != 0) loop_.AtTurnEnd(this);
    if ((events & ~EPOLLOUT) == 0) return;
    std::array<char, Socket::kReadBytesMin> buffer;
    const Socket::Result result = socket_->Read(buffer.data(), buffer.size());
    if (state_ == State::kOpen) input_.append(buffer.data(), result.bytes);
    loop_.AtTurnEnd(this);
    if (result.outcome == Socket::Outcome::kClosed) OnInputEnd(events);
  }

  // A client such as nc closes its sending side and still reads. It looks like a client that has
  // gone. So, as in Go, its request is cancelled, but gets the handler's response.
  void OnInputEnd(uint32_t events) {
    const bool failed = (events & (EPOLLERR | EPOLLHUP)) != 0;
    const bool awaits = exchange_ != nullptr ? request_read_ : !input_.empty() || out_.bytes() > 0;
    if (failed || half_closed_ || state_ != State::kOpen || upgrade_ || !awaits) return End();
    half_closed_ = true;
    if (exchange_ != nullptr) CancelExchange();
  }

  void CancelExchange() {
    if (response_ended_) return;
    exchange_->Cancel();
    input_timer_.Set(loop_.now() + (streams_ ? kHalfClosedStreamMax : kHalfClosedMax));
  }

  void OnTurnEnd() override {
    if (state_ == State::kOpen) Process();
    if (state_ == State::kOpen) CountInput();
    if (state_ != State::kEnded) Write();
  }

  void CountInput() {
    // An idle connection has no buffer.
    if (input_.empty()) std::string().swap(input_);
    const absl::Status claimed = memory_.TrySet(input_.empty() ? 0 : input_.capacity());
    if (!claimed.ok()) Refuse({429, absl::StrCat(claimed.message(), "\n")});
  }

  // Reads requests until one is in progress or more bytes are needed.
  void Process() {
    while (state_ == State::kOpen && !input_.empty() && !last_response_) {
      if (websocket_ != nullptr) return ProcessFrames();
      if (request_read_) return;
      if (parser_ == nullptr) NewParser();
      Http1Parser::Refusal refusal;
      const size_t used = parser_->Put(input_, &refusal);
      input_.erase(0, used);
      if (refusal.status != 0) return Refuse(refusal);
      if (used == 0) return;
    }
  }

  void ProcessFrames() {
    std::string content;
    std::string answers;
    if (!websocket_->Receive(input_, &content, &answers)) last_response_ = true;
    input_.clear();
    out_.Add(std::move(answers));
    if (exchange_ != nullptr && !content.empty()) exchange_->OnBody(std::move(content));
  }

  void NewParser() {
    input_timer_.Set(loop_.now() + options_.request_timeout);
    parser_ = std::make_unique<Http1Parser>(
        options_.header_bytes_max, options_.body_bytes_max, options_.larger_limits,
        Http1Parser::Callbacks{[this](Http1Parser::Head head) { OnHead(std::move(head)); },
                               [this](std::string_view piece) {
                                 if (exchange_ != nullptr) exchange_->OnBody(std::string(piece));
                               },
                               [this] {
                                 request_read_ = true;
                                 input_timer_.Clear();
                                 if (exchange_ != nullptr && !upgrade_) exchange_->OnBodyEnd();
                                 if (exchange_ != nullptr && half_closed_) CancelExchange();
                               }});
  }

  void OnHead(Http1Parser::Head head) {
    keep_alive_ = head.keep_alive;
    chunks_allowed_ = !head.is_http10;
    has_body_ = head.request.method != "HEAD";
    head.request.secure = socket_->secure();
    head.request.certificate = socket_->certificate();
    if (Has(head.request, "expect", "100-continue")) out_.Add("HTTP/1.1 100 Continue\r\n\r\n");
    const std::optional<std::string_view> key = head.request.Find("sec-websocket-key");
    upgrade_ = key && Has(head.request, "upgrade", "websocket");
    head.request.websocket = upgrade_;
    if (upgrade_) {
      accepted_fields_ = {{"Upgrade", "websocket"},
                          {"Connection", "Upgrade"},
                          {"Sec-WebSocket-Accept", WebSocketAccept(*key)}};
      // Browsers require that the response names one of the protocols that they have offered.
      if (const auto offered = head.request.Find("sec-websocket-protocol")) {
        accepted_fields_.emplace_back("Sec-WebSocket-Protocol",
                                      offered->substr(0, offered->find(',')));
      }
    }
    exchange_ = ServedExchange::Start(&loop_, std::move(head.request), peer_, options_.account,
                                      this, handler_);
    // The client sends its first message after this.
    if (upgrade_ && !exchange_->Ends()) OpenWebSocket();
  }

  void OpenWebSocket() {
    head_sent_ = true;
    out_.Add(StatusLine(101));
    AppendFields(accepted_fields_);
    websocket_ = std::make_unique<WebSocket>(options_.body_bytes_max);
    loop_.AtTurnEnd(this);
  }

  void Refuse(const Http1Parser::Refusal& refusal) {
    last_response_ = true;
    std::string().swap(input_);
    CloseExchange();
    if (std::exchange(head_sent_, true) || refusal.status == Http1Parser::kNotHttp) return;
    out_.Add(absl::StrCat(StatusLine(refusal.status),
                          "Content-Type: text/plain; charset=utf-8\r\nConnection: close\r\n"
                          "Content-Length: ",
                          refusal.text.size(), "\r\n\r\n", refusal.text));
  }

  // The functions of ServedExchange::Output.
  void SendHead(int status, const HttpFields& fields, std::optional<size_t> length) override {
    if (websocket_ != nullptr) return;
    if (upgrade_ && status == 200) return OpenWebSocket();
    head_sent_ = true;
    if (upgrade_ || draining_ || !options_.keeps_alive || (!length && !chunks_allowed_))
      keep_alive_ = false;
    chunked_ = !length && chunks_allowed_ && has_body_;
    if (half_closed_ && !length) input_timer_.Set(loop_.now() + kHalfClosedStreamMax);
    streams_ = !length;
    out_.Add(StatusLine(status));
    if (length) out_.Add(absl::StrCat("Content-Length: ", *length, "\r\n"));
    if (chunked_) out_.Add("Transfer-Encoding: chunked\r\n");
    if (!keep_alive_) out_.Add("Connection: close\r\n");
    AppendFields(fields);
    loop_.AtTurnEnd(this);
  }

  void AppendFields(const HttpFields& fields) {
    for (const auto& [name, value] : fields) out_.Add(absl::StrCat(name, ": ", value, "\r\n"));
    out_.Add("\r\n");
  }

  void SendBody(std::string piece) override {
    body_bytes_ += piece.size();
    if (!has_body_) return loop_.AtTurnEnd(this);
    if (websocket_ != nullptr) {
      std::string frame;
      websocket_->Send(piece, &frame);
      out_.Add(std::move(frame));
    } else if (!chunked_) {
      out_.Add(std::move(piece));
    } else if (!piece.empty()) {  // An empty chunk would end the body.
      out_.Add(absl::StrCat(absl::Hex(piece.size()), "\r\n"));
      out_.Add(std::move(piece));
      out_.Add("\r\n");
    }
    loop_.AtTurnEnd(this);
  }

  void EndResponse(bool complete) override {
    is_cut_ = !complete;
    if (websocket_ != nullptr) {
      std::string frame;
      websocket_->Close(&frame);
      out_.Add(std::move(frame));
      last_response_ = true;
    } else if (!complete) {
      last_response_ = true;
    } else if (chunked_) {
      out_.Add("0\r\n\r\n");
    }
    // Only the time for reading is limited now.
    if (half_closed_) input_timer_.Clear();
    // If the handler has not read the whole request, the rest of it would be taken for the next
    // request.
    if (!keep_alive_ || !request_read_) last_response_ = true;
    response_ended_ = true;
    loop_.AtTurnEnd(this);
  }

  void Write() {
    while (out_.bytes() > 0) {
      const std::string_view next = out_.front();
      const Socket::Result result = socket_->Write(next);
      if (result.outcome == Socket::Outcome::kClosed) return End();
      if (result.bytes > 0) output_timer_.Clear();
      out_.Remove(result.bytes);
      if (result.bytes == next.size()) continue;
      // The rest of a failed response is not worth its memory.
      if (is_cut_) return End();
      if (!output_timer_.set()) output_timer_.Set(loop_.now() + options_.unread_max);
      return ListenFor(EPOLLOUT);
    }
    if (state_ != State::kOpen) return;
    if (exchange_ != nullptr && body_bytes_ > 0) exchange_->OnSent(std::exchange(body_bytes_, 0));
    if (response_ended_) FinishRequest();
    if (last_response_ || (draining_ && exchange_ == nullptr)) return WaitForEnd();
    // A half-closed connection is always readable. It ends there if no request is in progress.
    const bool reads = !request_read_ || (!half_closed_ && input_.size() < kWaitingBytesMax);
    ListenFor(reads ? uint32_t{EPOLLIN} : 0);
  }

  // The response has been sent.
  void FinishRequest() {
    CloseExchange();
    response_ended_ = request_read_ = upgrade_ = chunked_ = streams_ = head_sent_ = false;
    parser_.reset();
    input_timer_.Set(loop_.now() + options_.idle_timeout);
    // The next request may be here already.
    if (!input_.empty()) loop_.AtTurnEnd(this);
  }

  void CloseExchange() {
    if (exchange_ != nullptr) std::exchange(exchange_, nullptr)->Close();
  }

  void WaitForEnd() {
    state_ = State::kEnding;
    CloseExchange();
    socket_->EndWrite();
    ListenFor(EPOLLIN);
    output_timer_.Clear();
    input_timer_.Set(loop_.now() + kEndingMax);
  }

  void ListenFor(uint32_t events) {
    if (events == events_) return;
    events_ = events;
    loop_.Change(socket_->descriptor(), events, this);
  }

  Loop& loop_;
  const std::unique_ptr<Socket> socket_;
  const std::string peer_;
  const Http1Options options_;
  const HttpHandler& handler_;
  const std::function<void(Http1Connection*)> ended_;

  State state_ = State::kOpen;
  uint32_t events_ = EPOLLIN;
  bool draining_ = false;
  std::string input_;
  // The client has closed its sending side.
  bool half_closed_ = false;
  ByteQueue out_;

  // The current request.
  std::unique_ptr<Http1Parser> parser_;
  std::shared_ptr<ServedExchange> exchange_;
  std::unique_ptr<WebSocket> websocket_;
  // The header fields of the response that opens the WebSocket.
  HttpFields accepted_fields_;
  bool upgrade_ = false;
  bool request_read_ = false;
  bool head_sent_ = false;
  bool response_ended_ = false;
  bool is_cut_ = false;
  bool keep_alive_ = true;
  bool chunks_allowed_ = true;
  bool chunked_ = false;
  // The response has no length.
  bool streams_ = false;
  // False if the request is HEAD.
  bool has_body_ = true;
  // How many bytes of out_ belong to the body.
  size_t body_bytes_ = 0;
  // The connection ends when out_ has been sent.
  bool last_response_ = false;
  // These timers end the connection if its client sends or reads too slowly.
  Loop::Timer input_timer_;
  Loop::Timer output_timer_;
  // For input_. The exchange counts the request and the response.
  MemoryClaim memory_;
};

}  // namespace

std::unique_ptr<Http1Connection> Http1Connection::New(Loop* loop, std::unique_ptr<Socket> socket,
                                                      std::string first_bytes,
                                                      const Http1Options& options,
                                                      const HttpHandler* handler,
                                                      std::function<void(Http1Connection*)> ended) {
  return std::make_unique<Connection>(loop, std::move(socket), std::move(first_bytes), options,
                                      handler, std::move(ended));
}

}  // namespace rpc
