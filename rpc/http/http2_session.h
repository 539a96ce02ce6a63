// SPDX-License-Identifier: Apache-2.0
//
// http2_session.h: the state of one HTTP/2 connection, for servers and clients.
//
// It wraps nghttp2. It does no input or output:
// received bytes go into Receive, and Send returns the bytes to send.
//
// Threads: one at a time. The virtual functions are called from Receive and Send. They may call the
//          functions that begin with Submit, Reset or Resume, but not Receive, Send or the
//          destructor.

#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "rpc/http/http2_request_rules.h"

struct nghttp2_session;

namespace rpc {

// The error codes of HTTP/2 (RFC 9113, section 7) that are used here.
enum class Http2Error : uint32_t {
  kNone = 0,
  kProtocol = 1,
  kInternal = 2,
  kRefusedStream = 7,
  kCancel = 8,
  kEnhanceYourCalm = 11,
  // Not an error of HTTP/2: the connection has ended before the stream.
  kConnectionLost = 0xffffffff,
};

struct Http2Field {
  std::string_view name;
  std::string_view value;
};

struct Http2Settings {
  uint32_t concurrent_streams_max = 10'000;
  // The number of bytes that the other side may send on a stream before it gets more credit.
  uint32_t stream_window_bytes = 64 << 10;
  uint32_t connection_window_bytes = 1 << 20;
  // The limit on one header block: the size of all names and values, plus 32 bytes for each field.
  // Up to twice as much is still passed on, so that the stream can name the limit in its refusal.
  uint32_t header_bytes_max = 64 << 10;
};

// One stream. The session does not own it, and does not use it after OnClose.
class Http2Stream {
 public:
  virtual void OnHeader(std::string_view name, std::string_view value) = 0;
  // All fields of a block have come. `ended`: the other side sends nothing more.
  virtual void OnHeadersEnd(bool ended) = 0;
  virtual void OnData(std::string_view bytes) = 0;
  // The other side sends nothing more.
  virtual void OnEnd() = 0;
  // The stream has ended, or its session (kConnectionLost).
  virtual void OnClose(uint32_t error_code) = 0;

  struct Body {
    size_t bytes;  // that can be sent now
    bool last;     // nothing comes after them
  };
  virtual Body NextBody(size_t bytes_max) = 0;
  // Appends the next bytes of the body to *out.
  virtual void TakeBody(size_t bytes, std::string* out) = 0;
  // The fields after the body. Called after the last NextBody. Empty: the body ends the stream.
  virtual std::vector<Http2Field> Trailers() = 0;

 protected:
  ~Http2Stream() = default;

 private:
  friend class Http2Session;
  // The list of the session's streams.
  Http2Stream* previous_ = nullptr;
  Http2Stream* next_ = nullptr;
  Http2RequestRules rules_;
  bool is_malformed_ = false;
};

class Http2Session {
 public:
  class Owner {
   public:
    // For servers: a request begins. Returns null to refuse it.
    virtual Http2Stream* NewStream(int32_t id) { return nullptr; }
    virtual void OnPing() {}
    virtual void OnPingAck() {}
    // The other side accepts no more requests.
    virtual void OnGoaway() {}
    virtual void OnSettings() {}
    // A DATA frame that has no data and does not end its stream.
    virtual void OnEmptyData() {}
    // HEADERS or DATA has been sent.
    virtual void OnMessageSent() {}
    // The session has sent RST_STREAM.
    virtual void OnResetSent(uint32_t error_code) {}
    // Asked at each request and each piece of data. If it returns true, Receive stops there.
    virtual bool MustPause() { return false; }

   protected:
    ~Owner() = default;
  };

  enum class Side { kServer, kClient };
  // `owner` must outlive the session.
  Http2Session(Side side, const Http2Settings& settings, Owner* owner);
  // Calls OnClose of all streams.
  ~Http2Session();
  Http2Session(const Http2Session&) = delete;
  Http2Session& operator=(const Http2Session&) = delete;

  enum class Received {
    kAll,
    // Receive must be called again with the rest, even if that is empty.
    kPaused,
    // The other side has broken the protocol so that the connection must be closed. What Send still
    // returns must be sent first.
    kBroken,
  };
  // Removes what it has used from *bytes.
  Received Receive(std::string_view* bytes);
  // Appends what is to be sent to *out, until it has at least `enough` bytes. Returns false if
  // the connection is broken.
  bool Send(size_t enough, std::string* out);
  // True if the session neither sends nor expects anything any more.
  bool ended() const;

  // For clients: begins a request. Returns its ID, or -1 if the connection has no more IDs or gets
  // no more requests. `stream` provides the body. If the request cannot be sent, for example
  // because its fields are larger than 64 KiB, the stream closes.
  int32_t SubmitRequest(const std::vector<Http2Field>& fields, Http2Stream* stream);
  // For servers. `stream` provides the body.
  void SubmitResponse(int32_t id, const std::vector<Http2Field>& fields, bool has_body);
  // For servers: from now on, another object handles this stream. OnClose of the first one is not
  // called. Requires: there was no response yet.
  void Replace(int32_t id, Http2Stream* successor);
  // Must be called when NextBody has returned 0 bytes, and there is something to send now.
  void ResumeBody(int32_t id);
  // Sends the trailers at once, although the body is not complete. The other side gets them even if
  // it gives no credit for more data.
  void EndBody(int32_t id, const std::vector<Http2Field>& trailers);
  void Reset(int32_t id, Http2Error error);
  void SubmitPing();
  // Allows the other side to send a message of this size at once on a stream.
  void GrowWindow(int32_t id, size_t bytes);
  // First step of a shutdown: asks the client to send no more requests. Requests that it has
  // already sent are still served.
  void SubmitShutdownNotice();
  // Second step: later requests are refused. Those that are open are served, unless there is an
  // error.
  void SubmitGoaway(Http2Error error, std::string_view text);
  // Closes the connection after this error has been sent. Only the first call has an effect.
  void Terminate(Http2Error error, std::string_view text);

  size_t open_streams() const { return open_streams_; }
  // The size of all header fields that were received, and of all bodies in both directions.
  uint64_t content_bytes() const { return content_bytes_; }
  // The memory of nghttp2, and of the header block that is being received.
  size_t memory_bytes() const { return allocated_bytes_ + header_bytes_; }
  // Null if the stream has closed.
  Http2Stream* Find(int32_t id) const;
  // `visit` must not open or close streams.
  void ForEachStream(const std::function<void(Http2Stream*)>& visit) const;
  // True if the other side has not yet ended its part of the stream.
  bool RemoteIsOpen(int32_t id) const;

 private:
  struct Callbacks;

  void Add(Http2Stream* stream);
  void Remove(Http2Stream* stream);

  const Http2Settings settings_;
  Owner* const owner_;
  nghttp2_session* session_ = nullptr;
  Http2Stream* streams_ = nullptr;
  size_t open_streams_ = 0;
  uint64_t content_bytes_ = 0;
  size_t allocated_bytes_ = 0;
  bool terminated_ = false;
  bool paused_ = false;
  // The bytes of the current header block.
  size_t header_bytes_ = 0;
  // The string to which Send appends.
  std::string* out_ = nullptr;
  size_t enough_ = 0;
};

}  // namespace rpc
