// SPDX-License-Identifier: Apache-2.0

#include "rpc/http/http1_parser.h"

#include <boost/asio/buffer.hpp>
#include <boost/beast/http/basic_parser.hpp>
#include <boost/beast/http/error.hpp>

#include <algorithm>
#include <limits>
#include <utility>

#include "absl/strings/ascii.h"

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

}  // namespace

class Http1Parser::Impl final : public http::basic_parser<true> {
 public:
  Impl(size_t header_bytes_max, size_t body_bytes_max, Callbacks callbacks)
      : header_bytes_max_(header_bytes_max), callbacks_(std::move(callbacks)) {
    header_limit(static_cast<uint32_t>(
        std::min<size_t>(header_bytes_max, std::numeric_limits<uint32_t>::max())));
    body_limit(body_bytes_max);
    eager(true);
  }

  size_t Put(std::string_view bytes, int* error_status) {
    if (!is_header_done()) {
      constexpr std::string_view kEnd = "\r\n\r\n";
      const size_t end = bytes.find(kEnd, searched_);
      if (end == bytes.npos) {
        // The search continues where it ended before, because the client may send byte by byte.
        searched_ = bytes.size() - std::min(bytes.size(), kEnd.size() - 1);
        if (bytes.size() > header_bytes_max_) *error_status = 431;
        // Beast would take the lines that are complete. Then the check below would not see them.
        return 0;
      }
      if (!HasVersion(bytes)) {
        *error_status = kNotHttp;
        return 0;
      }
      if (HasFoldedLine(bytes.substr(0, end))) {
        *error_status = 400;
        return 0;
      }
    }
    error_code error;
    const size_t used = put(boost::asio::const_buffer(bytes.data(), bytes.size()), error);
    // Beast may want more of a start line that is already complete. Then it is malformed.
    const bool wants_more = error == http::error::need_more && is_header_done();
    if (!error || wants_more) return used;
    *error_status = error == http::error::header_limit ? 431
                    : error == http::error::body_limit ? 413
                                                       : 400;
    return used;
  }

 private:
  void on_request_impl(http::verb, string_view method, string_view target, int version,
                       error_code&) override {
    const std::string_view target_text = View(target);
    const size_t question = target_text.find('?');
    head_.request.method = View(method);
    head_.request.path = target_text.substr(0, question);
    if (question != target_text.npos) head_.request.query = target_text.substr(question + 1);
    head_.is_http10 = version == 10;
  }
  void on_response_impl(int, string_view, int, error_code&) override {}
  void on_field_impl(http::field, string_view name, string_view value, error_code&) override {
    head_.request.fields.emplace_back(absl::AsciiStrToLower({name.data(), name.size()}),
                                      View(value));
  }
  void on_header_impl(error_code& error) override {
    // A request must have exactly one Host field (RFC 9112, section 3.2). Only HTTP/1.0 requests
    // may have none.
    const auto hosts = std::count_if(head_.request.fields.begin(), head_.request.fields.end(),
                                     [](const auto& field) { return field.first == "host"; });
    if (hosts > 1 || (hosts == 0 && !head_.is_http10)) {
      error = http::error::bad_field;
      return;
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
  const Callbacks callbacks_;
  // The end of the head is not before this place.
  size_t searched_ = 0;
  Head head_;
};

Http1Parser::Http1Parser(size_t header_bytes_max, size_t body_bytes_max, Callbacks callbacks)
    : impl_(std::make_unique<Impl>(header_bytes_max, body_bytes_max, std::move(callbacks))) {}

Http1Parser::~Http1Parser() = default;

size_t Http1Parser::Put(std::string_view bytes, int* error_status) {
  return impl_->Put(bytes, error_status);
}

bool Http1Parser::done() const { return impl_->is_done(); }

}  // namespace rpc
