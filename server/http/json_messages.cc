// SPDX-License-Identifier: Apache-2.0

#include "server/http/json_messages.h"

#include <memory>

#include "absl/strings/str_cat.h"
#include "google/protobuf/descriptor.h"
#include "google/protobuf/io/zero_copy_stream_impl.h"
#include "google/protobuf/io/zero_copy_stream_impl_lite.h"
#include "google/protobuf/util/json_util.h"
#include "google/protobuf/util/type_resolver_util.h"
#include "nlohmann/json.hpp"
#include "rpc/http_status.h"

namespace server {
namespace {

namespace io = google::protobuf::io;

constexpr char kTypes[] = "type.googleapis.com";
constexpr size_t kLargeMessageBytes = 1 << 20;
// For short keys and values. Long ones grow by a third.
constexpr size_t kJsonGrowthUsual = 4;

// Unlike StringOutputStream, it does not fill the unused capacity of the string.
class Appender final : public io::CopyingOutputStream {
 public:
  explicit Appender(std::string* text) : text_(text) {}
  bool Write(const void* bytes, int size) override {
    text_->append(static_cast<const char*>(bytes), size);
    return true;
  }

 private:
  std::string* const text_;
};

google::protobuf::util::TypeResolver* Types() {
  // Never destroyed, because calls may still use it while the process exits.
  static google::protobuf::util::TypeResolver* const types =
      google::protobuf::util::NewTypeResolverForDescriptorPool(
          kTypes, google::protobuf::DescriptorPool::generated_pool());
  return types;
}

std::string UrlOf(const std::string& type) { return absl::StrCat(kTypes, "/", type); }

std::string_view MessageOf(const absl::Status& status) {
  return {status.message().data(), status.message().size()};
}

}  // namespace

absl::StatusOr<std::string> MessageOfJson(const std::string& type, std::string_view json) {
  google::protobuf::util::JsonParseOptions options;
  options.ignore_unknown_fields = true;
  std::string bytes;
  const auto status = google::protobuf::util::JsonToBinaryString(
      Types(), UrlOf(type), {json.data(), json.size()}, &bytes, options);
  if (status.ok()) return bytes;
  // The other lines repeat a part of the request and mark the place in it.
  const std::string reason(status.message().data(), status.message().size());
  return absl::InvalidArgumentError(absl::StrCat("proto: ", reason.substr(0, reason.find('\n'))));
}

absl::StatusOr<std::string> JsonOfMessage(const std::string& type,
                                          const std::vector<std::string_view>& pieces,
                                          std::string_view before, std::string_view after) {
  std::vector<std::unique_ptr<io::ArrayInputStream>> parts;
  std::vector<io::ZeroCopyInputStream*> inputs;
  size_t bytes = 0;
  for (const std::string_view piece : pieces) {
    bytes += piece.size();
    parts.push_back(
        std::make_unique<io::ArrayInputStream>(piece.data(), static_cast<int>(piece.size())));
    inputs.push_back(parts.back().get());
  }
  io::ConcatenatingInputStream input(inputs.data(), static_cast<int>(inputs.size()));
  google::protobuf::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  std::string json(before);
  // A string that grows is in memory twice. Reserved pages cost nothing until they are written.
  if (bytes > kLargeMessageBytes) json.reserve(kJsonGrowthUsual * bytes);
  Appender appender(&json);
  io::CopyingOutputStreamAdaptor output(&appender);
  const auto status =
      google::protobuf::util::BinaryToJsonStream(Types(), UrlOf(type), &input, &output, options);
  output.Flush();
  json.append(after);
  if (status.ok()) return json;
  return absl::InternalError(
      absl::StrCat("datum: the response cannot be converted to JSON: ",
                   std::string(status.message().data(), status.message().size())));
}

std::string JsonString(std::string_view text) {
  return nlohmann::json(text).dump(-1, ' ', /*ensure_ascii=*/false,
                                   nlohmann::json::error_handler_t::replace);
}

int HttpStatusOf(absl::StatusCode code) {
  switch (code) {
    case absl::StatusCode::kOk:
      return 200;
    case absl::StatusCode::kCancelled:
      return 499;
    case absl::StatusCode::kInvalidArgument:
    case absl::StatusCode::kFailedPrecondition:
    case absl::StatusCode::kOutOfRange:
      return 400;
    case absl::StatusCode::kDeadlineExceeded:
      return 504;
    case absl::StatusCode::kNotFound:
      return 404;
    case absl::StatusCode::kAlreadyExists:
    case absl::StatusCode::kAborted:
      return 409;
    case absl::StatusCode::kPermissionDenied:
      return 403;
    case absl::StatusCode::kUnauthenticated:
      return 401;
    case absl::StatusCode::kResourceExhausted:
      return 429;
    case absl::StatusCode::kUnimplemented:
      return 501;
    case absl::StatusCode::kUnavailable:
      return 503;
    default:
      return 500;
  }
}

std::string JsonOfError(const absl::Status& status) {
  const std::string message = JsonString(MessageOf(status));
  // etcd before 3.6 has "error", and etcd3-py reads it.
  return absl::StrCat("{\"error\":", message, ",\"code\":", status.raw_code(),
                      ",\"message\":", message, "}");
}

std::string JsonOfStreamError(const absl::Status& status) {
  const int http_status = HttpStatusOf(status.code());
  const std::string_view reason = rpc::HttpReason(http_status);
  return absl::StrCat(
      "{\"error\":{\"grpc_code\":", status.raw_code(), ",\"http_code\":", http_status,
      ",\"message\":", JsonString(MessageOf(status)), ",\"http_status\":\"",
      absl::string_view(reason.data(), reason.size()), "\",\"code\":", status.raw_code(), "}}");
}

}  // namespace server
