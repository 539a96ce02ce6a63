// SPDX-License-Identifier: Apache-2.0
//
// client.h: a client of a Datum or etcd cluster.
//
// A program needs only one Client. It keeps a connection to each endpoint that it uses. A request
// goes to the endpoint that responded last, and to the next one if that endpoint cannot be reached.
// Every request ends by its deadline.
//
// Retries: a read goes to the next endpoint if one is Unavailable or does not respond. So do other
// requests that may run twice, such as LeaseKeepAlive. A write is sent at most once. It goes to the
// next endpoint only if no connection was made or a learner refused it, because then no member has
// run it. After any other failure a write may have been applied. The caller must decide whether to
// send it again.
//
// Users: with Options::username, the client gets a token before its first request. It gets a new
// one when a server refuses the token, and sends the refused request once more. This is safe for
// writes too, because the refused one had no effect. Watches and leases continue with the new
// token.
//
// Threads: any.
// Errors:  the server's code and text, unchanged (OutOfRange "etcdserver: mvcc: required revision
//          has been compacted"). DeadlineExceeded. Unavailable if no endpoint could be reached.

#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/request.h"
#include "proto/applications.pb.h"
#include "proto/archive.pb.h"
#include "proto/cluster_format.pb.h"
#include "proto/configuration.pb.h"
#include "proto/etcd/rpc.pb.h"
#include "proto/etcd/v3election.pb.h"
#include "proto/etcd/v3lock.pb.h"
#include "proto/inspect.pb.h"
#include "proto/limits.pb.h"
#include "proto/policy.pb.h"
#include "proto/sign_on.pb.h"

namespace client {

// PEM files. An empty one is not used.
struct TlsOptions {
  // The CA certificates that have signed the members' certificates. Empty: the CAs of this machine.
  std::string ca_file;
  // The certificate of this client, and its key.
  std::string certificate_file;
  std::string key_file;
  // Accepts every server. An attacker in the network can then read and change the data.
  bool skip_verify = false;
  // Use TLS for endpoints without a scheme, also if nothing else is given.
  bool wanted = false;

  bool given() const {
    return wanted || skip_verify ||
           !(ca_file.empty() && certificate_file.empty() && key_file.empty());
  }
};

struct Options {
  // host:port, http://host:port, https://host:port, unix:/path or unixs:/path. At least one.
  std::vector<std::string> endpoints = {"127.0.0.1:2379"};
  // The time limit for a request, including its retries.
  absl::Duration call_timeout = absl::Seconds(5);
  // The time limit for making a connection.
  absl::Duration dial_timeout = absl::Seconds(2);
  // A read goes to the next endpoint if one has not responded within this time. With only one
  // endpoint, the read waits until its deadline.
  absl::Duration read_attempt_timeout = absl::Seconds(2);
  // If no endpoint could serve a request, all are tried again after a pause. The pause doubles each
  // round, from `pause_first` to `pause_longest`. A random part, at most half, is taken off each
  // pause.
  absl::Duration pause_first = absl::Milliseconds(20);
  absl::Duration pause_longest = absl::Seconds(1);
  // How often all endpoints are tried before the last error is returned.
  int rounds_max = 8;
  // A connection that is silent for `keepalive_time` gets a ping. It is closed if no response comes
  // within `keepalive_timeout`, so a watch leaves a frozen member. Zero: never.
  absl::Duration keepalive_time = absl::Seconds(10);
  absl::Duration keepalive_timeout = absl::Seconds(6);
  // The client refuses larger messages.
  size_t request_bytes_max = size_t{2} << 20;
  size_t response_bytes_max = (size_t{1} << 31) - 1;

  // The user of a cluster with authentication. Without TLS, others in the network can read the
  // password. Clusters without authentication ignore the user.
  std::string username;
  std::string password;
  // A token that was made elsewhere (JWT), instead of a user and a password. It is not renewed.
  std::string token;
  // Instead of both, for tokens that are replaced. It is asked before each call and stream.
  // `refused` is the last token that a server has refused, if any. Threads: any.
  std::function<absl::StatusOr<std::string>(const std::string& refused)> token_source;

  // Used for endpoints with https://. Also used for endpoints without a scheme, if any of these
  // options is set.
  TlsOptions tls;

  // gRPC does not say why a connection has failed. If this function is given, the error has the
  // cause that it returns. `address` is "host:port" or "unix:path". Threads: any.
  std::function<std::string(const std::string& address, bool uses_tls, absl::Duration within)>
      find_cause;
};

class Connections;

class Client {
 public:
  // Connects when the first request is sent.
  // Errors: InvalidArgument names the endpoint or field that cannot be used.
  static absl::StatusOr<std::unique_ptr<Client>> Create(Options options);
  ~Client();

  // Returns the latest version of a key, or NotFound.
  absl::StatusOr<mvccpb::KeyValue> Get(std::string_view key) const;

  // client/request.h has functions for common requests.
  absl::StatusOr<etcdserverpb::RangeResponse> Range(
      const etcdserverpb::RangeRequest& request) const;

  // Returns when the write is durable on a quorum and readable.
  absl::StatusOr<etcdserverpb::PutResponse> Put(std::string_view key, std::string_view value) const;
  absl::StatusOr<etcdserverpb::PutResponse> Put(const etcdserverpb::PutRequest& request) const;

  // Deletes a key, or a range of keys in one revision.
  absl::StatusOr<etcdserverpb::DeleteRangeResponse> DeleteRange(
      const etcdserverpb::DeleteRangeRequest& request) const;

  // Runs one branch atomically. See Transaction in client/request.h.
  absl::StatusOr<etcdserverpb::TxnResponse> Txn(const etcdserverpb::TxnRequest& request) const;

  // Deletes the history before `revision`. With `physical`, waits until the space is freed.
  absl::StatusOr<etcdserverpb::CompactionResponse> Compact(int64_t revision,
                                                           bool physical = false) const;

  // If `id` is 0, the server chooses one.
  absl::StatusOr<etcdserverpb::LeaseGrantResponse> LeaseGrant(int64_t ttl_seconds,
                                                              int64_t id = 0) const;
  absl::StatusOr<etcdserverpb::LeaseRevokeResponse> LeaseRevoke(int64_t id) const;
  // Renews a lease once. LeaseKeeper in client/lease.h does it regularly. If there is no such
  // lease, the response has a TTL of 0. `timeout` 0 means Options::call_timeout.
  absl::StatusOr<etcdserverpb::LeaseKeepAliveResponse> LeaseKeepAlive(
      int64_t id, absl::Duration timeout = absl::ZeroDuration()) const;
  // If there is no such lease, the response has a TTL of -1.
  absl::StatusOr<etcdserverpb::LeaseTimeToLiveResponse> LeaseTimeToLive(int64_t id,
                                                                        bool keys = false) const;
  absl::StatusOr<etcdserverpb::LeaseLeasesResponse> Leases() const;

  // Waits until the lease holds the lock `name`. The response has the lock's key, which exists as
  // long as the lock is held. Session in client/lease.h is easier to use.
  absl::StatusOr<v3lockpb::LockResponse> Lock(std::string_view name, int64_t lease,
                                              absl::Duration timeout) const;
  absl::StatusOr<v3lockpb::UnlockResponse> Unlock(std::string_view key) const;

  // Waits until the lease leads the election `name`, and publishes `value`.
  absl::StatusOr<v3electionpb::CampaignResponse> Campaign(std::string_view name, int64_t lease,
                                                          std::string_view value,
                                                          absl::Duration timeout) const;
  absl::StatusOr<v3electionpb::ProclaimResponse> Proclaim(const v3electionpb::LeaderKey& leader,
                                                          std::string_view value) const;
  absl::StatusOr<v3electionpb::LeaderResponse> Leader(std::string_view name) const;
  absl::StatusOr<v3electionpb::ResignResponse> Resign(const v3electionpb::LeaderKey& leader) const;

  // If not `linearizable`, one member responds with what it has applied.
  absl::StatusOr<etcdserverpb::MemberListResponse> MemberList(bool linearizable = true) const;

  // Each of these returns when the change is made. The response has the new list of members.
  absl::StatusOr<etcdserverpb::MemberAddResponse> MemberAdd(
      const std::vector<std::string>& peer_urls, bool is_learner = false) const;
  absl::StatusOr<etcdserverpb::MemberRemoveResponse> MemberRemove(uint64_t id) const;
  absl::StatusOr<etcdserverpb::MemberUpdateResponse> MemberUpdate(
      uint64_t id, const std::vector<std::string>& peer_urls) const;
  // Makes a learner a voting member.
  absl::StatusOr<etcdserverpb::MemberPromoteResponse> MemberPromote(uint64_t id) const;

  // Transfers leadership to member `to`. `endpoint` must be the leader.
  absl::Status MoveLeader(std::string_view endpoint, uint64_t to) const;

  // Returns the active alarms.
  absl::StatusOr<etcdserverpb::AlarmResponse> Alarms() const;
  // If `member` is 0, the alarm is cleared on all members.
  absl::StatusOr<etcdserverpb::AlarmResponse> AlarmDisarm(uint64_t member,
                                                          etcdserverpb::AlarmType type) const;

  // Authentication needs a user "root" that has the role "root". Until it is enabled, every client
  // may do everything, also change users and roles.
  absl::StatusOr<etcdserverpb::AuthEnableResponse> AuthEnable() const;
  absl::StatusOr<etcdserverpb::AuthDisableResponse> AuthDisable() const;
  absl::StatusOr<etcdserverpb::AuthStatusResponse> AuthStatus() const;

  // The device flow of single sign-on (proto/sign_on.proto).
  absl::StatusOr<datum::signon::BeginDeviceResponse> SignOnBeginDevice() const;
  absl::StatusOr<datum::signon::TokenResponse> SignOnToken(
      const datum::signon::TokenRequest& request) const;
  absl::StatusOr<datum::signon::WhoAmIResponse> WhoAmI() const;
  absl::Status SignOnRevoke(const std::string& refresh_token) const;

  // A user with the option no_password is only known by its certificate.
  absl::StatusOr<etcdserverpb::AuthUserAddResponse> UserAdd(
      std::string_view name, std::string_view password,
      const authpb::UserAddOptions& options = {}) const;
  absl::StatusOr<etcdserverpb::AuthUserDeleteResponse> UserDelete(std::string_view name) const;
  // Returns the roles of a user.
  absl::StatusOr<etcdserverpb::AuthUserGetResponse> UserGet(std::string_view name) const;
  absl::StatusOr<etcdserverpb::AuthUserListResponse> UserList() const;
  // A client continues to use the password of its own options.
  absl::StatusOr<etcdserverpb::AuthUserChangePasswordResponse> UserChangePassword(
      std::string_view name, std::string_view password) const;
  absl::StatusOr<etcdserverpb::AuthUserGrantRoleResponse> UserGrantRole(
      std::string_view user, std::string_view role) const;
  absl::StatusOr<etcdserverpb::AuthUserRevokeRoleResponse> UserRevokeRole(
      std::string_view user, std::string_view role) const;

  absl::StatusOr<etcdserverpb::AuthRoleAddResponse> RoleAdd(std::string_view name) const;
  absl::StatusOr<etcdserverpb::AuthRoleDeleteResponse> RoleDelete(std::string_view name) const;
  // Returns the permissions of a role.
  absl::StatusOr<etcdserverpb::AuthRoleGetResponse> RoleGet(std::string_view name) const;
  absl::StatusOr<etcdserverpb::AuthRoleListResponse> RoleList() const;
  // See PermissionOf in client/request.h.
  absl::StatusOr<etcdserverpb::AuthRoleGrantPermissionResponse> RoleGrantPermission(
      std::string_view role, const authpb::Permission& permission) const;
  // The key and the end must be those of a permission that the role has.
  absl::StatusOr<etcdserverpb::AuthRoleRevokePermissionResponse> RoleRevokePermission(
      std::string_view role, std::string_view key, std::string_view range_end = "") const;

  // Limits by user and prefix (docs/operations/limits.md). etcd responds Unimplemented.
  // Adds a limit, or replaces the one with the same name.
  absl::Status LimitSet(const datum::limits::Limit& limit) const;
  absl::Status LimitRemove(std::string_view name) const;
  absl::StatusOr<datum::limits::LimitListResponse> LimitList() const;

  // History, search and atomic changes (docs/api/configuration.md). etcd responds Unimplemented.
  absl::StatusOr<datum::config::HistoryResponse> History(
      const datum::config::HistoryRequest& request) const;
  absl::StatusOr<datum::config::ReadResponse> Read(const datum::config::ReadRequest& request) const;
  absl::StatusOr<datum::config::RollbackResponse> PlanRollback(
      const datum::config::RollbackRequest& request) const;
  absl::StatusOr<datum::config::SearchResponse> Search(
      const datum::config::SearchRequest& request) const;
  // A large request needs a larger Options::request_bytes_max.
  absl::StatusOr<datum::config::ApplyResponse> Apply(
      const datum::config::ApplyRequest& request) const;
  absl::StatusOr<datum::config::RetentionResponse> RetentionSet(
      const datum::config::RetentionRule& rule) const;
  absl::StatusOr<datum::config::RetentionResponse> RetentionRemove(std::string_view prefix) const;
  absl::StatusOr<datum::config::RetentionResponse> RetentionPurge(std::string_view key,
                                                                  std::string_view range_end) const;
  absl::StatusOr<datum::config::RetentionResponse> RetentionList() const;
  // What the applications have accepted or refused (docs/api/applications.md).
  absl::StatusOr<datum::applications::ListResponse> Applications(
      const datum::applications::ListRequest& request) const;

  // Policies and proposals (docs/api/policies.md).
  absl::StatusOr<datum::policy::SetResponse> PolicySet(
      const datum::policy::SetRequest& request) const;
  absl::StatusOr<datum::policy::RemoveResponse> PolicyRemove(
      const datum::policy::RemoveRequest& request) const;
  absl::StatusOr<datum::policy::ListResponse> PolicyList(
      const datum::policy::ListRequest& request) const;
  absl::StatusOr<datum::policy::ScanResponse> PolicyScan(
      const datum::policy::ScanRequest& request) const;
  absl::StatusOr<datum::policy::CheckResponse> PolicyCheck(
      const datum::policy::CheckRequest& request) const;
  absl::StatusOr<datum::policy::ProposalResponse> Propose(
      const datum::policy::ProposeRequest& request) const;
  absl::StatusOr<datum::policy::ProposalListResponse> ProposalList(
      const datum::policy::ProposalListRequest& request) const;
  absl::StatusOr<datum::policy::ShowResponse> ProposalShow(
      const datum::policy::ShowRequest& request) const;
  absl::StatusOr<datum::policy::ProposalResponse> ProposalApprove(
      const datum::policy::ApproveRequest& request) const;
  absl::StatusOr<datum::policy::ProposalResponse> ProposalReject(
      const datum::policy::CloseRequest& request) const;
  absl::StatusOr<datum::policy::ProposalResponse> ProposalWithdraw(
      const datum::policy::CloseRequest& request) const;
  absl::StatusOr<datum::policy::ProposalResponse> RolloutStart(
      const datum::policy::StartRequest& request) const;
  absl::StatusOr<datum::policy::ProgressResponse> RolloutProgress(
      const datum::policy::ShowRequest& request) const;
  absl::StatusOr<datum::policy::ProposalResponse> RolloutSteer(
      const datum::policy::SteerRequest& request) const;
  absl::StatusOr<datum::policy::OutcomeResponse> RolloutOutcome(
      const datum::policy::OutcomeRequest& request) const;

  // The format of the cluster and the versions of its members (docs/operations/upgrade.md).
  absl::StatusOr<datum::format::FormatStatusResponse> ClusterStatus() const;
  // Raises the format. Errors: FailedPrecondition while a member is older or not connected.
  absl::StatusOr<datum::format::UpgradeResponse> ClusterUpgrade() const;

  // All members as this one sees them. It needs no quorum.
  absl::StatusOr<datum::inspect::InspectResponse> Inspect(std::string_view endpoint) const;

  // The archive and the standby (proto/archive.proto).
  absl::StatusOr<datum::archive::StatusResponse> ArchiveStatus() const;
  absl::StatusOr<datum::archive::BackUpResponse> ArchiveBackUp() const;
  absl::StatusOr<datum::archive::SwitchResponse> ArchiveHandOver() const;
  absl::StatusOr<datum::archive::SwitchResponse> ArchiveClaim(bool force) const;
  absl::StatusOr<datum::archive::SwitchResponse> StandbyPromote(bool force) const;

  // These requests go to this endpoint only.
  // Errors: InvalidArgument if it is not one of the options' endpoints.
  absl::StatusOr<etcdserverpb::StatusResponse> Status(std::string_view endpoint) const;
  // Hashes the keys at `revision`; 0 means the latest.
  absl::StatusOr<etcdserverpb::HashKVResponse> HashKV(std::string_view endpoint,
                                                      int64_t revision = 0) const;
  absl::Status Defragment(std::string_view endpoint) const;

  // Passes the endpoint's whole state to `sink`, in pieces of a file that etcd's tools can read. An
  // error from `sink` ends the transfer. `timeout` is for the whole transfer.
  // absl::InfiniteDuration() means no limit.
  using SnapshotSink = std::function<absl::Status(const etcdserverpb::SnapshotResponse& piece)>;
  absl::Status Snapshot(std::string_view endpoint, absl::Duration timeout,
                        const SnapshotSink& sink) const;

  const std::vector<std::string>& endpoints() const;

 private:
  friend class Subscription;
  friend class Watcher;
  friend class ElectionWatcher;
  explicit Client(std::unique_ptr<Connections> connections);

  std::unique_ptr<Connections> connections_;
};

// True if a standby or a fenced cluster has refused a request. It has not run, so a client tries
// its next endpoint.
bool IsReadOnlyRefusal(const absl::Status& status);

}  // namespace client
