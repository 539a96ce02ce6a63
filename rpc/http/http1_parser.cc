// SPDX-License-Identifier: Apache-2.0

#include "rpc/http/http1_parser.h"

#include <boost/asio/buffer.hpp>
#include <boost/beast/http/basic_parser.hpp>
#include <boost/beast/http/error.hpp>

#include <algorithm>
#include <limits>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "rpc/http/http_exchange.h"

namespace rpc {
namespace {

namespace http = boost::beast::http;
using boost::beast::error_code;
using boost::beast::string_view;

std::string_view View(string_view text) { return {text.data(), text.size()}; }

// True if a header line continues the line before it. RFC 9112 has dropped such lines, because a
// proxy and the server behind it could understand them differently.
bool HasFoldedLine(std::string_view head) {
  return head.find("\r\n ") != head.npos || head.find("\r\n\t") != head.npos;
}

// True if the first line looks like that of a request of HTTP/1.
bool HasVersion(std::string_view head) {
  return head.substr(0, head.find('\n')).find(" HTTP/1.") != head.npos;
}

// The size of the head with its empty line, or npos. The search begins at `from`.
size_t HeadSize(std::string_view bytes, size_t from) {
  for (size_t at = bytes.find('\n', from); at != bytes.npos; at = bytes.find('\n', at + 1)) {
    const std::string_view rest = bytes.substr(at + 1);
    if (rest.starts_with('\n')) return at + 2;
    if (rest.starts_with("\r\n")) return at + 3;
  }
  return bytes.npos;
}

// Probes that a shell writes end their lines with LF alone. RFC 9112 allows that, but Beast does
// not.
std::string WithCrLf(std::string_view head) {
  std::string lines;
  lines.reserve(head.size());
  for (const char byte : head) {
    if (byte == '\n' && !lines.ends_with('\r')) lines += '\r';
    lines += byte;
  }
  return lines;
}

// Removes the scheme and the host from a whole URL, and returns the host. Empty for a path.
std::string_view TakeHost(std::string_view* target) {
  const absl::string_view text(target->data(), target->size());
  if (!absl::StartsWithIgnoreCase(text, "http://") &&
      !absl::StartsWithIgnoreCase(text, "https://")) {
    return "";
  }
  target->remove_prefix(target->find("//") + 2);
  const std::string_view authority = target->substr(0, target->find_first_of("/?"));
  target->remove_prefix(authority.size());
  return authority.substr(authority.rfind('@') + 1);
}

Http1Parser::Refusal Malformed(const std::string& why) {
  return {400, absl::StrCat("datum: malformed HTTP request: ", why, "\n")};
}

}  // namespace

class Http1Parser::Impl final : public http::basic_parser<true> {
 public:
  Impl(size_t header_bytes_max, size_t body_bytes_max, const LargerLimits* larger_limits,
       Callbacks callbacks)
      : header_bytes_max_(header_bytes_max),
        body_bytes_max_(body_bytes_max),
        larger_limits_(larger_limits),
        callbacks_(std::move(callbacks)) {
    // PutHead checks the limit.
    header_limit(std::numeric_limits<uint32_t>::max());
    eager(true);
  }

  size_t Put(std::string_view bytes, Refusal* refusal) {
    return is_header_done() ? PutBody(bytes, refusal) : PutHead(bytes, refusal);
  }

 private:
  // Beast gets only a whole head. Otherwise it would take lines that the checks here have not seen.
  size_t PutHead(std::string_view bytes, Refusal* refusal) {
    // Empty lines before a request are ignored (RFC 9112, section 2.2).
    const size_t blank = std::min(bytes.find_first_not_of("\r\n"), bytes.size());
    if (blank > 0) return blank;
    const size_t size = HeadSize(bytes, searched_);
    if (std::min(size, bytes.size()) > header_bytes_max_) {
      *refusal = {431,
                  absl::StrCat("datum: the request line and the header fields are larger than ",
                               header_bytes_max_, " bytes\n")};
      return 0;
    }
    if (size == bytes.npos) {
      // The search continues where it ended before, because the client may send byte by byte.
      searched_ = bytes.size() - std::min<size_t>(bytes.size(), 2);
      return 0;
    }
    const std::string head = WithCrLf(bytes.substr(0, size));
    if (!HasVersion(head)) {
      refusal->status = kNotHttp;
    } else if (HasFoldedLine(head)) {
      *refusal = Malformed("a header field continues on the next line");
    } else if (static_cast<size_t>(std::count(head.begin(), head.end(), '\n')) > kFieldsMax + 2) {
      *refusal = {
          431, absl::StrCat("datum: the request has more than ", kFieldsMax, " header fields\n")};
    } else {
      Parse(head, refusal);
    }
    return size;
  }

  size_t PutBody(std::string_view bytes, Refusal* refusal) {
    const size_t used = Parse(bytes.substr(0, kChunkHeaderBytesMax), refusal);
    if (used == 0 && refusal->status == 0 && bytes.size() >= kChunkHeaderBytesMax) {
      *refusal = {431, absl::StrCat("datum: a chunk header or the trailers are larger than ",
                                    kChunkHeaderBytesMax, " bytes\n")};
    }
    return used;
  }

  size_t Parse(std::string_view bytes, Refusal* refusal) {
    error_code error;
    const size_t used = put(boost::asio::const_buffer(bytes.data(), bytes.size()), error);
    // Beast may want more of a start line that is already complete. Then it is malformed.
    const bool wants_more = error == http::error::need_more && is_header_done();
    if (error == http::error::body_limit) {
      *refusal = {413, BodyTooLarge(body_bytes_max_)};
    } else if (error && !wants_more) {
      *refusal = Malformed(wrong_hosts_ ? "it needs exactly one Host field" : error.message());
    }
    return used;
  }

  void on_request_impl(http::verb, string_view method, string_view target, int version,
                       error_code&) override {
    std::string_view target_text = View(target);
    host_of_target_ = TakeHost(&target_text);
    const size_t question = target_text.find('?');
    head_.request.method = View(method);
    head_.request.path = target_text.substr(0, question);
    if (question != target_text.npos) head_.request.query = target_text.substr(question + 1);
    head_.is_http10 = version == 10;
    body_bytes_max_ = SizeLimitOf(head_.request.path, body_bytes_max_, larger_limits_);
    body_limit(body_bytes_max_);
  }
  void on_response_impl(int, string_view, int, error_code&) override {}
  void on_field_impl(http::field, string_view name, string_view value, error_code&) override {
    // No handler needs trailers.
    if (is_header_done()) return;
    head_.request.fields.emplace_back(absl::AsciiStrToLower({name.data(), name.size()}),
                                      View(value));
  }
  void on_header_impl(error_code& error) override {
    // A request must have exactly one Host field (RFC 9112, section 3.2). Only HTTP/1.0 requests
    // may have none.
    const auto hosts = std::count_if(head_.request.fields.begin(), head_.request.fields.end(),
                                     [](const auto& field) { return field.first == "host"; });
    if (hosts > 1 || (hosts == 0 && !head_.is_http10)) {
      wrong_hosts_ = true;
      error = http::error::bad_field;
      return;
    }
    // The host of a whole URL comes first (RFC 9112, section 3.2.2).
    if (!host_of_target_.empty()) {
      head_.request.fields.emplace(head_.request.fields.begin(), "host",
                                   std::move(host_of_target_));
    }
    head_.keep_alive = keep_alive();
    callbacks_.on_head(std::move(head_));
  }
  void on_body_init_impl(const boost::optional<uint64_t>&, error_code&) override {}
  size_t on_body_impl(string_view piece, error_code&) override {
    callbacks_.on_body(View(piece));
    return piece.size();
  }
  void on_chunk_header_impl(uint64_t, string_view, error_code&) override {}
  size_t on_chunk_body_impl(uint64_t, string_view piece, error_code&) override {
    callbacks_.on_body(View(piece));
    return piece.size();
  }
  void on_finish_impl(error_code&) override { callbacks_.on_end(); }

  const size_t header_bytes_max_;
  size_t body_bytes_max_;
  const LargerLimits* const larger_limits_;
  const Callbacks callbacks_;
  // The end of the head is not before this place.
  size_t searched_ = 0;
  Head head_;
  std::string host_of_target_;
  bool wrong_hosts_ = false;
};

Http1Parser::Http1Parser(size_t header_bytes_max, size_t body_bytes_max,
                         const LargerLimits* larger_limits, Callbacks callbacks)
    : impl_(std::make_unique<Impl>(header_bytes_max, body_bytes_max, larger_limits,
                                   std::move(callbacks))) {}

Http1Parser::~Http1Parser() = default;

size_t Http1Parser::Put(std::string_view bytes, Refusal* refusal) {
  return impl_->Put(bytes, refusal);
}

bool Http1Parser::done() const { return impl_->is_done(); }

}  // namespace rpc
