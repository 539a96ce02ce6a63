// SPDX-License-Identifier: Apache-2.0

#include "server/features/policy/value_validator.h"

#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/age/sealed.h"
#include "base/status.h"
#include "base/utf8.h"
#include "base/values/check.h"
#include "common/nacos/layout.h"
#include "store/format/state_format.h"
#include "store/policy/stages.h"

namespace server::policy {
namespace {

using store::Policy;

constexpr size_t kPrefixBytesMax = 1024;
constexpr int kApprovalsMax = 10;
constexpr size_t kExplanationBytesMax = 400;
constexpr int kRolesMax = 16;
constexpr size_t kRoleBytesMax = 255;

values::Language LanguageOf(const Policy& policy, values::Language of_key) {
  switch (policy.language()) {
    case Policy::JSON:
      return values::Language::kJson;
    case Policy::YAML:
      return values::Language::kYaml;
    case Policy::PROPERTIES:
      return values::Language::kProperties;
    default:
      return of_key;
  }
}

// Nacos's clients encrypt a configuration whose data id begins with "cipher-".
bool IsEncryptedByNacos(std::string_view key) {
  return key.starts_with(nacos::kConfigPrefix) &&
         key.substr(key.rfind('/')).starts_with("/cipher-");
}

Violation ViolationOf(std::string_view key, const values::Mistake& mistake) {
  Violation violation;
  violation.set_key(std::string(key));
  violation.set_line(static_cast<int32_t>(mistake.line));
  violation.set_path(base::AsUtf8(mistake.path, kExplanationBytesMax));
  violation.set_reason(base::AsUtf8(mistake.reason, kExplanationBytesMax));
  return violation;
}

// Empty if a secret's key may have this value.
std::string WhyNoSecret(std::string_view key, std::string_view value,
                        const store::PolicySet& policies) {
  if (value.starts_with("\xef\xbb\xbf-") || value.starts_with("\xff\xfe-"))
    return "begins with a byte order mark. Save a sealed file as ASCII";
  if (!age::IsSealed(value)) return "is not sealed. Write it with `datumctl seal`";
  const absl::StatusOr<size_t> has = age::CountRecipients(value);
  if (!has.ok()) return std::string(has.status().message());
  if (const size_t needs = policies.RecipientsOf(key).size(); *has < needs) {
    return absl::StrCat("is sealed for only ", *has, " of ", needs,
                        " recipients. `datumctl reseal` adds the others");
  }
  const Policy* const other = policies.Find(key, [](auto& one) { return !one.schema().empty(); });
  if (other == nullptr) return "";
  return absl::StrCat("is sealed, and so cannot pass the schema of the policy ",
                      store::NameOfPolicy(*other), ". Replace that policy by one with --match");
}

template <typename... Parts>
absl::Status InvalidPolicy(const Parts&... parts) {
  return absl::InvalidArgumentError(absl::StrCat("datum: the policy is not valid: ", parts...));
}

absl::Status NeedsFormat(base::Format format) {
  return absl::FailedPreconditionError(
      absl::StrCat("datum: this policy needs format ", format,
                   ". Upgrade all members, then run `datumctl cluster upgrade`"));
}

absl::Status CheckRecipients(const Policy& policy, base::Format format) {
  if (!store::Seals(policy)) return absl::OkStatus();
  if (static_cast<size_t>(policy.recipients_size()) > age::kKeysMax)
    return InvalidPolicy("it can have ", age::kKeysMax, " recipients");
  if (!policy.schema().empty()) return InvalidPolicy("a sealed value cannot pass a schema");
  for (const std::string& text : policy.recipients()) {
    // The text may be a secret key, in capitals.
    const auto parsed = age::ParseRecipient(absl::AsciiStrToLower(text));
    if (!parsed.ok()) return InvalidPolicy("a recipient: ", parsed.status().message());
    if (age::TextOf(*parsed) != text) return InvalidPolicy("a recipient must be in lower case");
  }
  if (format >= store::kFormatOfSecrets) return absl::OkStatus();
  return NeedsFormat(store::kFormatOfSecrets);
}

absl::Status CheckRoles(const Policy& policy) {
  for (const auto* roles : {&policy.proposer_roles(), &policy.approver_roles()}) {
    if (!roles->empty() && policy.approvals() == 0) return InvalidPolicy("roles need approvals");
    for (const std::string& role : *roles) {
      if (roles->size() > kRolesMax || role.empty() || role.size() > kRoleBytesMax ||
          base::Printable(role) != role)
        return InvalidPolicy("it can name ", kRolesMax, " roles of 1 to ", kRoleBytesMax,
                             " printable bytes");
    }
  }
  return absl::OkStatus();
}

}  // namespace

ValueValidator::Compiled ValueValidator::SchemaOf(const Policy& policy) const {
  if (policy.schema().empty()) return nullptr;
  std::unique_lock lock(mutex_);
  if (const auto known = schemas_.find(&policy); known != schemas_.end()) return known->second;
  // A large schema must not hold up the checks with others.
  lock.unlock();
  const auto room = memory_->RoomFor(TreeBytesOf(policy.schema()));
  ASSIGN_OR_RETURN(std::shared_ptr<const values::Schema> schema,
                   values::Schema::Compile(policy.schema()));
  lock.lock();
  schema_bytes_ += schema->memory_bytes();
  // Drop the whole cache. Schemas that are still in use are compiled again.
  if (schema_bytes_ > memory_->schema_bytes_max()) {
    schemas_.clear();
    schema_bytes_ = schema->memory_bytes();
  }
  return schemas_[&policy] = std::move(schema);
}

absl::StatusOr<ValidationResult> ValueValidator::Check(std::string_view key, std::string_view value,
                                                       const NacosTypes& types,
                                                       const SpringFiles& spring) const {
  ValidationResult result;
  std::string_view name = store::GoverningKey(key);
  const std::string_view suffix = key.substr(name.size());
  if (suffix == nacos::kMetaSuffix || policies_->Find(key, store::ChecksValues) == nullptr) {
    return result;
  }
  std::optional<nacos::Gray> gray;
  if (suffix == nacos::kBetaSuffix || suffix.starts_with(nacos::kTagSuffix)) {
    gray = nacos::Gray::Decode(value);
    if (!gray.has_value())
      return ValidationResult{ViolationOf(key, {.reason = "it is no beta or tag release"})};
    value = gray->content;
  } else {
    name = key;
  }
  if (policies_->Find(key, store::Seals) != nullptr) {
    const std::string why = WhyNoSecret(key, value, *policies_);
    if (!why.empty()) result.violation = ViolationOf(key, {.reason = why});
    return result;
  }
  values::Language of_key = values::LanguageOfName(name);
  if (IsEncryptedByNacos(name)) {
    of_key = values::Language::kNone;
  } else if (of_key == values::Language::kNone) {
    ASSIGN_OR_RETURN(of_key, types.Of(name));
  }
  SpringStack stack;
  if (policies_->Find(key, [](const Policy& policy) { return policy.spring(); }) != nullptr) {
    ASSIGN_OR_RETURN(stack, spring.Below(name));
  }
  values::SpringFile& own = stack.files.emplace_back(values::SpringFile{std::string(value)});
  policies_->Find(key, [&](const Policy& policy) {
    if (!store::ChecksValues(policy)) return false;
    own.language = LanguageOf(policy, of_key);
    result.is_unchecked |= own.language == values::Language::kNone && policy.schema().empty();
    const std::optional<values::Mistake> mistake = CheckBy(policy, stack);
    if (mistake.has_value()) result.violation = ViolationOf(key, *mistake);
    return mistake.has_value();
  });
  return result;
}

std::optional<values::Mistake> ValueValidator::CheckBy(const Policy& policy,
                                                       const SpringStack& stack) const {
  const Compiled schema = SchemaOf(policy);
  // A member of another version may have accepted a schema that this one cannot compile.
  if (!schema.ok())
    return values::Mistake{
        .reason = absl::StrCat("this member cannot use the schema: ", schema.status().message())};
  if (!policy.spring() || *schema == nullptr) {
    const values::SpringFile& own = stack.files.back();
    const auto room = memory_->RoomFor(TreeBytesOf(own.value));
    return values::CheckValue(own.value, own.language, schema->get());
  }
  size_t bytes = 0;
  for (const values::SpringFile& file : stack.files) bytes += 2 * TreeBytesOf(file.value);
  const auto room = memory_->RoomFor(bytes);
  return values::CheckAsSpring(stack.files, stack.profile, **schema);
}

std::optional<Violation> CheckSyntax(std::string_view name, std::string_view value,
                                     CheckMemory* memory) {
  const auto room = memory->RoomFor(TreeBytesOf(value));
  const auto mistake = values::CheckValue(value, values::LanguageOfName(name), nullptr);
  if (!mistake.has_value()) return std::nullopt;
  return ViolationOf(name, *mistake);
}

absl::StatusOr<std::unique_ptr<const ValueValidator>> ValueValidator::ForNew(const Policy& policy,
                                                                             base::Format format,
                                                                             CheckMemory* memory) {
  if (policy.prefix().size() > kPrefixBytesMax) {
    return InvalidPolicy("its prefix has more than ", kPrefixBytesMax, " bytes");
  }
  if (policy.prefix().contains('*')) {
    return InvalidPolicy(
        "a prefix is no pattern. End it before the *, and give the rest as the match");
  }
  if (policy.approvals() < 0 || policy.approvals() > kApprovalsMax) {
    return InvalidPolicy("it can ask for 0 to ", kApprovalsMax, " approvals");
  }
  if (!store::ChecksValues(policy) && !store::Guards(policy)) {
    return InvalidPolicy("it needs a check of the syntax, a schema or approvals, or else stages");
  }
  if (policy.has_rollout() && policy.rollout().stages().empty())
    return InvalidPolicy("its rollout has no stages");
  RETURN_IF_ERROR(store::CheckStrategy(policy.rollout()));
  if (!Policy::Language_IsValid(policy.language()))
    return InvalidPolicy("its language is not known");
  if (!store::ChecksValues(policy) && policy.language() != Policy::BY_NAME) {
    return InvalidPolicy("a language needs a check of the syntax or a schema");
  }
  if (policy.prefix().size() > 1 && policy.prefix().starts_with('/') &&
      policy.match().starts_with(policy.prefix())) {
    return InvalidPolicy("the pattern is for the rest of a key, so it must not repeat the prefix");
  }
  if (policy.spring() && policy.schema().empty())
    return InvalidPolicy("Spring's rules need a schema");
  RETURN_IF_ERROR(CheckRoles(policy));
  RETURN_IF_ERROR(CheckRecipients(policy, format));
  const absl::Status checked = store::KeyPattern::Check(policy.match());
  if (!checked.ok()) return InvalidPolicy(checked.message());
  auto validator = std::make_unique<const ValueValidator>(
      std::make_shared<store::PolicySet>(std::vector{policy}), memory);
  const Compiled schema = validator->SchemaOf(validator->policies().all()[0]);
  if (!schema.ok()) return InvalidPolicy(schema.status().message());
  if (format >= store::kFormatOfWiderPolicies || !store::IsWider(policy)) return validator;
  return NeedsFormat(store::kFormatOfWiderPolicies);
}

}  // namespace server::policy
