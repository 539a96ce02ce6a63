// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/json.h"

#include <cstddef>
#include <cstdint>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "client/ctl/text.h"

namespace client {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;

// These ids are in hexadecimal with `hex_ids`.
bool IsIdentity(const FieldDescriptor& field) {
  return field.name() == "cluster_id" || field.name() == "member_id" || field.name() == "ID";
}

class Writer {
 public:
  explicit Writer(bool hex_ids) : hex_ids_(hex_ids) {}

  std::string Object(const Message& message) {
    std::string fields;
    const google::protobuf::Descriptor* type = message.GetDescriptor();
    for (int i = 0; i < type->field_count(); ++i) {
      const FieldDescriptor& field = *type->field(i);
      if (!IsShown(message, field)) continue;
      if (!fields.empty()) fields += ",";
      absl::StrAppend(&fields, "\"", field.name(), "\":", Value(message, field));
    }
    const std::string object = absl::StrCat("{", fields, "}");
    // etcdctl prints the response of an operation inside an object with the Go name of the oneof.
    return type->name() == "ResponseOp" ? absl::StrCat("{\"Response\":", object, "}") : object;
  }

 private:
  bool IsShown(const Message& message, const FieldDescriptor& field) const {
    const google::protobuf::Reflection* reflection = message.GetReflection();
    if (field.is_repeated()) return reflection->FieldSize(message, &field) > 0;
    return reflection->HasField(message, &field) || (hex_ids_ && IsIdentity(field));
  }

  std::string Value(const Message& message, const FieldDescriptor& field) {
    if (!field.is_repeated()) return One(message, field, -1);
    std::string list;
    for (int i = 0; i < message.GetReflection()->FieldSize(message, &field); ++i) {
      if (i > 0) list += ",";
      list += One(message, field, i);
    }
    return absl::StrCat("[", list, "]");
  }

  // Formats one value. `place` is its index in a repeated field, or -1.
  std::string One(const Message& message, const FieldDescriptor& field, int place) {
    const google::protobuf::Reflection* reflection = message.GetReflection();
    switch (field.cpp_type()) {
      case FieldDescriptor::CPPTYPE_MESSAGE:
        return Object(place < 0 ? reflection->GetMessage(message, &field)
                                : reflection->GetRepeatedMessage(message, &field, place));
      case FieldDescriptor::CPPTYPE_STRING: {
        std::string text = place < 0 ? reflection->GetString(message, &field)
                                     : reflection->GetRepeatedString(message, &field, place);
        if (field.type() == FieldDescriptor::TYPE_BYTES) {
          return absl::StrCat("\"", absl::Base64Escape(text), "\"");
        }
        return GoJsonString(text);
      }
      default:
        return Number(message, field, place);
    }
  }

  std::string Number(const Message& message, const FieldDescriptor& field, int place) const {
    using Fields = google::protobuf::Reflection;
    const auto get = [&, reflection = message.GetReflection()](auto single, auto repeated) {
      return place < 0 ? (reflection->*single)(message, &field)
                       : (reflection->*repeated)(message, &field, place);
    };
    switch (field.cpp_type()) {
      case FieldDescriptor::CPPTYPE_BOOL:
        return get(&Fields::GetBool, &Fields::GetRepeatedBool) ? "true" : "false";
      case FieldDescriptor::CPPTYPE_INT64:
        return absl::StrCat(get(&Fields::GetInt64, &Fields::GetRepeatedInt64));
      case FieldDescriptor::CPPTYPE_UINT64: {
        const uint64_t number = get(&Fields::GetUInt64, &Fields::GetRepeatedUInt64);
        if (hex_ids_ && IsIdentity(field)) return absl::StrFormat("\"%x\"", number);
        return absl::StrCat(number);
      }
      case FieldDescriptor::CPPTYPE_INT32:
        return absl::StrCat(get(&Fields::GetInt32, &Fields::GetRepeatedInt32));
      case FieldDescriptor::CPPTYPE_UINT32:
        return absl::StrCat(get(&Fields::GetUInt32, &Fields::GetRepeatedUInt32));
      case FieldDescriptor::CPPTYPE_ENUM:
        return absl::StrCat(get(&Fields::GetEnumValue, &Fields::GetRepeatedEnumValue));
      default:
        return "null";
    }
  }

  const bool hex_ids_;
};

}  // namespace

std::string GoJson(const Message& message, bool hex_ids) { return Writer(hex_ids).Object(message); }

}  // namespace client
