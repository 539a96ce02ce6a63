// SPDX-License-Identifier: Apache-2.0

#include "server/disk/one_owner.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/crc32c.h"
#include "base/file.h"
#include "base/log_values.h"
#include "glog/logging.h"
#include "server/disk/lost_promises.h"
#include "store/log/raft_log_format.h"

namespace server {
namespace {

// The generation number of each segment, by its path. That number shows which directory has written
// the segment. Damaged segments are left to the log's own checks.
std::map<std::string, uint64_t> GenerationsIn(const std::string& data_dir) {
  base::PosixFileSystem files;
  std::map<std::string, uint64_t> generations;
  for (const std::string& name :
       files.List(data_dir + "/log").value_or(std::vector<std::string>())) {
    if (!name.ends_with(".log")) continue;
    const auto file = files.Open(absl::StrCat(data_dir, "/log/", name), /*create=*/false);
    if (!file.ok()) continue;
    const std::string sector =
        (*file)->ReadAt(0, store::raft_log_format::kSectorBytes).value_or("");
    if (const auto header = store::raft_log_format::DecodeHeader(sector))
      generations["log/" + name] = header->generation;
  }
  return generations;
}

bool HasWritten(uint64_t generation, const std::string& owner) {
  return store::raft_log_format::GenerationOf(owner, generation) == generation;
}

bool IsLogOrState(std::string_view name) {
  constexpr std::string_view kState = "state-";
  return name == "log" || (name.starts_with(kState) &&
                           name.find_first_not_of("0123456789", kState.size()) == name.npos);
}

absl::Status RefuseUnlessTrusted(const std::string& data_dir, const std::string& part,
                                 const std::string& other) {
  const std::string trust = TrustFileOf(data_dir);
  if (Exists(trust)) {
    LOG(WARNING) << "foreign files accepted cause=" << base::Quoted(trust);
    return absl::OkStatus();
  }
  return absl::DataLossError(
      absl::StrCat("data directory ", data_dir, ": ", part, " and ", other,
                   " come from different data directories, and would give wrong data together"));
}

}  // namespace

std::string TrustFileOf(const std::string& data_dir) {
  base::PosixFileSystem files;
  std::set<std::string> parts;
  for (const std::string& name : files.List(data_dir).value_or(std::vector<std::string>())) {
    if (IsLogOrState(name))
      parts.insert(name + OwnerOf(&files, absl::StrCat(data_dir, "/", name)).uuid);
  }
  for (const auto& [name, generation] : GenerationsIn(data_dir))
    parts.insert(absl::StrCat(generation));
  return absl::StrCat(data_dir, "/trust-", absl::Hex(base::Crc32c(absl::StrJoin(parts, ","))));
}

absl::Status CheckOneOwner(const std::string& data_dir) {
  base::PosixFileSystem files;
  const auto promises = PeekPromises(&files, data_dir);
  datum::disk::Identity self;
  datum::start::Notes notes;
  if (promises.ok()) {
    self = (*promises)->identity().value_or(self);
    if (!notes.ParseFromString((*promises)->notes())) notes.Clear();
    // An older release may have written segments since.
    if (notes.boots() != (*promises)->boots()) notes.clear_segments();
  }
  // Files of other members of this cluster are accepted, because they follow from the same entries.
  std::set<std::string> owners;
  if (self.member_id() != 0) owners.insert(self.data_dir_uuid());
  if (self.member_id() != 0 && !notes.has_roster()) {
    for (const auto& member : self.initial_members()) owners.insert(member.data_dir_uuid());
  }
  for (const auto& member : notes.roster().members()) owners.insert(member.data_dir_uuid());
  std::string known_in = "meta/";
  for (const std::string& name : files.List(data_dir).value_or(std::vector<std::string>())) {
    if (!IsLogOrState(name)) continue;
    const FolderOwner folder = OwnerOf(&files, absl::StrCat(data_dir, "/", name));
    const std::string& owner = folder.uuid;
    if (owner.empty() || owners.contains(owner)) continue;
    if (!owners.empty()) return RefuseUnlessTrusted(data_dir, name + "/", known_in);
    owners.insert(owner);
    known_in = name + "/";
    if (!notes.ParseFromString(folder.notes)) notes.Clear();
  }
  if (!notes.has_segments()) return absl::OkStatus();
  for (const auto& [name, generation] : GenerationsIn(data_dir)) {
    if (!std::ranges::contains(notes.segments().generations(), generation) &&
        std::ranges::none_of(owners, std::bind_front(HasWritten, generation)))
      return RefuseUnlessTrusted(data_dir, name, known_in);
  }
  return absl::OkStatus();
}

void NoteSegments(const std::string& data_dir, const std::string& uuid,
                  datum::start::Notes* notes) {
  // Earlier numbers stay noted, because a segment that is missing now may be put back.
  auto* const noted = notes->mutable_segments()->mutable_generations();
  for (const auto& [name, generation] : GenerationsIn(data_dir)) {
    if (!HasWritten(generation, uuid) && !std::ranges::contains(*noted, generation))
      noted->Add(generation);
  }
}

}  // namespace server
