// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/naming/probes.h"

#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <iterator>
#include <list>
#include <string_view>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace nacos {
namespace {

constexpr int kPollMs = 50;
constexpr std::string_view kStatusLine = "HTTP/1.1 200";
constexpr std::string_view kEndOfHead = "\n\n";
// An answer that is read to its end leaves no error in the instance's log.
constexpr size_t kAnswerBytesMax = 64 << 10;
constexpr size_t kLocationBytesMax = 2048;
constexpr int kRedirectsMax = 3;

ProbeResult ResultOfError(int error) {
  if (error == ECONNREFUSED) return ProbeResult::kRefused;
  const bool is_ours = error == EADDRNOTAVAIL || error == EAGAIN || error == ENOBUFS;
  return is_ours ? ProbeResult::kNotTried : ProbeResult::kFailed;
}

int Connect(int fd, const Probe& probe) {
  const uint16_t port = htons(static_cast<uint16_t>(probe.port));
  if (probe.address.is_v6) {
    sockaddr_in6 to = {.sin6_family = AF_INET6, .sin6_port = port};
    std::memcpy(&to.sin6_addr, probe.address.bytes.data(), sizeof to.sin6_addr);
    return connect(fd, reinterpret_cast<const sockaddr*>(&to), sizeof to);
  }
  sockaddr_in to = {.sin_family = AF_INET, .sin_port = port};
  std::memcpy(&to.sin_addr, probe.address.bytes.data(), sizeof to.sin_addr);
  return connect(fd, reinterpret_cast<const sockaddr*>(&to), sizeof to);
}

// Returns the value of a header, or "". Requires: `name` is in lower case.
std::string FieldOf(const std::string& head, const std::string& name) {
  const size_t line = absl::AsciiStrToLower(head).find("\n" + name + ":");
  if (line == std::string::npos) return "";
  const size_t value = line + name.size() + 2;
  return std::string(
      absl::StripAsciiWhitespace(head.substr(value, head.find('\n', value) - value)));
}

// The request that follows a redirect. Empty for another server, which no flag has allowed.
std::string RequestFor(std::string location, const std::string& request, int port) {
  const size_t path = request.find(' ') + 1;
  const size_t rest = request.find(' ', path);
  location = location.substr(0, location.find('#'));
  if (absl::StartsWithIgnoreCase(location, "http://")) location.erase(0, location.find('/'));
  if (location.starts_with("//")) {
    const size_t end = std::min(location.find_first_of("/?", 2), location.size());
    const std::string server = location.substr(2, end - 2);
    const std::string host = FieldOf(request, "host");
    const std::string own_port = absl::StrCat(":", port);
    // A URL leaves out the port 80, and an operator's header `Host` may leave out any.
    if (!absl::EqualsIgnoreCase(server, host) && !absl::EqualsIgnoreCase(server + ":80", host) &&
        !absl::EqualsIgnoreCase(server, host + own_port))
      return "";
    location.erase(0, end);
    if (!location.starts_with('/')) location.insert(0, "/");
  }
  if (location.empty() || location.size() > kLocationBytesMax ||
      location.find(':') < location.find_first_of("/?") ||
      !std::ranges::all_of(location, absl::ascii_isgraph))
    return "";
  const size_t folder_end = request.rfind('/', request.find_first_of("? ", path)) + 1;
  return request.substr(0, location.starts_with('/') ? path : folder_end) + location +
         request.substr(rest);
}

// Begin and GoOn return false when the result is final.
class Attempt {
 public:
  Attempt(const Probe* probe, ProbeResult* result) : probe_(*probe), result_(*result) {}
  Attempt(const Attempt&) = delete;
  Attempt& operator=(const Attempt&) = delete;
  ~Attempt() {
    if (fd_ >= 0) close(fd_);
  }

  bool Begin() {
    fd_ = socket(probe_.address.is_v6 ? AF_INET6 : AF_INET,
                 SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd_ < 0) return End(ProbeResult::kNotTried);
    result_ = ProbeResult::kFailed;
    return Connect(fd_, probe_) == 0 || errno == EINPROGRESS || End(ResultOfError(errno));
  }
  bool GoOn() { return has_sent_ ? Receive() : Send(); }
  pollfd awaited() const { return {fd_, static_cast<int16_t>(has_sent_ ? POLLIN : POLLOUT), 0}; }

 private:
  bool End(ProbeResult result) {
    result_ = result;
    return false;
  }

  bool Send() {
    int error = 0;
    socklen_t size = sizeof error;
    if (getsockopt(fd_, SOL_SOCKET, SO_ERROR, &error, &size) != 0)
      return End(ProbeResult::kNotTried);
    // Only an accepted connection can be reset.
    if (probe_.request.empty() && (error == 0 || error == ECONNRESET))
      return End(ProbeResult::kPassed);
    if (error != 0) return End(ResultOfError(error));
    has_sent_ = true;
    // The buffer of a new socket takes the whole request.
    return send(fd_, probe_.request.data(), probe_.request.size(), MSG_NOSIGNAL) > 0;
  }

  bool Receive() {
    std::array<char, 4096> buffer{};
    const ssize_t size = recv(fd_, buffer.data(), buffer.size(), 0);
    if (size <= 0) return size < 0 && (errno == EAGAIN || errno == EINTR);
    if (status_ < 200 || MayFollow()) {
      // Lines may end with a bare LF (RFC 9112, section 2.2).
      std::remove_copy(buffer.begin(), buffer.begin() + size, std::back_inserter(head_), '\r');
      ReadStatus();
    }
    if (MayFollow() && head_.contains(kEndOfHead)) return Follow();
    return (received_ += size) < kAnswerBytesMax;
  }

  // Nacos follows redirects, as from /health to /health/.
  bool MayFollow() const {
    return status_ / 100 == 3 && result_ != ProbeResult::kPassed && redirects_ < kRedirectsMax;
  }

  bool Follow() {
    head_.resize(head_.find(kEndOfHead));
    const std::string location = FieldOf(head_, "location");
    if (location.empty()) return false;
    probe_.request = RequestFor(location, probe_.request, probe_.port);
    // The redirect cannot be followed, but the instance has answered and has reported no failure.
    if (probe_.request.empty()) return End(ProbeResult::kPassed);
    ++redirects_;
    close(fd_);
    has_sent_ = false;
    head_.clear();
    status_ = 0;
    return Begin();
  }

  void ReadStatus() {
    while (head_.size() >= kStatusLine.size() && head_.starts_with("HTTP/") &&
           absl::SimpleAtoi(head_.substr(kStatusLine.find(' '), 4), &status_)) {
      if (status_ >= 200) {
        const bool is_busy = status_ == 503 || status_ == 302;
        End(status_ == probe_.expected_status ? ProbeResult::kPassed
            : is_busy                         ? ProbeResult::kFailed
                                              : ProbeResult::kRefused);
        return;
      }
      // The final answer follows an interim one.
      const size_t end = head_.find(kEndOfHead);
      if (end == std::string::npos) return;
      head_.erase(0, end + kEndOfHead.size());
    }
  }

  Probe probe_;
  ProbeResult& result_;
  int fd_ = -1;
  int redirects_ = 0;
  bool has_sent_ = false;
  // The answer up to its final status.
  std::string head_;
  int status_ = 0;
  size_t received_ = 0;
};

}  // namespace

void RunProbes(std::map<Probe, ProbeResult>* probes, const std::function<bool()>& is_over) {
  std::list<Attempt> attempts;
  for (auto& [probe, result] : *probes) {
    if (!attempts.emplace_back(&probe, &result).Begin()) attempts.pop_back();
  }
  for (bool is_last = false; !attempts.empty() && !is_last;) {
    // One more poll follows the deadline, because this thread may not have run for a while.
    is_last = is_over();
    std::vector<pollfd> awaited;
    awaited.reserve(attempts.size());
    for (const Attempt& attempt : attempts) awaited.push_back(attempt.awaited());
    if (poll(awaited.data(), awaited.size(), is_last ? 0 : kPollMs) <= 0) continue;
    auto attempt = attempts.begin();
    for (const pollfd& one : awaited)
      attempt = one.revents == 0 || attempt->GoOn() ? std::next(attempt) : attempts.erase(attempt);
  }
}

}  // namespace nacos
