// SPDX-License-Identifier: Apache-2.0

#include "server/parts/rival_watch.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/log_values.h"
#include "base/pause.h"
#include "base/random.h"
#include "glog/logging.h"
#include "server/disk/etcd_directory.h"
#include "server/disk/noted_revision.h"
#include "server/disk/trail_file.h"
#include "server/replica/ancestry_change.h"
#include "server/replica/errors.h"
#include "server/start/agreement.h"
#include "server/start/cards.h"
#include "server/start/cluster_views.h"
#include "server/start/host/inspection.h"
#include "server/start/host/start.h"
#include "server/start/member_advice.h"
#include "server/start/member_rules.h"
#include "server/start/moves.h"
#include "server/start/report.h"
#include "server/start/restoring/source.h"
#include "server/start/restoring/traces.h"
#include "server/start/roster.h"
#include "store/format/read_record.h"
#include "store/format/state_format.h"

namespace server {
namespace {

constexpr char kGrowthTask[] = "most members have not joined the restored cluster yet";
constexpr char kLogTask[] = "the log of this member was deleted";
constexpr char kNamingTask[] = "the history has no id yet";
// Short, because a member that has lost its directory listens only briefly before it founds a
// cluster.
constexpr base::Duration kWatchPause = std::chrono::milliseconds(100);
constexpr base::Duration kLookRest = std::chrono::milliseconds(200);
constexpr base::Duration kTendRest = std::chrono::milliseconds(500);
constexpr base::Duration kStartingPause = std::chrono::milliseconds(10);
constexpr base::Duration kDeletionTime = std::chrono::seconds(1);
constexpr base::Duration kWantedFilesPause = std::chrono::seconds(10);
// A missing leader is reported only after this time. An election or a restart takes less.
constexpr base::Duration kAdvicePatience = std::chrono::seconds(2);
constexpr base::Duration kAdviceLinePause = std::chrono::seconds(10);
constexpr size_t kInspectionsMax = 16;

std::map<uint64_t, PeerPlace> AddressesIn(const start::Roster& roster) {
  std::map<uint64_t, PeerPlace> addresses;
  for (const start::RosterMember& member : roster.members())
    addresses[member.id()] = {member.name(),
                              {member.peer_urls().begin(), member.peer_urls().end()}};
  return addresses;
}

}  // namespace

RivalWatch::RivalWatch(Parts parts, start::Notes notes)
    : parts_(std::move(parts)),
      member_(*parts_.member),
      prober_(member_.tls, &member_.clock),
      facts_(&member_.config, base::EntropySeed()) {
  if (member_.config.IsStandby()) return;
  facts_.directory.identity = member_.storage->identity();
  facts_.directory.path = start::AbsolutePath(member_.config.data_dir);
  facts_.directory.folder = MemberFolder::Read(member_.config.data_dir).value_or(MemberFolder());
  facts_.directory.noted_revision = NotedRevision(member_.config.data_dir);
  std::map<uint64_t, std::string> urls;
  for (const auto& last : notes.last_urls()) urls[last.member_id()] = last.url();
  member_.peers.set_last_urls(std::move(urls));
  facts_.directory.notes = std::move(notes);
  facts_.directory.notes.set_boots(member_.storage->promises->boots());
  SaveNotes();
  FollowMoves(CurrentFacts());
  member_.introductions.set_hooks({[this] { return start::CardOf(CurrentFacts()); },
                                   std::bind_front(&start::PeerProber::NoteCaller, &prober_)});
  if (facts_.roster().ancestry().id() == 0) member_.start_tasks.Begin(kNamingTask);
  awaits_voters_ = start::AwaitsVoters(facts_);
  if (awaits_voters_) member_.start_tasks.Begin(kGrowthTask);
  const auto on_change = [this](const auto&...) { tending_.KeepAwake(); };
  member_.Observe({on_change, on_change});
  UpdateGate();
}

void RivalWatch::UpdateGate() const {
  parts_.gate->RefuseWrites(awaits_voters_ ? kGrowthTask : lacks_log_ ? kLogTask : nullptr);
}

void RivalWatch::Start() {
  if (member_.config.IsStandby()) return;
  looks_.Repeat("looks", [this] { return Look(); }, kLookRest);
  tending_.Repeat("history", [this] { return Tend(); }, kTendRest);
}

void RivalWatch::Stop() {
  looks_.Stop();
  tending_.Stop();
  prober_.Cancel();
  {
    const std::lock_guard lock(mutex_);
    is_stopped_ = true;
  }
  EndInspections(ErrorStatus(WireError::kStopped), SIZE_MAX);
}

void RivalWatch::Inspect(rpc::UnaryDone done) {
  if (member_.config.IsStandby())
    return done(absl::FailedPreconditionError("datum: a standby has no members"), "");
  std::unique_lock lock(mutex_);
  if (!is_stopped_ && inspections_.size() < kInspectionsMax) {
    inspections_.push_back(std::move(done));
    return looks_.KeepAwake();
  }
  const WireError error = is_stopped_ ? WireError::kStopped : WireError::kTooManyRequests;
  lock.unlock();
  done(ErrorStatus(error), "");
}

void RivalWatch::EndInspections(const absl::StatusOr<std::string>& answer, size_t count) {
  std::unique_lock lock(mutex_);
  const auto end =
      inspections_.begin() + static_cast<ptrdiff_t>(std::min(count, inspections_.size()));
  const std::vector<rpc::UnaryDone> ended(inspections_.begin(), end);
  inspections_.erase(inspections_.begin(), end);
  lock.unlock();
  for (const rpc::UnaryDone& done : ended) done(answer.status(), answer.value_or(""));
}

void RivalWatch::Join() {
  looks_.Join();
  tending_.Join();
  if (!member_.config.IsStandby()) SaveNotes();
}

start::Facts RivalWatch::CurrentFacts() const {
  // Read before the membership, so that no entry falls between the roster and the unnoted entries.
  const uint64_t applied = member_.state.applied_index().value();
  const raft::NodeStatus node = member_.replica.status();
  const bool is_current =
      member_.state.applied_term() == node.term && applied >= node.commit_index.value();
  std::unique_lock lock(mutex_);
  start::Facts facts = facts_;
  facts.running = {.has_leader = node.leader != raft::kNobody,
                   .revision = is_current ? member_.state.revision() : 0,
                   .has_source_of = has_source_of_,
                   .is_fenced = member_.replica.mode() == ReplicaMode::kFenced,
                   .last_index = node.last_index.value()};
  lock.unlock();
  start::FollowMembers(member_.state.membership(), facts.directory.notes.mutable_roster());
  if (facts.contents) {
    facts.contents->set_revision(member_.state.revision());
    facts.contents->set_has_authentication(member_.state.auth_enabled());
  }
  facts.directory.trail = member_.trail.Get();
  // After a crash, the log may have revisions beyond the trail. Each unapplied entry adds one at
  // most.
  const uint64_t unapplied = std::max(node.last_index.value(), applied) - applied;
  facts.directory.trail.set_revision(
      std::max(facts.directory.trail.revision(),
               member_.state.revision() + static_cast<int64_t>(unapplied)));
  // A member that does not lead may have other voters in its log.
  facts.unnoted = {applied, node.leader == node.self ? node.last_index.value() : UINT64_MAX};
  return facts;
}

std::optional<base::Duration> RivalWatch::Look() {
  std::unique_lock lock(mutex_);
  const size_t inspections = inspections_.size();
  lock.unlock();
  // Connected members are not asked while all is well. Without a leader, their answers count for
  // the quorum.
  std::vector<std::string> connected;
  bool are_all_connected = false;
  if (member_.replica.status().leader != raft::kNobody && inspections == 0 && !has_moves_ &&
      !advice_since_) {
    const Membership membership = member_.state.membership();
    are_all_connected = true;
    for (const auto& [id, member] : membership.members) {
      // The member of a cluster of one does not ask its own URL, because a copy of it harms nobody.
      if (membership.members.size() == 1 ||
          (member_.peers.IncomingUuid(id).has_value() && !member_.peers.IsAtFormerUrl(id))) {
        connected.insert(connected.end(), member.peer_urls.begin(), member.peer_urls.end());
      } else if (id != member_.peers.identity().self) {
        are_all_connected = false;
      }
    }
  }
  if (!are_all_connected) {
    looks_.KeepAwake();
    tending_.KeepAwake();
  }
  std::optional<start::Facts> facts;
  const auto reconsider = [&](const std::vector<std::string>& left_out) {
    const start::Answers answers = prober_.Look(CurrentFacts(), /*for_leader=*/false, left_out);
    facts.emplace(CurrentFacts()).answers = answers;
    NoteAnswers(*facts, answers);
    return start::Reconsider(*facts);
  };
  std::optional<start::Decision> decision = reconsider(connected);
  // Asks all members again before acting. The connected ones can show that the rival has no quorum,
  // and a paused member may have made the first answers outdated.
  if (decision) decision = reconsider({});
  // This member has no quorum and takes no writes, so it need not restart. A restart might only
  // open the directory again.
  const bool is_beside_rival =
      decision && decision->action == start::Action::kWait && decision->notes.has_rival();
  if (is_beside_rival) hears_rival_ = true;
  if (!decision || is_beside_rival) {
    if (connected.empty()) FollowMoves(*facts);
    if (!decision && (connected.empty() || !facts->answers->empty()))
      decision = start::AdviseRunning(*facts);
    facts->advice = Advise(decision);
    if (inspections == 0) return kWatchPause;
    const auto report = start::ReportOf(*facts);
    EndInspections(
        report.ok() ? absl::StatusOr<std::string>(report->SerializeAsString()) : report.status(),
        inspections);
    return kWatchPause;
  }
  // Ends this member as removed. Its former peers may all be gone, and then no peer would refuse
  // it.
  if (decision->was_removed) {
    member_.keeper.OnRefused(kRemovedText);
    return std::nullopt;
  }
  if (decision->action == start::Action::kRecord) {
    LOG(ERROR) << start::LogLineOf(*decision);
    const std::lock_guard noting(mutex_);
    *facts_.directory.notes.mutable_rival() = decision->notes.rival();
    *facts_.directory.notes.mutable_rival_voters() = decision->notes.rival_voters();
    facts_.directory.notes.set_has_forked(decision->notes.has_forked());
  }
  parts_.restart();
  return std::nullopt;
}

void RivalWatch::FollowMoves(const start::Facts& facts) {
  const start::Card self = start::CardOf(facts);
  const start::Answers answers = facts.answers.value_or(start::Answers());
  start::Moves moves = start::MovesIn(self, start::ClusterViews(self, answers).own);
  has_moves_ = !moves.empty();
  if (member_.book.SetMoves(std::move(moves))) member_.keeper.OnNews();
}

start::Advice RivalWatch::Advise(const std::optional<start::Decision>& decision) {
  const base::TimePoint now = member_.clock.Now();
  advice_since_ = decision ? advice_since_.value_or(now) : std::optional<base::TimePoint>();
  const bool is_lasting = decision && (decision->advice.reason() != datum::inspect::NO_QUORUM ||
                                       now >= *advice_since_ + kAdvicePatience);
  if (is_lasting &&
      (std::exchange(logged_help_, decision->help) != decision->help || now >= advice_line_due_)) {
    LOG(WARNING) << start::LogLineOf(*decision);
    advice_line_due_ = now + kAdviceLinePause;
  }
  const std::lock_guard lock(mutex_);
  return facts_.advice = is_lasting ? decision->advice : start::Advice();
}

start::Contents RivalWatch::ReadContents() const {
  const raft::NodeStatus node = member_.replica.status();
  start::Contents contents;
  contents.set_revision(member_.state.revision());
  contents.set_term(member_.state.applied_term().value());
  contents.set_index(node.last_index.value());
  // Only this thread writes it.
  if (facts_.contents && facts_.contents->revision() == contents.revision()) {
    contents.set_last_write_ms(facts_.contents->last_write_ms());
    return contents;
  }
  // A lost state shows no time.
  member_.state
      .WithView([&](const std::shared_ptr<const store::View>& view) {
        contents.set_last_write_ms(
            store::ReadTimeOfRevision(*view->reader, contents.revision()).value_or(0));
        return absl::OkStatus();
      })
      .IgnoreError();
  return contents;
}

void RivalWatch::NotePeer(const start::Card& self, const std::string& address,
                          const start::Card& peer) {
  if (member_.book.Foresee(raft::Index(peer.roster().index()), AddressesIn(peer.roster())))
    member_.keeper.OnNews();
  member_.peers.NoteAnswer(peer.member_id(), address);
  // The peer has found a fork in terms that are too old for its card.
  if (member_.peers.SeesFork(peer.member_id()) &&
      !store::MarkAt(peer.trail(), self.trail().index())) {
    const std::lock_guard lock(mutex_);
    facts_.directory.notes.set_has_forked(true);
  }
}

void RivalWatch::NoteAnswers(const start::Facts& facts, const start::Answers& answers) {
  const start::Card self = start::CardOf(facts);
  std::string rival;
  bool others_restore = false;
  for (const auto& [name, address, answer] : answers) {
    if (!answer.ok() || !start::BelongTogether(self, answer->card())) continue;
    if (start::AreOneCluster(self, answer->card())) NotePeer(self, address, answer->card());
    if (answer->card().stage() == start::Card::YIELDS) rival = name;
    others_restore |= answer->card().stage() == start::Card::RESTORES;
    const std::lock_guard lock(mutex_);
    if (answer->restore_offer().has_wanted() && start::HasMemberAt(self, answer->card().place()))
      wanted_ = answer->restore_offer();
  }
  waits_for_restarts_ = others_restore && !self.has_leader() && !start::IsRestartedLast(facts);
  if (!hears_rival_.exchange(!rival.empty()) && !rival.empty())
    LOG(ERROR) << "member has other data member=" << base::Quoted(rival) << " help=\"see its log\"";
}

base::Duration RivalWatch::Tend() {
  CheckLog();
  SaveNotes();
  const start::Facts facts = CurrentFacts();
  const raft::NodeStatus node = member_.replica.status();
  const bool has_id = facts.roster().ancestry().id() != 0;
  if (!start::AwaitsVoters(facts) && std::exchange(awaits_voters_, false)) {
    UpdateGate();
    member_.start_tasks.Finish(kGrowthTask);
  }
  const bool is_current = node.leader != raft::kNobody && member_.state.applied_term() == node.term;
  if (has_id || ((is_current || !member_.storage->began_cluster) && !parts_.format_raises_soon() &&
                 member_.storage->machine->format() < store::kFormatOfAncestry))
    member_.start_tasks.Finish(kNamingTask);
  const bool is_ready = is_current && member_.start_tasks.Check().ok() &&
                        CheckVoting(node, member_.state.membership()).ok();
  // The next round repeats a change that has failed.
  if (is_current && (node.leader == node.self || (is_ready && has_id && has_tidied_))) {
    ChangeAncestry(*parts_.gate, member_.state, [&](store::Ancestry* applied) {
      start::CompleteAncestry(facts, applied);
    }).IgnoreError();
  }
  if (is_ready && !std::exchange(has_tidied_, true)) TidyUp(facts);
  AnswerWantedFiles();
  if (!is_ready) tending_.KeepAwake();
  return has_id || has_tidied_ ? kWatchPause : kStartingPause;
}

void RivalWatch::CheckLog() {
  const bool is_deleted = member_.directory_guard.LogIsDeleted();
  LOG_IF_EVERY_N(ERROR, is_deleted, 10) << "log deleted effect=\"refuses writes\" help=\"save a "
                                           "snapshot before you stop this member\"";
  if (!std::exchange(lacks_log_, is_deleted) && !is_deleted) return;
  UpdateGate();
  if (is_deleted) member_.start_tasks.Begin(kLogTask);
  // With the log deleted, only the state keeps the entries, so it is flushed. The pause lets a
  // running deletion finish: a flush into a half-deleted state would lose that state.
  base::Pause(kDeletionTime);
  if (Exists(member_.storage->state_path() + "/CURRENT")) member_.storage->machine->Flush();
  if (!is_deleted) member_.start_tasks.Finish(kLogTask);
}

void RivalWatch::SaveNotes() {
  if (member_.directory_guard.LogIsDeleted()) return;
  member_.trail.Save();
  const auto applied = AppliedAncestry(member_.state, member_.peers.identity().cluster_id);
  const Membership membership = member_.state.membership();
  const absl::StatusOr<DiskSpace> space = ReadDiskSpace(member_.config.data_dir);
  const bool has_leader = member_.replica.status().leader != raft::kNobody;
  const std::map<uint64_t, std::string> urls = member_.peers.last_urls();
  start::Contents contents = ReadContents();
  std::unique_lock lock(mutex_);
  facts_.contents = std::move(contents);
  start::Notes& notes = facts_.directory.notes;
  if (has_leader) notes.clear_objection();
  notes.clear_last_urls();
  for (const auto& [id, url] : urls) {
    start::Notes::LastUrl* const last = notes.add_last_urls();
    last->set_member_id(id);
    last->set_url(url);
  }
  if (applied.ok()) start::FollowAncestry(*applied, notes.mutable_roster());
  start::FollowMembers(membership, notes.mutable_roster());
  if (space.ok()) facts_.free_bytes = space->free_bytes;
  std::string record = notes.SerializeAsString();
  lock.unlock();
  member_.storage->promises->SaveNotes(std::move(record));
}

void RivalWatch::AnswerWantedFiles() {
  std::unique_lock lock(mutex_);
  const start::RestoreOffer offer = std::exchange(wanted_, {});
  if (!offer.has_wanted() || member_.clock.Now() < files_due_) return;
  lock.unlock();
  const bool has_files = HasSourceFiles(member_.config, offer.wanted());
  files_due_ = member_.clock.Now() + kWantedFilesPause;
  lock.lock();
  has_source_of_ = has_files ? offer.order() : "";
}

void RivalWatch::TidyUp(const start::Facts& facts) const {
  constexpr std::string_view kAside = "set-aside-";
  const Config& config = member_.config;
  const store::Ancestry& ancestry = facts.roster().ancestry();
  for (const std::string& name : NamesIn(config.data_dir)) {
    const std::string path = absl::StrCat(config.data_dir, "/", name);
    if (!name.starts_with(kAside) ||
        !start::MayDelete(facts, name.substr(kAside.size()), ReadTrailFile(path)))
      continue;
    LOG(INFO) << "older copy deleted name=" << name;
    DataDir::RemoveAll(path);
  }
  // Records the restore ids in --backup-dir, which may have been set up after those restores.
  NoteRestores(config, {ancestry.restore_ids().begin(), ancestry.restore_ids().end()},
               facts.directory.identity.restored_revision());
}

}  // namespace server
