// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/naming/service_list.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "common/nacos/instance.h"
#include "common/nacos/layout.h"
#include "proto/console.pb.h"
#include "proto/etcd/rpc.pb.h"
#include "server/features/nacos/listener_index.h"

namespace nacos {

absl::StatusOr<std::vector<std::string>> FoldersBelow(const Client& client,
                                                      const std::string& prefix) {
  datum::console::FolderRequest folder;
  folder.set_prefix(prefix);
  folder.set_separator("/");
  folder.set_limit(1000);
  std::vector<std::string> found;
  // A limit of requests counts a list once.
  Room room = Room::kQuota;
  do {
    ASSIGN_OR_RETURN(const auto page,
                     client.Ask<datum::console::FolderResponse>(
                         kFolderMethod, folder, std::exchange(room, Room::kUncounted)));
    for (const auto& entry : page.entries()) {
      if (entry.is_folder()) found.push_back(entry.key());
    }
    folder.set_page(page.next());
  } while (!folder.page().empty() && found.size() < kServicesMax);
  // Folder hides unreadable keys. A Range is refused instead, and so tells "no right" from "empty".
  if (found.empty()) {
    etcdserverpb::RangeRequest probe;
    probe.set_key(folder.prefix());
    probe.set_range_end(EndOfTopic(probe.key()));
    probe.set_count_only(true);
    RETURN_IF_ERROR(client.Ask<etcdserverpb::RangeResponse>(kRangeMethod, probe, room).status());
  }
  return found;
}

absl::Status Descend(const Client& client, const std::string& prefix, int depth,
                     absl::FunctionRef<absl::Status(const std::string&)> visit) {
  if (depth == 0) return visit(prefix);
  ASSIGN_OR_RETURN(const auto folders, FoldersBelow(client, prefix));
  for (const std::string& folder : folders) {
    const absl::Status visited = Descend(client, folder, depth - 1, visit);
    if (!absl::IsPermissionDenied(visited)) RETURN_IF_ERROR(visited);
  }
  return absl::OkStatus();
}

absl::StatusOr<JsonObject> ListServices(const Client& client, const std::string& tenant,
                                        const std::string& group, const std::string& page_number,
                                        const std::string& page_size, const char* field) {
  ASSIGN_OR_RETURN(const ServiceId any, ServiceId::Of(tenant, group, "any"));
  uint32_t number = 0;
  uint32_t size = 0;
  if (!absl::SimpleAtoi(page_number, &number) || !absl::SimpleAtoi(page_size, &size)) {
    return absl::InvalidArgumentError("Param 'pageNo' or 'pageSize' is illegal");
  }
  const uint64_t first = uint64_t{size} * (std::max(number, 1U) - 1);
  ASSIGN_OR_RETURN(
      const auto prefixes,
      FoldersBelow(client, absl::StrCat(kServicePrefix, any.tenant, "/", any.group, "/")));
  std::vector<std::string> names;
  for (uint64_t i = first; i < prefixes.size() && names.size() < size; ++i)
    names.push_back(JsonText(ServiceId::OfPrefix(prefixes[i]).name));
  return JsonObject()
      .Number("count", static_cast<int64_t>(prefixes.size()))
      .Raw(field, JsonList(names));
}

}  // namespace nacos
