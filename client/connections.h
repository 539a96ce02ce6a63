// SPDX-License-Identifier: Apache-2.0
//
// connections.h: chooses the endpoint for each request, and retries on other endpoints.
//
// Threads: Connections: any. EndpointRotation: one, but Stop() may be called by any.
// Errors:  as in client.h.

#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/random.h"
#include "base/time.h"
#include "client/client.h"
#include "client/login.h"
#include "grpcpp/grpcpp.h"
#include "proto/applications.grpc.pb.h"
#include "proto/archive.grpc.pb.h"
#include "proto/cluster_format.grpc.pb.h"
#include "proto/configuration.grpc.pb.h"
#include "proto/etcd/rpc.grpc.pb.h"
#include "proto/etcd/v3election.grpc.pb.h"
#include "proto/etcd/v3lock.grpc.pb.h"
#include "proto/inspect.grpc.pb.h"
#include "proto/limits.grpc.pb.h"
#include "proto/policy.grpc.pb.h"
#include "proto/sign_on.grpc.pb.h"

namespace client {

enum class Repeat {
  kFreely,      // reads, and other requests that may run twice
  kOnlyUnsent,  // writes: sent again only if no member can have run them
  // Requests that wait for other clients and may run twice, such as Lock. One attempt may take the
  // whole timeout, and the number of rounds has no limit.
  kPatiently,
};

struct Endpoint {
  std::string name;
  // As gRPC takes it.
  std::string address;
  bool uses_tls = false;
  std::shared_ptr<grpc::Channel> channel;
  std::unique_ptr<etcdserverpb::KV::Stub> kv;
  std::unique_ptr<etcdserverpb::Watch::Stub> watch;
  std::unique_ptr<etcdserverpb::Lease::Stub> lease;
  std::unique_ptr<etcdserverpb::Cluster::Stub> cluster;
  std::unique_ptr<etcdserverpb::Maintenance::Stub> maintenance;
  std::unique_ptr<etcdserverpb::Auth::Stub> auth;
  std::unique_ptr<datum::signon::SignOn::Stub> sign_on;
  std::unique_ptr<v3lockpb::Lock::Stub> lock;
  std::unique_ptr<v3electionpb::Election::Stub> election;
  std::unique_ptr<datum::limits::Limits::Stub> limits;
  std::unique_ptr<datum::config::Configuration::Stub> configuration;
  std::unique_ptr<datum::policy::Policies::Stub> policies;
  std::unique_ptr<datum::policy::Proposals::Stub> proposals;
  std::unique_ptr<datum::policy::Rollouts::Stub> rollouts;
  std::unique_ptr<datum::format::ClusterFormat::Stub> format;
  std::unique_ptr<datum::inspect::Inspection::Stub> inspection;
  std::unique_ptr<datum::archive::Archive::Stub> archive;
  std::unique_ptr<datum::applications::Applications::Stub> applications;
};

// Sends a request to one endpoint.
using Attempt = std::function<grpc::Status(const Endpoint&, grpc::ClientContext*)>;

// A service of an endpoint, such as &Endpoint::kv, and a unary method of its stub.
template <typename Stub>
using ServiceOf = std::unique_ptr<Stub> Endpoint::*;
template <typename Stub, typename Request, typename Response>
using MethodOf = grpc::Status (Stub::*)(grpc::ClientContext*, const Request&, Response*);

absl::Status StatusOf(const grpc::Status& status);

// kForever means no deadline.
void SetDeadline(base::TimePoint now, base::TimePoint deadline, grpc::ClientContext* context);

// True if another endpoint may do what this one could not.
bool MayRespondElsewhere(const absl::Status& status);

class Connections {
 public:
  explicit Connections(Options options);

  absl::Status Open();

  // Runs `attempt` on one endpoint after another until one responds, as far as `repeat` allows.
  absl::Status Run(Repeat repeat, const Attempt& attempt) {
    return Run(repeat, options_.call_timeout, attempt);
  }
  absl::Status Run(Repeat repeat, absl::Duration timeout, const Attempt& attempt);

  // Runs `attempt` once, on this endpoint only.
  absl::Status RunOn(std::string_view name, const Attempt& attempt) {
    return RunOn(name, options_.call_timeout, attempt);
  }
  absl::Status RunOn(std::string_view name, absl::Duration timeout, const Attempt& attempt);

  // Sends `request` as Run() does, and returns the response.
  template <typename Stub, typename Request, typename Response>
  absl::StatusOr<Response> Ask(Repeat repeat, ServiceOf<Stub> service,
                               MethodOf<Stub, Request, Response> method, const Request& request) {
    return Ask(repeat, options_.call_timeout, service, method, request);
  }
  template <typename Stub, typename Request, typename Response>
  absl::StatusOr<Response> Ask(Repeat repeat, absl::Duration timeout, ServiceOf<Stub> service,
                               MethodOf<Stub, Request, Response> method, const Request& request) {
    Response response;
    const absl::Status status = Run(repeat, timeout, CallOf(service, method, request, &response));
    if (!status.ok()) return status;
    return response;
  }

  // Sends `request` once, to this endpoint only.
  template <typename Stub, typename Request, typename Response>
  absl::StatusOr<Response> AskOn(std::string_view name, ServiceOf<Stub> service,
                                 MethodOf<Stub, Request, Response> method, const Request& request) {
    Response response;
    const absl::Status status = RunOn(name, CallOf(service, method, request, &response));
    if (!status.ok()) return status;
    return response;
  }

  // Waits until the endpoint is connected. If this fails, nothing has been sent.
  absl::Status Connect(const Endpoint& endpoint, base::TimePoint deadline) const;

  // Returns the token that a call to this endpoint needs. See Login.
  absl::StatusOr<std::string> TokenFor(const Endpoint& endpoint, base::TimePoint deadline);
  Login& login() { return login_; }

  // Returns a random time from half of the round's pause to all of it. Rounds count from 1.
  absl::Duration PauseOfRound(int round);

  const std::vector<Endpoint>& endpoints() const { return endpoints_; }
  const Options& options() const { return options_; }
  // The index of the endpoint that the next request tries first.
  size_t preferred() const { return preferred_.load(std::memory_order_relaxed); }

 private:
  // `request` and *response must outlive the returned function.
  template <typename Stub, typename Request, typename Response>
  static Attempt CallOf(ServiceOf<Stub> service, MethodOf<Stub, Request, Response> method,
                        const Request& request, Response* response) {
    return [=, &request](const Endpoint& endpoint, grpc::ClientContext* context) {
      return ((*(endpoint.*service)).*method)(context, request, response);
    };
  }

  // Runs `attempt` with the user's token, and once more if the token was refused. *sent becomes
  // false if no member can have run the request.
  absl::Status SendTo(const Endpoint& endpoint, base::TimePoint deadline, base::Duration patience,
                      const Attempt& attempt, bool* sent);
  // Sets *elsewhere if the next endpoint may be tried. That is the case if no member can have run
  // the request, or if it may run twice.
  absl::Status TryOne(const Endpoint& endpoint, Repeat repeat, base::TimePoint deadline,
                      const Attempt& attempt, bool* elsewhere);
  // With Options::find_cause, says so if a request has failed because there is no leader.
  absl::Status WithCause(const absl::Status& failure);
  // Returns false at once if the deadline would pass during the pause.
  bool PauseBefore(int round, base::TimePoint deadline);
  base::TimePoint DeadlineAfter(absl::Duration timeout) const;

  const Options options_;
  const base::SystemClock clock_;
  // Not changed after Open(). Any thread may use the stubs and channels.
  std::vector<Endpoint> endpoints_;
  // Usually the endpoint that responded last.
  std::atomic<size_t> preferred_{0};
  absl::Mutex random_mutex_;
  base::Random random_ ABSL_GUARDED_BY(random_mutex_);
  Login login_;
};

// Chooses an endpoint for each new stream of a watch. It takes the endpoints in turn, and pauses
// when all have failed.
class EndpointRotation {
 public:
  // *connections must outlive this object.
  explicit EndpointRotation(Connections* connections)
      : connections_(*connections), place_(connections->preferred()) {}

  // Waits until an endpoint is connected, and returns it for the next stream. Adds the user's token
  // to *context. Stop() cancels *context.
  // Errors: Cancelled after Stop(). The server's reason for refusing the user.
  absl::StatusOr<const Endpoint*> Next(std::shared_ptr<grpc::ClientContext> context);

  // The stream has delivered something. If it breaks later, the next endpoint is tried without a
  // pause.
  void Arrived() { failures_ = 0; }

  // Takes the reason for which the server has ended the stream. Returns true if it was the token,
  // and the next stream gets a new one. Gives up if that happens too often before Accepted().
  bool TokenRefused(absl::string_view reason);
  void Accepted() { refusals_ = 0; }

  void Stop();
  bool stopped() const;

 private:
  Connections& connections_;
  const base::SystemClock clock_;
  size_t place_;
  // Endpoints that were tried since the last Arrived().
  size_t failures_ = 0;
  // The token of the last stream, and how often in a row a token was refused.
  std::string token_;
  int refusals_ = 0;

  mutable absl::Mutex mutex_;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::shared_ptr<grpc::ClientContext> context_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace client
