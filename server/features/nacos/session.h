// SPDX-License-Identifier: Apache-2.0
//
// session.h: the stream that a gRPC client of Nacos keeps open, on which it gets pushes. Its calls
// come on the same connection, and find the session by that.
//
// Threads: any.

#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/nacos/json.h"
#include "rpc/handler.h"
#include "server/features/nacos/listening.h"

namespace nacos {

// An encoded Payload.
std::string PayloadOf(const std::string& type, std::string json);

class Session final : public Listener, public std::enable_shared_from_this<Session> {
 public:
  // The keys of a call.
  struct Need {
    // Each is a key and an end.
    std::vector<std::pair<std::string, std::string>> ranges;
    bool writes = false;

    auto operator<=>(const Need&) const = default;
  };

  Session(Identity identity, std::shared_ptr<rpc::Stream> stream, const base::Clock* clock)
      : Listener(std::move(identity)), stream_(std::move(stream)), clock_(clock) {}

  // A client that has named its abilities waits for those of the server.
  void AcknowledgeSetup();

  // The clients for Go and Python acknowledge a push that comes during a call of theirs, and then
  // forget it. So a push is repeated a few times, until a listen names its configuration.
  void OnListen(const std::vector<Interest>& interests);
  void RepeatPushes();
  // Returns the push's number. The caller must pass it to TakeUnacknowledged once.
  int64_t PushService(JsonObject json);
  bool TakeUnacknowledged(int64_t push);
  bool IsUnacknowledged(int64_t push);

  // Asks for a sign of life.
  void Probe();
  // Notes a sign of life from the client, which may also acknowledge a push.
  void Hear(int64_t push = 0);

  // Go's client repeats its registrations and subscriptions only once on each connection. So the
  // server forces a reconnect if it has refused such a call at the session's start: soon if the
  // token was bad, and otherwise once the user has the missing right.
  void NoteFailure(const Client& client, const absl::Status& failure, const Need& need);

  base::TimePoint opened_at() const { return opened_at_; }
  base::TimePoint heard_at() const { return heard_at_; }
  // If true, the client may well be alive, and on its way to another member.
  bool was_ended_by_server() const { return was_ended_by_server_; }
  bool is_closed() const { return is_closed_; }
  bool has_service_pushes() const { return has_service_pushes_; }

  void OnConfig(const Interest& changed) override;
  // The client then connects again, and listens to everything again.
  void OnEnd(const absl::Status& why) override;

 private:
  friend class Sessions;

  struct Unanswered {
    base::TimePoint pushed_at;
    size_t repeats = 0;
  };

  void AddMissingRight(const std::string& user, const Need& need);
  bool MustStartAgain(const store::AuthView& rights);
  void PushConfig(const Interest& changed);
  int64_t Push(const char* type, JsonObject* json);
  // Requires: mutex_ is held.
  void ClaimUnanswered();

  const std::shared_ptr<rpc::Stream> stream_;
  const base::Clock* const clock_;
  std::atomic<int64_t> last_push_ = 0;
  const base::TimePoint opened_at_ = clock_->Now();
  std::atomic<base::TimePoint> heard_at_ = opened_at_;
  std::atomic<bool> was_ended_by_server_ = false;
  std::atomic<bool> must_start_again_ = false;
  std::atomic<bool> is_closed_ = false;
  std::atomic<bool> has_service_pushes_ = false;
  std::mutex mutex_;
  // The fields below are guarded by mutex_. This one is by key and Interest::omits_namespace.
  std::map<std::pair<std::string, bool>, Unanswered> unanswered_;
  rpc::MemoryClaim unanswered_memory_{stream_->account()};
  std::set<int64_t> unacknowledged_;
  // Each pair is a user, and the keys that were refused to that user.
  std::set<std::pair<std::string, Need>> missing_rights_;
  size_t missing_rights_bytes_ = 0;
  rpc::MemoryClaim missing_rights_memory_{stream_->account()};
  // The rights were still missing at this AuthView::revision.
  uint64_t missing_at_ = 0;
};

class Sessions {
 public:
  // Gets null if the client has opened no stream in time.
  using Found = std::function<void(std::shared_ptr<Session> session)>;

  // `backend` must outlive this object. `on_closed` gets each session whose stream has ended.
  Sessions(const Backend* backend, Found on_closed)
      : backend_(*backend), on_closed_(std::move(on_closed)) {}

  // An rpc::StreamOpener.
  std::unique_ptr<rpc::StreamHandler> Open(std::shared_ptr<rpc::Stream> stream);

  // Null if there is none.
  std::shared_ptr<Session> Find(const Client& client) const;
  // Some clients send calls before the stream's first message has arrived.
  void Await(const Client& client, Found found);
  // Repeats pushes, and gives up the waits that have lasted too long. If `serving` is an error,
  // gives up all waits and ends all streams.
  void Check(const absl::Status& serving);

 private:
  class Reader;
  // A connection is identified by its memory account.
  using Connection = const rpc::MemoryAccount*;
  struct Waiting {
    base::TimePoint until;
    Found found;
  };

  void Add(Connection connection, const std::shared_ptr<Session>& session);
  void Remove(Connection connection, const std::shared_ptr<Session>& session);

  const Backend& backend_;
  const Found on_closed_;
  mutable std::mutex mutex_;
  // Guarded by mutex_.
  std::map<Connection, std::shared_ptr<Session>> sessions_;
  std::multimap<Connection, Waiting> waiting_;
};

}  // namespace nacos
