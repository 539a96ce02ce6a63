// SPDX-License-Identifier: Apache-2.0
//
// peer_prober.h: fetches the cards of the members that this member expects, and of the members that
// have recently called it.
//
// Threads: NoteCaller and Cancel from any; the rest from one.

#pragma once

#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "base/time.h"
#include "server/members/listed_members.h"
#include "server/start/facts.h"
#include "server/tls/tls_contexts.h"

namespace server::start {

class PeerProber {
 public:
  // `clock` must outlive this object.
  PeerProber(const TlsContexts& tls, const base::Clock* clock)
      : clock_(clock), others_({}, tls, clock) {}

  void NoteCaller(const IntroduceRequest& request);

  // Leaves out the URLs in `connected`. See Host::Look for the rest.
  Answers Look(const Facts& facts, bool for_leader, const std::vector<std::string>& connected = {});
  Answers Introduce(const std::map<std::string, IntroduceRequest>& requests);

  void Cancel() { others_.Cancel(); }

 private:
  struct Caller {
    // Empty for a URL at which this member was called.
    std::string name;
    base::TimePoint until;
  };

  const base::Clock* const clock_;
  ListedMembers others_;
  UrlsByName asked_;
  // `member add` may have spelled this member's address differently than its flags do. The leader
  // compares only the texts, so the next request uses the registered spelling.
  std::vector<std::string> registered_urls_;
  std::mutex mutex_;
  // By URL. Guarded by mutex_.
  std::map<std::string, Caller> callers_;
};

}  // namespace server::start
