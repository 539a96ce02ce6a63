// SPDX-License-Identifier: Apache-2.0

#include "rpc/client/dialer.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "rpc/client/names.h"

namespace rpc {
namespace {

constexpr std::string_view kTlsPrefix = "https://";

// Makes the socket call from the host of `source`, if that is an IP address of this machine and of
// the socket's family. Otherwise the kernel chooses the address.
void CallFrom(const std::string& source, int descriptor) {
  if (source.empty()) return;
  const auto places = AddressesWithoutLookup(absl::StrCat(HostOf(source), ":0"));
  if (!places.ok()) return;
  const ResolvedAddress& place = places->front();
  std::ignore = bind(descriptor, reinterpret_cast<const sockaddr*>(&place.address), place.length);
}

// Tries the addresses of a host in order, until one accepts the connection.
class Attempt final : public Loop::Participant {
 public:
  using End = std::function<void(Attempt*, absl::StatusOr<std::unique_ptr<Socket>>)>;

  // `end` is called once.
  // `tls` may be null.
  Attempt(Loop* loop, std::string address, std::vector<ResolvedAddress> places, TlsContext* tls,
          std::set<std::string>* refused_by, base::Duration timeout, End end)
      : loop_(*loop),
        address_(std::move(address)),
        places_(std::move(places)),
        tls_(tls),
        refused_by_(refused_by),
        timeout_(timeout),
        end_(std::move(end)),
        source_(tls != nullptr && refused_by->contains(address_) ? tls->own_address() : ""),
        timer_(loop, [this] { Fail(ETIMEDOUT); }) {}
  ~Attempt() override {
    Unwatch();
    if (fd_ >= 0) close(fd_);
  }

  void TryNext() {
    if (next_ == places_.size() && !source_.empty()) {
      // There may be no route from that address.
      source_.clear();
      next_ = 0;
    }
    if (next_ == places_.size()) {
      return end_(this, absl::UnavailableError(
                            absl::StrCat("cannot connect to ", address_, ": ", strerror(reason_))));
    }
    const ResolvedAddress& place = places_[next_++];
    fd_ = socket(place.address.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd_ < 0) return Fail(errno);
    const int yes = 1;
    setsockopt(fd_, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof(yes));
    KeepAlive(fd_);
    CallFrom(source_, fd_);
    const int result =
        connect(fd_, reinterpret_cast<const sockaddr*>(&place.address), place.length);
    if (result != 0 && errno != EINPROGRESS) return Fail(errno);
    loop_.Watch(fd_, EPOLLOUT, this);
    watched_ = true;
    timer_.Set(loop_.now() + timeout_);
  }

 private:
  void OnReady(uint32_t) override {
    if (!watched_) return;
    int error = 0;
    socklen_t length = sizeof(error);
    getsockopt(fd_, SOL_SOCKET, SO_ERROR, &error, &length);
    if (error != 0) return Fail(error);
    Unwatch();
    const int fd = std::exchange(fd_, -1);
    if (tls_ == nullptr) return end_(this, std::make_unique<PlainSocket>(fd));
    // After a refusal, the next connection tries the other source.
    const auto on_refused = [servers = refused_by_, server = address_, was_own = !source_.empty()] {
      if (was_own) {
        servers->erase(server);
      } else {
        servers->insert(server);
      }
    };
    end_(this, tls_->Wrap(fd, HostOf(address_), on_refused));
  }

  void Unwatch() {
    if (!std::exchange(watched_, false)) return;
    timer_.Clear();
    loop_.Forget(fd_);
  }

  void Fail(int reason) {
    reason_ = reason;
    Unwatch();
    if (fd_ >= 0) close(std::exchange(fd_, -1));
    TryNext();
  }

  Loop& loop_;
  const std::string address_;
  const std::vector<ResolvedAddress> places_;
  TlsContext* const tls_;
  std::set<std::string>* const refused_by_;
  const base::Duration timeout_;
  const End end_;
  std::string source_;
  size_t next_ = 0;
  int fd_ = -1;
  bool watched_ = false;
  int reason_ = 0;
  Loop::Timer timer_;
};

}  // namespace

Dialer::Dialer(const std::string& name, const base::Clock* clock, std::shared_ptr<TlsContext> tls)
    : tls_(std::move(tls)), loop_(name, clock) {}

Dialer::~Dialer() {
  loop_.RunAndWait([this] { ForgetLookups(this); });
  // In a later turn, because a lookup may just have queued an attempt.
  loop_.RunAndWait([this] { attempts_.clear(); });
}

void Dialer::Connect(const std::string& url, base::Duration timeout, Done done) {
  const bool secure = std::string_view(url).starts_with(kTlsPrefix);
  const std::string address = secure ? url.substr(kTlsPrefix.size()) : url;
  TlsContext* const tls = secure ? tls_.get() : nullptr;
  if (secure && tls == nullptr) {
    return done(absl::UnavailableError(absl::StrCat(url, ": there is no TLS configuration")));
  }
  const auto connect = [this, address, tls, timeout,
                        done = std::move(done)](ResolvedAddresses places) {
    if (!places.ok()) return done(places.status());
    auto attempt = std::make_unique<Attempt>(
        &loop_, address, *std::move(places), tls, &refused_by_, timeout,
        [this, done](Attempt* ended, absl::StatusOr<std::unique_ptr<Socket>> socket) {
          loop_.DestroyLater(std::move(attempts_.extract(ended).mapped()));
          done(std::move(socket));
        });
    Attempt* const raw = attempt.get();
    attempts_.emplace(raw, std::move(attempt));
    raw->TryNext();
  };
  ResolvedAddresses numeric = AddressesWithoutLookup(address);
  if (numeric.ok()) return connect(std::move(numeric));
  LookUp(address, this, [this, connect](const ResolvedAddresses& places) {
    loop_.Run([connect, places] { connect(places); });
  });
}

}  // namespace rpc
