// SPDX-License-Identifier: Apache-2.0

#include "base/http_client/client.h"

#include <curl/curl.h>

#include <algorithm>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "glog/logging.h"

namespace http_client {
namespace {

// Large buffers save system calls.
constexpr long kBufferBytes = 256 << 10;
constexpr curl_off_t kProgressBytesMin = 64 << 10;
constexpr size_t kHeaderBytesMax = 256 << 10;
constexpr int kCancelCheckMs = 100;

}  // namespace

// Carries one request at a time, and keeps the connections between them.
class Client::Line {
 public:
  explicit Line(Client* client) : client_(client) { CHECK(easy_ != nullptr && multi_ != nullptr); }
  ~Line() {
    curl_easy_cleanup(easy_);
    curl_multi_cleanup(multi_);
  }

  absl::StatusOr<Response> Send(const Request& request) {
    for (const Trust first = trust_;;) {
      absl::StatusOr<Response> response = SendOnce(request);
      // Nothing was sent to a server that is not trusted.
      if (!call_.is_untrusted || !client_->ca_file_.empty()) return response;
      trust_ = static_cast<Trust>((static_cast<int>(trust_) + 1) % 3);
      if (trust_ == first) return response;
    }
  }

 private:
  // Where to look for the system's authorities, cheapest first. libcurl reads one file of the
  // folder, or parses the bundle once. With both, it parses the bundle for each connection.
  enum class Trust { kFolder, kBundle, kBoth };

  absl::StatusOr<Response> SendOnce(const Request& request) {
    call_ = {.request = &request, .deadline = clock_.Now() + request.patience};
    curl_slist* headers = nullptr;
    const absl::Cleanup end = [&] {
      curl_multi_remove_handle(multi_, easy_);
      curl_easy_reset(easy_);
      curl_slist_free_all(headers);
    };
    for (const std::string& header : request.headers) {
      if (std::ranges::any_of(header, absl::ascii_iscntrl)) {
        return absl::InvalidArgumentError("a header has a control character");
      }
      headers = curl_slist_append(headers, header.c_str());
    }
    SetCommonOptions();
    SetOptionsOf(request);
    Set(CURLOPT_HTTPHEADER, headers);
    RETURN_IF_ERROR(call_.failure);
    CHECK_EQ(curl_multi_add_handle(multi_, easy_), CURLM_OK);
    RETURN_IF_ERROR(Transfer());
    curl_header* etag = nullptr;
    const bool has_etag = curl_easy_header(easy_, "ETag", 0, CURLH_HEADER, -1, &etag) == CURLHE_OK;
    return Response{HttpStatus(), has_etag ? etag->value : "", std::move(call_.body)};
  }

  struct Call {
    const Request* request = nullptr;
    base::TimePoint deadline;
    size_t header_bytes = 0;
    std::string body;
    absl::Status failure;
    bool is_untrusted = false;
    char error[CURL_ERROR_SIZE] = {};
  };

  template <typename Value>
  void Set(CURLoption option, Value value) {
    const CURLcode code = curl_easy_setopt(easy_, option, value);
    if (code != CURLE_OK)
      call_.failure.Update(absl::InvalidArgumentError(curl_easy_strerror(code)));
  }

  template <typename Value>
  Value Get(CURLINFO what) const {
    Value value = 0;
    curl_easy_getinfo(easy_, what, &value);
    return value;
  }

  int HttpStatus() const { return static_cast<int>(Get<long>(CURLINFO_RESPONSE_CODE)); }

  void SetCommonOptions() {
    Set(CURLOPT_PROTOCOLS_STR, "http,https");
    Set(CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
    Set(CURLOPT_USERAGENT, "datum");
    Set(CURLOPT_NOSIGNAL, 1L);
    Set(CURLOPT_TCP_KEEPALIVE, 1L);
    // Otherwise the end of a request waits for a name lookup that hangs.
    Set(CURLOPT_QUICK_EXIT, 1L);
    Set(CURLOPT_BUFFERSIZE, kBufferBytes);
    Set(CURLOPT_UPLOAD_BUFFERSIZE, kBufferBytes);
    Set(CURLOPT_ERRORBUFFER, call_.error);
    Set(CURLOPT_HEADERFUNCTION, &OnHeader);
    Set(CURLOPT_HEADERDATA, this);
    Set(CURLOPT_WRITEFUNCTION, &OnBody);
    Set(CURLOPT_WRITEDATA, this);
    if (!client_->ca_file_.empty()) {
      Set(CURLOPT_CAINFO, client_->ca_file_.c_str());
      Set<const char*>(CURLOPT_CAPATH, nullptr);
    } else if (trust_ != Trust::kBoth) {
      Set<const char*>(trust_ == Trust::kFolder ? CURLOPT_CAINFO : CURLOPT_CAPATH, nullptr);
    } else {
      if (const char* const file = getenv("SSL_CERT_FILE")) Set(CURLOPT_CAINFO, file);
      if (const char* const folder = getenv("SSL_CERT_DIR")) Set(CURLOPT_CAPATH, folder);
    }
  }

  void SetOptionsOf(const Request& request) {
    Set(CURLOPT_URL, request.url.c_str());
    Set(CURLOPT_CUSTOMREQUEST, request.method.c_str());
    if (request.decompresses) Set(CURLOPT_ACCEPT_ENCODING, "identity");
    if (!request.may_use_proxy) Set(CURLOPT_PROXY, "");
    if (!request.certificate_file.empty()) Set(CURLOPT_SSLCERT, request.certificate_file.c_str());
    if (!request.key_file.empty()) Set(CURLOPT_SSLKEY, request.key_file.c_str());
    if (request.accepts_any_server) {
      Set(CURLOPT_SSL_VERIFYPEER, 0L);
      Set(CURLOPT_SSL_VERIFYHOST, 0L);
    }
    if (!request.unix_socket.empty()) Set(CURLOPT_UNIX_SOCKET_PATH, request.unix_socket.c_str());
    if (request.method == "PUT" || request.method == "POST") {
      Set<curl_off_t>(CURLOPT_POSTFIELDSIZE_LARGE, request.body.size());
      // With a null pointer, libcurl would read standard input.
      Set(CURLOPT_POSTFIELDS, request.body.empty() ? "" : request.body.data());
    }
    if (const auto& signature = request.signature) {
      // Only Google has a service of this name.
      const char* provider = signature->service == "storage" ? "goog:goog:" : "aws:amz:";
      Set(CURLOPT_AWS_SIGV4,
          absl::StrCat(provider, signature->region, ":", signature->service).c_str());
      Set(CURLOPT_USERNAME, signature->key_id.c_str());
      Set(CURLOPT_PASSWORD, signature->secret.c_str());
    }
  }

  // libcurl 7.88 keeps any number of headers.
  static size_t OnHeader(char*, size_t, size_t size, void* line) {
    Call& call = static_cast<Line*>(line)->call_;
    call.header_bytes += size;
    if (call.header_bytes <= kHeaderBytesMax) return size;
    call.failure = absl::FailedPreconditionError("the headers of the response are too large");
    return CURL_WRITEFUNC_ERROR;
  }

  static size_t OnBody(char* bytes, size_t, size_t size, void* line) {
    auto* self = static_cast<Line*>(line);
    self->call_.failure.Update(self->TakeBody({bytes, size}));
    return self->call_.failure.ok() ? size : CURL_WRITEFUNC_ERROR;
  }

  absl::Status TakeBody(std::string_view bytes) {
    const Request& request = *call_.request;
    if (request.take != nullptr && HttpStatus() / 100 == 2) {
      RETURN_IF_ERROR(client_->CheckOpen());
      const base::TimePoint began = clock_.Now();
      RETURN_IF_ERROR(request.take(HttpStatus(), bytes));
      call_.deadline += clock_.Now() - began;
      return absl::OkStatus();
    }
    if (call_.body.append(bytes).size() <= request.response_bytes_max) return absl::OkStatus();
    return absl::FailedPreconditionError(
        absl::StrCat("the response has more than ", request.response_bytes_max, " bytes"));
  }

  absl::Status Transfer() {
    for (curl_off_t counted = 0;;) {
      RETURN_IF_ERROR(client_->CheckOpen());
      int count = 0;
      const CURLMcode code = curl_multi_perform(multi_, &count);
      RETURN_IF_ERROR(call_.failure);
      if (code != CURLM_OK) return absl::UnavailableError(curl_multi_strerror(code));
      if (const auto* done = curl_multi_info_read(multi_, &count)) return Result(done->data.result);
      const curl_off_t moved =
          Get<curl_off_t>(CURLINFO_SIZE_UPLOAD_T) + Get<curl_off_t>(CURLINFO_SIZE_DOWNLOAD_T);
      if (moved - counted >= kProgressBytesMin) {
        counted = moved;
        call_.deadline = clock_.Now() + call_.request->patience;
      }
      if (clock_.Now() > call_.deadline)
        return absl::UnavailableError("the server does not answer");
      curl_multi_poll(multi_, nullptr, 0, kCancelCheckMs, nullptr);
    }
  }

  absl::Status Result(CURLcode code) {
    if (code == CURLE_OK) return absl::OkStatus();
    call_.is_untrusted = code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE;
    const bool lasts =
        call_.is_untrusted || code == CURLE_URL_MALFORMAT || code == CURLE_UNSUPPORTED_PROTOCOL;
    // The details would quote the URL of the proxy, with its password.
    const bool has_details = call_.error[0] != '\0' && code != CURLE_COULDNT_RESOLVE_PROXY &&
                             !std::string_view(call_.error).contains('@');
    return {lasts ? absl::StatusCode::kFailedPrecondition : absl::StatusCode::kUnavailable,
            has_details ? call_.error : curl_easy_strerror(code)};
  }

  Client* const client_;
  const base::SystemClock clock_;
  CURL* const easy_ = curl_easy_init();
  // curl_easy_perform would notice Cancel only once in a second.
  CURLM* const multi_ = curl_multi_init();
  Trust trust_ = Trust::kFolder;
  Call call_;
};

Client::Client(std::string ca_file) : ca_file_(std::move(ca_file)) {
  static const CURLcode initialized = curl_global_init(CURL_GLOBAL_DEFAULT);
  CHECK_EQ(initialized, CURLE_OK);
}

Client::~Client() = default;

std::unique_ptr<Client::Line> Client::TakeLine() {
  const std::lock_guard lock(mutex_);
  if (idle_.empty()) return std::make_unique<Line>(this);
  std::unique_ptr<Line> line = std::move(idle_.back());
  idle_.pop_back();
  return line;
}

absl::StatusOr<Response> Client::Send(const Request& request) {
  std::unique_ptr<Line> line = TakeLine();
  absl::StatusOr<Response> response = line->Send(request);
  const std::lock_guard lock(mutex_);
  idle_.push_back(std::move(line));
  return response;
}

absl::Status Client::CheckOpen() {
  const std::lock_guard lock(mutex_);
  return is_cancelled_ ? absl::CancelledError("the request was cancelled") : absl::OkStatus();
}

absl::Status Client::Pause(base::Duration pause) {
  {
    std::unique_lock lock(mutex_);
    cancelled_.wait_for(lock, pause, [this] { return is_cancelled_; });
  }
  return CheckOpen();
}

void Client::Cancel() {
  const std::lock_guard lock(mutex_);
  is_cancelled_ = true;
  cancelled_.notify_all();
}

}  // namespace http_client
