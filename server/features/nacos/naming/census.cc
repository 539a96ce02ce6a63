// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/naming/census.h"

#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "common/nacos/layout.h"
#include "common/nacos/service.h"

namespace nacos {

absl::StatusOr<Census> Census::Of(const store::View& view) {
  Census census;
  std::string prefix;
  std::optional<ServiceBuilder> builder;
  const auto count = [&] {
    if (!builder) return;
    const Service service = builder->Finish();
    census.services += service.exists() ? 1 : 0;
    for (const Host* const host : service.Select({}))
      ++(!host->enabled ? census.offline : host->healthy ? census.healthy : census.unhealthy);
  };
  const auto add = [&](std::string_view key, const store::Datum& datum) {
    if (InstanceKey::Of(key).prefix != prefix) {
      count();
      prefix = InstanceKey::Of(key).prefix;
      builder.emplace(ServiceId(), view.numbers.revision, nullptr);
    }
    builder->Add(key, datum.value, datum.mod_revision.main, datum.lease != 0);
    return true;
  };
  RETURN_IF_ERROR(
      view.keys().Scan({kServicePrefix, store::EndOfPrefix(kServicePrefix)}, store::kNewest, add));
  count();
  return census;
}

}  // namespace nacos
