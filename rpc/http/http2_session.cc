// SPDX-License-Identifier: Apache-2.0

#include "rpc/http/http2_session.h"

#include <malloc.h>
#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "glog/logging.h"

namespace rpc {
namespace {

// The overhead of a header field in the limits of HTTP/2 (RFC 9113, section 6.5.2).
constexpr size_t kFieldOverheadBytes = 32;

nghttp2_nv FieldOf(const Http2Field& field) {
  nghttp2_nv nv;
  nv.name = reinterpret_cast<uint8_t*>(const_cast<char*>(field.name.data()));
  nv.namelen = field.name.size();
  nv.value = reinterpret_cast<uint8_t*>(const_cast<char*>(field.value.data()));
  nv.valuelen = field.value.size();
  nv.flags = NGHTTP2_NV_FLAG_NONE;
  return nv;
}

// Most blocks have few fields, and this runs for each call.
using Fields = absl::InlinedVector<nghttp2_nv, 8>;

Fields FieldsOf(const std::vector<Http2Field>& fields) {
  Fields all;
  for (const Http2Field& field : fields) all.push_back(FieldOf(field));
  return all;
}

std::string_view View(const uint8_t* bytes, size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

}  // namespace

// The callbacks for nghttp2. `user` is the session.
struct Http2Session::Callbacks {
  static Http2Session& Of(void* user) { return *static_cast<Http2Session*>(user); }
  static Http2Stream* Find(nghttp2_session* session, int32_t id) {
    return static_cast<Http2Stream*>(nghttp2_session_get_stream_user_data(session, id));
  }

  // Null, after a reset, if `check` finds the request of a client malformed.
  template <typename Check>
  static Http2Stream* FindValid(nghttp2_session* session, int32_t id, Check check) {
    Http2Stream* const stream = Find(session, id);
    if (stream == nullptr || nghttp2_session_check_server_session(session) == 0 ||
        check(stream->rules_))
      return stream;
    if (!std::exchange(stream->is_malformed_, true))
      nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, id, NGHTTP2_PROTOCOL_ERROR);
    return nullptr;
  }

  static void* Counted(void* block, void* user) {
    Of(user).allocated_bytes_ += malloc_usable_size(block);
    return block;
  }
  static void* Malloc(size_t size, void* user) { return Counted(std::malloc(size), user); }
  static void* Calloc(size_t count, size_t size, void* user) {
    return Counted(std::calloc(count, size), user);
  }
  static void Free(void* block, void* user) {
    Of(user).allocated_bytes_ -= malloc_usable_size(block);
    std::free(block);
  }
  static void* Realloc(void* block, size_t size, void* user) {
    Of(user).allocated_bytes_ -= malloc_usable_size(block);
    return Counted(std::realloc(block, size), user);
  }

  static int PauseIfAsked(Http2Session* self) {
    self->paused_ = self->owner_->MustPause();
    return self->paused_ ? NGHTTP2_ERR_PAUSE : 0;
  }

  static int OnBeginHeaders(nghttp2_session* session, const nghttp2_frame* frame, void* user) {
    Http2Session& self = Of(user);
    self.header_bytes_ = 0;
    if (frame->headers.cat != NGHTTP2_HCAT_REQUEST) return 0;
    Http2Stream* const stream = self.owner_->NewStream(frame->hd.stream_id);
    if (stream == nullptr) {
      self.Reset(frame->hd.stream_id, Http2Error::kRefusedStream);
      return 0;
    }
    nghttp2_session_set_stream_user_data(session, frame->hd.stream_id, stream);
    self.Add(stream);
    return 0;
  }

  static int OnHeader(nghttp2_session* session, const nghttp2_frame* frame, const uint8_t* name,
                      size_t name_bytes, const uint8_t* value, size_t value_bytes, uint8_t,
                      void* user) {
    Http2Session& self = Of(user);
    const bool is_first = self.header_bytes_ == 0;
    self.header_bytes_ += name_bytes + value_bytes + kFieldOverheadBytes;
    self.content_bytes_ += name_bytes + value_bytes;
    // With this error, nghttp2 resets the stream and does not report the other fields.
    if (self.header_bytes_ > size_t{2} * self.settings_.header_bytes_max) {
      return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    }
    Http2Stream* const stream = FindValid(session, frame->hd.stream_id, [&](auto& rules) {
      return rules.AddField(View(name, name_bytes), View(value, value_bytes));
    });
    if (stream != nullptr) stream->OnHeader(View(name, name_bytes), View(value, value_bytes));
    return is_first ? PauseIfAsked(&self) : 0;
  }

  static int OnFrame(nghttp2_session* session, const nghttp2_frame* frame, void* user) {
    Http2Session& self = Of(user);
    const bool ended = (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    switch (frame->hd.type) {
      case NGHTTP2_HEADERS: {
        self.header_bytes_ = 0;
        Http2Stream* const stream = FindValid(session, frame->hd.stream_id,
                                              [&](auto& rules) { return rules.EndFields(ended); });
        if (stream != nullptr) stream->OnHeadersEnd(ended);
        break;
      }
      case NGHTTP2_DATA: {
        if (frame->hd.length == 0 && !ended) self.owner_->OnEmptyData();
        Http2Stream* const stream = FindValid(session, frame->hd.stream_id,
                                              [&](auto& rules) { return rules.AddData(0, ended); });
        if (stream != nullptr && ended) stream->OnEnd();
        break;
      }
      case NGHTTP2_PING:
        if ((frame->hd.flags & NGHTTP2_FLAG_ACK) != 0) {
          self.owner_->OnPingAck();
        } else {
          self.owner_->OnPing();
        }
        break;
      case NGHTTP2_GOAWAY:
        self.owner_->OnGoaway();
        break;
      case NGHTTP2_SETTINGS:
        if ((frame->hd.flags & NGHTTP2_FLAG_ACK) == 0) self.owner_->OnSettings();
        break;
      default:
        break;
    }
    return 0;
  }

  static int OnData(nghttp2_session* session, uint8_t, int32_t id, const uint8_t* bytes,
                    size_t size, void* user) {
    // The credit of the connection is returned at once, not when the message is complete. Otherwise
    // unfinished messages could use up all of it.
    Of(user).content_bytes_ += size;
    nghttp2_session_consume_connection(session, size);
    nghttp2_session_consume_stream(session, id, size);
    Http2Stream* const stream =
        FindValid(session, id, [&](auto& rules) { return rules.AddData(size, false); });
    if (stream != nullptr) stream->OnData(View(bytes, size));
    return PauseIfAsked(&Of(user));
  }

  static int OnClose(nghttp2_session* session, int32_t id, uint32_t error_code, void* user) {
    Http2Stream* const stream = Find(session, id);
    if (stream == nullptr) return 0;
    nghttp2_session_set_stream_user_data(session, id, nullptr);
    Of(user).Remove(stream);
    stream->OnClose(error_code);
    return 0;
  }

  static int OnFrameSent(nghttp2_session* session, const nghttp2_frame* frame, void* user) {
    Http2Session& self = Of(user);
    const int32_t id = frame->hd.stream_id;
    switch (frame->hd.type) {
      case NGHTTP2_HEADERS:
      case NGHTTP2_DATA:
        self.owner_->OnMessageSent();
        break;
      case NGHTTP2_RST_STREAM:
        self.owner_->OnResetSent(frame->rst_stream.error_code);
        break;
      default:
        return 0;
    }
    // The response is complete, so the client need not send the rest of its request.
    const bool ended =
        frame->hd.type != NGHTTP2_RST_STREAM && (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    if (ended && nghttp2_session_check_server_session(session) != 0 && self.RemoteIsOpen(id)) {
      self.Reset(id, Http2Error::kNone);
    }
    return 0;
  }

  // This happens for example if a header block is larger than 64 KiB. Without a reset, the other
  // side would wait for ever.
  static int OnFrameNotSent(nghttp2_session* session, const nghttp2_frame* frame, int, void* user) {
    // nghttp2 closes the stream of a request by itself. The other side does not know that stream,
    // so a reset would be an error of the connection.
    if (frame->hd.type != NGHTTP2_HEADERS || frame->headers.cat == NGHTTP2_HCAT_REQUEST) return 0;
    if (Find(session, frame->hd.stream_id) != nullptr) {
      Of(user).Reset(frame->hd.stream_id, Http2Error::kInternal);
    }
    return 0;
  }

  static ssize_t ReadBody(nghttp2_session* session, int32_t id, uint8_t*, size_t size,
                          uint32_t* flags, nghttp2_data_source* source, void*) {
    auto* const stream = static_cast<Http2Stream*>(source->ptr);
    const Http2Stream::Body body = stream->NextBody(size);
    if (body.bytes == 0 && !body.last) return NGHTTP2_ERR_DEFERRED;
    *flags |= NGHTTP2_DATA_FLAG_NO_COPY;
    if (!body.last) return static_cast<ssize_t>(body.bytes);
    *flags |= NGHTTP2_DATA_FLAG_EOF;
    const std::vector<Http2Field> trailers = stream->Trailers();
    if (!trailers.empty()) {
      *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
      const Fields fields = FieldsOf(trailers);
      const int result = nghttp2_submit_trailer(session, id, fields.data(), fields.size());
      if (result != 0) return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    }
    return static_cast<ssize_t>(body.bytes);
  }

  static int SendBody(nghttp2_session*, nghttp2_frame*, const uint8_t* header, size_t size,
                      nghttp2_data_source* source, void* user) {
    constexpr size_t kFrameHeaderBytes = 9;
    std::string* const out = Of(user).out_;
    // nghttp2 sends DATA frames until this function returns WOULDBLOCK.
    if (out->size() >= Of(user).enough_) return NGHTTP2_ERR_WOULDBLOCK;
    out->append(reinterpret_cast<const char*>(header), kFrameHeaderBytes);
    Of(user).content_bytes_ += size;
    static_cast<Http2Stream*>(source->ptr)->TakeBody(size, out);
    return 0;
  }

  static const nghttp2_session_callbacks* All() {
    static const nghttp2_session_callbacks* const kAll = [] {
      nghttp2_session_callbacks* all = nullptr;
      CHECK_EQ(nghttp2_session_callbacks_new(&all), 0);
      nghttp2_session_callbacks_set_on_begin_headers_callback(all, OnBeginHeaders);
      nghttp2_session_callbacks_set_on_header_callback(all, OnHeader);
      nghttp2_session_callbacks_set_on_frame_recv_callback(all, OnFrame);
      nghttp2_session_callbacks_set_on_data_chunk_recv_callback(all, OnData);
      nghttp2_session_callbacks_set_on_stream_close_callback(all, OnClose);
      nghttp2_session_callbacks_set_on_frame_send_callback(all, OnFrameSent);
      nghttp2_session_callbacks_set_on_frame_not_send_callback(all, OnFrameNotSent);
      nghttp2_session_callbacks_set_send_data_callback(all, SendBody);
      return all;
    }();
    return kAll;
  }
};

Http2Session::Http2Session(Side side, const Http2Settings& settings, Owner* owner)
    : settings_(settings), owner_(owner) {
  nghttp2_option* option = nullptr;
  CHECK_EQ(nghttp2_option_new(&option), 0);
  nghttp2_option_set_no_auto_window_update(option, 1);
  // Without this option, nghttp2 keeps up to concurrent_streams_max closed streams in memory, for
  // priorities.
  nghttp2_option_set_no_closed_streams(option, 1);
  // See Http2RequestRules.
  nghttp2_option_set_no_http_messaging(option, side == Side::kServer ? 1 : 0);
  const nghttp2_session_callbacks* const callbacks = Callbacks::All();
  nghttp2_mem memory = {this, Callbacks::Malloc, Callbacks::Free, Callbacks::Calloc,
                        Callbacks::Realloc};
  const int result = side == Side::kServer
                         ? nghttp2_session_server_new3(&session_, callbacks, this, option, &memory)
                         : nghttp2_session_client_new3(&session_, callbacks, this, option, &memory);
  CHECK_EQ(result, 0);
  nghttp2_option_del(option);
  std::vector<nghttp2_settings_entry> entries = {
      {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, settings.concurrent_streams_max},
      {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, settings.stream_window_bytes},
      {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, settings.header_bytes_max}};
  if (side == Side::kClient) entries.push_back({NGHTTP2_SETTINGS_ENABLE_PUSH, 0});
  CHECK_EQ(nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, entries.data(), entries.size()), 0);
  CHECK_EQ(
      nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0,
                                            static_cast<int32_t>(settings.connection_window_bytes)),
      0);
}

Http2Session::~Http2Session() {
  // nghttp2 does not call OnClose for the streams that are still open.
  while (streams_ != nullptr) {
    Http2Stream* const stream = streams_;
    Remove(stream);
    stream->OnClose(static_cast<uint32_t>(Http2Error::kConnectionLost));
  }
  nghttp2_session_del(session_);
}

void Http2Session::Add(Http2Stream* stream) {
  stream->next_ = streams_;
  if (streams_ != nullptr) streams_->previous_ = stream;
  streams_ = stream;
  ++open_streams_;
}

void Http2Session::Remove(Http2Stream* stream) {
  (stream->previous_ == nullptr ? streams_ : stream->previous_->next_) = stream->next_;
  if (stream->next_ != nullptr) stream->next_->previous_ = stream->previous_;
  stream->previous_ = stream->next_ = nullptr;
  --open_streams_;
}

Http2Session::Received Http2Session::Receive(std::string_view* bytes) {
  paused_ = false;
  const ssize_t used = nghttp2_session_mem_recv(
      session_, reinterpret_cast<const uint8_t*>(bytes->data()), bytes->size());
  if (used < 0) return Received::kBroken;
  bytes->remove_prefix(static_cast<size_t>(used));
  return paused_ ? Received::kPaused : Received::kAll;
}

bool Http2Session::Send(size_t enough, std::string* out) {
  out_ = out;
  enough_ = enough;
  while (out->size() < enough) {
    const uint8_t* bytes = nullptr;
    const size_t before = out->size();
    const ssize_t size = nghttp2_session_mem_send(session_, &bytes);
    if (size < 0) return false;
    out->append(reinterpret_cast<const char*>(bytes), static_cast<size_t>(size));
    // A DATA frame is appended by SendBody, and then `size` is 0.
    if (out->size() == before) break;
  }
  return true;
}

bool Http2Session::ended() const {
  return nghttp2_session_want_read(session_) == 0 && nghttp2_session_want_write(session_) == 0;
}

int32_t Http2Session::SubmitRequest(const std::vector<Http2Field>& fields, Http2Stream* stream) {
  if (nghttp2_session_check_request_allowed(session_) == 0) return -1;
  const Fields all = FieldsOf(fields);
  nghttp2_data_provider body;
  body.source.ptr = stream;
  body.read_callback = Callbacks::ReadBody;
  const int32_t id =
      nghttp2_submit_request(session_, nullptr, all.data(), all.size(), &body, stream);
  if (id < 0) return -1;
  Add(stream);
  return id;
}

void Http2Session::SubmitResponse(int32_t id, const std::vector<Http2Field>& fields,
                                  bool has_body) {
  const Fields all = FieldsOf(fields);
  nghttp2_data_provider body;
  body.source.ptr = nghttp2_session_get_stream_user_data(session_, id);
  body.read_callback = Callbacks::ReadBody;
  const int result =
      nghttp2_submit_response(session_, id, all.data(), all.size(), has_body ? &body : nullptr);
  if (result != 0) Reset(id, Http2Error::kInternal);
}

void Http2Session::Replace(int32_t id, Http2Stream* successor) {
  successor->rules_ = Find(id)->rules_;
  Remove(Find(id));
  nghttp2_session_set_stream_user_data(session_, id, successor);
  Add(successor);
}

void Http2Session::EndBody(int32_t id, const std::vector<Http2Field>& trailers) {
  const Fields fields = FieldsOf(trailers);
  nghttp2_submit_trailer(session_, id, fields.data(), fields.size());
}

void Http2Session::ResumeBody(int32_t id) { nghttp2_session_resume_data(session_, id); }

void Http2Session::Reset(int32_t id, Http2Error error) {
  nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, id, static_cast<uint32_t>(error));
}

void Http2Session::SubmitPing() { nghttp2_submit_ping(session_, NGHTTP2_FLAG_NONE, nullptr); }

void Http2Session::GrowWindow(int32_t id, size_t bytes) {
  const auto wanted = static_cast<int32_t>(std::min<size_t>(bytes, INT32_MAX));
  if (nghttp2_session_get_stream_effective_local_window_size(session_, id) >= wanted) return;
  nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, id, wanted);
}

void Http2Session::SubmitShutdownNotice() { nghttp2_submit_shutdown_notice(session_); }

void Http2Session::SubmitGoaway(Http2Error error, std::string_view text) {
  nghttp2_submit_goaway(
      session_, NGHTTP2_FLAG_NONE, nghttp2_session_get_last_proc_stream_id(session_),
      static_cast<uint32_t>(error), reinterpret_cast<const uint8_t*>(text.data()), text.size());
}

void Http2Session::Terminate(Http2Error error, std::string_view text) {
  if (std::exchange(terminated_, true)) return;
  // This GOAWAY contains the text. The one that nghttp2 sends has none.
  SubmitGoaway(error, text);
  nghttp2_session_terminate_session(session_, static_cast<uint32_t>(error));
}

Http2Stream* Http2Session::Find(int32_t id) const { return Callbacks::Find(session_, id); }

void Http2Session::ForEachStream(const std::function<void(Http2Stream*)>& visit) const {
  for (Http2Stream* stream = streams_; stream != nullptr; stream = stream->next_) visit(stream);
}

bool Http2Session::RemoteIsOpen(int32_t id) const {
  return nghttp2_session_get_stream_remote_close(session_, id) == 0;
}

}  // namespace rpc
