// SPDX-License-Identifier: Apache-2.0

#include "server/archive/writer/source.h"

#include <algorithm>
#include <memory>
#include <set>
#include <string_view>

#include "base/status.h"
#include "store/backup/new_cluster.h"
#include "store/format/state_hash.h"

namespace server::archive {
namespace {

// Each log object repeats the ancestors, so it names only the newest.
constexpr int kNamedAncestorsMax = 4;

// Without the scheme, so that a member stays the same when it gets TLS. 0 for a default.
uint64_t AddressHash(std::string_view url) {
  const std::string_view address = url.substr(url.find(':') + 1);
  if (address == "//localhost:2379" || address == "//localhost:2380") return 0;
  store::StateHash hash(0);
  hash.Fold(address);
  return hash.value();
}

Owner OwnerOf(const Source& source, const store::Ancestry& ancestry,
              const datum::archive::Lineage& lineage) {
  Owner owner;
  owner.set_cluster_id(source.cluster_id);
  owner.set_history(ancestry.id());
  const auto& ancestors = ancestry.ancestors();
  owner.mutable_ancestors()->Add(ancestors.end() - std::min(ancestors.size(), kNamedAncestorsMax),
                                 ancestors.end());
  std::set<std::string> directories = {source.data_dir_uuid};
  for (const store::Member& member : source.machine->membership().members) {
    directories.insert(member.data_dir_uuid());
    if (member.is_learner()) continue;
    owner.set_sole_voter(owner.voters().empty() ? member.id() : 0);
    owner.add_voters(member.peer_urls().empty() ? 0 : AddressHash(member.peer_urls(0)));
    if (member.data_dir_uuid().empty() && member.id() != source.member_id)
      owner.add_awaited(member.id());
  }
  directories.erase("");
  for (const std::string& uuid : directories) owner.add_directories(uuid);
  if (!owner.awaited().empty()) *owner.mutable_lineage() = lineage;
  if (owner.sole_voter() != source.member_id) return owner;
  for (const std::string& url : source.own_urls) {
    if (const uint64_t address = AddressHash(url); address != 0) owner.add_seat(address);
  }
  return owner;
}

}  // namespace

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

Facts Source::ReadFacts() const {
  Facts facts = {.asker = cluster_id + machine->first_state(),
                 .revision = machine->revision(),
                 .was_restored = machine->first_state() != 0,
                 .is_fenced = machine->fenced()};
  // A member that has lost its state writes nothing, but must still find a fence by its directory.
  machine
      ->WithView([&](const std::shared_ptr<const store::View>& view) {
        ASSIGN_OR_RETURN(const store::Ancestry recorded, store::ReadAncestry(*view->reader));
        facts.ancestry = store::AncestryIn(cluster_id, recorded);
        ASSIGN_OR_RETURN(const std::string lineage, store::ReadLineage(*view->reader));
        if (!facts.lineage.ParseFromString(lineage)) facts.lineage.Clear();
        return absl::OkStatus();
      })
      .IgnoreError();
  facts.cluster = OwnerOf(*this, facts.ancestry, facts.lineage);
  return facts;
}

absl::StatusOr<std::vector<age::Recipient>> Source::RecipientsFor(const Link& head) const {
  ASSIGN_OR_RETURN(std::vector<age::Recipient> found, recipients());
  if (!found.empty() || !head.encrypted()) return found;
  return absl::FailedPreconditionError(
      "the archive is encrypted, but this member has no --backup-recipients-file");
}

}  // namespace server::archive
