// SPDX-License-Identifier: Apache-2.0
//
// arguments.h: the command line of datumctl, with the commands and flags of etcdctl.
//
// Threads: one.
// Errors:  InvalidArgument for wrong usage. The text is for the user.

#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/client.h"

namespace client {

// Tells the commands of etcdctl apart that share a handler.
enum class Verb {
  kOther,
  kPut,
  kGet,
  kDelete,
  kTxn,
  kCompaction,
  kEndpointStatus,
  kEndpointHealth,
  kMemberList,
  kMemberAdd,
  kMemberRemove,
  kMemberUpdate,
  kMemberPromote,
  kMoveLeader,
  kEndpointHashKv,
  kLeaseGrant,
  kLeaseRevoke,
  kLeaseTimeToLive,
  kLeaseKeepAlive,
  kLeaseList,
  kWatch,
  kAlarmList,
  kAlarmDisarm,
  kLock,
  kSnapshotSave,
  kSnapshotStatus,
  kSnapshotRestore,
  kAuthEnable,
  kAuthDisable,
  kAuthStatus,
  kUserAdd,
  kUserDelete,
  kUserGet,
  kUserList,
  kUserPassword,
  kUserGrantRole,
  kUserRevokeRole,
  kRoleAdd,
  kRoleDelete,
  kRoleGet,
  kRoleList,
  kRoleGrantPermission,
  kRoleRevokePermission,
  kLimitSet,
  kLimitRemove,
  kLimitList,
  kVersion,
};

enum Trait {
  kNoTable = 1,
  kNoFields = 2,
  kNoJson = 4,
  kSimpleOrJson = kNoTable | kNoFields,
  kOnlySimple = kSimpleOrJson | kNoJson,
  // Follows the rule of caution.h, and so has --yes.
  kCautious = 8,
  kOffline = 16,
  kNoUser = 32,
  // May wait for a connection without end.
  kKeepsTrying = 64,
  // Uses EndSignals.
  kTakesSignals = 128,
  // These two get more time for a call.
  kWritesMuch = 256,
  kWaitsLong = 512,
};

struct Command;
// An exit code, or the error to print for exit code 1.
using Exit = absl::StatusOr<int>;

// How a command runs.
struct Handler {
  bool Has(int trait) const { return (traits & trait) != 0; }

  std::function<Exit(Command*)> run;
  int traits = 0;
  Verb verb = Verb::kOther;
};
// As `run`: datumctl.cc sends one request, and prints the response.
inline constexpr auto kPlain = nullptr;

enum class OutputFormat { kSimple, kJson, kFields, kTable };

using datum::config::Moment;

struct GetArguments {
  std::string key;
  std::string range_end;
  bool has_range_end = false;
  std::string consistency = "l";
  std::string order;
  std::string sort_by;
  int64_t limit = 0;
  int64_t revision = 0;
  std::optional<Moment> at;
  bool prefix = false;
  bool from_key = false;
  bool keys_only = false;
  bool count_only = false;
  bool print_value_only = false;
  bool with_writer = false;
  int64_t min_create_revision = 0;
  int64_t max_create_revision = 0;
  int64_t min_mod_revision = 0;
  int64_t max_mod_revision = 0;
};

struct PutArguments {
  std::string key;
  std::string value;
  // If false, the value is read from stdin.
  bool has_value = false;
  std::string lease = "0";
  bool prev_kv = false;
  bool ignore_value = false;
  bool ignore_lease = false;
};

struct DeleteArguments {
  std::string key;
  std::string range_end;
  bool has_range_end = false;
  bool prefix = false;
  bool from_key = false;
  bool prev_kv = false;
  // If false, there is a pause before a range is deleted.
  bool range = false;
};

struct MemberArguments {
  std::string id;  // hexadecimal
  std::string name;
  std::vector<std::string> peer_urls;
  bool is_learner = false;
};

struct WatchArguments {
  std::string key;
  std::string range_end;
  bool has_key = false;
  bool has_range_end = false;
  bool prefix = false;
  bool from_key = false;
  int64_t revision = 0;
  bool prev_kv = false;
  bool progress_notify = false;
  bool interactive = false;
  // A shell command that runs for each event.
  std::string exec;
};

struct LeaseArguments {
  int64_t ttl_seconds = 0;
  std::string id;  // hexadecimal
  bool keys = false;
  bool once = false;
};

struct CheckArguments {
  std::string load = "s";
  std::string prefix = "/etcdctl-check-perf/";
  absl::Duration duration = absl::Seconds(60);
  bool auto_compact = false;
  bool auto_defrag = false;
};

// --user, --password, --password-file and --token-file.
struct LoginArguments {
  std::string user;
  std::string password;
  // It is read if the other two have no password.
  std::string password_file;
  std::string token_file;
};

struct MirrorArguments {
  std::vector<std::string> destination;
  std::string prefix;
  std::string dest_prefix;
  bool no_dest_prefix = false;
  int64_t revision = 0;
  uint32_t max_txn_ops = 128;
  LoginArguments login;  // to the other cluster
};

// For lock and elect.
struct SessionArguments {
  std::string name;
  std::string value;
  bool has_value = false;
  bool listen = false;
  int64_t ttl_seconds = 10;
};

struct SnapshotArguments {
  std::string file;
  std::string recipients_file;
  std::string identity_file;
  std::string name = "default";
  std::string data_dir;
  std::string initial_cluster;
  std::string initial_cluster_token = "etcd-cluster";
  std::vector<std::string> peer_urls = {"http://localhost:2380"};
  bool skip_hash_check = false;
  int64_t bump_revision = 0;
  bool mark_compacted = false;
  bool accept_auth_off = false;
};


// For the user commands.
struct UserArguments {
  std::string name;
  std::string password;
  bool no_password = false;
  // Ask twice for a password.
  bool interactive = true;
  bool detail = false;
  std::string role;
};

// For the role commands.
struct RoleArguments {
  std::string name;
  std::string type;  // of a permission
  std::string key;
  std::string range_end;
  bool prefix = false;
  bool from_key = false;
};

struct HistoryArguments {
  std::string key;
  int limit = 100;
  int64_t revision = 0;
  std::optional<Moment> at;
  bool prefix = false;
  bool values = false;
  std::string page;
};

// For apply, rollback, export, diff, sync and applications.
struct PrefixArguments {
  std::optional<std::string> prefix;
  // For diff without --prefix, this is the prefix.
  std::optional<std::string> folder;
  std::optional<Moment> from;
  std::optional<Moment> to;
  std::string message;
  bool prune = false;
  bool dry_run = false;
  bool no_check = false;
  bool partial = false;
  bool without_lease = false;
  bool exit_code = false;
  bool masks = false;
  // Patterns as in .gitignore.
  std::vector<std::string> excluded;
  std::vector<std::string> unchecked;
  // The revision whose changes a rollback takes back.
  int64_t undo = 0;
  bool wait = false;
  absl::Duration wait_timeout = absl::Seconds(60);
  bool rollback_on_refusal = false;
  bool propose = false;
  // Without stages, there is no rollout.
  datum::policy::Strategy strategy;
  absl::Duration rollout_timeout = absl::InfiniteDuration();
  // Zero: the server's default.
  absl::Duration proposal_ttl;
  std::string bypass_reason;
  // The prefix that `copy` reads.
  std::string source;

  bool waits() const { return wait || rollback_on_refusal; }
  bool rolls_out() const { return !strategy.stages().empty(); }
  bool makes_proposal() const { return propose || rolls_out(); }
};

struct Arguments : Handler {
  Options options;
  LoginArguments login;
  OutputFormat format = OutputFormat::kSimple;
  bool hex = false;
  // See caution.h.
  bool strict = false;
  bool yes = false;
  // The flags of the line that name the cluster and the user, without secrets.
  std::vector<std::string> connection_flags;
  GetArguments get;
  PutArguments put;
  DeleteArguments del;
  bool txn_interactive = false;
  int64_t compaction_revision = 0;
  bool compaction_physical = false;
  // Use the client URLs of all members as endpoints.
  bool whole_cluster = false;
  std::string member_consistency = "l";
  MemberArguments member;
  int64_t hash_revision = 0;
  // If --command-timeout is missing, some commands have no time limit.
  bool has_call_timeout = false;
  LeaseArguments lease;
  WatchArguments watch;
  CheckArguments check;
  MirrorArguments mirror;
  SessionArguments session;
  SnapshotArguments snapshot;
  UserArguments user;
  RoleArguments role;
  HistoryArguments history;
  PrefixArguments keys;
  datum::limits::Limit limit;
  // The words after "--", for watch and lock.
  std::vector<std::string> command;
};

// The result of parsing: arguments to run, or a text to print and an exit code.
struct ParsedLine {
  bool run = false;
  Arguments arguments;
  std::string out;
  std::string error;
  int exit_code = 0;
};
ParsedLine ParseCommandLine(const std::vector<std::string>& line);

// Parses one request of a txn, such as `put key value --lease=1`, already split into words.
absl::StatusOr<etcdserverpb::RequestOp> ParseTxnOperation(const std::vector<std::string>& words);

// `stdin_value` is used if the command line has no value.
absl::StatusOr<etcdserverpb::RangeRequest> RequestOf(const GetArguments& arguments);
absl::StatusOr<etcdserverpb::PutRequest> RequestOf(const PutArguments& arguments,
                                                   const std::string& stdin_value);
absl::StatusOr<etcdserverpb::DeleteRangeRequest> RequestOf(const DeleteArguments& arguments);

absl::StatusOr<etcdserverpb::WatchCreateRequest> RequestOf(const WatchArguments& arguments);

// Sets the user and the password of the options. --user is the name if --password is given, and
// otherwise NAME:PASSWORD. Returns false if the password is missing.
bool SetUser(const LoginArguments& login, Options* options);

absl::StatusOr<authpb::Permission> PermissionOf(const RoleArguments& role);

// A line of `watch --interactive`. Its first word is "watch".
struct WatchLine {
  WatchArguments watch;
  std::vector<std::string> command;
};
absl::StatusOr<WatchLine> ParseWatchLine(const std::vector<std::string>& words);

absl::StatusOr<int64_t> ParseLeaseId(const std::string& hex);
absl::StatusOr<uint64_t> ParseMemberId(const std::string& hex);

}  // namespace client
