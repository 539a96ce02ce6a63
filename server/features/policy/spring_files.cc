// SPDX-License-Identifier: Apache-2.0

#include "server/features/policy/spring_files.h"

#include <utility>

#include "base/status.h"
#include "common/nacos/layout.h"
#include "store/policy/plans.h"

namespace server::policy {

SpringFiles::SpringFiles(const store::View* view, const store::Access* access,
                         const etcdserverpb::TxnRequest& txn)
    : view_(view), access_(access) {
  // Only apply knows which of two branches runs.
  if (!txn.failure().empty()) return;
  for (const etcdserverpb::RequestOp& edit : txn.success()) {
    if (!edit.request_put().ignore_value())
      written_[store::KeyOfEdit(edit)] = edit.request_put().value();
  }
}

absl::Status SpringFiles::Add(const std::string& stem, std::string_view key,
                              SpringStack* stack) const {
  for (const char* ending : {"", ".json", ".yaml", ".yml", ".properties"}) {
    const std::string name = stem + ending;
    if (name == key) break;
    // Spring Cloud Alibaba also reads a data id without an ending, in the language of the others.
    if (name == stem && !key.starts_with(nacos::kConfigPrefix)) continue;
    values::SpringFile file = {.language = values::LanguageOfName(name == stem ? key : name)};
    if (const auto written = written_.find(name); written != written_.end()) {
      file.value = written->second;
    } else if (access_->CheckRead(name, "").ok()) {
      const auto take = [&](const store::Datum& datum) { file.value = datum.value; };
      RETURN_IF_ERROR(view_->keys().Get(name, store::kNewest, take).status());
    }
    if (!file.value.empty()) stack->files.push_back(std::move(file));
  }
  return absl::OkStatus();
}

// The order is application, NAME, application-PROFILE, NAME-PROFILE.
absl::StatusOr<SpringStack> SpringFiles::Below(std::string_view key) const {
  constexpr size_t kNameBytesMax = 255;
  const size_t folder = key.rfind('/') + 1;
  SpringStack stack;
  if (values::LanguageOfName(key) == values::Language::kNone || key.size() - folder > kNameBytesMax)
    return stack;
  const std::string stem(key.substr(0, key.rfind('.')));
  const std::string common = stem.substr(0, folder) + "application";
  if (stem != common) RETURN_IF_ERROR(Add(common, key, &stack));
  if (stem.starts_with(common + "-")) stack.profile = stem.substr(common.size() + 1);
  // NAME may have dashes too, so take the longest NAME that has a file.
  for (size_t end = stem.size(); end > folder && stack.profile.empty(); --end) {
    if (stem[end] != '-') continue;
    const size_t before = stack.files.size();
    RETURN_IF_ERROR(Add(stem.substr(0, end), key, &stack));
    if (stack.files.size() == before) continue;
    stack.profile = stem.substr(end + 1);
    RETURN_IF_ERROR(Add(common + "-" + stack.profile, key, &stack));
  }
  RETURN_IF_ERROR(Add(stem, key, &stack));
  return stack;
}

}  // namespace server::policy
