// SPDX-License-Identifier: Apache-2.0

#include "server/restoring/cluster_restore.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/log_values.h"
#include "base/pause.h"
#include "base/sha1.h"
#include "base/status.h"
#include "glog/logging.h"
#include "server/members/auto_members.h"
#include "server/members/listed_members.h"
#include "server/restoring/agreement.h"
#include "server/restoring/directory_swap.h"
#include "server/restoring/first_member.h"
#include "server/restoring/outdated.h"
#include "server/restoring/source.h"
#include "server/restoring/traces.h"

namespace server {
namespace {

using datum::peer::IntroduceResponse;
using datum::peer::RestoreOffer;

constexpr base::Duration kRestoreRoundPause = std::chrono::milliseconds(200);
// Between log lines, and before a source that has failed is tried again.
constexpr base::Duration kRestorePause = std::chrono::seconds(10);

std::string OrderOf(const Config& config, const UrlsByName& listed) {
  const RestoreConfig& restore = config.restore;
  std::string text =
      absl::StrJoin({restore.id, restore.from, restore.to, restore.identity_file,
                     absl::StrCat(restore.bump_revision), config.initial_cluster_token},
                    "\n");
  for (const auto& [name, urls] : listed) absl::StrAppend(&text, "\n", name);
  const auto digest = base::Sha1(text);
  return {digest.begin(), digest.end()};
}

std::string AwaitedBy(const RestoreDecision& decision) {
  switch (decision.kind) {
    case RestoreDecision::Kind::kWaitForRestarts:
      return decision.member +
             " to start with the same --initial-cluster and --restore flags, with or without data";
    case RestoreDecision::Kind::kBlocked:
      return "an end of the error of " + decision.member;
    case RestoreDecision::Kind::kAmbiguous:
      return "your choice by --restore-from=member:NAME, because the data is of different clusters";
    case RestoreDecision::Kind::kNoSource:
      return "a member that has the source";
    case RestoreDecision::Kind::kWaitForSource:
    case RestoreDecision::Kind::kRestore:
      break;
  }
  return decision.member + " to restore";
}

class ClusterRestore {
 public:
  ClusterRestore(const RestoreContext& context, DataDir* directory,
                 const datum::disk::Identity& identity, const UrlsByName& listed)
      : context_(context),
        config_(context.config),
        directory_(directory),
        identity_(identity),
        order_(OrderOf(config_, listed)),
        others_(listed, config_.name, context.tls, context.clock),
        restore_ids_(identity.restore_ids().begin(), identity.restore_ids().end()),
        revision_floor_(identity.restored_revision()) {}

  absl::Status Run() {
    if (identity_.cluster_id() != 0) cluster_ids_.insert(identity_.cluster_id());
    WaitingPort port;
    if (!others_.empty())
      RETURN_IF_ERROR(port.Open(config_, context_.tls, context_.clock,
                                [this](const auto&) { return Answer(); }));
    for (; !context_.stop_asked(); base::Pause(kRestoreRoundPause)) {
      ASSIGN_OR_RETURN(const bool is_done, Step());
      if (!is_done) continue;
      NoteRestore(config_, revision_floor_, context_.archive);
      return absl::OkStatus();
    }
    return absl::CancelledError("ended while waiting for the restore");
  }

 private:
  using Kind = RestoreDecision::Kind;

  IntroduceResponse Answer() const {
    IntroduceResponse answer = AnswerAbout(config_, identity_);
    answer.set_waits(true);
    answer.set_cluster_id(identity_.cluster_id());
    answer.set_had_data(true);
    answer.set_outcome(IntroduceResponse::REFUSED);
    answer.set_why("waits for the restore " + config_.restore.id);
    const std::lock_guard lock(mutex_);
    *answer.mutable_restore_offer() = offer_;
    return answer;
  }

  void Offer(absl::StatusOr<RestoreSource> found) {
    const std::lock_guard lock(mutex_);
    offer_.set_order(order_);
    offer_.set_restores(false);
    offer_.set_blocks(!found.ok());
    source_ = found.ok() ? *std::move(found)
                         : RestoreSource{.text = std::string(found.status().message())};
    offer_.set_text(source_.text);
    offer_.set_cluster_id(config_.restore.from == "members" ? identity_.cluster_id() : 0);
    offer_.mutable_rank()->Assign(source_.rank.begin(), source_.rank.end());
    source_due_ = source_.rank.empty() ? context_.clock->Now() + kRestorePause : base::kForever;
  }

  absl::StatusOr<RestoreSource> FindSource() {
    ASSIGN_OR_RETURN(const BackupTraces traces, ReadBackupTraces(config_));
    revision_floor_ = std::max(revision_floor_, traces.restored_revision);
    const absl::StatusOr<bool> in_archive = ArchiveHasRestore(config_, context_.archive);
    // A member with data would remember the restore too. Otherwise only the archive can tell.
    if (cluster_ids_.empty()) RETURN_IF_ERROR(in_archive.status());
    if (traces.has_restored || in_archive.value_or(false)) {
      return absl::FailedPreconditionError(
          "this restore was done before, and the cluster may have newer data since. Start a member "
          "that has data, or choose a new --restore-id and check --restore-from");
    }
    ASSIGN_OR_RETURN(const std::string work, ClearWorkDirectory(*directory_));
    return FindRestoreSource(config_, identity_, traces, work);
  }

  absl::StatusOr<bool> Step() {
    std::map<std::string, RestoreOffer> offers;
    for (const auto& [name, address, answer] : others_.Look()) {
      RestoreOffer& offer = offers[name];
      if (!offer.order().empty()) continue;
      offer.set_text(answer.ok() ? "runs with other flags"
                                 : std::string(answer.status().message()));
      if (!answer.ok() || answer->token_hash() != TokenHash(config_)) continue;
      if (std::ranges::count(answer->restore_ids(), config_.restore.id) > 0) return Join(*answer);
      if (answer->restore_offer().order() == order_) offer = answer->restore_offer();
      if (answer->has_restore_offer() || !answer->waits())
        cluster_ids_.insert(answer->cluster_id());
      cluster_ids_.erase(0);
      restore_ids_.insert(answer->restore_ids().begin(), answer->restore_ids().end());
      revision_floor_ = std::max(revision_floor_, answer->restored_revision());
    }
    if (context_.clock->Now() >= source_due_) {
      absl::StatusOr<RestoreSource> found = FindSource();
      if (absl::IsInvalidArgument(found.status())) return found.status();
      Offer(std::move(found));
    }
    offers[config_.name] = offer_;
    const RestoreDecision decision = DecideRestore(config_.name, offers);
    // A StatefulSet restarts its first pod last. While that is not ready, no rollout looks
    // complete.
    context_.set_waits_for_restarts(decision.kind == Kind::kWaitForRestarts &&
                                    config_.name != offers.begin()->first);
    Log(decision, offers);
    if (decision.kind == Kind::kRestore && offer_.restores()) return Restore();
    const std::lock_guard lock(mutex_);
    offer_.set_restores(decision.kind == Kind::kRestore);
    return false;
  }

  void Log(const RestoreDecision& decision, const std::map<std::string, RestoreOffer>& offers) {
    const std::string awaited = AwaitedBy(decision);
    if (std::exchange(logged_, awaited) == awaited && context_.clock->Now() < log_due_) return;
    log_due_ = context_.clock->Now() + kRestorePause;
    std::vector<std::string> lines;
    lines.reserve(offers.size());
    for (const auto& [name, offer] : offers)
      lines.push_back(absl::StrCat(name, ": ", offer.text()));
    const bool has_begun = decision.kind == Kind::kRestore || decision.kind == Kind::kWaitForSource;
    LOG(WARNING) << "waiting to restore id=" << config_.restore.id
                 << " for=" << base::Quoted(awaited)
                 << " members=" << base::Quoted(absl::StrJoin(lines, "; "))
                 << (has_begun ? ""
                               : " help=\"to cancel, restart all members without --restore-id\"");
  }

  absl::StatusOr<bool> Join(const IntroduceResponse& restored) {
    Offer(absl::UnavailableError("joins the restored cluster"));
    context_.set_waits_for_restarts(false);
    revision_floor_ = restored.restored_revision();
    // It has joined through a leader of an older release, which does not pass the ids on.
    if (identity_.member_id() != 0 && identity_.cluster_id() == restored.cluster_id()) return true;
    RETURN_IF_ERROR(PrepareToJoin(config_, directory_, restored, "before-" + config_.restore.id));
    return true;
  }

  // Others may have cancelled meanwhile, and may serve the old cluster again.
  bool AllStillWait() {
    std::map<std::string, bool> waits;
    for (const auto& [name, address, answer] : others_.Look())
      waits[name] |= answer.ok() && answer->restore_offer().order() == order_;
    return std::ranges::all_of(waits, [](const auto& one) { return one.second; });
  }

  absl::StatusOr<bool> Restore() {
    const std::string from = source_.text;
    const absl::StatusOr<int64_t> revision = MakeFirstMember(
        context_, source_, {revision_floor_, cluster_ids_}, StagedDirectory(*directory_));
    if (!revision.ok()) {
      LOG(ERROR) << "restore failed from=" << base::Quoted(from)
                 << " error=" << base::Quoted(revision.status().message());
      Offer(revision.status());
      return false;
    }
    // One that only restarts need not cost the work.
    for (const base::TimePoint until = context_.clock->Now() + kRestorePause; !AllStillWait();
         base::Pause(kRestoreRoundPause)) {
      if (context_.clock->Now() < until && !context_.stop_asked()) continue;
      Offer(absl::AbortedError("a member has stopped waiting for the restore"));
      return false;
    }
    datum::disk::Identity more;
    more.set_cluster_token(config_.initial_cluster_token);
    more.mutable_restore_ids()->Assign(restore_ids_.begin(), restore_ids_.end());
    more.add_restore_ids(config_.restore.id);
    revision_floor_ = std::max(*revision, revision_floor_);
    more.set_restored_revision(revision_floor_);
    RETURN_IF_ERROR(SwapDirectory(directory_, more, "before-" + config_.restore.id));
    LOG(WARNING) << "cluster restored id=" << config_.restore.id << " from=" << base::Quoted(from)
                 << " revision=" << *revision;
    return true;
  }

  const RestoreContext& context_;
  const Config& config_;
  DataDir* const directory_;
  const datum::disk::Identity& identity_;
  const std::string order_;
  ListedMembers others_;
  // What any member knows of earlier restores.
  std::set<std::string> restore_ids_;
  int64_t revision_floor_;
  // Those of the data directories.
  std::set<uint64_t> cluster_ids_;
  RestoreSource source_;
  base::TimePoint source_due_ = base::TimePoint::min();
  std::string logged_;
  base::TimePoint log_due_;
  mutable std::mutex mutex_;
  // Only Run writes it, under mutex_.
  RestoreOffer offer_;
};

}  // namespace

absl::Status RestoreCluster(const RestoreContext& context, DataDir* directory,
                            const datum::disk::Identity& identity) {
  // Both must fail at the first member that restarts, while the old cluster still has its quorum.
  RETURN_IF_ERROR(
      ComputeInitialCluster(context.config, PatientResolver(context.stop_asked)).status());
  const absl::Status keys = age::ReadIdentities(context.config.restore.identity_file).status();
  if (!keys.ok())
    return absl::InvalidArgumentError(absl::StrCat("--restore-identity-file: ", keys.message()));
  ASSIGN_OR_RETURN(const UrlsByName listed, ListedIn(context.config));
  return ClusterRestore(context, directory, identity, listed).Run();
}

}  // namespace server
