// SPDX-License-Identifier: Apache-2.0

#include "server/audit/audit_line.h"

#include <set>

#include "absl/strings/escaping.h"
#include "base/utf8.h"
#include "google/protobuf/descriptor.h"
#include "google/protobuf/io/coded_stream.h"
#include "google/protobuf/wire_format_lite.h"
#include "proto/etcd/rpc.pb.h"

namespace server {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using google::protobuf::Reflection;
using Json = nlohmann::ordered_json;

// Longer texts and lists are cut.
constexpr size_t kTextBytesMax = 1024;
constexpr int kElementsMax = 1000;
// The limit for the request of a client without rights. A few large ones must not rotate the whole
// audit log away.
constexpr size_t kRefusedBytesMax = 4096;

bool MayBeLogged(const std::string& field) {
  static const auto* const kFields = new std::set<std::string>{
      // Keys and what happens to them.
      "key", "range_end", "lease", "revision", "start_revision", "physical", "compare", "success",
      "failure", "request_range", "request_put", "request_delete_range", "request_txn",
      "create_request", "cancel_request", "watch_id",
      // Leases, locks and elections.
      "ID", "TTL", "keys", "leader", "rev",
      // Users and roles.
      "name", "user", "role", "options", "no_password", "perm", "permType",
      // Limits.
      "limit", "prefix", "keys_max", "bytes_max", "requests_per_second",
      // Members and maintenance.
      "peerURLs", "isLearner", "targetID", "action", "alarm", "memberID", "version"};
  return kFields->contains(field);
}

std::string Cut(const std::string& text) {
  return text.size() <= kTextBytesMax ? text : text.substr(0, kTextBytesMax) + "...";
}

// `at`: the element of a repeated field, or -1.
Json ValueOf(const Message& message, const FieldDescriptor* field, int at) {
  const Reflection& read = *message.GetReflection();
  const auto get = [&](auto one, auto element) {
    return at < 0 ? (read.*one)(message, field) : (read.*element)(message, field, at);
  };
  switch (field->cpp_type()) {
    case FieldDescriptor::CPPTYPE_INT32:
      return get(&Reflection::GetInt32, &Reflection::GetRepeatedInt32);
    case FieldDescriptor::CPPTYPE_INT64:
      return get(&Reflection::GetInt64, &Reflection::GetRepeatedInt64);
    case FieldDescriptor::CPPTYPE_UINT32:
      return get(&Reflection::GetUInt32, &Reflection::GetRepeatedUInt32);
    case FieldDescriptor::CPPTYPE_UINT64:
      return get(&Reflection::GetUInt64, &Reflection::GetRepeatedUInt64);
    case FieldDescriptor::CPPTYPE_BOOL:
      return get(&Reflection::GetBool, &Reflection::GetRepeatedBool);
    case FieldDescriptor::CPPTYPE_ENUM:
      return std::string(get(&Reflection::GetEnum, &Reflection::GetRepeatedEnum)->name());
    case FieldDescriptor::CPPTYPE_STRING:
      return Cut(get(&Reflection::GetString, &Reflection::GetRepeatedString));
    case FieldDescriptor::CPPTYPE_MESSAGE:
      return DescribeRequest(at < 0 ? read.GetMessage(message, field)
                                    : read.GetRepeatedMessage(message, field, at));
    case FieldDescriptor::CPPTYPE_DOUBLE:
    case FieldDescriptor::CPPTYPE_FLOAT:
      break;  // no request has one
  }
  return nullptr;
}

// The text of a field, or "" if the message has no such field.
std::string TextOf(const Message& message, const char* name) {
  const FieldDescriptor* const field = message.GetDescriptor()->FindFieldByName(name);
  if (field == nullptr || field->cpp_type() != FieldDescriptor::CPPTYPE_STRING) return "";
  return message.GetReflection()->GetString(message, field);
}

void AddKeysOf(const Message& message, std::vector<RequestedKeys>* keys) {
  const Reflection& read = *message.GetReflection();
  std::vector<const FieldDescriptor*> fields;
  read.ListFields(message, &fields);
  for (const FieldDescriptor* field : fields) {
    if (field->cpp_type() == FieldDescriptor::CPPTYPE_STRING) {
      if (field->name() == "key") {
        keys->push_back({read.GetString(message, field), TextOf(message, "range_end")});
      }
    } else if (field->cpp_type() == FieldDescriptor::CPPTYPE_MESSAGE) {
      const int count = field->is_repeated() ? read.FieldSize(message, field) : 1;
      for (int i = 0; i < count; ++i) {
        AddKeysOf(field->is_repeated() ? read.GetRepeatedMessage(message, field, i)
                                       : read.GetMessage(message, field),
                  keys);
      }
    }
  }
}

// Keys may have any bytes, but JSON has only UTF-8.
void AddHexIfBinary(const std::string& name, const std::string& bytes, Json* described) {
  if (base::IsUtf8(bytes)) return;
  (*described)[name + "_hex"] = absl::BytesToHexString(bytes.substr(0, kTextBytesMax));
}

std::string Dump(const Json& json) {
  return json.dump(-1, ' ', /*ensure_ascii=*/false, Json::error_handler_t::replace);
}

// After other errors, such as a timeout, a write may still be applied. So its keys must be kept.
bool LacksRights(const AuditLine& line) {
  return line.is_anonymous || absl::IsPermissionDenied(line.status) ||
         absl::IsUnauthenticated(line.status);
}

// The names of gRPC's codes as etcd's logs have them.
std::string CodeOf(const absl::Status& status) { return absl::StatusCodeToString(status.code()); }

}  // namespace

Json DescribeRequest(const Message& request) {
  std::vector<const FieldDescriptor*> fields;
  request.GetReflection()->ListFields(request, &fields);
  Json described = Json::object();
  for (const FieldDescriptor* field : fields) {
    if (!MayBeLogged(field->name())) continue;
    if (!field->is_repeated()) {
      described[field->name()] = ValueOf(request, field, -1);
      if (field->type() == FieldDescriptor::TYPE_BYTES) {
        AddHexIfBinary(field->name(), request.GetReflection()->GetString(request, field),
                       &described);
      }
      continue;
    }
    Json& list = described[field->name()] = Json::array();
    const int count = request.GetReflection()->FieldSize(request, field);
    for (int i = 0; i < std::min(count, kElementsMax); ++i) {
      list.push_back(ValueOf(request, field, i));
    }
    if (count > kElementsMax) list.push_back("...");
  }
  return described;
}

std::vector<RequestedKeys> KeysOf(const Message& request) {
  std::vector<RequestedKeys> keys;
  AddKeysOf(request, &keys);
  return keys;
}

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
  Json line;
  line["ts"] = absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", at, absl::UTCTimeZone());
  if (!user.empty()) line["user"] = user;
  if (!certificate.empty()) line["certificate"] = certificate;
  line["client"] = client;
  line["method"] = method;
  if (const std::string refused = LacksRights(*this) ? Dump(request) : "";
      refused.size() > kRefusedBytesMax) {
    line["request"] = {{"truncated", refused.substr(0, kRefusedBytesMax)}};
  } else {
    line["request"] = request;
  }
  if (revision != 0) line["revision"] = revision;
  line["code"] = CodeOf(status);
  if (!status.ok()) line["error"] = std::string(status.message());
  return Dump(line);
}

}  // namespace server
