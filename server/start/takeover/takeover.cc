// SPDX-License-Identifier: Apache-2.0

#include "server/start/takeover/takeover.h"

#include <algorithm>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/file.h"
#include "base/log_values.h"
#include "base/pause.h"
#include "base/random.h"
#include "base/status.h"
#include "glog/logging.h"
#include "server/config/same_address.h"
#include "server/disk/first_files.h"
#include "server/disk/member_folder.h"
#include "server/disk/space_watch.h"
#include "server/start/takeover/conversion.h"
#include "server/start/takeover/election.h"
#include "server/start/takeover/standings.h"
#include "store/backup/snapshot_import.h"

namespace server {
namespace {

using datum::takeover::Vote;
using Kind = ElectionStep::Kind;

constexpr base::Duration kRoundPause = std::chrono::milliseconds(50);
constexpr base::Duration kReportPause = std::chrono::seconds(5);
// Members that are started together should all be heard before the work begins.
constexpr base::Duration kTimeForAll = std::chrono::seconds(2);

// As etcd does it for --force-new-cluster: the ids stay.
void KeepOnly(uint64_t self, const Config& config, EtcdMembers* of) {
  for (const auto& [id, member] : of->members) {
    if (id != self) of->removed.insert(id);
  }
  std::erase_if(of->members, [self](const auto& member) { return member.first != self; });
  for (auto& [id, member] : of->members) member.set_is_learner(false);
  // A force often runs on another host.
  const std::vector<std::string>& urls = config.initial_advertise_peer_urls;
  if (HasPeerUrlFlag(config))
    of->members.at(self).mutable_peer_urls()->Assign(urls.begin(), urls.end());
  of->voter_sets = {{self}};
}

Standing StandingOf(const EtcdData& etcd) {
  Standing standing;
  standing.set_cluster_id(etcd.log.cluster_id());
  standing.set_member_id(etcd.log.member_id());
  standing.set_process(base::EntropySeed());
  for (const uint64_t id : etcd.members.surely_removed) standing.add_removed(id);
  standing.set_first_state(etcd.backup_hash);
  standing.set_term(etcd.term());
  standing.set_last_term(etcd.log.last().term);
  standing.set_last_index(etcd.log.last().index);
  standing.set_commit(std::max(etcd.log.hard_state().commit(), etcd.applied));
  const auto self = etcd.members.members.find(etcd.log.member_id());
  standing.set_is_voter(self != etcd.members.members.end() && !self->second.is_learner());
  return standing;
}

// The flags count too, because the log of a member that is far behind may name none of the others.
std::set<std::string> UrlsOfOthers(const EtcdData& etcd, const Config& config) {
  std::set<std::string> urls;
  for (const absl::string_view place : absl::StrSplit(config.initial_cluster, ',')) {
    urls.emplace(place.substr(place.find('=') + 1));
  }
  for (const auto& [id, member] : etcd.members.members) {
    if (id != etcd.log.member_id())
      urls.insert(member.peer_urls().begin(), member.peer_urls().end());
  }
  return urls;
}

std::string TextOf(const absl::StatusOr<Standing>& answer, uint64_t cluster_id) {
  if (!answer.ok()) {
    return absl::StrCat("down, or etcd still runs there (", answer.status().message(), ")");
  }
  if (answer->cluster_id() != cluster_id) {
    return absl::StrCat("of another cluster, ", base::Hex(answer->cluster_id()));
  }
  const std::string who = "member " + base::Hex(answer->member_id());
  if (answer->serves()) return who + " runs Datum";
  return absl::StrCat(who, " has entry ", answer->last_index(), " of term ", answer->last_term());
}

class Takeover {
 public:
  Takeover(const TakeoverContext& context, EtcdData etcd, DataDir* directory)
      : context_(context),
        config_(context.config),
        etcd_(std::move(etcd)),
        directory_(*directory),
        vote_path_(absl::StrCat(directory->path(), "/", kVoteFile)),
        state_path_(absl::StrCat(directory->path(), "/", kConvertedState)),
        began_(context.clock->Now()),
        report_due_(began_ + std::chrono::seconds(1)) {}
  // The state is of no use after a failure, and may fill the disk.
  ~Takeover() { DataDir::RemoveAll(state_path_); }
  Takeover(const Takeover&) = delete;
  Takeover& operator=(const Takeover&) = delete;

  absl::Status Run() {
    const uint64_t self = etcd_.log.member_id();
    const bool is_forced = config_.force_new_cluster && etcd_.members.members.contains(self);
    if (is_forced) KeepOnly(self, config_, &etcd_.members);
    view_.own = StandingOf(etcd_);
    view_.voter_sets = etcd_.members.voter_sets;
    if (!is_forced) RETURN_IF_ERROR(LoadVote());
    LOG(INFO) << "takeover started id=" << base::Hex(self)
              << " cluster=" << base::Hex(etcd_.log.cluster_id())
              << " members=" << etcd_.members.members.size()
              << " last_term=" << view_.own.last_term() << " last_index=" << view_.own.last_index()
              << " applied_index=" << etcd_.applied;
    ASSIGN_OR_RETURN(standings_, Standings::Open(config_, context_.tls, context_.clock,
                                                 is_forced ? std::set<std::string>()
                                                           : UrlsOfOthers(etcd_, config_),
                                                 view_.own, etcd_.members));
    for (bool done = false; !done;) {
      ASSIGN_OR_RETURN(done, RunRound());
    }
    return absl::OkStatus();
  }

 private:
  absl::Status LoadVote() {
    if (!Exists(vote_path_)) return absl::OkStatus();
    ASSIGN_OR_RETURN(const std::string bytes, ReadEtcdFile(vote_path_));
    if (view_.own.mutable_vote()->ParseFromString(bytes)) return absl::OkStatus();
    return absl::DataLossError(vote_path_ + " is damaged");
  }

  // True when the takeover is complete.
  absl::StatusOr<bool> RunRound() {
    if (context_.stop_asked()) return absl::CancelledError("ended during the takeover");
    const std::string others = AskOthers();
    view_.waits_for_all = context_.clock->Now() < began_ + kTimeForAll;
    ElectionStep step = DecideElection(view_);
    switch (step.kind) {
      case Kind::kWait:
        if (IsReportDue()) {
          LOG(WARNING) << "takeover waits cause=" << base::Quoted(step.why)
                       << " others=" << base::Quoted(others);
        }
        base::Pause(kRoundPause);
        return false;
      case Kind::kConvert:
        RETURN_IF_ERROR(Convert());
        return false;
      case Kind::kStand:
        step.vote.set_candidate(view_.own.member_id());
        step.vote.set_attempt(base::EntropySeed());
        [[fallthrough]];
      case Kind::kVote:
        RETURN_IF_ERROR(SaveVote(step.vote));
        return false;
      case Kind::kWin:
      case Kind::kFollow:
        RETURN_IF_ERROR(BecomeMember(step.kind == Kind::kWin));
        return true;
      case Kind::kRefuse:
        break;
    }
    return absl::FailedPreconditionError(step.why);
  }

  // Fills view_.others, and returns the answers as a text.
  std::string AskOthers() {
    view_.others.clear();
    std::vector<std::string> lines;
    bool one_starts = false;
    for (const auto& [address, answer] : standings_->Ask()) {
      one_starts |= absl::IsUnimplemented(answer.status());
      if (answer.ok()) view_.others.push_back(*answer);
      lines.push_back(absl::StrCat(address, ": ", TextOf(answer, view_.own.cluster_id())));
    }
    if (one_starts || IsStranded()) Announce();
    return absl::StrJoin(lines, "; ");
  }

  // True if no majority takes part after a second. The others may have lost their disks, and wait
  // for a restore.
  bool IsStranded() const {
    return 2 * (view_.others.size() + 1) <= etcd_.members.members.size() &&
           context_.clock->Now() >= began_ + std::chrono::seconds(1);
  }

  // Reading the revision needs a scan, so that is left out while all members take over together.
  void Announce() {
    if (revision_ == 0)
      revision_ = std::max<int64_t>(
          1, store::SummarizeSnapshot(*etcd_.database).value_or(store::SnapshotSummary()).revision);
    standings_->Announce(config_, revision_);
  }

  bool IsReportDue() {
    if (context_.clock->Now() < report_due_) return false;
    report_due_ = context_.clock->Now() + kReportPause;
    context_.on_progress();
    return true;
  }

  absl::Status Convert() {
    DataDir::RemoveAll(state_path_);
    const Proceed proceed = [this]() -> absl::Status {
      if (context_.stop_asked()) return absl::CancelledError("ended during the takeover");
      ASSIGN_OR_RETURN(const DiskSpace space, ReadDiskSpace(directory_.path()));
      if (space.free_bytes >= config_.write_buffer_bytes) return absl::OkStatus();
      return absl::ResourceExhaustedError(
          "the disk is too small: the takeover needs up to three times the size of etcd's "
          "database");
    };
    ASSIGN_OR_RETURN(converted_, ConvertEtcdData(etcd_, config_, state_path_, proceed));
    view_.has_state = true;
    return absl::OkStatus();
  }

  // With the votes of a majority, Datum may acknowledge writes. So etcd must not start on a member
  // that has voted.
  absl::Status SaveVote(const Vote& vote) {
    RETURN_IF_ERROR(base::ReplaceFile(&files_, vote_path_, vote.SerializeAsString()).status());
    RETURN_IF_ERROR(ClaimMemberFolder(directory_.path()));
    *view_.own.mutable_vote() = vote;
    standings_->Publish(view_.own);
    return absl::OkStatus();
  }

  absl::Status BecomeMember(bool has_won) {
    RETURN_IF_ERROR(SaveVote(view_.own.vote()));
    FirstFiles first{view_.own.cluster_id(), view_.own.member_id(), raft::Term(etcd_.term())};
    if (has_won) {
      for (const Standing& other : view_.others) {
        if (other.cluster_id() == first.cluster_id)
          first.term = std::max(first.term, raft::Term(other.term()));
      }
      first.position = converted_.position;
      first.configuration = {converted_.configuration_index, converted_.configuration};
      RETURN_IF_ERROR(files_.Rename(state_path_, directory_.state(1)));
    }
    RETURN_IF_ERROR(directory_.RaiseFormat(kFormatOfTakeover));
    RETURN_IF_ERROR(WriteFirstFiles(directory_, config_, first));
    RETURN_IF_ERROR(files_.Remove(vote_path_));
    RETURN_IF_ERROR(files_.SyncDirectory(directory_.path()));
    LOG(INFO) << "takeover complete "
              << (has_won ? absl::StrCat("state=own revision=", converted_.revision)
                          : "state=\"from the leader\"")
              << " duration_ms=" << (context_.clock->Now() - began_) / std::chrono::milliseconds(1);
    return absl::OkStatus();
  }

  const TakeoverContext& context_;
  const Config& config_;
  EtcdData etcd_;
  DataDir& directory_;
  const std::string vote_path_;
  const std::string state_path_;
  const base::TimePoint began_;
  base::TimePoint report_due_;
  int64_t revision_ = 0;
  base::PosixFileSystem files_;
  ElectionView view_;
  // Valid if view_.has_state.
  Converted converted_;
  std::unique_ptr<Standings> standings_;
};

}  // namespace

absl::Status TakeOver(const TakeoverContext& context, EtcdData etcd, DataDir* directory) {
  return Takeover(context, std::move(etcd), directory).Run();
}

}  // namespace server
