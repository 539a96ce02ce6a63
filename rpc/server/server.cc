// SPDX-License-Identifier: Apache-2.0

#include "rpc/server/server.h"

#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <map>
#include <mutex>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/pause.h"
#include "base/status.h"
#include "glog/logging.h"
#include "rpc/client_memory.h"
#include "rpc/http/http1_connection.h"
#include "rpc/net/acceptor.h"
#include "rpc/net/greeting.h"
#include "rpc/net/newcomers.h"
#include "rpc/server/server_connection.h"
#include "rpc/server/shedding.h"
#include "rpc/tls/either_socket.h"

namespace rpc {
namespace {

// When the server stops, clients have this time to read the last answers.
constexpr base::Duration kLastAnswers = std::chrono::seconds(1);
constexpr int kArrivingMax = 16;
// The memory of an idle connection, most of it for nghttp2 and OpenSSL.
constexpr size_t kConnectionBytes = 16 << 10;
constexpr size_t kTlsConnectionBytes = 40 << 10;
// OpenSSL allocates a message of the handshake as soon as it knows the size, which can be 128 KiB.
constexpr size_t kHandshakeBytes = 160 << 10;
// If there is no memory for a new connection, older ones that have not said anything make room.
constexpr base::Duration kSlowGreeting = std::chrono::seconds(1);
// Shedding looks at all connections, so it pauses for this time.
constexpr base::Duration kSheddingPause = std::chrono::milliseconds(10);
// For the connections beyond the limits, which may be probes.
constexpr int kProbesMax = 32;
constexpr size_t kProbesBytes = 2 << 20;

base::Duration UnacknowledgedMax(const ServerOptions& options) {
  // The margin lets the connection's own timer come first.
  return options.unacknowledged_max.value_or(options.unread_max + options.keepalive_timeout);
}

std::shared_ptr<Acceptor> AcceptorFor(const ServerOptions& options) {
  return std::make_shared<Acceptor>(
      AcceptorOptions{.descriptors_max = DescriptorsMax(options.descriptors_percent) +
                                         (options.probe_paths.empty() ? 0 : kProbesMax),
                      .unacknowledged_max = UnacknowledgedMax(options)});
}

// Objects of one loop, which it owns until they have ended.
template <typename Participant>
class Owned {
 public:
  Participant* Add(std::unique_ptr<Participant> added) {
    Participant* const key = added.get();
    all_.emplace(key, std::move(added));
    return key;
  }
  void Remove(Participant* ended, Loop* loop) {
    loop->DestroyLater(std::move(all_.extract(ended).mapped()));
  }
  // `visit` may remove its argument.
  void ForEach(const std::function<void(Participant*)>& visit) {
    for (auto next = all_.begin(); next != all_.end();) visit((next++)->first);
  }

 private:
  std::map<Participant*, std::unique_ptr<Participant>> all_;
};

class ServerImpl final : public Server {
 public:
  ServerImpl(const ServerOptions& options, const Registry* registry, const base::Clock* clock)
      : state_{options, *registry},
        memory_(std::make_shared<ClientMemory>(options.memory_bytes_max)),
        probe_memory_(std::make_shared<ClientMemory>(kProbesBytes)),
        descriptors_max_(DescriptorsMax(options.descriptors_percent)),
        held_until_(clock->Now() + options.first_hold),
        acceptor_(options.reserved != nullptr ? options.reserved : AcceptorFor(options)) {
    for (int i = 0; i < options.loops; ++i) {
      loops_.push_back(std::make_unique<ServerLoop>(absl::StrCat(options.name, " ", i), clock,
                                                    options.shared_loop));
      ServerLoop* const added = loops_.back().get();
      added->shedding =
          std::make_unique<Loop::Timer>(&added->loop, [this, added] { ShedOn(added); });
      added->room = std::make_unique<WaitingRoom>(&added->loop, state_.options.is_behind);
    }
    ShedWhenTight();
  }
  ~ServerImpl() override { Stop(base::Duration::zero()); }

  absl::Status Listen() {
    ports_.assign(state_.options.addresses.size(), 0);
    for (size_t i = acceptor_->addresses(); i < state_.options.addresses.size(); ++i) {
      RETURN_IF_ERROR(acceptor_->Listen(state_.options.addresses[i].address, &ports_[i]));
    }
    acceptor_->Start([this](size_t address, int fd) {
      // accepted_ needs no lock, because the acceptor has only one thread.
      ServerLoop* const next = loops_[accepted_++ % loops_.size()].get();
      // The clients of the loop wait while it takes new connections. So a burst of connections
      // waits in the kernel.
      for (int arriving = next->arriving; arriving >= kArrivingMax; arriving = next->arriving) {
        next->arriving.wait(arriving);
      }
      ++next->arriving;
      next->loop.Run([this, next, address, fd] {
        Greet(next, address, fd);
        --next->arriving;
        next->arriving.notify_one();
      });
    });
    return absl::OkStatus();
  }

  const std::vector<int>& ports() const override { return ports_; }

  Usage usage() const override {
    std::lock_guard lock(mutex_);
    return {connections_, memory_->bytes()};
  }

  void Drain(base::Duration patience) override {
    constexpr base::Duration kPause = std::chrono::milliseconds(2);
    acceptor_->Stop();
    ForEachLoop([](ServerLoop* loop) {
      loop->greetings.ForEach([](Greeting* greeting) { greeting->End(); });
      if (const auto room = std::move(loop->room)) room->AdmitAll();
      loop->http1.ForEach([](Http1Connection* connection) { connection->Drain(); });
      loop->http2.ForEach([](ServerConnection* connection) { connection->Drain(); });
    });
    for (; patience > base::Duration::zero() && !IsQuiet(); patience -= kPause) base::Pause(kPause);
  }

  void Stop(base::Duration grace) override {
    Drain(base::Duration::zero());
    ForEachLoop([](ServerLoop* loop) { loop->shedding.reset(); });
    memory_->WhenTight(nullptr);
    WaitForConnections(grace);
    ForEachLoop([](ServerLoop* loop) {
      loop->http1.ForEach([](Http1Connection* connection) { connection->End(); });
      loop->http2.ForEach([](ServerConnection* connection) { connection->EndCalls(); });
    });
    WaitForConnections(kLastAnswers);
    ForEachLoop([](ServerLoop* loop) {
      loop->http2.ForEach([](ServerConnection* connection) { connection->End(); });
    });
    for (size_t calls = state_.calls; calls != 0; calls = state_.calls) state_.calls.wait(calls);
  }

 private:
  struct ServerLoop {
    ServerLoop(const std::string& name, const base::Clock* clock, Loop* shared)
        : own_loop(shared == nullptr ? std::make_unique<Loop>(name, clock) : nullptr),
          loop(shared == nullptr ? *own_loop : *shared) {
      newcomers = std::make_unique<Newcomers>(&loop);
    }
    ~ServerLoop() {
      loop.RunAndWait([this] { loop.DestroyLater(std::move(newcomers)); });
      // This job runs in a later turn. By then the loop has destroyed all parts of this server.
      loop.RunAndWait([] {});
    }
    // New connections that the acceptor has passed to the loop, and the loop has not taken yet.
    std::atomic<int> arriving = 0;
    // Used only by the loop's thread.
    Owned<Greeting> greetings;
    std::map<Greeting*, std::shared_ptr<MemoryAccount>> accounts_of_greetings;
    Owned<Http1Connection> http1;
    Owned<ServerConnection> http2;
    std::unique_ptr<Newcomers> newcomers;
    // Both are null when the server stops.
    std::unique_ptr<Loop::Timer> shedding;
    std::unique_ptr<WaitingRoom> room;
    base::TimePoint next_shedding;
    base::TimePoint next_look_at_greetings;
    // Declared last, because its thread uses the others.
    const std::unique_ptr<Loop> own_loop;
    Loop& loop;
  };

  static std::unique_ptr<Socket> SocketOf(const ServerAddress& from, int fd) {
    if (from.tls == nullptr) return std::make_unique<PlainSocket>(fd);
    if (from.tls_is_optional) return std::make_unique<EitherSocket>(fd, from.tls);
    return from.tls->Wrap(fd);
  }

  void Greet(ServerLoop* on, size_t address, int fd) {
    const ServerAddress& from = state_.options.addresses[address];
    const size_t bytes = from.tls == nullptr ? kConnectionBytes : kTlsConnectionBytes;
    const bool has_descriptor = fd < descriptors_max_;
    std::shared_ptr<MemoryAccount> account = has_descriptor ? memory_->OpenAccount(bytes) : nullptr;
    const bool is_spare = account == nullptr;
    if (is_spare) {
      LOG_EVERY_T(WARNING, 1) << "too many connections endpoint=" << state_.options.endpoint
                              << (has_descriptor ? " help=\"--rpc-memory-bytes\""
                                                 : " help=\"ulimit -n\"");
      EndSlowGreetings(on);
      if (from.http && !state_.options.probe_paths.empty())
        account = probe_memory_->OpenAccount(bytes);
      if (account == nullptr) return void(close(fd));
    }
    Count(1);
    Greeting* const added = on->greetings.Add(std::make_unique<Greeting>(
        &on->loop, on->newcomers.get(), SocketOf(from, fd), state_.options.endpoint,
        is_spare ? kSlowGreeting : state_.options.handshake_timeout,
        [on, claim = std::make_shared<MemoryClaim>(from.tls == nullptr ? nullptr : account)](
            size_t bytes) {
          if (bytes == 0 || claim->TrySet(kHandshakeBytes).ok()) return true;
          EndSlowGreetings(on);
          return false;
        },
        [this, on, &from, account, is_spare](Greeting* greeting, std::unique_ptr<Socket> socket,
                                             std::string bytes, Protocol protocol) {
          on->greetings.Remove(greeting, &on->loop);
          on->accounts_of_greetings.erase(greeting);
          if (protocol == Protocol::kHttp2 && !is_spare && !state_.options.refuses_http2) {
            return HoldHttp2(on, &from, std::move(socket), account, std::move(bytes));
          }
          if (protocol == Protocol::kHttp1 && from.http && (!is_spare || IsProbe(bytes))) {
            return AddHttp1(on, std::move(socket), account, std::move(bytes), &from.http, is_spare);
          }
          Count(-1);
        }));
    on->accounts_of_greetings[added] = std::move(account);
  }

  bool IsProbe(std::string_view request) const {
    return std::ranges::any_of(state_.options.probe_paths, [&](const std::string& path) {
      return request.starts_with("GET " + path);
    });
  }

  static void EndSlowGreetings(ServerLoop* on) {
    const base::TimePoint now = on->loop.now();
    if (now < on->next_look_at_greetings) return;
    on->next_look_at_greetings = now + kSheddingPause;
    on->greetings.ForEach([now](Greeting* greeting) {
      if (greeting->began_at() + kSlowGreeting <= now) greeting->End();
    });
  }

  void HoldHttp2(ServerLoop* on, const ServerAddress* from, std::unique_ptr<Socket> socket,
                 std::shared_ptr<MemoryAccount> account, std::string bytes) {
    const base::TimePoint until = std::max(
        held_until_, state_.returns.Take(PeerAddressOf(socket->descriptor()), on->loop.now()));
    const auto held = std::make_shared<std::unique_ptr<Socket>>(std::move(socket));
    on->room->Add(until, [=, this, bytes = std::move(bytes)] {
      AddHttp2(on, from, std::move(*held), account, bytes);
    });
  }

  void AddHttp2(ServerLoop* to, const ServerAddress* from, std::unique_ptr<Socket> socket,
                std::shared_ptr<MemoryAccount> account, const std::string& bytes) {
    const auto ended = [this, to](ServerConnection* connection) {
      to->http2.Remove(connection, &to->loop);
      Count(-1);
    };
    to->http2
        .Add(std::make_unique<ServerConnection>(&state_, from, &to->loop, std::move(socket),
                                                std::move(account), ended, to->newcomers.get()))
        ->Begin(bytes);
  }

  void AddHttp1(ServerLoop* to, std::unique_ptr<Socket> socket,
                std::shared_ptr<MemoryAccount> account, std::string bytes,
                const HttpHandler* handler, bool is_probe) {
    Http1Options options = {.body_bytes_max = state_.options.http_body_bytes_max,
                            .larger_limits = &state_.options.larger_limits,
                            .unread_max = state_.options.unread_max,
                            .account = std::move(account)};
    if (is_probe) {
      options.keeps_alive = false;
      options.request_timeout = kSlowGreeting;
    }
    to->http1.Add(Http1Connection::New(&to->loop, std::move(socket), std::move(bytes), options,
                                       handler, [this, to](Http1Connection* ended) {
                                         to->http1.Remove(ended, &to->loop);
                                         Count(-1);
                                       }));
  }

  void ShedWhenTight() {
    memory_->WhenTight([this] {
      for (const auto& each : loops_) {
        each->loop.Run([on = each.get()] {
          if (on->shedding != nullptr) on->shedding->Set(on->next_shedding);
        });
      }
    });
  }

  void ShedOn(ServerLoop* on) {
    on->next_shedding = on->loop.now() + kSheddingPause;
    ShedWhenTight();
    std::vector<MemoryHolder> holders;
    const auto add = [&holders](auto* connection, const MemoryAccount& account) {
      holders.push_back({account.connection_bytes(), account.claimed_bytes(), connection->peer(),
                         [connection] { connection->End(); }});
    };
    const auto add_connection = [&](auto* connection) { add(connection, *connection->account()); };
    on->http1.ForEach(add_connection);
    on->http2.ForEach(add_connection);
    for (const auto& [greeting, account] : on->accounts_of_greetings) add(greeting, *account);
    const size_t used = memory_->bytes();
    const size_t wanted = memory_->comfortable_bytes();
    if (used > wanted) Shed(std::move(holders), wanted / loops_.size(), used - wanted);
  }

  void ForEachLoop(const std::function<void(ServerLoop*)>& visit) {
    for (const auto& each : loops_) each->loop.RunAndWait([&] { visit(each.get()); });
  }

  bool IsQuiet() {
    bool is_quiet = true;
    ForEachLoop([&](ServerLoop* loop) {
      loop->http2.ForEach([&](ServerConnection* connection) { is_quiet &= connection->IsQuiet(); });
    });
    return is_quiet;
  }

  void Count(int change) {
    std::lock_guard lock(mutex_);
    connections_ += change;
    if (connections_ == 0) none_.notify_all();
  }

  void WaitForConnections(base::Duration patience) {
    std::unique_lock lock(mutex_);
    none_.wait_for(lock, patience, [this] { return connections_ == 0; });
  }

  ServerState state_;
  const std::shared_ptr<ClientMemory> memory_;
  const std::shared_ptr<ClientMemory> probe_memory_;
  const int descriptors_max_;
  const base::TimePoint held_until_;
  std::vector<int> ports_;
  size_t accepted_ = 0;
  mutable std::mutex mutex_;
  std::condition_variable none_;
  // Guarded by mutex_.
  int connections_ = 0;
  std::vector<std::unique_ptr<ServerLoop>> loops_;
  const std::shared_ptr<Acceptor> acceptor_;
};

}  // namespace

std::shared_ptr<Acceptor> Server::Reserve(const ServerOptions& options) {
  std::shared_ptr<Acceptor> acceptor = AcceptorFor(options);
  for (const ServerAddress& address : options.addresses) {
    if (int port = 0; !acceptor->Listen(address.address, &port).ok()) return nullptr;
  }
  return acceptor;
}

absl::StatusOr<std::unique_ptr<Server>> Server::Start(const ServerOptions& options,
                                                      const Registry* registry,
                                                      const base::Clock* clock) {
  if (options.addresses.empty()) return absl::InvalidArgumentError("no address to listen on");
  auto server = std::make_unique<ServerImpl>(options, registry, clock);
  RETURN_IF_ERROR(server->Listen());
  return std::unique_ptr<Server>(std::move(server));
}

}  // namespace rpc
