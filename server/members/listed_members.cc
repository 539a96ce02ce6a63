// SPDX-License-Identifier: Apache-2.0

#include "server/members/listed_members.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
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

IntroduceRequest LookRequest(uint64_t member_id) {
  IntroduceRequest request;
  request.set_member_id(member_id);
  request.set_newest_format(base::kNewestFormat);
  // Then a member of an older release answers by itself too.
  request.set_forwarded(true);
  return request;
}

ListedMembers::ListedMembers(const UrlsByName& listed, const TlsContexts& tls,
                             const base::Clock* clock)
    : dialer_("introducer", clock, tls.to_peers) {
  List(listed);
}

void ListedMembers::List(const UrlsByName& listed) {
  const std::lock_guard lock(mutex_);
  std::map<std::string, Other> before = std::exchange(others_, {});
  if (is_cancelled_) return;
  for (const auto& [name, urls] : listed) {
    for (const std::string& url : urls) {
      const auto parsed = ParseUrl(url);
      if (!parsed.ok()) continue;
      Other& other = others_[parsed->Address()];
      if (other.name.empty()) other.name = name;
      if (other.client == nullptr) other.client = std::move(before[parsed->Address()].client);
      if (other.client == nullptr)
        other.client = std::make_unique<rpc::UnaryClient>(&dialer_, parsed->DialAddress());
    }
  }
}

ListedMembers::Replies ListedMembers::Call(
    const char* method,
    absl::FunctionRef<std::optional<std::string>(const std::string& address)> request_for,
    base::Duration timeout, const std::function<bool(const std::string&)>& is_enough) {
  struct Inbox {
    std::mutex mutex;
    std::condition_variable has_mail;
    Replies replies;
  };
  const auto inbox = std::make_shared<Inbox>();
  size_t calls = 0;
  for (const auto& [address, other] : others_) {
    std::optional<std::string> request = request_for(address);
    if (!request) continue;
    ++calls;
    other.client->Call(method, {}, *std::move(request), timeout,
                       [inbox, from = address](absl::StatusOr<std::string> reply) {
                         const std::lock_guard lock(inbox->mutex);
                         inbox->replies.emplace(from, std::move(reply));
                         inbox->has_mail.notify_one();
                       });
  }
  std::unique_lock lock(inbox->mutex);
  inbox->has_mail.wait(lock, [&] {
    return inbox->replies.size() == calls ||
           std::ranges::any_of(inbox->replies, [&](const auto& one) {
             return is_enough && one.second.ok() && is_enough(*one.second);
           });
  });
  return inbox->replies;
}

std::vector<ListedMembers::Answered> ListedMembers::Ask(RequestFor request_for,
                                                        base::Duration timeout,
                                                        const IsEnough& is_enough) {
  const auto encode = [&](const std::string& address) -> std::optional<std::string> {
    const std::optional<IntroduceRequest> request = request_for(others_.at(address).name, address);
    return request ? std::optional(request->SerializeAsString()) : std::nullopt;
  };
  const auto ends = [&](const std::string& bytes) {
    IntroduceResponse response;
    return is_enough && response.ParseFromString(bytes) && is_enough(response);
  };
  std::vector<Answered> answers;
  for (const auto& [address, bytes] : Call(kIntroduceMethod, encode, timeout, ends)) {
    answers.push_back({others_.at(address).name, address,
                       bytes.ok() ? rpc::Decode<IntroduceResponse>(*bytes) : bytes.status()});
  }
  return answers;
}

std::vector<ListedMembers::Answered> ListedMembers::Look(uint64_t member_id) {
  return Ask([&](const auto&, const auto&) { return LookRequest(member_id); }, kLookTimeout);
}

void ListedMembers::Cancel() {
  const std::lock_guard lock(mutex_);
  is_cancelled_ = true;
  for (const auto& [address, other] : others_) other.client->Cancel();
}

rpc::ServerOptions PeerPortOptions() {
  // Members ping each other on silent connections, to notice when the network is interrupted.
  return {.endpoint = "peer",
          .ping_interval_min = std::chrono::milliseconds(100),
          .pings_without_calls = true};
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
  rpc::ServerOptions options = PeerPortOptions();
  options.addresses = AddressesOf(config.listen_peer_urls, tls.for_peers, {});
  ASSIGN_OR_RETURN(server_, rpc::Server::Start(options, &registry_, clock));
  return absl::OkStatus();
}

}  // namespace server
