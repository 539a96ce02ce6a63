// SPDX-License-Identifier: Apache-2.0

#include "server/replica/command_fields.h"

#include <algorithm>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "store/format/state_format.h"

namespace server {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;

// True if `test` holds for `message` or for a message inside it.
bool AnyMessage(const Message& message, absl::FunctionRef<bool(const Message&)> test) {
  if (test(message)) return true;
  const auto [descriptor, reflection] = std::pair(message.GetDescriptor(), message.GetReflection());
  for (int i = 0; i < descriptor->field_count(); ++i) {
    const FieldDescriptor* const field = descriptor->field(i);
    if (field->cpp_type() != FieldDescriptor::CPPTYPE_MESSAGE) continue;
    if (field->is_repeated()) {
      for (int at = 0; at < reflection->FieldSize(message, field); ++at) {
        if (AnyMessage(reflection->GetRepeatedMessage(message, field, at), test)) return true;
      }
    } else if (reflection->HasField(message, field) &&
               AnyMessage(reflection->GetMessage(message, field), test)) {
      return true;
    }
  }
  return false;
}

bool HasOwnUnknownFields(const Message& message) {
  return !message.GetReflection()->GetUnknownFields(message).empty();
}

bool HasOwnField(const Message& message, std::string_view full_name) {
  std::vector<const FieldDescriptor*> fields;
  message.GetReflection()->ListFields(message, &fields);
  return std::ranges::any_of(
      fields, [&](const FieldDescriptor* field) { return field->full_name() == full_name; });
}

bool HasField(const etcdserverpb::InternalRaftRequest& command, std::string_view full_name) {
  // Each write calls this until the format is raised. So a top-level field is found without a walk.
  const google::protobuf::Descriptor& type = *etcdserverpb::InternalRaftRequest::descriptor();
  for (int i = type.field_count() - 1; i >= 0; --i) {
    if (type.field(i)->full_name() != full_name) continue;
    return etcdserverpb::InternalRaftRequest::GetReflection()->HasField(command, type.field(i));
  }
  return AnyMessage(command, [&](const Message& part) { return HasOwnField(part, full_name); });
}

}  // namespace

bool HasUnknownFields(const etcdserverpb::InternalRaftRequest& command) {
  // A command has one request. The frequent ones need no walk over the forty others.
  if (command.has_put()) return AnyMessage(command.put(), HasOwnUnknownFields);
  if (command.has_txn()) return AnyMessage(command.txn(), HasOwnUnknownFields);
  return AnyMessage(command, HasOwnUnknownFields);
}

std::span<const NewField> NewFields() {
  static constexpr NewField kFields[] = {
      {"etcdserverpb.InternalRaftRequest.apply_message", store::kFormatOfHistory},
      {"etcdserverpb.InternalRaftRequest.retention", store::kFormatOfHistory},
      {"etcdserverpb.InternalRaftRequest.fence", store::kFormatOfFence},
      {"etcdserverpb.InternalRaftRequest.policy", store::kFormatOfPolicies},
      {"etcdserverpb.InternalRaftRequest.checked_edition", store::kFormatOfPolicies},
      {"etcdserverpb.InternalRaftRequest.bypass_reason", store::kFormatOfPolicies},
      {"etcdserverpb.InternalRaftRequest.ancestry", store::kFormatOfAncestry},
      {"etcdserverpb.InternalRaftRequest.wait", store::kFormatOfRollouts},
      {"etcdserverpb.InternalRaftRequest.uses_margin", store::kFormatOfWiderRegistry},
  };
  return kFields;
}

absl::Status CheckFormatOfFields(const etcdserverpb::InternalRaftRequest& command,
                                 std::span<const NewField> fields, base::Format format) {
  for (const NewField& field : fields) {
    if (field.format <= format || !HasField(command, field.full_name)) continue;
    return NeedsFormat(field.format, format);
  }
  return absl::OkStatus();
}

absl::Status NeedsFormat(base::Format needed, base::Format format) {
  if (needed <= format) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("datum: this request needs format ", needed, ", but the cluster has format ",
                   format, ". Upgrade all members, then run `datumctl cluster upgrade`"));
}

}  // namespace server
