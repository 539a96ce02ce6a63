// SPDX-License-Identifier: Apache-2.0

#include "server/members/discovery.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/log_values.h"
#include "base/pause.h"
#include "base/status.h"
#include "glog/logging.h"
#include "proto/etcd/rpc.pb.h"
#include "rpc/client/unary_client.h"
#include "rpc/typed.h"
#include "server/config/url.h"

namespace server {
namespace {

using etcdserverpb::RangeRequest;
using etcdserverpb::RangeResponse;

constexpr base::Duration kRoundPause = std::chrono::milliseconds(300);
constexpr base::Duration kLogPause = std::chrono::seconds(10);

absl::Status Invalid(const std::string& text) {
  return absl::InvalidArgumentError("--discovery-endpoints: " + text);
}

// The keys of one token.
class Registry {
 public:
  static absl::StatusOr<std::unique_ptr<Registry>> Open(const DiscoveryConfig& config,
                                                        const base::Clock* clock);

  // Errors: FailedPrecondition if there is no usable number.
  absl::StatusOr<size_t> Size();
  struct Registered {
    std::string key;
    std::string places;
  };
  // In the order in which they have registered.
  absl::StatusOr<std::vector<Registered>> Members();
  absl::Status Register(const std::string& key, const std::string& places);
  std::string KeyOf(const std::string& id) const { return absl::StrCat(prefix_, "members/", id); }

 private:
  Registry(const DiscoveryConfig& config, std::shared_ptr<rpc::TlsContext> tls,
           const base::Clock* clock)
      : config_(config),
        prefix_(absl::StrCat("/_etcd/registry/", config.token, "/")),
        dialer_("discovery", clock, std::move(tls)) {}

  // Asks one endpoint after the other until one answers.
  template <typename Response, typename Request>
  absl::StatusOr<Response> Call(const std::string& method, const Request& request);
  absl::Status LogIn();

  const DiscoveryConfig& config_;
  const std::string prefix_;
  rpc::Dialer dialer_;
  std::vector<std::unique_ptr<rpc::UnaryClient>> clients_;
  std::map<std::string, std::string> metadata_;
};

absl::StatusOr<std::unique_ptr<Registry>> Registry::Open(const DiscoveryConfig& config,
                                                         const base::Clock* clock) {
  if (config.token.empty()) return Invalid("--discovery-token is missing");
  std::vector<std::string> addresses;
  const bool secure =
      !config.insecure_transport || !config.cert.empty() || !config.cacert.empty() ||
      std::any_of(config.endpoints.begin(), config.endpoints.end(),
                  [](const std::string& endpoint) { return endpoint.starts_with("https://"); });
  for (const std::string& endpoint : config.endpoints) {
    const bool has_scheme = endpoint.find("://") != std::string::npos;
    const std::string scheme = secure ? "https://" : "http://";
    const auto url = ParseUrl(has_scheme ? endpoint : scheme + endpoint);
    if (!url.ok()) return Invalid(std::string(url.status().message()));
    addresses.push_back(url->DialAddress());
  }
  std::shared_ptr<rpc::TlsContext> tls;
  if (secure) {
    rpc::TlsOptions options;
    options.files = {config.cert, config.key, config.cacert, ""};
    options.skip_verify = config.skip_verify;
    ASSIGN_OR_RETURN(tls, rpc::TlsContext::Create(rpc::TlsContext::Side::kClient, options));
  }
  std::unique_ptr<Registry> registry(new Registry(config, std::move(tls), clock));
  for (const std::string& address : addresses) {
    registry->clients_.push_back(std::make_unique<rpc::UnaryClient>(&registry->dialer_, address));
  }
  return registry;
}

template <typename Response, typename Request>
absl::StatusOr<Response> Registry::Call(const std::string& method, const Request& request) {
  absl::Status failed = absl::UnavailableError("there is no endpoint");
  for (const auto& client : clients_) {
    const auto answer = client->CallAndWait("/etcdserverpb." + method, metadata_,
                                            request.SerializeAsString(), config_.request_timeout);
    if (answer.ok()) return rpc::Decode<Response>(*answer);
    failed = answer.status();
  }
  return failed;
}

absl::Status Registry::LogIn() {
  if (config_.user.empty() || !metadata_.empty()) return absl::OkStatus();
  etcdserverpb::AuthenticateRequest request;
  request.set_name(config_.user);
  request.set_password(config_.password);
  ASSIGN_OR_RETURN(const auto answer,
                   Call<etcdserverpb::AuthenticateResponse>("Auth/Authenticate", request));
  metadata_["token"] = answer.token();
  return absl::OkStatus();
}

absl::StatusOr<size_t> Registry::Size() {
  RETURN_IF_ERROR(LogIn());
  RangeRequest request;
  request.set_key(prefix_ + "_config/size");
  ASSIGN_OR_RETURN(const auto answer, Call<RangeResponse>("KV/Range", request));
  size_t size = 0;
  if (answer.kvs_size() == 0 || !absl::SimpleAtoi(answer.kvs(0).value(), &size) || size == 0) {
    return absl::FailedPreconditionError(
        absl::StrCat("the registry has no number of members; write it to the key ", request.key()));
  }
  return size;
}

absl::StatusOr<std::vector<Registry::Registered>> Registry::Members() {
  RangeRequest request;
  request.set_key(prefix_ + "members/");
  request.set_range_end(prefix_ + "members0");
  request.set_sort_target(RangeRequest::CREATE);
  request.set_sort_order(RangeRequest::ASCEND);
  ASSIGN_OR_RETURN(const auto answer, Call<RangeResponse>("KV/Range", request));
  std::vector<Registered> members;
  for (const auto& datum : answer.kvs()) members.push_back({datum.key(), datum.value()});
  return members;
}

absl::Status Registry::Register(const std::string& key, const std::string& places) {
  etcdserverpb::PutRequest request;
  request.set_key(key);
  request.set_value(places);
  return Call<etcdserverpb::PutResponse>("KV/Put", request).status();
}

// Registers this member if it is missing. Returns nothing while members are missing.
absl::StatusOr<std::string> Round(Registry* registry, const std::string& key,
                                  const std::string& places, std::string* progress) {
  ASSIGN_OR_RETURN(const size_t size, registry->Size());
  ASSIGN_OR_RETURN(auto members, registry->Members());
  const auto is_self = [&](const Registry::Registered& member) { return member.key == key; };
  if (std::none_of(members.begin(), members.end(), is_self)) {
    if (members.size() < size) RETURN_IF_ERROR(registry->Register(key, places));
    ASSIGN_OR_RETURN(members, registry->Members());
  }
  *progress = absl::StrCat("members=", members.size(), " wanted=", size);
  if (members.size() < size) return std::string();
  members.resize(size);
  if (std::none_of(members.begin(), members.end(), is_self)) {
    return absl::FailedPreconditionError(
        absl::StrCat("the registry already has all ", size, " members of this cluster"));
  }
  return absl::StrJoin(members, ",", [](std::string* out, const Registry::Registered& member) {
    out->append(member.places);
  });
}

bool MayPass(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status);
}

}  // namespace

absl::StatusOr<std::string> DiscoverMembers(const Config& config, const base::Clock* clock,
                                            const std::function<bool()>& stop_asked) {
  ASSIGN_OR_RETURN(const auto registry, Registry::Open(config.discovery, clock));
  std::vector<std::string> places;
  for (const std::string& url : config.initial_advertise_peer_urls) {
    places.push_back(absl::StrCat(config.name, "=", url));
  }
  // The name and the URLs make the id, so that a repeated start uses the same key.
  Config alone = config;
  alone.initial_cluster = absl::StrJoin(places, ",");
  ASSIGN_OR_RETURN(const InitialCluster self, ComputeInitialCluster(alone));
  const std::string key = registry->KeyOf(base::Hex(self.self));
  base::TimePoint log_due = base::TimePoint::min();
  while (!stop_asked()) {
    std::string progress;
    const auto found = Round(registry.get(), key, alone.initial_cluster, &progress);
    if (!found.ok() && !MayPass(found.status())) return found.status();
    if (found.ok() && !found->empty()) {
      LOG(INFO) << "members discovered initial_cluster=" << base::Quoted(*found);
      return found;
    }
    if (clock->Now() >= log_due) {
      log_due = clock->Now() + kLogPause;
      LOG_IF(INFO, found.ok()) << "waiting for members to register " << progress;
      LOG_IF(WARNING, !found.ok())
          << "discovery registry not reached error=" << base::Quoted(found.status().message());
    }
    base::Pause(kRoundPause);
  }
  return absl::CancelledError("stopped during discovery");
}

}  // namespace server
