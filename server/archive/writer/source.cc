// SPDX-License-Identifier: Apache-2.0

#include "server/archive/writer/source.h"

#include <memory>
#include <set>

#include "base/status.h"

namespace server::archive {

Point PointOf(const store::AppliedRecord& numbers, int64_t time_ms) {
  Point point;
  point.set_index(numbers.applied.index.value());
  point.set_term(numbers.applied.term.value());
  point.set_revision(numbers.revision);
  point.set_live_bytes(numbers.live_bytes);
  point.set_time_ms(time_ms);
  return point;
}

absl::StatusOr<Point> Source::Applied() const {
  Point point;
  RETURN_IF_ERROR(machine->WithView([&](const std::shared_ptr<const store::View>& view) {
    point = PointOf(view->numbers, calendar_ms());
    return absl::OkStatus();
  }));
  return point;
}

Owner Source::Cluster() const {
  std::set<std::string> directories = {data_dir_uuid};
  for (const store::Member& member : machine->membership().members)
    directories.insert(member.data_dir_uuid());
  directories.erase("");
  Owner owner;
  owner.set_cluster_id(cluster_id);
  for (const std::string& uuid : directories) owner.add_directories(uuid);
  return owner;
}

absl::StatusOr<std::vector<age::Recipient>> Source::RecipientsFor(const Link& head) const {
  ASSIGN_OR_RETURN(std::vector<age::Recipient> found, recipients());
  if (!found.empty() || !head.encrypted()) return found;
  return absl::FailedPreconditionError(
      "the archive is encrypted, but this member has no --backup-recipients-file");
}

}  // namespace server::archive
