// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/page.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "common/nacos/json.h"

namespace nacos {

absl::StatusOr<int64_t> PositiveNumber(std::string_view parameter, const std::string& text) {
  if (text.empty()) return MissingParameter(parameter);
  int64_t number = 0;
  if (absl::SimpleAtoi(text, &number) && number > 0) return number;
  return absl::InvalidArgumentError(
      absl::StrCat("Param '", std::string(parameter), "' is illegal, it needs a number above 0"));
}

absl::StatusOr<Page> Page::Of(const HttpRequest& request) {
  Page page;
  for (const auto& [name, field] : {std::pair("pageNo", &page.number), {"pageSize", &page.size}}) {
    if (request[name].empty()) continue;
    ASSIGN_OR_RETURN(const int64_t number, PositiveNumber(name, request[name]));
    // So that their product does not overflow.
    *field = static_cast<size_t>(std::min<int64_t>(number, INT32_MAX));
  }
  return page;
}

std::string Page::ToJson(size_t total, const std::vector<std::string>& items) const {
  return JsonObject()
      .Number("totalCount", static_cast<int64_t>(total))
      .Number("pageNumber", static_cast<int64_t>(number))
      .Number("pagesAvailable", static_cast<int64_t>((total + size - 1) / size))
      .Raw("pageItems", JsonList(items))
      .Finish();
}

}  // namespace nacos
