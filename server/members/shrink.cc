// SPDX-License-Identifier: Apache-2.0

#include "server/members/shrink.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/log_values.h"
#include "base/pause.h"
#include "base/status.h"
#include "glog/logging.h"
#include "google/protobuf/wrappers.pb.h"
#include "rpc/typed.h"
#include "server/members/auto_members.h"
#include "server/members/listed_members.h"
#include "server/members/member_remover.h"

namespace server {
namespace {

constexpr base::Duration kShrinkPause = std::chrono::milliseconds(200);
// How long to wait for a first answer, and for a removal. Both times restart after each removal.
constexpr base::Duration kSilencePatience = std::chrono::seconds(5);
constexpr base::Duration kShrinkPatience = std::chrono::seconds(20);
constexpr base::Duration kShrinkCallTimeout = std::chrono::seconds(7);

// The cluster, as one round of answers shows it.
struct ObservedCluster {
  uint64_t cluster_id = 0;
  // Of the member whose answer counts.
  std::string address;
  bool has_our_token = false;
  std::vector<Member> members;
  bool has_leader = false;
  bool will_be_restored = false;
  std::vector<std::string> leaving;
  size_t voters = 0;
  size_t staying = 0;
  // The addresses of the voters that stay and have answered, by id.
  std::map<uint64_t, std::string> present;
  // Why others have not answered.
  std::vector<std::string> errors;

  // Whether the cluster works after the unlisted members stop. Without a leader, it is enough that
  // a quorum could return.
  bool keeps_quorum() const { return (has_leader ? present.size() : staying) > voters / 2; }
};

ObservedCluster Observe(const Config& config, const WantedMembers& wanted,
                        const std::vector<ListedMembers::Answered>& answers) {
  ObservedCluster cluster;
  const datum::peer::IntroduceResponse* best = nullptr;
  // Older releases send no hash.
  const auto is_ours = [&](const datum::peer::IntroduceResponse& answer) {
    return answer.token_hash().empty() || answer.token_hash() == TokenHash(config);
  };
  const auto rank = [&](const datum::peer::IntroduceResponse& answer) {
    return std::tuple(is_ours(answer), answer.leader() != 0, answer.leader() == answer.answerer());
  };
  std::map<uint64_t, std::string> addresses;
  for (const auto& [name, address, answer] : answers) {
    if (!answer.ok()) {
      cluster.errors.emplace_back(answer.status().message());
      continue;
    }
    if (answer->members().empty()) continue;
    if (is_ours(*answer)) addresses[answer->answerer()] = address;
    if (best != nullptr && rank(*answer) < rank(*best)) continue;
    best = &*answer;
    cluster.address = address;
  }
  if (best == nullptr) return cluster;
  cluster.cluster_id = best->cluster_id();
  cluster.has_our_token = is_ours(*best);
  cluster.has_leader = best->leader() != 0;
  cluster.will_be_restored =
      !config.restore.id.empty() && !std::ranges::contains(best->restore_ids(), config.restore.id);
  for (const datum::peer::KnownMember& member : best->members()) {
    cluster.members.push_back(
        {member.id(), member.name(), {member.peer_urls().begin(), member.peer_urls().end()}});
    const bool stays = wanted.Keeps(cluster.members.back().peer_urls);
    if (!stays) cluster.leaving.push_back(member.name());
    if (member.is_learner()) continue;
    ++cluster.voters;
    cluster.staying += stays ? 1 : 0;
    if (stays && addresses.contains(member.id()))
      cluster.present[member.id()] = addresses[member.id()];
  }
  return cluster;
}

// Empty if that member runs an older release, or has no patterns.
absl::StatusOr<std::vector<std::string>> AskForPatterns(rpc::UnaryClient* member) {
  const auto bytes = member->CallAndWait(kPatternsMethod, {}, "", kShrinkCallTimeout);
  if (absl::IsUnimplemented(bytes.status())) return std::vector<std::string>();
  RETURN_IF_ERROR(bytes.status());
  ASSIGN_OR_RETURN(const auto patterns, rpc::Decode<google::protobuf::BytesValue>(*bytes));
  std::vector<std::string> split = absl::StrSplit(patterns.value(), ',');
  return split;
}

// Checks that the flags describe this cluster. If no member must leave, they may differ, because an
// upgrade may be about to change them.
// Errors: InvalidArgument; those of a call.
absl::Status CheckFlagsFit(const ObservedCluster& cluster, const UrlsByName& list,
                           const WantedMembers& wanted, ListedMembers* listed) {
  std::vector<Member> unlisted = cluster.members;
  std::erase_if(unlisted, [&](const Member& member) {
    return std::ranges::any_of(member.peer_urls, [&](const std::string& url) {
      return wanted.urls.contains(CanonicalUrl(url));
    });
  });
  if (unlisted.empty()) return absl::OkStatus();
  if (!cluster.has_our_token) {
    return absl::InvalidArgumentError(
        absl::StrCat("the member at ", cluster.address, " has another --initial-cluster-token"));
  }
  const auto is_covered = [&](const Member& member) {
    return MatchesPatterns(wanted.patterns, member.peer_urls);
  };
  if (std::ranges::none_of(cluster.members, is_covered))
    return absl::InvalidArgumentError("--auto-members matches no member of the cluster");
  ASSIGN_OR_RETURN(const auto patterns, AskForPatterns(&listed->ClientOf(cluster.address)));
  for (const Member& member : unlisted) {
    if (is_covered(member) && list.contains(member.name)) {
      return absl::InvalidArgumentError(absl::StrCat("--initial-cluster has a wrong URL for ",
                                                     member.name, ", which is at ",
                                                     absl::StrJoin(member.peer_urls, ",")));
    }
    if (!patterns.empty() && is_covered(member) != MatchesPatterns(patterns, member.peer_urls)) {
      return absl::InvalidArgumentError(
          absl::StrCat("the members run with --auto-members=", absl::StrJoin(patterns, ","),
                       ", which differs for ", member.name));
    }
  }
  return absl::OkStatus();
}

// Fails for flags that do not fit, unless a restore follows. A restore may change the token and the
// URLs, and keeps only the listed members.
absl::Status RefuseFlags(const ObservedCluster& cluster, const absl::Status& cause) {
  if (!cluster.will_be_restored) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the flags do not fit the cluster: ", cause.message(), ". Keep its members running"));
  }
  LOG(INFO) << "nothing to remove cause=\"a restore will replace the cluster\"";
  return absl::OkStatus();
}

absl::Status AskForRemoval(const ObservedCluster& cluster, const std::vector<std::string>& urls,
                           ListedMembers* listed) {
  datum::peer::RemoveUnlistedRequest request;
  request.set_cluster_id(cluster.cluster_id);
  request.mutable_peer_urls()->Assign(urls.begin(), urls.end());
  absl::Status failure = absl::UnavailableError("no voter that would stay answers");
  for (const auto& [id, address] : cluster.present) {
    const auto bytes = listed->ClientOf(address).CallAndWait(
        kRemoveUnlistedMethod, {}, request.SerializeAsString(), kShrinkCallTimeout);
    failure = bytes.status();
    if (!bytes.ok()) continue;
    ASSIGN_OR_RETURN(const auto response, rpc::Decode<datum::peer::RemoveUnlistedResponse>(*bytes));
    if (response.removed_name().empty())
      return absl::NotFoundError(
          "--auto-members of the running members does not match the unlisted ones");
    LOG(INFO) << "member removed member=" << base::Quoted(response.removed_name());
    return absl::OkStatus();
  }
  if (!absl::IsUnimplemented(failure)) return failure;
  return absl::UnimplementedError(
      "the members run without --auto-members; give them that flag and this release first");
}

absl::Status GiveUp(const ObservedCluster& cluster, const absl::Status& cause) {
  if (cluster.has_leader && (absl::IsUnimplemented(cause) || absl::IsNotFound(cause)))
    return RefuseFlags(cluster, cause);
  const std::string names = absl::StrJoin(cluster.leaving, ", ");
  if (!cluster.keeps_quorum() && !cluster.will_be_restored) {
    return absl::FailedPreconditionError(
        absl::StrCat("cannot remove ", names, ": ", cause.message(),
                     ". Keep them running, because the quorum needs them"));
  }
  LOG(WARNING) << "members not removed members=" << base::Quoted(names)
               << " error=" << base::Quoted(cause.message())
               << " action=\"a voter removes them when it starts with the new list\"";
  return absl::OkStatus();
}

// Decides whether it is a failure that no member answers. A running cluster may only be out of
// reach, so it usually is. The exceptions are a restore, which needs no removal, and Kubernetes,
// whose hook also runs before a first install or a repair. There the URLs decide, because chart 0.3
// passes no flag for it.
absl::Status JudgeSilence(const Config& config, const std::string& cause) {
  const bool is_in_kubernetes = std::ranges::any_of(
      config.auto_members, [](const std::string& one) { return absl::StrContains(one, ".svc."); });
  if (config.initial_cluster_state == "existing" ||
      (config.restore.id.empty() && !is_in_kubernetes)) {
    return absl::FailedPreconditionError(
        absl::StrCat("nothing was removed: ", cause, ". Keep all members running"));
  }
  LOG(WARNING) << "nothing removed cause=" << base::Quoted(cause);
  return absl::OkStatus();
}

bool HostExists(const std::string& url) {
  const absl::StatusOr<HostPort> parsed = ParseUrl(url);
  return parsed.ok() && (parsed->is_file() || !Resolve(parsed->HostName()).empty());
}

// Adds the next two numbered hosts of a StatefulSet to the list. If the listed members are down,
// only those hosts can show that a cluster exists.
UrlsByName WithSuccessors(const UrlsByName& list, const WantedMembers& wanted) {
  UrlsByName asked = list;
  for (const auto& [name, urls] : list) {
    const size_t digits = name.rfind('-') + 1;
    uint32_t number = 0;
    if (digits == 0 || !absl::SimpleAtoi(name.substr(digits), &number)) continue;
    for (const uint32_t next : {number + 1, number + 2}) {
      const std::string successor = absl::StrCat(name.substr(0, digits), next);
      const std::string url =
          absl::StrReplaceAll(urls.front(), {{"//" + name + ".", "//" + successor + "."}});
      if (!wanted.Keeps({url})) asked.try_emplace(successor, std::vector{url});
    }
  }
  return asked;
}

}  // namespace

absl::Status ShrinkCluster(const Config& config, const std::function<bool()>& stop_asked) {
  ASSIGN_OR_RETURN(const UrlsByName list, ListedIn(config));
  const WantedMembers wanted = WantedMembers::Of(config.auto_members, list);
  std::vector<std::string> urls;
  for (const auto& [name, own] : list) urls.insert(urls.end(), own.begin(), own.end());
  // Before a first install, the certificates may not exist either.
  const UrlsByName asked = WithSuccessors(list, wanted);
  if (std::ranges::none_of(
          asked, [](const auto& one) { return std::ranges::any_of(one.second, HostExists); })) {
    return JudgeSilence(config, "no member's name resolves");
  }
  const absl::StatusOr<TlsContexts> tls = LoadTls(config);
  // A restore is how a cluster gets its first certificates for members.
  if (!tls.ok() && !config.restore.id.empty()) {
    return JudgeSilence(config, std::string(tls.status().message()));
  }
  RETURN_IF_ERROR(tls.status());
  const base::SystemClock clock;
  ListedMembers listed(asked, *tls, &clock);
  ObservedCluster cluster;
  for (base::TimePoint since = clock.Now(); !stop_asked(); base::Pause(kShrinkPause)) {
    ObservedCluster seen = Observe(config, wanted, listed.Look());
    // A cluster that falls silent has still the members that it had.
    if (seen.cluster_id != 0 || cluster.cluster_id == 0) cluster = std::move(seen);
    if (cluster.cluster_id == 0) {
      if (clock.Now() < since + kSilencePatience) continue;
      cluster.errors.insert(cluster.errors.begin(), "no member with data answers");
      return JudgeSilence(config, absl::StrJoin(cluster.errors, "; "));
    }
    const absl::Status fits = CheckFlagsFit(cluster, list, wanted, &listed);
    if (absl::IsInvalidArgument(fits)) return RefuseFlags(cluster, fits);
    if ((fits.ok() && cluster.leaving.empty()) ||
        (cluster.will_be_restored && !cluster.has_leader)) {
      LOG(INFO) << "nothing to remove cause="
                << base::Quoted(!cluster.leaving.empty() ? "a restore will replace the cluster"
                                                         : "all members are listed");
      return absl::OkStatus();
    }
    const absl::Status removed = fits.ok() ? AskForRemoval(cluster, urls, &listed) : fits;
    if (removed.ok()) since = clock.Now();
    if (absl::IsUnimplemented(removed) || clock.Now() > since + kShrinkPatience)
      return GiveUp(cluster, removed);
  }
  return absl::CancelledError("ended before the members were removed");
}

}  // namespace server
