// SPDX-License-Identifier: Apache-2.0
//
// Exit codes: 0 after SIGTERM or SIGINT, 1 if the start failed or the member cannot continue, 2 for
// a wrong command line.

#include <pthread.h>
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <initializer_list>
#include <iostream>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/commit.h"
#include "base/end_process.h"
#include "base/log_values.h"
#include "base/status.h"
#include "base/version.h"
#include "glog/logging.h"
#include "server/app.h"
#include "server/auth/root_password/root_keeper.h"
#include "server/config/flags.h"
#include "server/config/machine.h"
#include "server/config/same_address.h"
#include "server/config/tls_settings.h"
#include "server/disk/data_dir.h"
#include "server/log/logger.h"
#include "server/members/shrink.h"
#include "server/service_manager.h"
#include "server/start/takeover/preparation.h"

// It exists only in a build with ASan.
extern "C" __attribute__((weak)) void __lsan_do_leak_check();

namespace {

constexpr rlim_t kDescriptorsWanted = 4096;

// The server sends it to itself. It is not SIGTERM, so that it cannot swallow a real one.
const int kRestartSignal = SIGRTMIN;

sigset_t SetOf(std::initializer_list<int> numbers) {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int number : numbers) sigaddset(&signals, number);
  return signals;
}

// Blocks the signals in the first thread, and so in all threads that it starts. Only main waits for
// them.
void BlockSignals() {
  const sigset_t signals = SetOf({SIGTERM, SIGINT, SIGUSR1, SIGUSR2, kRestartSignal});
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  signal(SIGPIPE, SIG_IGN);
}

// SIGUSR1 turns debug lines on, and SIGUSR2 turns them off.
void ChangeLogLevel(int signal_number, const std::string& configured) {
  const std::string level = signal_number == SIGUSR1 ? "debug" : configured;
  server::SetLogLevel(level);
  LOG(WARNING) << "log level changed to=" << level;
}

// Returns true if the process must stop. Acts on the signals for the log level that have arrived.
bool StopAsked(const std::string& log_level) {
  const sigset_t level_signals = SetOf({SIGUSR1, SIGUSR2});
  const timespec no_time = {};
  for (int number = 0; (number = sigtimedwait(&level_signals, nullptr, &no_time)) > 0;) {
    ChangeLogLevel(number, log_level);
  }
  // SIGTERM and SIGINT stay pending until main waits for them.
  sigset_t pending;
  sigpending(&pending);
  return sigismember(&pending, SIGTERM) == 1 || sigismember(&pending, SIGINT) == 1;
}

// Returns the signal that ends the process.
int WaitForEnd(const std::string& log_level) {
  const sigset_t signals = SetOf({SIGTERM, SIGINT, SIGUSR1, SIGUSR2, kRestartSignal});
  for (;;) {
    int number = 0;
    sigwait(&signals, &number);
    if (number != SIGUSR1 && number != SIGUSR2) return number;
    ChangeLogLevel(number, log_level);
  }
}

// Connections, the log and RocksDB share the descriptors. The soft limit of a shell is too low for
// a server, and the process ends if the log cannot open a file.
void RaiseDescriptorLimit() {
  rlimit limit = {};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  if (setrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_max < kDescriptorsWanted) {
    LOG(WARNING) << "few file descriptors allowed=" << limit.rlim_cur
                 << " wanted=" << kDescriptorsWanted << " help=\"ulimit -n\"";
  }
}

std::optional<std::string> FromEnvironment(const std::string& name) {
  const char* value = std::getenv(name.c_str());
  if (value == nullptr) return std::nullopt;
  return value;
}

server::Environment WholeEnvironment() {
  server::Environment environment;
  for (char** variable = environ; *variable != nullptr; ++variable) {
    std::pair<std::string, std::string> parts = absl::StrSplit(*variable, absl::MaxSplits('=', 1));
    environment.insert(std::move(parts));
  }
  return environment;
}

// Does nothing without systemd.
void TellServiceManager(const std::string& state) {
  const auto socket = FromEnvironment("NOTIFY_SOCKET");
  if (!socket.has_value() || socket->empty()) return;
  const absl::Status told = server::NotifyServiceManager(*socket, state);
  LOG_IF(WARNING, !told.ok()) << "service manager not notified error="
                              << base::Quoted(told.message());
}

// Tools send it to a service to make it read its files again, which the server does by itself.
// Elsewhere it still ends the server, so that none outlives its terminal.
void IgnoreHangupAsService() {
  if (!FromEnvironment("NOTIFY_SOCKET").value_or("").empty()) signal(SIGHUP, SIG_IGN);
}

// Some steps of a takeover take minutes, and the first state must then reach the other members.
void AskForTime() { TellServiceManager("EXTEND_TIMEOUT_USEC=600000000"); }

// `bazel run` changes the working directory. This variable has the original one.
void ReturnToCallersDirectory() {
  const auto called_in = FromEnvironment("BUILD_WORKING_DIRECTORY");
  if (called_in.has_value() && chdir(called_in->c_str()) != 0) {
    std::cerr << "datum-server: " << *called_in << ": " << strerror(errno) << "\n";
  }
}

void LogFlags(const server::CommandLine& line) {
  const server::Config& config = line.config;
  LOG(INFO) << "starting version=" << base::kDatumVersion << " commit=" << base::kCommit
            << " newest_format=" << base::kNewestFormat << " memory_bytes=" << config.memory_bytes
            << " client_threads=" << config.client_threads;
  if (!line.without_effect.empty()) {
    LOG(WARNING) << "flags without effect flags="
                 << base::Quoted(absl::StrJoin(line.without_effect, ","));
  }
  for (const std::string& warning : line.warnings) LOG(WARNING) << warning;
  for (const std::string& warning : server::TlsWarnings(config)) LOG(WARNING) << warning;
  const std::string advice = server::LoopbackAdvice(
      config.listen_peer_urls, config.initial_advertise_peer_urls, server::Resolve);
  LOG_IF(WARNING, !advice.empty()) << "peer port only on loopback help=" << base::Quoted(advice);
}

// Later, a bad file is only logged, and the last password stays.
absl::Status CheckRootPasswordFile(const server::Config& config) {
  if (config.root_password_file.empty()) return absl::OkStatus();
  return server::ReadRootPassword(config.root_password_file, config.min_password_length).status();
}

// These ends are no bugs. A stack trace would hide the reason, and a core file has the data.
[[noreturn]] void EndWithReason(const std::string& why) {
  LOG(ERROR) << "member ends cause=" << base::Quoted(why);
  server::FlushLog();
  _exit(1);
}

absl::StatusOr<std::unique_ptr<server::App>> Start(const server::Config& config,
                                                   const server::App::Signals& signals,
                                                   base::Duration pause) {
  // The certificates are put into the data directory before it is opened.
  if (config.client_tls.auto_tls || config.peer_tls.auto_tls) {
    RETURN_IF_ERROR(server::DataDir::Make(config.data_dir));
  }
  return server::App::Start(config, signals, pause);
}

int Shrink(const server::Config& config) {
  const absl::Status shrunk =
      server::ShrinkCluster(config, [&] { return StopAsked(config.log.level); });
  server::FlushLog();
  if (!shrunk.ok()) server::SayOnStderr(absl::StrCat("datum-server: ", shrunk.message()));
  return shrunk.ok() ? 0 : 1;
}

int ExitCodeOfStart(const absl::Status& status) {
  if (!status.ok()) server::SayOnStderr(absl::StrCat("datum-server: ", status.message()));
  if (status.ok() || absl::IsCancelled(status)) return 0;  // a signal may come during the start
  return absl::IsInvalidArgument(status) ? 2 : 1;
}

// Returns the exit code, or nothing if the server must start again after `pause`.
std::optional<int> Serve(const server::Config& config, std::atomic<base::Duration>* pause) {
  const std::string& log_level = config.log.level;
  const server::App::Signals signals = {.stop_asked = [log_level] { return StopAsked(log_level); },
                                        .ready = [] { TellServiceManager("READY=1"); },
                                        .end = [] { kill(getpid(), SIGTERM); },
                                        .takes_over = AskForTime,
                                        .restart =
                                            [pause](base::Duration next) {
                                              *pause = next;
                                              kill(getpid(), kRestartSignal);
                                            }};
  auto app = Start(config, signals, *pause);
  if (!app.ok()) return ExitCodeOfStart(app.status());
  const int signal_number = WaitForEnd(log_level);
  if (signal_number == kRestartSignal) return std::nullopt;
  LOG(INFO) << "stopping signal=" << base::Quoted(strsignal(signal_number));
  TellServiceManager("STOPPING=1");
  const std::string why = (*app)->Leave();
  server::FlushLog();
  if (!why.empty()) server::SayOnStderr("datum-server: " + why);
  // A lost state has nothing to save, and RocksDB takes a second to close after a failed flush.
  if (!(*app)->state_is_lost()) app->reset();
  server::FlushLog();
  if (__lsan_do_leak_check != nullptr) __lsan_do_leak_check();  // _exit skips it
  // exit() would destroy static objects that other threads may still use.
  _exit(why.empty() ? 0 : 1);
}

}  // namespace

int main(int argc, char** argv) {
  BlockSignals();
  IgnoreHangupAsService();
  ReturnToCallersDirectory();
  auto line = server::ParseCommandLine({argv + 1, argv + argc}, WholeEnvironment());
  if (!line.ok()) {
    std::cerr << "datum-server: " << line.status().message() << "\nTry --help.\n";
    return 2;
  }
  switch (line->action) {
    case server::CommandLine::Action::kHelp:
      std::cout << server::HelpText();
      return 0;
    case server::CommandLine::Action::kVersion:
      std::cout << server::VersionText(base::kCommit);
      return 0;
    case server::CommandLine::Action::kServe:
      break;
  }
  // The files of the log may be those of a running server.
  if (line->config.dry_run) line->config.log = {.level = "warn"};
  server::StartLog(argv[0], line->config.log.level);
  const absl::Status log = server::StartLogger(line->config.log);
  if (!log.ok()) {
    std::cerr << "datum-server: " << log.message() << "\n";
    return 2;
  }
  if (line->config.remove_unlisted_members) return Shrink(line->config);
  base::SetEndProcess(EndWithReason);
  RaiseDescriptorLimit();
  for (std::string& warning :
       server::FitToMachine(server::ThisMachine(), line->given, &line->config)) {
    line->warnings.push_back(std::move(warning));
  }
  LogFlags(*line);
  if (const absl::Status file = CheckRootPasswordFile(line->config); !file.ok()) {
    server::SayOnStderr(absl::StrCat("datum-server: --root-password-file: ", file.message()));
    return 1;
  }
  line->config.data_dir = server::ChooseDataDirectory(line->config);
  if (line->config.dry_run) {
    const absl::Status described =
        server::App::DryRun(line->config, [] { return StopAsked("warn"); });
    server::FlushLog();
    return ExitCodeOfStart(described);
  }
  for (std::atomic<base::Duration> pause{};;) {
    if (const std::optional<int> code = Serve(line->config, &pause)) return *code;
  }
}
