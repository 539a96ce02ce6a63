// SPDX-License-Identifier: Apache-2.0

#include "server/members/introducer.h"
#include "base/log_values.h"

#include <algorithm>
#include <future>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/pause.h"
#include "base/status.h"
#include "base/version.h"
#include "glog/logging.h"
#include "raft/core/joining.h"
#include "rpc/server/server.h"
#include "rpc/typed.h"

namespace server {
namespace {

using datum::peer::IntroduceRequest;
using datum::peer::IntroduceResponse;

constexpr base::Duration kRoundPause = std::chrono::milliseconds(100);
// A leader may need this long to write its decision to the log.
constexpr base::Duration kAnswerTimeout = std::chrono::seconds(6);
constexpr base::Duration kLogPause = std::chrono::seconds(10);

std::string TextOf(const absl::StatusOr<IntroduceResponse>& answer, Seen seen) {
  if (!answer.ok()) return std::string(answer.status().message());
  if (seen == Seen::kStranger) return "of another cluster";
  if (!answer->why().empty()) return answer->why();
  if (seen == Seen::kJoins) return "waits too, with --initial-cluster-state=existing";
  return answer->state() == IntroduceResponse::FOUNDING ? "starts too" : "undecided";
}

}  // namespace

rpc::UnaryHandler WithIntroductionLimit(rpc::UnaryHandler handler) {
  return [handler = std::move(handler)](const rpc::Call& call, std::string request,
                                        rpc::UnaryDone done) {
    if (request.size() > (64 << 10)) {
      return done(absl::ResourceExhaustedError("a member's name and URLs are larger than 64 KiB"),
                  "");
    }
    handler(call, std::move(request), std::move(done));
  };
}

Introducer::Introducer(const Config& config, const InitialCluster& initial,
                       std::string data_dir_uuid, TlsContexts tls, const base::Clock* clock)
    : config_(config),
      initial_(initial),
      uuid_(std::move(data_dir_uuid)),
      tls_(std::move(tls)),
      clock_(clock) {
  for (const InitialMember& member : initial.members) {
    if (member.id == initial.self) own_urls_ = member.peer_urls;
  }
}

std::vector<Introducer::Other> Introducer::Others(rpc::Dialer* dialer) const {
  std::vector<Other> others;
  for (const InitialMember& member : initial_.members) {
    if (member.id == initial_.self) continue;
    for (const std::string& url : member.peer_urls) {
      const auto parsed = ParseUrl(url);
      if (!parsed.ok()) continue;
      others.push_back({member.id, parsed->Address(),
                        std::make_unique<rpc::UnaryClient>(dialer, parsed->DialAddress())});
    }
  }
  return others;
}

IntroduceRequest Introducer::Request() const {
  IntroduceRequest request;
  // The flags of a member that joins do not name the founders, so they give no cluster id.
  if (config_.initial_cluster_state == "new") request.set_cluster_id(initial_.cluster_id);
  request.set_name(config_.name);
  for (const std::string& url : own_urls_) request.add_peer_urls(url);
  request.set_data_dir_uuid(uuid_);
  request.set_newest_format(base::kNewestFormat);
  return request;
}

std::vector<Introducer::Answered> Introducer::Ask(const std::vector<Other>& others) const {
  const std::string request = Request().SerializeAsString();
  std::vector<std::future<absl::StatusOr<std::string>>> calls;
  for (const Other& other : others) {
    auto promise = std::make_shared<std::promise<absl::StatusOr<std::string>>>();
    calls.push_back(promise->get_future());
    other.client->Call(
        kIntroduceMethod, {}, request, kAnswerTimeout,
        [promise](absl::StatusOr<std::string> answer) { promise->set_value(std::move(answer)); });
  }
  std::vector<Answered> answers;
  for (size_t i = 0; i < others.size(); ++i) {
    const absl::StatusOr<std::string> bytes = calls[i].get();
    answers.push_back({others[i].member, others[i].address,
                       bytes.ok() ? rpc::Decode<IntroduceResponse>(*bytes) : bytes.status()});
  }
  return answers;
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
         !IsOfInitialCluster(initial_, answer);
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
  for (const Answered& answered : answers) {
    Seen seen = answered.response.ok() ? SeenAs(*answered.response) : Seen::kDown;
    if (answered.response.ok() && IsStranger(*answered.response)) seen = Seen::kStranger;
    lines.push_back(absl::StrCat(answered.address, ": ", TextOf(answered.response, seen)));
    // One URL of a member that answers is enough.
    Seen& known = others.try_emplace(answered.member, seen).first->second;
    if (known == Seen::kDown) known = seen;
  }
  const std::string helps =
      WhatHelps(others, config_.initial_cluster_state == "existing", heard_living_);
  LOG(WARNING) << "waiting to join member=" << config_.name << " data_dir=empty for="
               << (may_found ? "\"a quorum of new members, or a leader that accepts this one\""
                             : "\"a leader that accepts this member\"")
               << " others=" << base::Quoted(absl::StrJoin(lines, "; "))
               << (helps.empty() ? "" : " help=" + base::Quoted(helps));
}

absl::StatusOr<Introduced> Introducer::Run(bool may_found,
                                           const std::function<void()>& heard_living,
                                           const std::function<bool()>& stop_asked) {
  heard_living_ = config_.initial_cluster_state == "new" && !may_found;
  rpc::Dialer dialer("introducer", clock_, tls_.to_peers);
  const std::vector<Other> others = Others(&dialer);
  if (others.empty()) {
    if (may_found) return Found({});
    return absl::FailedPreconditionError(
        "--initial-cluster-state: 'existing' needs the other members in --initial-cluster");
  }
  rpc::Registry registry;
  registry.AddUnary(
      kIntroduceMethod,
      WithIntroductionLimit(rpc::TypedUnary<IntroduceRequest>(
          [this](const rpc::Call&, const IntroduceRequest& request, const rpc::UnaryDone& done) {
            rpc::Reply(done, absl::OkStatus(), Answer(request));
          })));
  rpc::ServerOptions options;
  options.endpoint = "peer";
  options.addresses = AddressesOf(config_.listen_peer_urls, tls_.for_peers, {});
  ASSIGN_OR_RETURN(const auto server, rpc::Server::Start(options, &registry, clock_));
  for (;;) {
    const std::vector<Answered> answered = Ask(others);
    std::vector<IntroduceResponse> answers;
    for (const Answered& answer : answered) {
      if (answer.response.ok()) answers.push_back(*answer.response);
    }
    const StartDecision decision = DecideStart(may_found, initial_, answers);
    if (decision.kind == StartDecision::Kind::kFound) return Found(answers);
    if (decision.kind == StartDecision::Kind::kJoin) return Join(decision.answer);
    AdoptRegisteredUrls(answers);
    // Once an existing cluster has answered, this member never forms another one, even if that
    // cluster no longer answers.
    LogStrangers(answered);
    const bool cluster_exists =
        std::any_of(answers.begin(), answers.end(), [this](const IntroduceResponse& answer) {
          return answer.state() == IntroduceResponse::LIVING && !IsStranger(answer);
        });
    if (may_found && cluster_exists) {
      heard_living();
      heard_living_ = true;
      may_found = false;
    }
    LogWaiting(may_found, answered);
    if (stop_asked()) return absl::CancelledError("ended while waiting for the other members");
    base::Pause(kRoundPause);
  }
}

}  // namespace server
