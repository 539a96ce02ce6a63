// SPDX-License-Identifier: Apache-2.0

#include "server/members/introducer.h"
#include "base/log_values.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/pause.h"
#include "base/status.h"
#include "base/version.h"
#include "glog/logging.h"
#include "raft/core/joining.h"

namespace server {
namespace {

using datum::peer::IntroduceRequest;
using datum::peer::IntroduceResponse;

constexpr base::Duration kRoundPause = std::chrono::milliseconds(100);
// A leader may need this long to write its decision to the log.
constexpr base::Duration kAnswerTimeout = std::chrono::seconds(6);
constexpr base::Duration kFormerDataPause = std::chrono::seconds(2);
constexpr base::Duration kLogPause = std::chrono::seconds(10);

std::string TextOf(const absl::StatusOr<IntroduceResponse>& answer, Seen seen) {
  if (!answer.ok()) return std::string(answer.status().message());
  if (seen == Seen::kStranger) return "of another cluster";
  if (!answer->why().empty()) return answer->why();
  if (seen == Seen::kJoins) return "waits too, with --initial-cluster-state=existing";
  return answer->state() == IntroduceResponse::FOUNDING ? "starts too" : "undecided";
}

bool NeedsAllFounders(const Config& config) {
  return config.wait_for_all_members || !config.auto_members.empty();
}

}  // namespace

Introducer::Introducer(const Config& config, const InitialCluster& initial,
                       std::string data_dir_uuid, TlsContexts tls, const base::Clock* clock,
                       FormerData former)
    : config_(config),
      initial_(initial),
      uuid_(std::move(data_dir_uuid)),
      tls_(std::move(tls)),
      clock_(clock),
      former_(std::move(former)) {
  for (const InitialMember& member : initial.members) {
    if (member.id == initial.self) own_urls_ = member.peer_urls;
  }
}

IntroduceRequest Introducer::RequestFor(const std::string& address) const {
  IntroduceRequest request;
  // The flags of a member that joins do not name the founders, so they give no cluster id.
  if (config_.initial_cluster_state == "new") request.set_cluster_id(initial_.cluster_id);
  if (const auto known = cluster_ids_.find(address); known != cluster_ids_.end()) {
    request.set_cluster_id(known->second);
  }
  if (!config_.auto_members.empty()) {
    request.set_joins_as(config_.join_as_learner ? IntroduceRequest::LEARNER
                                                 : IntroduceRequest::VOTER);
  }
  request.set_name(config_.name);
  for (const std::string& url : own_urls_) request.add_peer_urls(url);
  request.set_data_dir_uuid(uuid_);
  request.set_newest_format(base::kNewestFormat);
  return request;
}

bool Introducer::FindCluster(const std::vector<Answered>& answers) {
  bool exists = false;
  cluster_ids_.clear();
  for (const Answered& answered : answers) {
    const absl::StatusOr<IntroduceResponse>& answer = answered.response;
    if (!answer.ok() || answer->state() != IntroduceResponse::LIVING || IsStranger(*answer))
      continue;
    exists = true;
    cluster_ids_[answered.address] = answer->cluster_id();
  }
  return exists;
}

void Introducer::LookForBackups() {
  if (clock_->Now() < backups_due_) return;
  std::string found = former_.in_backups();
  // Only an operator changes the answer, by moving them away.
  backups_due_ = found.empty() ? base::kForever : clock_->Now() + kFormerDataPause;
  std::lock_guard lock(mutex_);
  in_backups_ = std::move(found);
}

bool Introducer::ArchiveIsEmpty() {
  if (clock_->Now() < archive_due_) return false;
  if (in_archive_.empty()) log_due_ = base::TimePoint::min();
  in_archive_ = former_.in_archive();
  archive_due_ = clock_->Now() + kFormerDataPause;
  return in_archive_.empty();
}

IntroduceResponse Introducer::Answer(const IntroduceRequest& request) const {
  IntroduceResponse response;
  response.set_waits(true);
  response.set_state(IntroduceResponse::FOUNDING);
  if (heard_living_) {
    response.set_state(IntroduceResponse::LIVING);
    response.set_why("also waits to join; it has reached a cluster that has data");
  }
  response.set_data_dir_uuid(uuid_);
  response.set_answerer(initial_.self);
  response.set_token_hash(TokenHash(config_));
  if (std::lock_guard lock(mutex_); !in_backups_.empty()) {
    response.set_had_data(true);
    response.set_outcome(IntroduceResponse::REFUSED);
    response.set_why("also waits, and has " + in_backups_);
  }
  // A member that joins an existing cluster does not know its cluster id yet.
  if (config_.initial_cluster_state == "new") response.set_cluster_id(initial_.cluster_id);
  if (request.cluster_id() != 0 && request.cluster_id() != initial_.cluster_id) {
    response.set_outcome(IntroduceResponse::REFUSED);
    response.set_why(absl::StrCat("the flags of ", config_.name,
                                  " are those of another cluster: compare --initial-cluster and "
                                  "--initial-cluster-token"));
  }
  return response;
}

Introduced Introducer::Found(const std::vector<IntroduceResponse>& answers) const {
  Introduced introduced;
  introduced.cluster_id = initial_.cluster_id;
  introduced.member_id = initial_.self;
  for (const InitialMember& initial : initial_.members) {
    Member member;
    member.id = initial.id;
    member.name = initial.name;
    member.peer_urls = initial.peer_urls;
    if (initial.id == initial_.self) member.data_dir_uuid = uuid_;
    for (const IntroduceResponse& answer : answers) {
      if (answer.answerer() == initial.id) member.data_dir_uuid = answer.data_dir_uuid();
    }
    introduced.founders.push_back(member);
    introduced.known[initial.id] = {initial.name, initial.peer_urls};
  }
  return introduced;
}

Introduced Introducer::Join(const IntroduceResponse& answer) const {
  Introduced introduced;
  introduced.cluster_id = answer.cluster_id();
  introduced.member_id = answer.member_id();
  introduced.restore_ids = {answer.restore_ids().begin(), answer.restore_ids().end()};
  introduced.restored_revision = answer.restored_revision();
  const bool had_another_disk =
      answer.outcome() == IntroduceResponse::BOUND && !answer.never_started();
  introduced.hard_state = raft::HardStateOfJoiner(raft::Term(answer.term()),
                                                  raft::NodeId(answer.leader()), had_another_disk);
  for (const auto& member : answer.members()) {
    introduced.known[member.id()] = {member.name(),
                                     {member.peer_urls().begin(), member.peer_urls().end()}};
  }
  return introduced;
}

// `member add` may have named this member's address in another way than its flags do. The leader
// compares only texts.
void Introducer::AdoptRegisteredUrls(const std::vector<IntroduceResponse>& answers) {
  for (const IntroduceResponse& answer : answers) {
    if (answer.outcome() != IntroduceResponse::REFUSED || IsStranger(answer)) continue;
    std::vector<std::string> registered = RegisteredUrls(answer, config_.name, own_urls_, Resolve);
    if (registered.empty()) continue;
    own_urls_ = std::move(registered);
    return;
  }
}

bool Introducer::IsStranger(const IntroduceResponse& answer) const {
  return config_.initial_cluster_state == "new" && answer.state() == IntroduceResponse::LIVING &&
         answer.token_hash() != TokenHash(config_) && !IsOfInitialCluster(initial_, answer);
}

void Introducer::LogStrangers(const std::vector<Answered>& answers) {
  for (const Answered& answered : answers) {
    if (!answered.response.ok() || !IsStranger(*answered.response)) continue;
    if (!strangers_.insert(answered.response->cluster_id()).second) continue;
    LOG(WARNING) << "another cluster ignored address=" << answered.address
                 << " cluster=" << base::Hex(answered.response->cluster_id())
                 << " cluster_of_flags=" << base::Hex(initial_.cluster_id)
                 << " help=\"to join it: --initial-cluster-state=existing\"";
  }
}

// Logs the answers of the other members, and what an operator can do. Members that know this one
// answer with the exact commands.
void Introducer::LogWaiting(bool may_found, const std::vector<Answered>& answers) {
  if (clock_->Now() < log_due_) return;
  log_due_ = clock_->Now() + kLogPause;
  std::vector<std::string> lines;
  std::map<uint64_t, Seen> others;
  const std::string found = in_backups_.empty() ? in_archive_ : in_backups_;
  bool had_data = !found.empty();
  for (const Answered& answered : answers) {
    Seen seen = answered.response.ok() ? SeenAs(*answered.response) : Seen::kDown;
    if (answered.response.ok() && IsStranger(*answered.response)) seen = Seen::kStranger;
    lines.push_back(absl::StrCat(answered.address, ": ", TextOf(answered.response, seen)));
    // One URL of a member that answers is enough.
    const uint64_t id =
        std::ranges::find(initial_.members, answered.name, &InitialMember::name)->id;
    Seen& known = others.try_emplace(id, seen).first->second;
    if (known == Seen::kDown) known = seen;
    had_data |= answered.response.ok() && answered.response->had_data();
  }
  const std::string helps =
      WhatHelps(others, config_.initial_cluster_state == "existing", heard_living_, had_data);
  const char* const founders = !may_found || had_data      ? ""
                               : NeedsAllFounders(config_) ? "all members to run without data, or "
                                                           : "a quorum of new members, or ";
  LOG(WARNING) << "waiting to join member=" << config_.name << " data_dir=empty for=\"" << founders
               << "a leader that accepts this " << (*founders == 0 ? "member\"" : "one\"")
               << (found.empty() ? "" : " found=" + base::Quoted(found))
               << " others=" << base::Quoted(absl::StrJoin(lines, "; "))
               << (helps.empty() ? "" : " help=" + base::Quoted(helps));
}

absl::StatusOr<Introduced> Introducer::Run(bool may_found,
                                           const std::function<void()>& heard_living,
                                           const std::function<bool()>& stop_asked) {
  heard_living_ = config_.initial_cluster_state == "new" && !may_found;
  may_found &= !config_.join_as_learner;
  UrlsByName listed;
  for (const InitialMember& member : initial_.members) listed[member.name] = member.peer_urls;
  ListedMembers others(listed, config_.name, tls_, clock_);
  if (others.empty() && config_.initial_cluster_state == "existing") {
    return absl::FailedPreconditionError(
        "--initial-cluster-state: 'existing' needs the other members in --initial-cluster");
  }
  // Before the first answer, because the others count on it.
  LookForBackups();
  WaitingPort port;
  if (!others.empty()) {
    RETURN_IF_ERROR(port.Open(config_, tls_, clock_, std::bind_front(&Introducer::Answer, this)));
  }
  for (;; LookForBackups()) {
    const std::vector<Answered> answered =
        others.Ask(std::bind_front(&Introducer::RequestFor, this), kAnswerTimeout);
    std::vector<IntroduceResponse> answers;
    for (const Answered& answer : answered) {
      if (answer.response.ok()) answers.push_back(*answer.response);
    }
    const bool knew_cluster = !cluster_ids_.empty();
    const bool cluster_exists = FindCluster(answered);
    const StartDecision decision = DecideStart(may_found && !cluster_exists && in_backups_.empty(),
                                               initial_, answers, NeedsAllFounders(config_));
    if (decision.kind == StartDecision::Kind::kFound && ArchiveIsEmpty()) return Found(answers);
    if (decision.kind == StartDecision::Kind::kJoin) return Join(decision.answer);
    AdoptRegisteredUrls(answers);
    // Once an existing cluster has answered, this member never forms another one, even if that
    // cluster no longer answers.
    LogStrangers(answered);
    if (may_found && cluster_exists) {
      heard_living();
      heard_living_ = true;
      may_found = false;
    }
    // The first answers of a cluster may only refuse the id from the flags.
    if (knew_cluster || !cluster_exists) LogWaiting(may_found, answered);
    if (stop_asked()) return absl::CancelledError("ended while waiting for the other members");
    base::Pause(kRoundPause);
  }
}

}  // namespace server
