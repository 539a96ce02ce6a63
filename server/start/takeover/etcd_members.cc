// SPDX-License-Identifier: Apache-2.0

#include "server/start/takeover/etcd_members.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/strip.h"
#include "base/crc32c.h"
#include "base/log_values.h"
#include "base/status.h"
#include "glog/logging.h"
#include "nlohmann/json.hpp"
#include "proto/etcd/raft_internal.pb.h"

namespace server {
namespace {

using datum::etcd_log::Entry;
using datum::etcd_log::MemberChange;
using datum::membership::Member;
using Json = nlohmann::json;

Json Parse(std::string_view text) { return Json::parse(text, nullptr, /*allow_exceptions=*/false); }

// Null if `object` has no such field.
const Json& Field(const Json& object, const char* name) {
  static const Json kNull;
  const auto found = object.find(name);
  return found == object.end() ? kNull : *found;
}

std::string TextOf(const Json& value) { return value.is_string() ? value.get<std::string>() : ""; }

void SetTexts(const Json& list, google::protobuf::RepeatedPtrField<std::string>* texts) {
  texts->Clear();
  for (const Json& item : list) texts->Add(TextOf(item));
}

void SetPeerAttributes(const Json& json, Member* member) {
  SetTexts(Field(json, "peerURLs"), member->mutable_peer_urls());
  member->set_is_learner(Field(json, "isLearner") == true);
}

void SetClientAttributes(const Json& json, Member* member) {
  member->set_name(TextOf(Field(json, "name")));
  SetTexts(Field(json, "clientURLs"), member->mutable_client_urls());
}

// 0 if the text is no id.
uint64_t IdOf(std::string_view hex) {
  uint64_t id = 0;
  return absl::SimpleHexAtoi(std::string(hex), &id) ? id : 0;
}

void AddMember(uint64_t id, const Json& peer, const Json& client, EtcdMembers* to) {
  Member& member = to->members[id];
  member.set_id(id);
  SetPeerAttributes(peer, &member);
  SetClientAttributes(client, &member);
}

absl::StatusOr<EtcdMembers> MembersOfDatabase(const store::bolt::FileReader& database) {
  EtcdMembers found;
  RETURN_IF_ERROR(database.ForEach("members", [&](std::string_view id, std::string_view value) {
    const Json json = Parse(value);
    AddMember(IdOf(id), json, json, &found);
    return absl::OkStatus();
  }));
  RETURN_IF_ERROR(database.ForEach("members_removed", [&](std::string_view id, std::string_view) {
    found.removed.insert(IdOf(id));
    return absl::OkStatus();
  }));
  return found;
}

// Nothing if the file is missing or damaged. etcd then takes an older one too.
std::optional<EtcdMembers> MembersOfSnapshot(const std::string& directory, EtcdPosition at) {
  if (at.index == 0) return EtcdMembers();
  const absl::StatusOr<std::string> bytes =
      ReadEtcdFile(absl::StrFormat("%s/%016x-%016x.snap", directory, at.term, at.index));
  datum::etcd_log::SnapshotFile file;
  datum::etcd_log::Snapshot snapshot;
  if (!bytes.ok() || !file.ParseFromString(*bytes) || file.data().empty() ||
      base::Crc32c(file.data()) != file.crc() || !snapshot.ParseFromString(file.data())) {
    return std::nullopt;
  }
  const Json tree = Parse(snapshot.tree());
  const auto child = [](const Json& node, const char* name) -> const Json& {
    return Field(Field(node, "Children"), name);
  };
  const Json& root = Field(tree, "Root");
  LOG_IF(WARNING, !Field(child(root, "1"), "Children").empty())
      << "keys of etcd's API v2 are not taken over";
  EtcdMembers found;
  for (const auto& item : Field(child(child(root, "0"), "members"), "Children").items()) {
    const auto value = [&](const char* name) {
      return Parse(TextOf(Field(child(item.value(), name), "Value")));
    };
    AddMember(IdOf(item.key()), value("raftAttributes"), value("attributes"), &found);
  }
  for (const auto& item : Field(child(child(root, "0"), "removed_members"), "Children").items()) {
    found.removed.insert(IdOf(item.key()));
  }
  return found;
}

std::set<uint64_t> VotersOf(const EtcdMembers& of) {
  std::set<uint64_t> voters;
  for (const auto& [id, member] : of.members) {
    if (!member.is_learner()) voters.insert(id);
  }
  return voters;
}

// Applies entries to the members as etcd does. The log also has the changes that etcd refused.
class MemberApplier {
 public:
  MemberApplier(const EtcdMemberSources& sources, const EtcdMembers& of_database, EtcdMembers first)
      : sources_(sources),
        of_database_(of_database),
        commit_(std::max(sources.log.hard_state().commit(), sources.applied)),
        now_(std::move(first)) {
    // etcd has had bugs that left removed members in its database.
    for (const uint64_t id : now_.removed) now_.members.erase(id);
    NoteVoters(0);
  }

  absl::Status Apply(const Entry& entry) {
    if (entry.type() == Entry::COMMAND) {
      ApplyCommand(entry.data());
      return absl::OkStatus();
    }
    MemberChange change;
    if (entry.type() != Entry::MEMBER_CHANGE || !change.ParseFromString(entry.data())) {
      return absl::DataLossError(
          absl::StrCat("entry ", entry.index(), " of etcd's log is of an unknown kind"));
    }
    if (!now_.removed.contains(change.member_id())) ApplyChange(change, entry.index());
    NoteVoters(entry.index());
    return absl::OkStatus();
  }

  EtcdMembers Finish() && { return std::move(now_); }

 private:
  void NoteVoters(uint64_t index) {
    if (index <= commit_) {
      now_.voter_sets.clear();
      now_.surely_removed = now_.removed;
    }
    if (auto voters = VotersOf(now_); !voters.empty()) now_.voter_sets.push_back(std::move(voters));
  }

  Member* Find(uint64_t id) {
    const auto found = now_.members.find(id);
    return found == now_.members.end() ? nullptr : &found->second;
  }

  void ApplyCommand(const std::string& command) {
    datum::etcd_log::V2Command old;
    etcdserverpb::InternalRaftRequest request;
    if (old.ParseFromString(command) && !old.method().empty()) {
      absl::string_view id = old.path();
      if (!absl::ConsumePrefix(&id, "/0/members/") || !absl::ConsumeSuffix(&id, "/attributes"))
        return;
      Member* const member = Find(IdOf({id.data(), id.size()}));
      if (member != nullptr) SetClientAttributes(Parse(old.value()), member);
    } else if (request.ParseFromString(command) && request.has_cluster_member_attr_set()) {
      const auto& set = request.cluster_member_attr_set();
      Member* const member = Find(set.member_id());
      if (member == nullptr) return;
      member->set_name(set.member_attributes().name());
      *member->mutable_client_urls() = set.member_attributes().client_urls();
    }
  }

  void ApplyChange(const MemberChange& change, uint64_t index) {
    const uint64_t id = change.member_id();
    const Json json = Parse(change.member());
    Member* const member = Find(id);
    Member wanted;
    SetPeerAttributes(json, &wanted);
    if (member == nullptr) {
      const bool adds =
          change.type() == MemberChange::ADD || change.type() == MemberChange::ADD_LEARNER;
      if (!adds || Field(json, "isPromote") == true || UsesTakenUrl(id, wanted)) return;
      if (!wanted.is_learner() || HadRoomForLearner(id, index)) AddMember(id, json, json, &now_);
    } else if (change.type() == MemberChange::REMOVE) {
      // An uncommitted removal of this member is ignored. If its log wins, it must stay to send the
      // state to the others.
      if (id == sources_.log.member_id() && index > commit_) return;
      now_.members.erase(id);
      now_.removed.insert(id);
    } else if (change.type() == MemberChange::UPDATE) {
      if (!UsesTakenUrl(id, wanted)) *member->mutable_peer_urls() = wanted.peer_urls();
    } else if (Field(json, "isPromote") == true) {
      member->set_is_learner(false);
    }
  }

  bool UsesTakenUrl(uint64_t id, const Member& wanted) const {
    return std::ranges::any_of(now_.members, [&](const auto& other) {
      return other.first != id &&
             std::ranges::find_first_of(other.second.peer_urls(), wanted.peer_urls()) !=
                 other.second.peer_urls().end();
    });
  }

  // Guesses whether etcd accepted a new learner, because its limit was a flag. The database shows
  // that for applied entries. For later ones, a learner too many does less harm than a missing one.
  bool HadRoomForLearner(uint64_t id, uint64_t index) const {
    return VotersOf(now_).size() == now_.members.size() || index > sources_.applied ||
           of_database_.members.contains(id) || of_database_.removed.contains(id);
  }

  const EtcdMemberSources& sources_;
  const EtcdMembers& of_database_;
  const uint64_t commit_;
  EtcdMembers now_;
};

// The members at some index, from which on the log has all entries.
std::pair<uint64_t, EtcdMembers> FirstMembers(const EtcdMemberSources& sources,
                                              const EtcdMembers& of_database) {
  if (!sources.database_decides) {
    for (const EtcdPosition at : sources.log.snapshots()) {
      std::optional<EtcdMembers> found = MembersOfSnapshot(sources.snapshots, at);
      if (found.has_value()) return {at.index, *std::move(found)};
    }
  }
  return {sources.applied, of_database};
}

}  // namespace

absl::StatusOr<EtcdMembers> ReadEtcdMembers(const EtcdMemberSources& sources) {
  ASSIGN_OR_RETURN(const EtcdMembers of_database, MembersOfDatabase(sources.database));
  auto [index, first] = FirstMembers(sources, of_database);
  MemberApplier applier(sources, of_database, std::move(first));
  RETURN_IF_ERROR(
      sources.log.ForEachAfter(index, [&](const Entry& entry) { return applier.Apply(entry); }));
  EtcdMembers found = std::move(applier).Finish();
  for (const auto& [id, member] : found.members) {
    if (id != 0 && !member.peer_urls().empty()) continue;
    return absl::DataLossError("etcd's record of member " + base::Hex(id) + " cannot be read");
  }
  LOG_IF(INFO, VotersOf(found) != VotersOf(of_database))
      << "voters in the database outdated action=\"takes those of the log\"";
  return found;
}

}  // namespace server
