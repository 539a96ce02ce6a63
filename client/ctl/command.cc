// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/command.h"

#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <iostream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "base/utf8.h"
#include "client/ctl/advice.h"
#include "client/ctl/files/child.h"
#include "client/ctl/json.h"

namespace client {
namespace {

sigset_t EndSignalSet() {
  sigset_t set;
  sigemptyset(&set);
  sigaddset(&set, SIGINT);
  sigaddset(&set, SIGTERM);
  return set;
}


}  // namespace

// An error may repeat a key or a name that another user has chosen.
static std::string PrintableLines(absl::string_view text) {
  return absl::StrJoin(absl::StrSplit(text, '\n'), "\n",
                       [](std::string* out, absl::string_view line) {
                         *out += base::Printable({line.data(), line.size()});
                       });
}

int Fail(const absl::Status& status, int code) {
  std::cerr << "Error: "
            << (status.message().empty() ? absl::StatusCodeToString(status.code())
                                         : PrintableLines(status.message()))
            << "\n";
  const absl::string_view advice = AdviceFor(status.message());
  if (!advice.empty()) std::cerr << advice << "\n";
  return code;
}

void PrintList(OutputFormat format, const google::protobuf::Message& list,
               const std::vector<std::string>& titles, const Rows& rows) {
  if (format == OutputFormat::kTable) return PrintTable(titles, rows, &std::cout);
  if (format != OutputFormat::kJson) return PrintLines(rows, &std::cout);
  std::cout << GoJson(list) << "\n";
}

int RefuseEmptyPrefix() {
  return Fail(absl::InvalidArgumentError("the prefix is empty, which would mean all keys"),
              kBadUsage);
}

absl::Status FindEndpoints(Command* command) {
  Arguments& arguments = command->arguments;
  if (!arguments.whole_cluster) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto members, command->client->MemberList());
  arguments.options.endpoints.clear();
  for (const etcdserverpb::Member& member : members.members()) {
    for (const std::string& url : member.clienturls()) arguments.options.endpoints.push_back(url);
  }
  ASSIGN_OR_RETURN(command->client, Client::Create(arguments.options));
  return absl::OkStatus();
}

absl::StatusOr<int> RunProgram(const std::vector<std::string>& words,
                               const std::vector<std::string>& environment) {
  Child program = {words, environment};
  ASSIGN_OR_RETURN(const pid_t child, Spawn(&program, /*output=*/-1));
  int status = 0;
  while (waitpid(child, &status, 0) < 0) {
    if (errno != EINTR) return absl::InternalError(absl::StrCat("waitpid: ", strerror(errno)));
  }
  return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

void BlockEndSignals() {
  const sigset_t set = EndSignalSet();
  pthread_sigmask(SIG_BLOCK, &set, nullptr);
}

EndSignals::EndSignals(std::function<void()> on_signal)
    : thread_([this, on_signal = std::move(on_signal)] {
        const sigset_t set = EndSignalSet();
        int signal = 0;
        while (sigwait(&set, &signal) == 0) {
          if (ending_) return;
          on_signal();
        }
      }) {}

EndSignals::~EndSignals() {
  ending_ = true;
  // Wakes the thread from sigwait().
  pthread_kill(thread_.native_handle(), SIGTERM);
  thread_.join();
}

}  // namespace client
