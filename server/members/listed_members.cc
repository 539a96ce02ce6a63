// SPDX-License-Identifier: Apache-2.0

#include "server/members/listed_members.h"

#include <chrono>
#include <future>
#include <utility>

#include "base/sha1.h"
#include "base/status.h"
#include "base/version.h"
#include "rpc/typed.h"

namespace server {

using datum::peer::IntroduceRequest;
using datum::peer::IntroduceResponse;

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

std::string TokenHash(const Config& config) {
  const auto digest = base::Sha1(config.initial_cluster_token);
  return {digest.begin(), digest.end()};
}

ListedMembers::ListedMembers(const UrlsByName& listed, const std::string& self,
                             const TlsContexts& tls, const base::Clock* clock)
    : dialer_("introducer", clock, tls.to_peers) {
  for (const auto& [name, urls] : listed) {
    if (name == self) continue;
    for (const std::string& url : urls) {
      const auto parsed = ParseUrl(url);
      if (!parsed.ok()) continue;
      others_[parsed->Address()] = {
          name, std::make_unique<rpc::UnaryClient>(&dialer_, parsed->DialAddress())};
    }
  }
}

std::vector<ListedMembers::Answered> ListedMembers::Ask(
    absl::FunctionRef<IntroduceRequest(const std::string& address)> request_for,
    base::Duration timeout) {
  std::map<std::string, std::future<absl::StatusOr<std::string>>> calls;
  for (const auto& [address, other] : others_) {
    auto promise = std::make_shared<std::promise<absl::StatusOr<std::string>>>();
    calls[address] = promise->get_future();
    other.client->Call(
        kIntroduceMethod, {}, request_for(address).SerializeAsString(), timeout,
        [promise](absl::StatusOr<std::string> answer) { promise->set_value(std::move(answer)); });
  }
  std::vector<Answered> answers;
  for (const auto& [address, other] : others_) {
    const absl::StatusOr<std::string> bytes = calls[address].get();
    answers.push_back({other.name, address,
                       bytes.ok() ? rpc::Decode<IntroduceResponse>(*bytes) : bytes.status()});
  }
  return answers;
}

std::vector<ListedMembers::Answered> ListedMembers::Look(uint64_t member_id) {
  IntroduceRequest request;
  request.set_member_id(member_id);
  request.set_newest_format(base::kNewestFormat);
  // Then a member of an older release answers by itself too.
  request.set_forwarded(true);
  return Ask([&](const std::string&) { return request; }, std::chrono::seconds(1));
}

void ListedMembers::Cancel() {
  for (const auto& [address, other] : others_) other.client->Cancel();
}

absl::Status WaitingPort::Open(const Config& config, const TlsContexts& tls,
                               const base::Clock* clock, Answer answer) {
  registry_.AddUnary(
      kIntroduceMethod,
      WithIntroductionLimit(rpc::TypedUnary<IntroduceRequest>(
          [answer = std::move(answer)](const rpc::Call&, const IntroduceRequest& request,
                                       const rpc::UnaryDone& done) {
            rpc::Reply(done, absl::OkStatus(), answer(request));
          })));
  rpc::ServerOptions options;
  options.endpoint = "peer";
  options.addresses = AddressesOf(config.listen_peer_urls, tls.for_peers, {});
  ASSIGN_OR_RETURN(server_, rpc::Server::Start(options, &registry_, clock));
  return absl::OkStatus();
}

}  // namespace server
