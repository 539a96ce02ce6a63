// SPDX-License-Identifier: Apache-2.0
//
// command.h: functions that several commands of datumctl use. Each Run function runs one command or
// a group of commands, and returns the exit code.
//
// Threads: the main thread.

#pragma once

#include <atomic>
#include <csignal>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/client.h"
#include "client/ctl/arguments.h"
#include "client/ctl/print.h"
#include "client/ctl/table.h"

namespace client {

inline constexpr int kDone = 0;
inline constexpr int kFailed = 1;
inline constexpr int kBadUsage = 2;

// A parsed command line, with the client and the printer for it.
struct Command {
  Arguments arguments;
  std::unique_ptr<Client> client;
  std::unique_ptr<Printer> printer;
};

Exit RunEndpoint(Command* command);   // endpoint.cc
Exit RunAlarm(Command* command);      // endpoint.cc
Exit RunDefrag(Command* command);     // endpoint.cc
Exit RunLease(Command* command);      // lease.cc
int RunLock(Command* command);        // lock.cc
int RunElect(Command* command);       // lock.cc
int RunWatch(Command* command);       // watch.cc
int RunMakeMirror(Command* command);  // mirror.cc
int RunCheckPerf(Command* command);   // check.cc
Exit RunSnapshot(Command* command);   // snapshot.cc
int RunAuth(Command* command);        // users.cc
int RunUser(Command* command);        // users.cc
int RunRole(Command* command);        // users.cc
int RunHistory(Command* command);     // history.cc
Exit RunLimit(Command* command);      // limits.cc

// Puts --user and --password into the options. Asks for the password if it is missing.
absl::Status CompleteUser(const LoginArguments& login, Options* options);

// Prints the error to stderr without its code, as etcdctl does. Returns `code`.
int Fail(const absl::Status& status, int code);

// Prints `list` as JSON, or else the rows.
void PrintList(OutputFormat format, const google::protobuf::Message& list,
               const std::vector<std::string>& titles, const Rows& rows);

// For commands that destroy. An unset variable in a script must not mean the whole store.
int RefuseEmptyPrefix();

// With --cluster, replaces the endpoints by the client URLs of all members.
absl::Status FindEndpoints(Command* command);

// Runs a program with additional environment variables ("NAME=value"), and waits for it. Returns
// its exit code, or 128 + the number of the signal that ended it.
absl::StatusOr<int> RunProgram(const std::vector<std::string>& words,
                               const std::vector<std::string>& environment);

// EndSignals calls a function for each SIGINT and SIGTERM, on a thread of its own.
// BlockEndSignals() must be called before any thread starts.
void BlockEndSignals();
class EndSignals {
 public:
  explicit EndSignals(std::function<void()> on_signal);
  ~EndSignals();

 private:
  std::atomic<bool> ending_{false};
  std::thread thread_;
};

}  // namespace client
