// SPDX-License-Identifier: Apache-2.0

#include "server/features/policy/scan.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "base/status.h"

namespace server::policy {

absl::Status ScanKeys(const store::View& view, const ValueValidator& validator,
                      const datum::policy::ScanRequest& request, absl::FunctionRef<bool()> is_late,
                      datum::policy::ScanResponse* response) {
  constexpr size_t kPageBytesMax = 256 << 10;
  const store::Policy& policy = request.policy();
  ASSIGN_OR_RETURN(const auto schema, validator.SchemaOf(validator.policies().all()[0]));
  if (schema != nullptr && request.page().empty())
    response->mutable_schema_notes()->Assign(schema->unchecked().begin(),
                                             schema->unchecked().end());
  const store::Access all(*view.auth, store::Caller::Server());
  const SpringFiles spring(&view, &all, etcdserverpb::TxnRequest::default_instance());
  const NacosTypes types(&view, etcdserverpb::TxnRequest::default_instance());
  size_t page_bytes = 0;
  const auto check = [&](std::string_view key, const store::Datum& datum) -> absl::Status {
    if (validator.policies().Find(key, [](const auto&) { return true; }) == nullptr)
      return absl::OkStatus();
    ASSIGN_OR_RETURN(ValidationResult result, validator.Check(key, datum.value, types, spring));
    if (datum.lease != 0 && store::Guards(policy)) {
      result.violation.emplace().set_key(std::string(key));
      result.violation->set_reason("it has a lease, so it cannot be under review");
    }
    response->set_covered(response->covered() + 1);
    response->set_unchecked(response->unchecked() + (result.is_unchecked ? 1 : 0));
    if (!result.violation.has_value()) return absl::OkStatus();
    page_bytes += result.violation->ByteSizeLong();
    *response->add_violations() = *std::move(result.violation);
    return absl::OkStatus();
  };
  absl::Status checked;
  const auto visit = [&](std::string_view key, const store::Datum& datum) {
    checked = check(key, datum);
    if (page_bytes >= kPageBytesMax || is_late()) response->set_next(std::string(key) + '\0');
    return checked.ok() && response->next().empty();
  };
  const std::string end = store::EndOfPrefix(policy.prefix());
  RETURN_IF_ERROR(
      view.keys()
          .WithoutValues(!store::ChecksValues(policy))
          .Scan({std::max(policy.prefix(), request.page()), end}, store::kNewest, visit));
  return checked;
}

}  // namespace server::policy
