// SPDX-License-Identifier: Apache-2.0
//
// client.h: the sender of one Nacos request. Handlers reach the data by calling Datum's own methods
// in the sender's name. So identity, rights, limits, audit and metrics work as for any client.
//
// Threads: any. Errors: those of the methods.

#pragma once

#include <atomic>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "base/time.h"
#include "rpc/handler.h"
#include "rpc/typed.h"
#include "server/features/nacos/tickets.h"

namespace store {
struct AuthView;
}  // namespace store

namespace nacos {

inline constexpr char kRangeMethod[] = "/etcdserverpb.KV/Range";
inline constexpr char kPutMethod[] = "/etcdserverpb.KV/Put";
inline constexpr char kDeleteMethod[] = "/etcdserverpb.KV/DeleteRange";
inline constexpr char kTxnMethod[] = "/etcdserverpb.KV/Txn";
inline constexpr char kReadMethod[] = "/datum.config.Configuration/Read";
inline constexpr char kHistoryMethod[] = "/datum.config.Configuration/History";
inline constexpr char kApplyMethod[] = "/datum.config.Configuration/Apply";
inline constexpr char kSessionMethod[] = "/datum.console.Console/Session";
inline constexpr char kFolderMethod[] = "/datum.console.Console/Folder";
inline constexpr char kWatchersMethod[] = "/datum.console.Console/Watchers";

// A larger request is decoded by Backend::run_long.
inline constexpr size_t kQuickRequestBytes = 32 << 10;

// Caches tokens for clients that send their password with each request, because a check of a
// password takes tens of milliseconds. A new password ends the token, and so the entry.
class KnownPasswords {
 public:
  std::optional<std::string> TokenOf(const std::string& user, const std::string& password) const;
  void Add(const std::string& user, const std::string& password, std::string token);

 private:
  static constexpr size_t kTokensMax = 1000;

  mutable std::mutex mutex_;
  // By a hash of user and password. Guarded by mutex_.
  std::map<std::string, std::string> tokens_;
};

class ConfigCache;

// What the parts of the frontend need from the server.
struct Backend {
  const rpc::Registry* methods = nullptr;
  const base::Clock* clock = nullptr;
  KnownPasswords* passwords = nullptr;
  // --max-request-bytes.
  size_t request_bytes_max = 0;
  std::function<bool()> auth_enabled;
  std::function<std::shared_ptr<const store::AuthView>()> rights;
  // Unavailable while clients had better go to another member.
  std::function<absl::Status()> check_serving;
  // Decodes a large request away from the event loop. `connection` is Call::peer.
  std::function<void(const std::string& connection, std::function<void()> job)> run_long;
  // Runs a job that may call Client::Ask. Returns false if too many wait.
  std::function<bool(std::function<void()> job)> run_blocking;
  Tickets tickets;
  // Counts the changes of configurations. It grows after a change has become visible, and before a
  // linearizable read can have waited for the change.
  std::function<uint64_t()> config_changes;
  ConfigCache* configs = nullptr;
  // See Trimmer::AwaitRoom.
  std::function<void(std::function<void()> write)> await_room;
};

// Whether a write may use the margin above the quota. See Quota::MarginAdmits.
enum class Room {
  kQuota,
  kWithMargin,
  // Uses the margin, and is exempt from limits of requests: an instance would expire meanwhile.
  kUncounted,
};

// Which calls of a client count towards the limits of requests, apart from Room::kUncounted.
enum class Counting { kEachCall, kFirstCall, kNoCall };

class Client : public std::enable_shared_from_this<Client> {
 public:
  template <typename Response>
  using Done = std::function<void(absl::StatusOr<Response>)>;

  // `backend` must outlive the client. `origin` need not.
  Client(const Backend* backend, const rpc::Call& origin, Credentials credentials,
         Counting counting = Counting::kEachCall);

  // `method` is a literal such as kRangeMethod. `done` runs on any thread, and must not block.
  template <typename Response>
  void Call(const char* method, const google::protobuf::MessageLite& request, Done<Response> done,
            Room room = Room::kQuota) const {
    Send({.path = method, .room = room}, request.SerializeAsString(),
         [done = std::move(done)](const absl::Status& status, rpc::Answer answer) {
           if (!status.ok()) return done(status);
           done(rpc::Decode<Response>(std::move(answer)));
         });
  }

  // Like Call, but blocks until the answer comes. Only for jobs of Backend::run_blocking.
  template <typename Response>
  absl::StatusOr<Response> Ask(const char* method, const google::protobuf::MessageLite& request,
                               Room room = Room::kQuota) const {
    const auto answered = std::make_shared<std::promise<absl::StatusOr<Response>>>();
    Call<Response>(
        method, request,
        [answered](absl::StatusOr<Response> response) { answered->set_value(std::move(response)); },
        room);
    return answered->get_future().get();
  }

  // A Range that only waits and checks the rights (server/api/permit_only.h).
  void Permit(const google::protobuf::MessageLite& range, rpc::UnaryDone done) const {
    Send({kRangeMethod, /*only_permits=*/true}, range.SerializeAsString(), std::move(done));
  }

  // Gets a token for the user and password. Errors: Unauthenticated if they are wrong.
  void LogIn(Done<std::string> done) const;

  const Credentials& credentials() const { return credentials_; }
  const Backend& backend() const { return backend_; }
  const std::string& peer() const { return peer_; }
  // The peer without its port.
  std::string address() const;
  // The connection's account, on which to claim memory that is kept for the client
  // (rpc/client_memory.h).
  const std::shared_ptr<rpc::MemoryAccount>& account() const { return account_; }

 private:
  class InnerCall;
  struct Method {
    const char* path = nullptr;
    bool only_permits = false;
    Room room = Room::kQuota;
    bool is_counted = true;
  };

  bool CountsNextCall() const;
  void Send(Method method, std::string request, rpc::UnaryDone done) const;
  void SendNow(Method method, std::string request, rpc::UnaryDone done) const;
  void SendWith(std::string token, Method method, std::string request, rpc::UnaryDone done) const;

  const Backend& backend_;
  const std::string peer_;
  const std::shared_ptr<const rpc::Certificate> certificate_;
  const std::shared_ptr<rpc::MemoryAccount> account_;
  const Credentials credentials_;
  const Counting counting_;
  mutable std::atomic<bool> has_counted_ = false;
};

// The address in "10.0.0.1:80" or "[::1]:80".
std::string AddressOfPeer(const std::string& peer);

// True if the error is about the client's identity or rights. Nacos's status is then 403.
bool IsRefusal(const absl::Status& status);
// True if a new log-in may mend the error.
bool IsRefusalOfToken(const absl::Status& status);
// The message of an error. A refusal gets Nacos's words, because some clients act on them.
std::string MessageFor(const absl::Status& error);

}  // namespace nacos
