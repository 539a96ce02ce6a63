// SPDX-License-Identifier: Apache-2.0

#include "server/audit/audit_line.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "google/protobuf/io/coded_stream.h"
#include "google/protobuf/wire_format_lite.h"
#include "proto/etcd/rpc.pb.h"
#include "server/audit/json_text.h"

namespace server {
namespace {

// Of names and errors. With its escapes and its hex form, each takes up to 8 times as much.
constexpr size_t kTextBytesMax = 384;
// The limit for a request that any client can send. A few large ones must not rotate the whole
// audit log away.
constexpr size_t kShortRequestBytesMax = 4096;
static_assert(kSummaryBytesMax + 5 * 8 * kTextBytesMax + 512 <= kAuditLineBytesMax);

// After a timeout or the like, a write may still be applied. So its keys must be kept.
bool MayHaveRun(const absl::Status& status) {
  return status.ok() || absl::IsDeadlineExceeded(status) || absl::IsUnavailable(status) ||
         absl::IsCancelled(status) || absl::IsUnknown(status) || absl::IsInternal(status);
}

void AppendRequest(const AuditLine& line, std::string* text) {
  const RequestSummary& request = line.request;
  const bool may_be_long =
      !line.is_anonymous && request.has_key && (!line.status || MayHaveRun(*line.status));
  const size_t bytes_max = may_be_long ? kSummaryBytesMax : kShortRequestBytesMax;
  text->append(",\"request\":");
  if (request.is_complete && request.json.size() <= bytes_max) {
    text->append(request.json);
    return;
  }
  text->append("{\"truncated\":");
  AppendJsonText(request.json, bytes_max, text);
  text->push_back('}');
}

}  // namespace

int64_t RevisionOf(std::string_view response) {
  using google::protobuf::internal::WireFormatLite;
  google::protobuf::io::CodedInputStream bytes(
      reinterpret_cast<const uint8_t*>(response.data()),
      static_cast<int>(std::min<size_t>(response.size(), INT32_MAX)));
  // The header is the first field of every response that has one.
  constexpr uint32_t kHeaderTag =
      WireFormatLite::MakeTag(1, WireFormatLite::WIRETYPE_LENGTH_DELIMITED);
  uint32_t size = 0;
  if (bytes.ReadTag() != kHeaderTag || !bytes.ReadVarint32(&size)) return 0;
  const size_t begin = static_cast<size_t>(bytes.CurrentPosition());
  etcdserverpb::ResponseHeader header;
  if (size > response.size() - begin ||
      !header.ParseFromArray(response.data() + begin, static_cast<int>(size))) {
    return 0;
  }
  return header.revision();
}

std::string AuditLine::Text() const {
  std::string text = absl::FormatTime("{\"ts\":\"%Y-%m-%dT%H:%M:%E3SZ\"", at, absl::UTCTimeZone());
  const auto add = [&](std::string_view name, absl::string_view value) {
    text.push_back(',');
    AppendJsonField(name, {value.data(), value.size()}, kTextBytesMax, &text);
  };
  if (!user.empty()) add("user", user);
  if (!certificate.empty()) add("certificate", certificate);
  add("client", client);
  add("method", method);
  AppendRequest(*this, &text);
  if (revision != 0) absl::StrAppend(&text, ",\"revision\":", revision);
  // The names of gRPC's codes as etcd's logs have them.
  absl::StrAppend(&text, ",\"code\":\"",
                  status ? absl::StatusCodeToString(status->code()) : "STARTED", "\"");
  if (status && !status->ok()) add("error", status->message());
  text.push_back('}');
  return text;
}

}  // namespace server
