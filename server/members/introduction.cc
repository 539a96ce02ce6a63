// SPDX-License-Identifier: Apache-2.0

#include "server/members/introduction.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/log_values.h"
#include "base/sha1.h"
#include "server/config/member_list.h"

namespace server {
namespace {

using datum::peer::IntroduceRequest;
using datum::peer::IntroduceResponse;

constexpr size_t kAutoMembersMax = 64;

uint64_t ReplacementId(std::vector<std::string> peer_urls, uint64_t cluster_id,
                       const std::string& uuid, bool of_learner) {
  std::sort(peer_urls.begin(), peer_urls.end());
  const auto digest = base::Sha1(absl::StrCat(absl::StrJoin(peer_urls, ""), base::Hex(cluster_id),
                                              uuid, of_learner ? "learner" : "voter"));
  uint64_t id = 0;
  for (size_t i = 0; i < 8; ++i) id = id << 8 | digest[i];
  return id;
}

LeaderDecision Refuse(std::string why) {
  LeaderDecision decision;
  decision.why = std::move(why);
  return decision;
}

bool HasUrlOf(const Member& member, const IntroduceRequest& request) {
  return std::any_of(request.peer_urls().begin(), request.peer_urls().end(),
                     [&member](const std::string& url) {
                       return std::count(member.peer_urls.begin(), member.peer_urls.end(), url) > 0;
                     });
}

// True if more than half of the other voters are connected.
bool OthersHealthy(const LeaderView& view, uint64_t id) {
  size_t others = 0;
  size_t connected = 0;
  for (const auto& [other, member] : view.membership.members) {
    if (other == id || member.is_learner) continue;
    ++others;
    connected += view.connected(other) ? 1 : 0;
  }
  return connected > others / 2;
}

LeaderDecision DecideReplacement(const LeaderView& view, const Member& lost,
                                 const IntroduceRequest& request) {
  const std::string what = absl::StrCat("member ", base::Hex(lost.id), " (", lost.name,
                                        ") belongs to another data directory than the one that "
                                        "starts under its name");
  if (!view.replaces) {
    return Refuse(absl::StrCat(what, kReplacementIsOff));
  }
  if (view.connected(lost.id)) {
    return Refuse(absl::StrCat(what, ", and the member is running there"));
  }
  if (!OthersHealthy(view, lost.id)) {
    return Refuse(absl::StrCat(what, "; it is replaced once a quorum of the others is healthy"));
  }
  LeaderDecision decision;
  decision.kind = LeaderDecision::Kind::kReplace;
  decision.member_id = lost.id;
  decision.by.peer_urls = lost.peer_urls;
  decision.by.name = lost.name;
  decision.by.is_learner = true;
  decision.by.votes_when_ready = !lost.is_learner || WaitsToVote(lost, view.cluster_id);
  decision.by.data_dir_uuid = request.data_dir_uuid();
  decision.by.id = ReplacementId(lost.peer_urls, view.cluster_id, request.data_dir_uuid(),
                                 !decision.by.votes_when_ready);
  return decision;
}

bool IsPartyOfRestore(const LeaderView& view, const IntroduceRequest& request) {
  const auto listed = view.listed.find(request.name());
  return !view.restore_id.empty() && request.consented_to() == view.restore_id &&
         listed != view.listed.end() &&
         std::ranges::is_permutation(listed->second, request.peer_urls());
}

LeaderDecision DecideAddition(const LeaderView& view, const IntroduceRequest& request) {
  for (const auto& [id, member] : view.membership.members) {
    if (member.name != request.name()) continue;
    return Refuse(absl::StrCat("member ", base::Hex(id), " (", member.name,
                               ") has other peer URLs: ", absl::StrJoin(member.peer_urls, ",")));
  }
  if (view.membership.members.size() >= kAutoMembersMax) {
    return Refuse(absl::StrCat("--auto-members adds none beyond ", kAutoMembersMax, " members"));
  }
  LeaderDecision decision;
  decision.kind = LeaderDecision::Kind::kAdd;
  decision.never_started = true;
  Member& added = decision.by;
  added.name = request.name();
  added.peer_urls = {request.peer_urls().begin(), request.peer_urls().end()};
  added.is_learner = true;
  added.votes_when_ready = request.joins_as() == IntroduceRequest::VOTER;
  added.data_dir_uuid = request.data_dir_uuid();
  // With the index, because an earlier addition of this directory may have been removed.
  added.id = AddedMemberId(added.peer_urls, view.cluster_id + view.membership.index.value());
  decision.member_id = added.id;
  return decision;
}

}  // namespace

bool IsOfInitialCluster(const InitialCluster& initial, const IntroduceResponse& answer) {
  if (answer.cluster_id() == initial.cluster_id) return true;
  return std::any_of(answer.members().begin(), answer.members().end(), [&](const auto& known) {
    return std::any_of(initial.members.begin(), initial.members.end(),
                       [&](const InitialMember& member) { return member.id == known.id(); });
  });
}

std::vector<std::string> RegisteredUrls(const IntroduceResponse& answer, const std::string& name,
                                        const std::vector<std::string>& urls,
                                        const Resolver& resolve) {
  std::vector<std::string> found;
  for (const auto& member : answer.members()) {
    // A member that has never started has no name.
    if (!member.name().empty() && member.name() != name) continue;
    std::vector<std::string> registered(member.peer_urls().begin(), member.peer_urls().end());
    if (std::ranges::is_permutation(registered, urls)) return {};
    if (found.empty() && SameUrls(registered, urls, resolve)) found = std::move(registered);
  }
  return found;
}

StartDecision DecideStart(bool may_found, const InitialCluster& initial,
                          const std::vector<IntroduceResponse>& answers, bool needs_all) {
  StartDecision decision;
  std::set<uint64_t> founding = {initial.self};
  bool cluster_exists = false;
  for (const IntroduceResponse& answer : answers) {
    const bool bound = answer.outcome() == IntroduceResponse::BOUND ||
                       answer.outcome() == IntroduceResponse::REPLACED;
    if (bound) {
      decision.kind = StartDecision::Kind::kJoin;
      decision.answer = answer;
      return decision;
    }
    if (!answer.why().empty()) decision.why = answer.why();
    cluster_exists |= answer.had_data();
    if (answer.state() == IntroduceResponse::LIVING) {
      cluster_exists |= IsOfInitialCluster(initial, answer);
    } else if (answer.cluster_id() == initial.cluster_id &&
               answer.outcome() != IntroduceResponse::REFUSED) {
      founding.insert(answer.answerer());
    }
  }
  size_t initial_founders = 0;
  for (const InitialMember& member : initial.members) initial_founders += founding.count(member.id);
  const size_t needed = needs_all ? initial.members.size() : initial.members.size() / 2 + 1;
  if (may_found && !cluster_exists && initial_founders >= needed) {
    decision.kind = StartDecision::Kind::kFound;
  }
  return decision;
}

std::string WhyNotFoundWith(const std::vector<Member>& founders, const IntroduceRequest& request) {
  for (const Member& founder : founders) {
    if (!HasUrlOf(founder, request)) continue;
    if (founder.data_dir_uuid == request.data_dir_uuid()) return "";
    return absl::StrCat("this cluster was formed ",
                        founder.data_dir_uuid.empty() ? "without " : "with ", founder.name,
                        founder.data_dir_uuid.empty() ? "" : " in another data directory",
                        ", and may still have its data: this member joins when a quorum answers");
  }
  return "";
}

LeaderDecision DecideIntroduction(const LeaderView& view, const IntroduceRequest& request) {
  if (request.cluster_id() != 0 && request.cluster_id() != view.cluster_id) {
    return Refuse(absl::StrCat("this is cluster ", base::Hex(view.cluster_id),
                               ", but the flags of ", request.name(), " are those of cluster ",
                               base::Hex(request.cluster_id()),
                               "; to make it a member of this cluster: "
                               "--initial-cluster-state=existing"));
  }
  const std::vector<std::string> urls(request.peer_urls().begin(), request.peer_urls().end());
  const Member* member = view.membership.FindByUrls(urls);
  if (member == nullptr && request.joins_as() != IntroduceRequest::NONE &&
      (MatchesPatterns(view.admitted, urls) || IsPartyOfRestore(view, request))) {
    return DecideAddition(view, request);
  }
  if (member == nullptr || (member->started() && member->name != request.name())) {
    return Refuse(absl::StrCat("no member of cluster ", base::Hex(view.cluster_id), " is called ",
                               request.name(), " at ", absl::StrJoin(urls, ",")));
  }
  if (!member->data_dir_uuid.empty() && member->data_dir_uuid != request.data_dir_uuid()) {
    return DecideReplacement(view, *member, request);
  }
  LeaderDecision decision;
  decision.kind = member->data_dir_uuid.empty() ? LeaderDecision::Kind::kBind
                                                : LeaderDecision::Kind::kAlreadyBound;
  decision.member_id = member->id;
  decision.never_started = !member->started();
  return decision;
}

bool WaitsToVote(const Member& member, uint64_t cluster_id) {
  if (!member.is_learner) return false;
  return member.votes_when_ready ||
         member.id == ReplacementId(member.peer_urls, cluster_id, member.data_dir_uuid, false);
}

}  // namespace server
