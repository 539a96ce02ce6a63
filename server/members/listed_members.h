// SPDX-License-Identifier: Apache-2.0
//
// listed_members.h: asks the members of --initial-cluster, and answers them before this member
// runs.
//
// Threads: one for each object. Cancel from any.

#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/time.h"
#include "proto/peer.pb.h"
#include "rpc/client/unary_client.h"
#include "rpc/handler.h"
#include "rpc/server/server.h"
#include "server/config/config.h"
#include "server/config/member_list.h"
#include "server/tls/tls_contexts.h"

namespace server {

inline constexpr char kIntroduceMethod[] = "/datum.Peer/Introduce";

// Anybody can call this method, and it runs on the loop that sends heartbeats. So the result
// refuses a request that is far too large, before `handler` decodes it.
rpc::UnaryHandler WithIntroductionLimit(rpc::UnaryHandler handler);

// For IntroduceResponse.token_hash.
std::string TokenHash(const Config& config);

class ListedMembers {
 public:
  struct Answered {
    std::string name;
    // "host:port". A member with several URLs answers several times.
    std::string address;
    absl::StatusOr<datum::peer::IntroduceResponse> response;
  };

  // Leaves out the member `self`.
  ListedMembers(const UrlsByName& listed, const std::string& self, const TlsContexts& tls,
                const base::Clock* clock);

  bool empty() const { return others_.empty(); }

  // Asks all at once.
  std::vector<Answered> Ask(
      absl::FunctionRef<datum::peer::IntroduceRequest(const std::string& address)> request_for,
      base::Duration timeout);
  // Changes nothing, and takes at most a second. The answers say whether `member_id` was removed.
  std::vector<Answered> Look(uint64_t member_id = 0);

  // Requires: `address` is from an answer.
  rpc::UnaryClient& ClientOf(const std::string& address) { return *others_.at(address).client; }

  // All calls fail from now on.
  void Cancel();

 private:
  struct Other {
    std::string name;
    std::unique_ptr<rpc::UnaryClient> client;
  };

  rpc::Dialer dialer_;
  // By address.
  std::map<std::string, Other> others_;
};

// Serves only introductions at --listen-peer-urls.
class WaitingPort {
 public:
  using Answer =
      std::function<datum::peer::IntroduceResponse(const datum::peer::IntroduceRequest&)>;

  // `answer` runs on a thread of the transport. Errors: those of the listening address.
  absl::Status Open(const Config& config, const TlsContexts& tls, const base::Clock* clock,
                    Answer answer);

 private:
  rpc::Registry registry_;
  std::unique_ptr<rpc::Server> server_;
};

}  // namespace server
