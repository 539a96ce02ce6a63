// SPDX-License-Identifier: Apache-2.0
//
// guarded_member.h: a member without threads, disks or a network (lone_member.h), with all services
// behind the guard. Its clients have users.

#pragma once

#include <map>
#include <memory>
#include <string>

#include "server/api/auth_service.h"
#include "server/api/backup_service.h"
#include "server/api/cluster_service.h"
#include "server/api/election_service.h"
#include "server/api/inspect_method.h"
#include "server/api/kv_service.h"
#include "server/api/lease_service.h"
#include "server/api/lock_service.h"
#include "server/api/maintenance_service.h"
#include "server/api/range_stream.h"
#include "server/api/watch_service.h"
#include "server/archive/archive_service.h"
#include "server/archive/writer/fence.h"
#include "server/auth/authenticator.h"
#include "server/auth/guard.h"
#include "server/auth/oidc/single_sign_on.h"
#include "server/auth/simple_tokens.h"
#include "server/features/applications/applications_report.h"
#include "server/features/applications/rollout_reads.h"
#include "server/features/configuration/configuration_service.h"
#include "server/features/configuration/retention_service.h"
#include "server/features/console/browse_service.h"
#include "server/features/console/reports/cluster_report.h"
#include "server/features/console/reports/health_report.h"
#include "server/features/console/reports/watchers_report.h"
#include "server/features/policy/policies.h"
#include "server/limits/limit_service.h"
#include "server/members/cluster_format.h"
#include "server/replica/configuration_changer.h"
#include "server/replica/transfers.h"
#include "store/watch/watch_hub.h"
#include "tests/unit/server/lone_member.h"

namespace server {

// Every lease lives for ever.
class EndlessLeases final : public LeaseClock {
  void KeepAlive(int64_t, base::TimePoint, KeepAliveDone done) override { done(60); }
  void TimeToLive(int64_t, bool, base::TimePoint, TimeToLiveDone done) override {
    done(datum::peer::LeaseTimeToLiveAnswer());
  }
};

// The real Snapshot needs a thread and a disk. It checks no rights itself, so the real guard is
// tested in front of this handler.
class EmptySnapshot final : public rpc::StreamHandler {
  void OnMessage(std::string) override {}
  void OnHalfClose() override {}
};

class GuardedMember {
 public:
  static constexpr int kCheapBcrypt = 4;

  GuardedMember() {
    replica.machine()->set_observer(&hub);
    replica.machine()->set_on_commit(
        [this](std::span<const store::WriteOperation> batch, const store::AppliedRecord&) {
          waiters.OnCommit(batch);
        });
    kv.Register(&registry);
    range_streams.Register(&registry);
    watches.Register(&registry);
    leases.Register(&registry);
    locks.Register(&registry);
    elections.Register(&registry);
    maintenance.Register(&registry);
    cluster.Register(&registry);
    auth.Register(&registry);
    sign_on.Register(&authenticator, &state, &registry);
    limits.Register(&registry);
    configuration.Register(&registry);
    browse.Register(&registry);
    retention.Register(&registry);
    policies.Register(&registry);
    formats.Register(&registry);
    archives.Register(&registry);
    registry.AddStream(kSnapshotMethod, [](std::shared_ptr<rpc::Stream>) {
      return std::make_unique<EmptySnapshot>();
    });
    registry.AddStream(kReportMethod, [](std::shared_ptr<rpc::Stream>) {
      return std::make_unique<EmptySnapshot>();
    });
    // The real ones ask other members. Only the guard in front of them is tested here.
    for (const Method& method :
         {kWatchersMethod, kClusterMethod, kHealthMethod, kApplicationsMethod, kProgressMethod,
          kOutcomeMethod, kInspectMethod}) {
      registry.AddUnary(method, [](const rpc::Call&, const std::string&,
                                   const rpc::UnaryDone& done) { done(absl::OkStatus(), ""); });
    }
    GuardMethods(&gate, &authenticator, &state, &registry);
  }

  // Runs a unary method to its end. `token` may be empty: then the client sends none.
  template <typename Response, typename Request>
  absl::StatusOr<Response> Ask(const std::string& token, const std::string& path,
                               const Request& request) {
    Asked<Response> asked(registry, path, request, MetadataOf(token));
    EXPECT_TRUE(asked.ended) << path;
    if (!asked.result.ok()) return asked.result;
    return asked.response;
  }
  static std::map<std::string, std::string> MetadataOf(const std::string& token) {
    if (token.empty()) return {};
    return {{"token", token}};
  }

  absl::StatusOr<std::string> LogIn(const std::string& user, const std::string& password) {
    etcdserverpb::AuthenticateRequest request;
    request.set_name(user);
    request.set_password(password);
    const auto response =
        Ask<etcdserverpb::AuthenticateResponse>("", "/etcdserverpb.Auth/Authenticate", request);
    if (!response.ok()) return response.status();
    return response->token();
  }
  absl::Status AddUser(const std::string& token, const std::string& name,
                       const std::string& password) {
    etcdserverpb::AuthUserAddRequest request;
    request.set_name(name);
    request.set_password(password);
    return Ask<etcdserverpb::AuthUserAddResponse>(token, "/etcdserverpb.Auth/UserAdd", request)
        .status();
  }
  absl::Status GrantRole(const std::string& token, const std::string& user,
                         const std::string& role) {
    etcdserverpb::AuthUserGrantRoleRequest request;
    request.set_user(user);
    request.set_role(role);
    return Ask<etcdserverpb::AuthUserGrantRoleResponse>(token, "/etcdserverpb.Auth/UserGrantRole",
                                                        request)
        .status();
  }
  absl::Status AddRole(const std::string& token, const std::string& name) {
    etcdserverpb::AuthRoleAddRequest request;
    request.set_name(name);
    return Ask<etcdserverpb::AuthRoleAddResponse>(token, "/etcdserverpb.Auth/RoleAdd", request)
        .status();
  }
  absl::Status Grant(const std::string& token, const std::string& role,
                     authpb::Permission::Type type, const std::string& key,
                     const std::string& range_end = "") {
    etcdserverpb::AuthRoleGrantPermissionRequest request;
    request.set_name(role);
    request.mutable_perm()->set_permtype(type);
    request.mutable_perm()->set_key(key);
    request.mutable_perm()->set_range_end(range_end);
    return Ask<etcdserverpb::AuthRoleGrantPermissionResponse>(
               token, "/etcdserverpb.Auth/RoleGrantPermission", request)
        .status();
  }
  // Adds root, and enables authentication. Returns root's token.
  std::string Enable() {
    EXPECT_TRUE(AddUser("", "root", "secret").ok());
    EXPECT_TRUE(GrantRole("", "root", "root").ok());
    EXPECT_TRUE(Ask<etcdserverpb::AuthEnableResponse>("", "/etcdserverpb.Auth/AuthEnable",
                                                      etcdserverpb::AuthEnableRequest())
                    .ok());
    return LogIn("root", "secret").value();
  }
  // Adds the user ann, with password "a" and a role that has one permission.
  void AddAnn(const std::string& root, const std::string& role, authpb::Permission::Type type,
              const std::string& key, const std::string& range_end = "") {
    EXPECT_TRUE(AddUser(root, "ann", "a").ok());
    EXPECT_TRUE(AddRole(root, role).ok());
    EXPECT_TRUE(Grant(root, role, type, key, range_end).ok());
    EXPECT_TRUE(GrantRole(root, "ann", role).ok());
  }
  // Does the work of the watch thread.
  void Settle() {
    while (hub.Turn(clock.now)) {
    }
  }

  LoneClock clock;
  int64_t unix_seconds = 1'800'000'000;
  int64_t time_ms = 0;
  LoneReplica replica;
  MachineState state{replica.machine()};
  // Passwords that are checked later, one call of the front one at a time. Otherwise at once.
  Authenticator authenticator{{.tokens = std::make_shared<SimpleTokens>(std::chrono::seconds(300)),
                               .certificates = true,
                               .bcrypt_cost = kCheapBcrypt,
                               .unix_seconds = [this] { return unix_seconds; }},
                              &state,
                              &clock,
                              [this](const std::function<void()>& job) {
                                ++passwords_checked;
                                job();
                                return true;
                              }};
  int passwords_checked = 0;
  Gate gate{{.cluster_id = 11,
             .member_id = 22,
             .calendar_ms = [this] { return time_ms; },
             .format = [] { return base::kNewestFormat; }},
            &replica,
            &clock,
            &authenticator};
  Quota quota{&state, 1 << 30};
  SpaceGate space{&gate, &state, &quota};
  AnswerMemory memory{1 << 30, 10};
  CompactionWaiters compactions;
  static bool RunNow(const std::function<void()>& job) {
    job();
    return true;
  }
  KvService kv{&gate, &space, &state, &memory, &compactions, 128, RunNow};
  RangeStreamService range_streams{&gate, &state, &memory, 1 << 20};
  store::WatchHub hub{{.cluster_id = 11, .member_id = 22}, replica.machine(), [] { return 4; }};
  WatchService watches{&gate, &state, &hub};
  EndlessLeases endless;
  LeaseService leases{&gate, &space, &state, &memory, &endless, [this] { return ++lease_salt; }};
  uint64_t lease_salt = 1000;
  KeyWaiters waiters;
  SessionQueue queue{&gate, &space, &state, &leases, &waiters, 128};
  LockService locks{&queue};
  ElectionService elections{&queue, &memory};
  Transfers transfers;
  MaintenanceService maintenance{&gate, &state, &transfers, RunNow, 1 << 30};
  ConfigurationChanger changer{&replica, &state, &clock};
  ClusterService cluster{&gate, &state, &changer, {.strict_reconfig_check = false, .salt = [] {
                                                     return uint64_t{1};
                                                   }}};
  oidc::SingleSignOn sign_on{{}, "", [this] { return unix_seconds; }};
  AuthService auth{&gate, &state, &authenticator};
  LimitService limits{&gate, &state, RunNow};
  ConfigurationService configuration{&gate, &space, &state, &memory, RunNow};
  BrowseService browse{&gate, &state, &memory, RunNow};
  RetentionService retention{&gate, &state, &quota,
                             [](const GoOn& go_on) { go_on(absl::OkStatus()); }};
  policy::Policies policies{&gate,    &space, &quota, &state, &memory, {RunNow, RunNow, RunNow},
                            256 << 20};
  archive::NoArchive no_archive{&gate, &state};
  archive::ArchiveService archives{&gate, &state, &no_archive, [](const auto& job) {
                                     job();
                                     return true;
                                   }};
  ClusterFormat formats{{.gate = &gate,
                         .format = [] { return base::kNewestFormat; },
                         .membership = [] { return Membership(); },
                         .directory_format = [] { return base::kNewestFormat; }},
                        /*began_cluster=*/false};
  MethodRegistry registry;
};

}  // namespace server
