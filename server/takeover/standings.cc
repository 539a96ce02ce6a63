// SPDX-License-Identifier: Apache-2.0

#include "server/takeover/standings.h"

#include <algorithm>
#include <future>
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

absl::StatusOr<std::unique_ptr<Standings>> Standings::Open(const Config& config,
                                                           const TlsContexts& tls,
                                                           const base::Clock* clock,
                                                           const std::set<std::string>& urls,
                                                           const Standing& own) {
  std::unique_ptr<Standings> standings(new Standings(tls, clock));
  standings->Publish(own);
  for (const std::string& url : urls) {
    const auto parsed = ParseUrl(url);
    if (!parsed.ok()) continue;
    standings->clients_[parsed->Address()] =
        std::make_unique<rpc::UnaryClient>(&standings->dialer_, parsed->DialAddress());
  }
  RegisterStanding(&standings->registry_, [self = standings.get()] { return self->published(); });
  standings->RefuseIntroductions();
  rpc::ServerOptions options;
  options.endpoint = "peer";
  options.addresses = AddressesOf(config.listen_peer_urls, tls.for_peers, {});
  ASSIGN_OR_RETURN(standings->server_, rpc::Server::Start(options, &standings->registry_, clock));
  return standings;
}

// Members with empty directories must learn that the cluster exists. Otherwise they could form an
// empty one with the same ids.
void Standings::RefuseIntroductions() {
  IntroduceResponse response;
  response.set_state(IntroduceResponse::LIVING);
  response.set_answerer(published().member_id());
  response.set_cluster_id(published().cluster_id());
  response.set_why("takes over from etcd; a leader accepts this member after that");
  registry_.AddUnary(kIntroduceMethod,
                     [response](const rpc::Call&, const std::string&, const rpc::UnaryDone& done) {
                       rpc::Reply(done, absl::OkStatus(), response);
                     });
}

void Standings::Publish(const Standing& own) {
  const std::lock_guard lock(mutex_);
  own_ = own;
}

Standing Standings::published() const {
  const std::lock_guard lock(mutex_);
  return own_;
}

std::map<std::string, absl::StatusOr<Standing>> Standings::Ask() {
  using Answer = absl::StatusOr<std::string>;
  std::map<std::string, std::future<Answer>> calls;
  for (const auto& [address, client] : clients_) {
    auto promise = std::make_shared<std::promise<Answer>>();
    calls[address] = promise->get_future();
    client->Call(kMethod, {}, "", kAnswerTimeout,
                 [promise](Answer answer) { promise->set_value(std::move(answer)); });
  }
  std::map<std::string, absl::StatusOr<Standing>> answers;
  for (auto& [address, call] : calls) {
    const Answer bytes = call.get();
    absl::StatusOr<Standing> answer = bytes.ok() ? rpc::Decode<Standing>(*bytes) : bytes.status();
    // The flags name this member's own address too.
    if (answer.ok() && answer->process() == published().process()) continue;
    answers[address] = std::move(answer);
  }
  return answers;
}

}  // namespace server
