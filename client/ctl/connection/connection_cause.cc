// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/connection/connection_cause.h"

#include <poll.h>

#include <array>
#include <cstdlib>
#include <future>
#include <iostream>
#include <map>
#include <memory>
#include <mutex>
#include <string_view>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/time/clock.h"
#include "glog/logging.h"
#include "grpc/support/log.h"
#include "rpc/client/dialer.h"
#include "rpc/tls/tls.h"

namespace client {
namespace {

// The preface of HTTP/2, with empty settings (RFC 9113, section 3.4).
constexpr std::string_view kPreface("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0", 33);
constexpr char kSettingsFrame = 4;
// A cause is used for this long, because the client tries each endpoint several times.
constexpr absl::Duration kCauseLifetime = absl::Seconds(5);

constexpr char kNoGrpc[] =
    "the server does not answer in gRPC. If the member waits, `datumctl inspect` says why";

struct Outcome {
  // Why there is no TCP connection. Empty if there is one.
  std::string unreachable;
  bool speaks_http2 = false;
  // The error of TLS. Empty if there is none.
  std::string why_closed;
};

// False at the deadline.
bool WaitForInput(const rpc::Socket& socket, absl::Time deadline) {
  pollfd wanted = {.fd = socket.descriptor(), .events = POLLIN};
  const int64_t left = absl::ToInt64Milliseconds(deadline - absl::Now());
  return left > 0 && poll(&wanted, 1, static_cast<int>(left)) > 0;
}

Outcome Greet(rpc::Socket* socket, absl::Time deadline) {
  using enum rpc::Socket::Outcome;
  std::array<char, rpc::Socket::kReadBytesMin> buffer;
  bool has_written = false;
  do {
    const rpc::Socket::Result read = socket->Read(buffer.data(), buffer.size());
    if (read.outcome == kClosed) return {.why_closed = socket->why_closed()};
    if (read.outcome == kDone)
      return {.speaks_http2 = read.bytes > 3 && buffer[3] == kSettingsFrame};
    // If this fails, the next read has the server's alert.
    if (!has_written) has_written = socket->Write(kPreface).outcome == kDone;
  } while (WaitForInput(*socket, deadline));
  return {};
}

// `tls` is null for plain text.
Outcome Try(const std::string& address, const std::shared_ptr<rpc::TlsContext>& tls,
            absl::Time deadline) {
  const base::SystemClock clock;
  std::promise<Outcome> outcome;
  rpc::Dialer dialer("find cause", &clock, tls);
  dialer.loop().Run([&] {
    dialer.Connect((tls == nullptr ? "" : "https://") + address,
                   absl::ToChronoNanoseconds(deadline - absl::Now()),
                   [&](const absl::StatusOr<std::unique_ptr<rpc::Socket>>& socket) {
                     outcome.set_value(socket.ok()
                                           ? Greet(socket->get(), deadline)
                                           : Outcome{.unreachable = std::string(absl::StripPrefix(
                                                         socket.status().message(),
                                                         "cannot connect to " + address + ": "))});
                   });
  });
  return outcome.get_future().get();
}

std::string CauseOfPlainText(const std::string& address, absl::Time deadline) {
  const Outcome plain = Try(address, nullptr, deadline);
  if (!plain.unreachable.empty() || plain.speaks_http2) return plain.unreachable;
  const auto any = rpc::TlsContext::Create(rpc::TlsContext::Side::kClient, {.skip_verify = true});
  if (!any.ok()) return "";
  const Outcome secure = Try(address, *any, deadline);
  if (secure.speaks_http2 || absl::StartsWith(secure.why_closed, "remote error: tls:")) {
    return "the server expects TLS, but this client sends plain text";
  }
  return kNoGrpc;
}

// `error` is a text of rpc/tls.
std::string Explain(const std::string& error, const TlsOptions& tls) {
  const auto has = [&](absl::string_view part) { return absl::StrContains(error, part); };
  // Names in a certificate are the server's text.
  const std::string detail = absl::StrCat(" (", absl::CHexEscape(error), ")");
  if (has("hostname mismatch")) return "the server's certificate is for another host" + detail;
  if (has("verify failed: unable to") || has("verify failed: self-signed")) {
    return "the server's certificate is from an unknown CA" + detail;
  }
  if (has("verify failed")) return "the server's certificate is not valid" + detail;
  // TLS 1.2 has no alert for a missing certificate.
  if (has("certificate required") || (has("handshake failure") && tls.certificate_file.empty())) {
    return "the server demands a client certificate" + detail;
  }
  if (has("remote error") && (has("certificate") || has("unknown ca"))) {
    return "the server refuses the client certificate" + detail;
  }
  return "the TLS handshake has failed" + detail;
}

std::string CauseOfTls(const std::string& address, const TlsOptions& tls, absl::Time deadline) {
  const auto context = rpc::TlsContext::Create(rpc::TlsContext::Side::kClient,
                                               {.files = {.certificate = tls.certificate_file,
                                                          .key = tls.key_file,
                                                          .trusted_ca = tls.ca_file},
                                                .skip_verify = tls.skip_verify});
  if (!context.ok()) return std::string(context.status().message());
  const Outcome secure = Try(address, *context, deadline);
  if (!secure.unreachable.empty() || secure.speaks_http2) return secure.unreachable;
  const bool has_spoken_tls = absl::StrContains(secure.why_closed, "certificate") ||
                              absl::StartsWith(secure.why_closed, "remote error");
  if (!has_spoken_tls && Try(address, nullptr, deadline).speaks_http2) {
    return "the server does not use TLS, but this client does";
  }
  if (secure.why_closed.empty()) return kNoGrpc;
  return Explain(secure.why_closed, tls);
}

// Empty if this attempt finds nothing wrong.
std::string FindConnectionCause(const std::string& address, bool uses_tls, const TlsOptions& tls,
                                absl::Duration within) {
  const absl::Time deadline = absl::Now() + within;
  const std::string cause =
      uses_tls ? CauseOfTls(address, tls, deadline) : CauseOfPlainText(address, deadline);
  // An attempt that was cut short proves nothing.
  return absl::Now() + absl::Milliseconds(1) < deadline ? cause : "";
}

// Takes the place of gRPC's log.
class GrpcLog {
 public:
  static void Keep(gpr_log_func_args* line) {
    std::lock_guard lock(Instance().mutex_);
    Instance().last_ = line->message;
  }
  static std::string TakeLast() {
    std::lock_guard lock(Instance().mutex_);
    return std::exchange(Instance().last_, "");
  }

 private:
  // Never destroyed, because the threads of gRPC outlive main.
  static GrpcLog& Instance() {
    static auto* const log = new GrpcLog();
    return *log;
  }

  std::mutex mutex_;
  std::string last_;
};

class Causes {
 public:
  Causes(TlsOptions tls, bool warns) : tls_(std::move(tls)), warns_(warns) {}

  std::string Find(const std::string& address, bool uses_tls, absl::Duration within) {
    std::lock_guard lock(mutex_);
    Known& known = known_[{address, uses_tls}];
    if (absl::Now() < known.until || within <= absl::ZeroDuration()) return known.cause;
    std::string cause = FindConnectionCause(address, uses_tls, tls_, within);
    // gRPC refuses some files and certificates that the server's TLS code accepts.
    const std::string logged = GrpcLog::TakeLast();
    if (cause.empty() && uses_tls) cause = logged;
    if (warns_ && !cause.empty() && cause != known.cause) {
      std::cerr << absl::StrCat("Warning: cannot connect to ", address, ": ", cause, "\n");
    }
    known = {.cause = cause, .until = absl::Now() + kCauseLifetime};
    return cause;
  }

 private:
  struct Known {
    std::string cause;
    absl::Time until;
  };

  const TlsOptions tls_;
  const bool warns_;
  std::mutex mutex_;
  std::map<std::pair<std::string, bool>, Known> known_;  // guarded by mutex_
};

}  // namespace

void ExplainFailedConnections(bool warns, Options* options) {
  if (getenv("GRPC_VERBOSITY") == nullptr) gpr_set_log_function(GrpcLog::Keep);
  // The warnings of rpc/tls are for operators of servers. From now on, glog prints only errors.
  google::InitGoogleLogging("datumctl");
  for (int severity = google::GLOG_INFO; severity < google::NUM_SEVERITIES; ++severity) {
    google::SetLogDestination(severity, "");
  }
  options->find_cause = [causes = std::make_shared<Causes>(options->tls, warns)](
                            const std::string& address, bool uses_tls, absl::Duration within) {
    return causes->Find(address, uses_tls, within);
  };
}

}  // namespace client
