// SPDX-License-Identifier: Apache-2.0

#include "server/audit/request_summary.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "google/protobuf/descriptor.h"
#include "server/audit/json_text.h"

namespace server {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using google::protobuf::Reflection;

// Longer texts are cut.
constexpr size_t kTextBytesMax = 1024;
// This depth of messages allows 16 nested Txns. Programs that read JSON refuse very deep lines; jq
// does at 256 levels.
constexpr int kDepthMax = 34;

class Summarizer {
 public:
  explicit Summarizer(const std::set<std::string>& shown) : shown_(shown) {}

  RequestSummary Run(const Message& request) && {
    summary_.json.clear();
    summary_.is_complete = Add(request, 1) && !IsFull();
    return std::move(summary_);
  }

 private:
  bool IsFull() const { return summary_.json.size() > kSummaryBytesMax; }

  // These functions return false at a limit.
  bool Add(const Message& message, int depth) {
    if (depth > kDepthMax) return false;
    std::vector<const FieldDescriptor*> fields;
    message.GetReflection()->ListFields(message, &fields);
    std::erase_if(fields,
                  [this](const FieldDescriptor* field) { return !shown_.contains(field->name()); });
    // A long list must not crowd out a message, or the reason of a bypass.
    std::ranges::stable_partition(
        fields, [](const FieldDescriptor* field) { return !field->is_repeated(); });
    summary_.json += '{';
    for (const FieldDescriptor* field : fields) {
      if (field != fields.front()) summary_.json += ',';
      if (IsFull() || !AddField(message, field, depth)) return false;
    }
    summary_.json += '}';
    return true;
  }

  bool AddField(const Message& message, const FieldDescriptor* field, int depth) {
    const Reflection& read = *message.GetReflection();
    std::string* const json = &summary_.json;
    if (!field->is_repeated() && field->cpp_type() == FieldDescriptor::CPPTYPE_STRING) {
      std::string scratch;
      AppendJsonField(field->name(), read.GetStringReference(message, field, &scratch),
                      kTextBytesMax, json);
      summary_.has_key = summary_.has_key || field->name() == "key";
      return true;
    }
    absl::StrAppend(json, "\"", field->name(), "\":");
    if (!field->is_repeated()) return AddValue(message, field, -1, depth);
    *json += '[';
    for (int i = 0; i < read.FieldSize(message, field); ++i) {
      if (i > 0) *json += ',';
      if (IsFull() || !AddValue(message, field, i, depth)) return false;
    }
    *json += ']';
    return true;
  }

  // `at`: the element of a repeated field, or -1.
  bool AddValue(const Message& message, const FieldDescriptor* field, int at, int depth) {
    const Reflection& read = *message.GetReflection();
    std::string* const json = &summary_.json;
    const auto get = [&](auto one, auto element) {
      return at < 0 ? (read.*one)(message, field) : (read.*element)(message, field, at);
    };
    switch (field->cpp_type()) {
      case FieldDescriptor::CPPTYPE_INT32:
        absl::StrAppend(json, get(&Reflection::GetInt32, &Reflection::GetRepeatedInt32));
        break;
      case FieldDescriptor::CPPTYPE_INT64:
        absl::StrAppend(json, get(&Reflection::GetInt64, &Reflection::GetRepeatedInt64));
        break;
      case FieldDescriptor::CPPTYPE_UINT32:
        absl::StrAppend(json, get(&Reflection::GetUInt32, &Reflection::GetRepeatedUInt32));
        break;
      case FieldDescriptor::CPPTYPE_UINT64:
        absl::StrAppend(json, get(&Reflection::GetUInt64, &Reflection::GetRepeatedUInt64));
        break;
      case FieldDescriptor::CPPTYPE_BOOL:
        *json += get(&Reflection::GetBool, &Reflection::GetRepeatedBool) ? "true" : "false";
        break;
      case FieldDescriptor::CPPTYPE_ENUM: {
        // GetEnum would keep a descriptor of each unknown number until the process ends.
        const int number = get(&Reflection::GetEnumValue, &Reflection::GetRepeatedEnumValue);
        const auto* const known = field->enum_type()->FindValueByNumber(number);
        absl::StrAppend(json, "\"", known == nullptr ? absl::StrCat(number) : known->name(), "\"");
        break;
      }
      case FieldDescriptor::CPPTYPE_STRING:
        AppendJsonText(get(&Reflection::GetString, &Reflection::GetRepeatedString), kTextBytesMax,
                       json);
        break;
      case FieldDescriptor::CPPTYPE_MESSAGE:
        return Add(
            at < 0 ? read.GetMessage(message, field) : read.GetRepeatedMessage(message, field, at),
            depth + 1);
      case FieldDescriptor::CPPTYPE_DOUBLE:
      case FieldDescriptor::CPPTYPE_FLOAT:
        *json += "null";  // no request has one
        break;
    }
    return true;
  }

  const std::set<std::string>& shown_;
  RequestSummary summary_;
};

}  // namespace

RequestSummary SummaryOf(const Message& request, const std::set<std::string>& fields) {
  return Summarizer(fields).Run(request);
}

}  // namespace server
