// SPDX-License-Identifier: Apache-2.0

#include "server/features/policy/nacos_types.h"

#include <string>

#include "base/status.h"
#include "common/nacos/layout.h"

namespace server::policy {

NacosTypes::NacosTypes(const store::View* view, const etcdserverpb::TxnRequest& txn) : view_(view) {
  const auto note = [this](std::string_view key, std::string_view value) {
    if (key.ends_with(nacos::kMetaSuffix)) named_[key] = value;
  };
  // Nacos's first try at a write only compares the metadata, and does not put them
  // (server/features/nacos/configs.cc).
  using etcdserverpb::Compare;
  for (const Compare& compare : txn.compare()) {
    const bool is_absent = compare.target() == Compare::MOD && compare.mod_revision() == 0;
    if (compare.result() == Compare::EQUAL && (is_absent || compare.target() == Compare::VALUE)) {
      note(compare.key(), compare.value());
    }
  }
  for (const etcdserverpb::RequestOp& operation : txn.success()) {
    note(operation.request_put().key(), operation.request_put().value());
    note(operation.request_delete_range().key(), "");
  }
  if (!txn.failure().empty()) named_.clear();
}

absl::StatusOr<values::Language> NacosTypes::Of(std::string_view content_key) const {
  values::Language language = values::Language::kNone;
  if (!content_key.starts_with(nacos::kConfigPrefix)) return language;
  const auto take = [&](std::string_view meta) {
    language = values::LanguageOfName("type." + nacos::Meta::Decode(meta).Type());
  };
  const std::string key = std::string(content_key) + nacos::kMetaSuffix;
  if (const auto named = named_.find(key); named != named_.end()) {
    take(named->second);
  } else {
    const auto read = [&](const store::Datum& datum) { take(datum.value); };
    RETURN_IF_ERROR(view_->keys().Get(key, store::kNewest, read).status());
  }
  return language;
}

}  // namespace server::policy
