// SPDX-License-Identifier: Apache-2.0

#include "server/start/host/peer_prober.h"

#include <algorithm>
#include <chrono>
#include <optional>

#include "server/config/same_address.h"
#include "server/members/introduction.h"
#include "server/start/cards.h"
#include "server/start/cluster_views.h"

namespace server::start {
namespace {

// A leader may need this long to write its decision to the log.
constexpr base::Duration kIntroductionTimeout = std::chrono::seconds(6);
constexpr base::Duration kCallerLifetime = std::chrono::seconds(8);
constexpr size_t kCallersMax = 64;
constexpr size_t kCallerBytesMax = 4096;

}  // namespace

void PeerProber::NoteCaller(const IntroduceRequest& request) {
  if (request.caller().ByteSizeLong() + request.called_url().size() > kCallerBytesMax) return;
  const std::lock_guard lock(mutex_);
  const auto note = [&](const std::string& url, const std::string& name) {
    if (callers_.size() < kCallersMax || callers_.contains(url))
      callers_[url] = {name, clock_->Now() + kCallerLifetime};
  };
  for (const std::string& url : request.caller().peer_urls()) note(url, request.caller().name());
  // The caller may know this member by another URL. Asking that URL shows whether it leads here.
  if (!request.called_url().empty()) note(request.called_url(), "");
}

Answers PeerProber::Look(const Facts& facts, bool for_leader,
                         const std::vector<std::string>& connected) {
  const UrlsByName expected = ExpectedMembers(facts);
  asked_ = expected;
  {
    const std::lock_guard lock(mutex_);
    // During a restore, callers do not expire: a member that converts etcd's data stops calling,
    // but still answers.
    if (facts.running || !HasPendingRestore(facts))
      std::erase_if(callers_, [&](const auto& one) { return one.second.until < clock_->Now(); });
    for (const auto& [url, caller] : callers_) {
      if (!caller.name.empty() ||
          !std::ranges::contains(facts.flags.initial_advertise_peer_urls, url))
        asked_[caller.name.empty() ? facts.flags.name : caller.name].push_back(url);
    }
  }
  for (auto& [name, urls] : asked_)
    std::erase_if(urls,
                  [&](const std::string& url) { return std::ranges::contains(connected, url); });
  others_.List(asked_);

  const Card self = CardOf(facts);
  const auto request_for = [&](const std::string& name, const std::string& address) {
    IntroduceRequest request = LookRequest(self.member_id());
    // Only an expected member is asked to call back. Otherwise two members would call each other
    // for ever.
    if (expected.contains(name) && HasAddress(expected.at(name), address) && !facts.flags.dry_run) {
      *request.mutable_caller() = self.place();
      request.set_called_url(UrlsAt(expected.at(name), address).front());
    }
    return request;
  };
  Answers answers = others_.Ask(request_for, kLookTimeout, [&](const IntroduceResponse& answer) {
    return for_leader && answer.card().has_leader() && AreOneCluster(self, answer.card());
  });
  AddCards(self.member_id(), asked_, &answers);
  return answers;
}

Answers PeerProber::Introduce(const std::map<std::string, IntroduceRequest>& requests) {
  const auto request_for = [&](const std::string&,
                               const std::string& address) -> std::optional<IntroduceRequest> {
    if (!requests.contains(address)) return std::nullopt;
    IntroduceRequest request = requests.at(address);
    if (!registered_urls_.empty())
      request.mutable_peer_urls()->Assign(registered_urls_.begin(), registered_urls_.end());
    return request;
  };
  Answers answers = others_.Ask(request_for, kIntroductionTimeout);
  for (const auto& [name, address, answer] : answers) {
    const IntroduceRequest& sent = requests.at(address);
    if (!answer.ok() || answer->outcome() != IntroduceResponse::REFUSED ||
        answer->cluster_id() != sent.cluster_id())
      continue;
    registered_urls_ = RegisteredUrls(*answer, sent.name(),
                                      {sent.peer_urls().begin(), sent.peer_urls().end()}, Resolve);
    if (!registered_urls_.empty()) break;
  }
  AddCards(/*self=*/0, asked_, &answers);
  return answers;
}

}  // namespace server::start
