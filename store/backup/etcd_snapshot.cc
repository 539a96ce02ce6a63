// SPDX-License-Identifier: Apache-2.0

#include "store/backup/etcd_snapshot.h"

#include <algorithm>
#include <span>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status.h"
#include "glog/logging.h"
#include "proto/etcd/rpc.pb.h"
#include "proto/etcd_snapshot.pb.h"
#include "store/auth/auth_record.h"
#include "store/auth/former_passwords.h"
#include "store/backup/key_bucket.h"
#include "store/backup/origin_bucket.h"
#include "store/backup/policy_bucket.h"
#include "store/backup/retained_buckets.h"
#include "store/backup/state_bucket.h"
#include "store/format/state_format.h"
#include "store/kv/range.h"
#include "store/policy/policy_state.h"

namespace store {
namespace {

using bolt::TreeWriter;

// The format of a backup. etcd's tools ignore this record of the bucket `meta`.
constexpr char kBackupFormatName[] = "datumFormat";

// The contents of a small bucket, by key.
using SmallBucket = std::map<std::string, std::string>;

bolt::FileWriter::Fill FillWith(SmallBucket bucket) {
  return [bucket = std::move(bucket)](TreeWriter* tree, bool) {
    return std::all_of(bucket.begin(), bucket.end(), [&](const auto& record) {
      return tree->Add(record.first, record.second.size(), record.second);
    });
  };
}

std::string Quoted(const std::string& text) {
  std::string quoted = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') quoted.push_back('\\');
    if (static_cast<uint8_t>(c) < 0x20) {
      absl::StrAppend(&quoted, "\\u00", absl::Hex(static_cast<int>(c), absl::kZeroPad2));
    } else {
      quoted.push_back(c);
    }
  }
  return quoted + "\"";
}

template <typename Texts>
std::string QuotedList(const Texts& texts) {
  std::vector<std::string> quoted;
  for (const std::string& text : texts) quoted.push_back(Quoted(text));
  return absl::StrCat("[", absl::StrJoin(quoted, ","), "]");
}

std::string MemberAsJson(const Member& member) {
  std::string json =
      absl::StrCat("{\"id\":", member.id(), ",\"peerURLs\":", QuotedList(member.peer_urls()));
  if (member.is_learner()) json += ",\"isLearner\":true";
  absl::StrAppend(&json, ",\"name\":", Quoted(member.name()),
                  ",\"clientURLs\":", QuotedList(member.client_urls()), "}");
  return json;
}

std::string HexOf(uint64_t id) { return absl::StrCat(absl::Hex(id)); }

std::string Fixed64(uint64_t number) {
  std::string bytes;
  AppendFixed64(&bytes, number);
  return bytes;
}

// An older release would restore the keys without the rules and policies that protect them.
base::Format FormatForReaders(const View& view) {
  const auto is_open_undo = [](const auto& each) {
    const Proposal& proposal = each.second->proposal();
    return proposal.undoes() != 0 && proposal.state() == Proposal::OPEN;
  };
  if (std::ranges::any_of(view.policy->proposals, is_open_undo)) return kFormatOfSeats;
  if (std::ranges::any_of(view.policy->policies->all(), Seals)) return kFormatOfSecrets;
  // It would also take the gaps of a trim for damage.
  if (TrimmedTo(view.trims()) > view.numbers.compact_revision) return kFormatOfTrims;
  if (std::ranges::any_of(view.policy->policies->all(), IsWider)) return kFormatOfWiderPolicies;
  if (view.policy->HasRollouts()) return kFormatOfRollouts;
  if (view.policy->was_used()) return kFormatOfPolicies;
  return view.retention->rules().empty() ? base::kUnstatedFormat : kFormatOfHistory;
}

}  // namespace

EtcdSnapshot::EtcdSnapshot(std::shared_ptr<const View> view, Cluster cluster,
                           const base::OnProgress& on_progress)
    : view_(std::move(view)), cluster_(std::move(cluster)), versions_(view_.get(), on_progress) {}

absl::StatusOr<std::unique_ptr<EtcdSnapshot>> EtcdSnapshot::Plan(
    std::shared_ptr<const View> view, Cluster cluster, const base::OnProgress& on_progress) {
  std::unique_ptr<EtcdSnapshot> snapshot(
      new EtcdSnapshot(std::move(view), std::move(cluster), on_progress));
  RETURN_IF_ERROR(snapshot->versions_.Prepare());
  snapshot->AddBuckets();
  RETURN_IF_ERROR(snapshot->AddOwnBuckets());
  snapshot->bytes_ = snapshot->file_.Plan();
  RETURN_IF_ERROR(snapshot->failed_);
  return snapshot;
}

absl::Status EtcdSnapshot::Write(const bolt::Sink& sink) {
  const bool complete = file_.Write(sink);
  if (absl::IsCancelled(failed_)) failed_ = absl::OkStatus();
  if (file_.differs_from_plan()) failed_ = absl::DataLossError("two reads of the same view differ");
  if (absl::IsDataLoss(failed_) && on_damage_) on_damage_(failed_);
  RETURN_IF_ERROR(failed_);
  return complete ? absl::OkStatus()
                  : absl::CancelledError("the client stopped reading the snapshot");
}

void EtcdSnapshot::AddBuckets() {
  file_.AddBuckets({kKeyBucket, kOriginBucket}, [this](std::span<TreeWriter> trees, bool planning) {
    return Filled(versions_.Fill(&trees[0], &trees[1], planning));
  });
  file_.AddBucket("lease", [this](TreeWriter* tree, bool) { return FillLeases(tree); });
  SmallBucket alarms;
  for (const Alarm& alarm : cluster_.alarms) {
    etcdserverpb::AlarmMember member;
    member.set_memberid(alarm.member_id);
    member.set_alarm(static_cast<etcdserverpb::AlarmType>(alarm.kind));
    alarms[member.SerializeAsString()] = "";
  }
  file_.AddBucket("alarm", FillWith(std::move(alarms)));
  SmallBucket members, removed;
  for (const Member& member : cluster_.membership.members) {
    members[HexOf(member.id())] = MemberAsJson(member);
  }
  for (const uint64_t id : cluster_.membership.removed) removed[HexOf(id)] = "removed";
  file_.AddBucket("members", FillWith(std::move(members)));
  file_.AddBucket("members_removed", FillWith(std::move(removed)));
  file_.AddBucket("cluster", FillWith({{"clusterVersion", cluster_.version}}));
  file_.AddBucket("authUsers", [this](TreeWriter* tree, bool) {
    return FillAuth(tree, std::string(kAuthUserPrefix));
  });
  file_.AddBucket("authRoles", [this](TreeWriter* tree, bool) {
    return FillAuth(tree, std::string(kAuthRolePrefix));
  });
  AddMeta();
}

absl::Status EtcdSnapshot::AddOwnBuckets() {
  SavedState state{view_->format, revision(), view_->numbers.compact_revision,
                   versions_.present_keys()};
  ASSIGN_OR_RETURN(state.limits, ReadLimits(*view_->reader));
  ASSIGN_OR_RETURN(state.ancestry, ReadAncestry(*view_->reader));
  const auto keep = [&](std::string_view record) { state.former_passwords = record; };
  RETURN_IF_ERROR(view_->reader->Get(Family::kAuth, kFormerPasswordsName, keep).status());
  file_.AddBucket(kStateBucket, FillWith(StateBucketOf(state)));
  if (view_->policy->was_used()) {
    file_.AddBucket(kPolicyBucket, [this](TreeWriter* tree, bool) {
      return Filled(FillPolicyBucket(*view_->reader, tree));
    });
  }
  if (view_->retention->ByteSizeLong() == 0) return absl::OkStatus();
  file_.AddBucket(kRetentionBucket, FillWith(RetentionBucketOf(*view_)));
  file_.AddBucket(kRetainedBucket, [this](TreeWriter* tree, bool) {
    return Filled(FillRetainedBucket(*view_, tree));
  });
  return absl::OkStatus();
}

void EtcdSnapshot::AddMeta() {
  SmallBucket auth = {{"authEnabled", std::string(1, '\0')}, {"authRevision", Fixed64(1)}};
  for (auto& [name, value] : auth) {
    const auto read = view_->reader->Get(
        Family::kAuth, name, [&found = value](std::string_view bytes) { found = bytes; });
    if (!read.ok()) failed_ = read.status();
  }
  file_.AddBucket("auth", FillWith(std::move(auth)));
  const AppliedRecord& numbers = view_->numbers;
  std::vector<std::string> voters;
  for (const raft::NodeId id : cluster_.membership.configuration.voters()) {
    voters.push_back(absl::StrCat(id.value()));
  }
  SmallBucket meta = {
      {"consistent_index", Fixed64(numbers.applied.index.value())},
      {"term", Fixed64(numbers.applied.term.value())},
      {"confState",
       absl::StrCat("{\"voters\":[", absl::StrJoin(voters, ","), "],\"auto_leave\":false}")},
      {"storageVersion", cluster_.version},
      {kBackupFormatName, absl::StrCat(FormatForReaders(*view_))},
  };
  if (numbers.compact_revision > 0) {
    std::string compacted;
    EncodeBucketKey({{numbers.compact_revision, 0}}, &compacted);
    meta["scheduledCompactRev"] = compacted;
    meta["finishedCompactRev"] = compacted;
  }
  file_.AddBucket("meta", FillWith(std::move(meta)));
}

bool EtcdSnapshot::Filled(const absl::Status& status) {
  if (!status.ok()) failed_ = status;
  return status.ok();
}

bool EtcdSnapshot::FillLeases(TreeWriter* tree) {
  const std::unique_ptr<Cursor> cursor = view_->reader->NewCursor(Family::kLease, {});
  for (cursor->Seek({}); cursor->Valid(); cursor->Next()) {
    if (cursor->key().size() != kLeaseBytes || cursor->value().size() < 8) {
      failed_ = absl::DataLossError("a lease's record has a wrong length");
      return false;
    }
    datum::etcd_snapshot::Lease lease;
    lease.set_id(DecodeLease(cursor->key().data()));
    lease.set_ttl(static_cast<int64_t>(DecodeFixed64(cursor->value().data())));
    const std::string value = lease.SerializeAsString();
    if (!tree->Add(cursor->key(), value.size(), value)) return false;
  }
  if (!cursor->status().ok()) failed_ = cursor->status();
  return cursor->status().ok();
}

bool EtcdSnapshot::FillAuth(TreeWriter* tree, const std::string& prefix) {
  const std::unique_ptr<Cursor> cursor =
      view_->reader->NewCursor(Family::kAuth, EndOfPrefix(prefix));
  for (cursor->Seek(prefix); cursor->Valid(); cursor->Next()) {
    const std::string_view name = cursor->key().substr(prefix.size());
    if (!tree->Add(name, cursor->value().size(), cursor->value())) return false;
  }
  if (!cursor->status().ok()) failed_ = cursor->status();
  return cursor->status().ok();
}

}  // namespace store
