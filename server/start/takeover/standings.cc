// SPDX-License-Identifier: Apache-2.0

#include "server/start/takeover/standings.h"

#include <algorithm>
#include <utility>

#include "base/status.h"
#include "rpc/typed.h"
#include "server/members/listed_members.h"
#include "store/backup/first_state.h"

namespace server {
namespace {

using datum::peer::IntroduceResponse;
using datum::takeover::Standing;

constexpr char kMethod[] = "/datum.Peer/Takeover";
constexpr base::Duration kAnswerTimeout = std::chrono::seconds(3);

}  // namespace

void RegisterStanding(rpc::Registry* registry, std::function<Standing()> standing) {
  // The request is empty, so nobody can make the member decode a large one.
  registry->AddUnary(kMethod, [standing = std::move(standing)](const rpc::Call&, const std::string&,
                                                               const rpc::UnaryDone& done) {
    rpc::Reply(done, absl::OkStatus(), standing());
  });
}

Standing StandingOfServing(uint64_t cluster_id, uint64_t member_id, const Membership& membership,
                           uint64_t first_state) {
  Standing standing;
  standing.set_cluster_id(cluster_id);
  standing.set_member_id(member_id);
  standing.set_serves(true);
  // The state of a cluster that was not restored has no such record.
  if (!membership.members.empty())
    standing.set_first_state(std::max(first_state, store::kEmptyFirstState));
  for (const uint64_t id : membership.removed) standing.add_removed(id);
  for (const auto& [id, member] : membership.members) {
    (member.data_dir_uuid.empty() ? standing.mutable_unbound() : standing.mutable_bound())->Add(id);
  }
  return standing;
}

absl::StatusOr<std::unique_ptr<Standings>> Standings::Open(
    const Config& config, const TlsContexts& tls, const base::Clock* clock,
    const std::set<std::string>& urls, const Standing& own, const EtcdMembers& members) {
  std::unique_ptr<Standings> standings(
      new Standings({{"etcd", {urls.begin(), urls.end()}}}, tls, clock));
  standings->Publish(own);
  RegisterStanding(standings->port_.registry(),
                   [self = standings.get()] { return self->published(); });
  // Members with empty directories must learn that the cluster exists. Otherwise they could form an
  // empty one with the same ids.
  IntroduceResponse response;
  response.set_state(IntroduceResponse::LIVING);
  response.set_answerer(own.member_id());
  response.set_cluster_id(own.cluster_id());
  for (const auto& [id, member] : members.members) {
    datum::peer::KnownMember* const known = response.add_members();
    known->set_id(id);
    known->set_name(member.name());
    *known->mutable_peer_urls() = member.peer_urls();
    known->set_is_learner(member.is_learner());
  }
  response.set_why("takes over from etcd; a leader accepts this member after that");
  RETURN_IF_ERROR(
      standings->port_.Open(config, tls, clock, [response, self = standings.get()](const auto&) {
        IntroduceResponse current = response;
        current.set_restored_revision(self->revision_);
        return current;
      }));
  return standings;
}

void Standings::Publish(const Standing& own) {
  const std::lock_guard lock(mutex_);
  own_ = own;
}

void Standings::Announce(const Config& config, int64_t revision) {
  revision_ = revision;
  datum::peer::IntroduceRequest request = LookRequest(published().member_id());
  const auto& urls = config.initial_advertise_peer_urls;
  request.mutable_caller()->set_name(config.name);
  request.mutable_caller()->mutable_peer_urls()->Assign(urls.begin(), urls.end());
  others_.Ask([&](const auto&, const auto&) { return request; }, kLookTimeout);
}

Standing Standings::published() const {
  const std::lock_guard lock(mutex_);
  return own_;
}

std::map<std::string, absl::StatusOr<Standing>> Standings::Ask() {
  std::map<std::string, absl::StatusOr<Standing>> answers;
  const auto empty = [](const std::string&) { return std::string(); };
  for (const auto& [address, bytes] : others_.Call(kMethod, empty, kAnswerTimeout)) {
    absl::StatusOr<Standing> answer = bytes.ok() ? rpc::Decode<Standing>(*bytes) : bytes.status();
    // The flags name this member's own address too.
    if (answer.ok() && answer->process() == published().process()) continue;
    answers[address] = std::move(answer);
  }
  return answers;
}

}  // namespace server
