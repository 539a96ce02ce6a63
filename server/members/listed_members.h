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
#include <mutex>
#include <optional>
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

// A request that only asks for a member's card. The answers say whether `member_id` was removed.
datum::peer::IntroduceRequest LookRequest(uint64_t member_id);
inline constexpr base::Duration kLookTimeout = std::chrono::seconds(1);

class ListedMembers {
 public:
  struct Answered {
    std::string name;
    // "host:port". A member with several URLs answers several times.
    std::string address;
    absl::StatusOr<datum::peer::IntroduceResponse> response;
  };

  ListedMembers(const UrlsByName& listed, const TlsContexts& tls, const base::Clock* clock);

  // Replaces the list. Connections to the addresses that stay are kept.
  void List(const UrlsByName& listed);

  // Call and Ask send to all members at once, except those for which `request_for` returns nothing.
  // They return early, without the missing answers, when `is_enough` accepts an answer.
  using Replies = std::map<std::string, absl::StatusOr<std::string>>;
  Replies Call(
      const char* method,
      absl::FunctionRef<std::optional<std::string>(const std::string& address)> request_for,
      base::Duration timeout, const std::function<bool(const std::string&)>& is_enough = nullptr);
  using RequestFor = absl::FunctionRef<std::optional<datum::peer::IntroduceRequest>(
      const std::string& name, const std::string& address)>;
  using IsEnough = std::function<bool(const datum::peer::IntroduceResponse&)>;
  std::vector<Answered> Ask(RequestFor request_for, base::Duration timeout,
                            const IsEnough& is_enough = nullptr);
  // Sends LookRequest.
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
  // Guards the changes of the next two.
  std::mutex mutex_;
  bool is_cancelled_ = false;
  // By address.
  std::map<std::string, Other> others_;
};

// Serves introductions at --listen-peer-urls.
class WaitingPort {
 public:
  using Answer =
      std::function<datum::peer::IntroduceResponse(const datum::peer::IntroduceRequest&)>;

  // For more methods, before Open.
  rpc::Registry* registry() { return &registry_; }
  // `answer` runs on a thread of the transport. Errors: those of the listening address.
  absl::Status Open(const Config& config, const TlsContexts& tls, const base::Clock* clock,
                    Answer answer);

 private:
  rpc::Registry registry_;
  std::unique_ptr<rpc::Server> server_;
};

// What the peer port of a waiting member shares with that of a running one.
rpc::ServerOptions PeerPortOptions();

}  // namespace server
