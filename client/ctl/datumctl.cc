// SPDX-License-Identifier: Apache-2.0
//
// datumctl.cc: the command line client.

#include <iostream>
#include <iterator>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "base/commit.h"
#include "base/status.h"
#include "base/version.h"
#include "client/client.h"
#include "client/ctl/arguments.h"
#include "client/ctl/command.h"
#include "client/ctl/configuration/past.h"
#include "client/ctl/configuration/planned_write.h"
#include "client/ctl/connection/connection_cause.h"
#include "client/ctl/connection/sign_on.h"
#include "client/ctl/print.h"
#include "client/ctl/text.h"
#include "client/ctl/txn.h"

namespace client {
namespace {

// etcd's version numbers of the API that datumctl uses.
constexpr std::string_view kVersion = "3.7.4";
constexpr std::string_view kApiVersion = "3.7";

std::string ReadStdin() {
  std::string all((std::istreambuf_iterator<char>(std::cin)), std::istreambuf_iterator<char>());
  return all;
}

// Runs the commands that send one request and print its response.
class PlainVerbs {
 public:
  explicit PlainVerbs(Command* command)
      : command_(*command),
        arguments_(command->arguments),
        client_(*command->client),
        printer_(*command->printer) {}

  Exit Run() {
    switch (arguments_.verb) {
      case Verb::kGet:
        return Get();
      case Verb::kPut:
        return Put();
      case Verb::kDelete:
        return Delete();
      case Verb::kTxn:
        return Txn();
      case Verb::kCompaction:
        return Compact();
      case Verb::kMemberList:
        return Members();
      case Verb::kMemberAdd:
        return MemberAdd();
      case Verb::kMemberRemove:
      case Verb::kMemberUpdate:
      case Verb::kMemberPromote:
      case Verb::kMoveLeader:
        return ChangeMember();
      default:
        break;
    }
    std::cout << "datumctl version: " << kVersion << "\nAPI version: " << kApiVersion << "\n"
              << base::VersionLines(base::kCommit);
    return kDone;
  }

 private:
  Exit Get() {
    const bool simple = arguments_.format == OutputFormat::kSimple;
    if (arguments_.get.count_only && simple) {
      return Fail(absl::InvalidArgumentError("--count-only needs --write-out=fields or json"),
                  kBadUsage);
    }
    if (arguments_.get.print_value_only && !simple) {
      return Fail(absl::InvalidArgumentError("--print-value-only needs --write-out=simple"),
                  kBadUsage);
    }
    const auto request = RequestOf(arguments_.get);
    if (!request.ok()) return Fail(request.status(), kBadUsage);
    ASSIGN_OR_RETURN(const auto response, arguments_.get.at.has_value()
                                              ? RangeAt(client_, *request, *arguments_.get.at)
                                              : client_.Range(*request));
    printer_.Get(response);
    return kDone;
  }

  Exit Put() {
    const bool from_stdin = !arguments_.put.has_value && !arguments_.put.ignore_value;
    const auto request = RequestOf(arguments_.put, from_stdin ? ReadStdin() : "");
    if (!request.ok()) return Fail(request.status(), kBadUsage);
    if (NeedsPlan(arguments_)) return PutByPlan(command_, *request);
    ASSIGN_OR_RETURN(const auto response, client_.Put(*request));
    printer_.Put(response);
    return kDone;
  }

  Exit Delete() {
    const auto request = RequestOf(arguments_.del);
    if (!request.ok()) return Fail(request.status(), kBadUsage);
    if (arguments_.keys.propose) return DeleteByPlan(command_, *request);
    if (arguments_.del.has_range_end && !arguments_.del.range) {
      std::cerr << "Warning: the keys from " << GoQuoted(arguments_.del.key) << " up to "
                << GoQuoted(arguments_.del.range_end)
                << " will be deleted in 2 seconds. Press ctrl-C to stop. --range deletes them "
                   "without this pause.\n";
      absl::SleepFor(absl::Seconds(2));
    }
    if (NeedsPlan(arguments_)) return DeleteByPlan(command_, *request);
    ASSIGN_OR_RETURN(const auto response, client_.DeleteRange(*request));
    printer_.Delete(response);
    return kDone;
  }

  Exit Txn() {
    const auto request = ReadTxn(&std::cin, [this](std::string_view what) {
      if (arguments_.txn_interactive) std::cout << what << std::endl;
    });
    if (!request.ok()) return Fail(request.status(), kBadUsage);
    ASSIGN_OR_RETURN(const auto response, client_.Txn(*request));
    printer_.Txn(response);
    return kDone;
  }

  Exit Compact() {
    ASSIGN_OR_RETURN(const auto response, client_.Compact(arguments_.compaction_revision,
                                                          arguments_.compaction_physical));
    std::cout << "compacted revision " << arguments_.compaction_revision << "\n";
    return kDone;
  }

  Exit Members() {
    const std::string& consistency = arguments_.member_consistency;
    if (consistency != "l" && consistency != "s") {
      return Fail(absl::InvalidArgumentError(
                      absl::StrCat("--consistency is '", consistency, "'; it must be l or s")),
                  kBadUsage);
    }
    ASSIGN_OR_RETURN(const auto response, client_.MemberList(consistency == "l"));
    printer_.Members(response);
    return kDone;
  }

  Exit MemberAdd() {
    const MemberArguments& wanted = arguments_.member;
    ASSIGN_OR_RETURN(const auto response, client_.MemberAdd(wanted.peer_urls, wanted.is_learner));
    const std::string id = HexOf(response.member().id());
    printer_.Changed(
        absl::StrCat("Member ", id, " added", wanted.is_learner ? " as learner" : "",
                     " to cluster ", absl::Hex(response.header().cluster_id(), absl::kZeroPad16)),
        response);
    if (arguments_.format != OutputFormat::kSimple) return kDone;
    // The settings with which the new member must be started.
    std::vector<std::string> cluster;
    for (const etcdserverpb::Member& member : response.members()) {
      const bool is_new = member.id() == response.member().id();
      for (const std::string& url : member.peerurls()) {
        cluster.push_back(absl::StrCat(is_new ? wanted.name : member.name(), "=", url));
      }
    }
    std::cout << "\nETCD_NAME=\"" << wanted.name << "\"\nETCD_INITIAL_CLUSTER=\""
              << absl::StrJoin(cluster, ",") << "\"\nETCD_INITIAL_ADVERTISE_PEER_URLS=\""
              << absl::StrJoin(wanted.peer_urls, ",")
              << "\"\nETCD_INITIAL_CLUSTER_STATE=\"existing\"\n";
    return kDone;
  }

  template <typename Response>
  Exit Changed(const absl::StatusOr<Response>& response, const std::string& what) {
    if (!response.ok()) return Fail(response.status(), kFailed);
    printer_.Changed(absl::StrCat("Member ", arguments_.member.id, " ", what, " cluster ",
                                  absl::Hex(response->header().cluster_id(), absl::kZeroPad16)),
                     *response);
    return kDone;
  }

  Exit ChangeMember() {
    const auto id = ParseMemberId(arguments_.member.id);
    if (!id.ok()) return Fail(id.status(), kBadUsage);
    switch (arguments_.verb) {
      case Verb::kMemberRemove:
        return Changed(client_.MemberRemove(*id), "removed from");
      case Verb::kMemberUpdate:
        return Changed(client_.MemberUpdate(*id, arguments_.member.peer_urls), "updated in");
      case Verb::kMemberPromote:
        return Changed(client_.MemberPromote(*id), "promoted in");
      default:
        return MoveLeader(*id);
    }
  }

  // Only the leader accepts the request, so this looks for the leader among the endpoints.
  Exit MoveLeader(uint64_t to) {
    for (const std::string& endpoint : client_.endpoints()) {
      const auto status = client_.Status(endpoint);
      if (!status.ok() || status->leader() != status->header().member_id()) continue;
      RETURN_IF_ERROR(client_.MoveLeader(endpoint, to));
      std::cout << "Leadership transferred from " << HexOf(status->leader()) << " to " << HexOf(to)
                << "\n";
      return kDone;
    }
    return Fail(absl::FailedPreconditionError("no leader endpoint given"), kFailed);
  }

  static std::string HexOf(uint64_t id) { return absl::StrCat(absl::Hex(id)); }

  const Command& command_;
  const Arguments& arguments_;
  const Client& client_;
  Printer& printer_;
};

int Main(const std::vector<std::string>& line) {
  ParsedLine parsed = ParseCommandLine(line);
  std::cout << parsed.out;
  std::cerr << parsed.error;
  if (!parsed.run) return parsed.exit_code;
  Command command{.arguments = std::move(parsed.arguments)};
  Arguments& arguments = command.arguments;
  const bool has_sender = !arguments.Has(kOffline | kNoUser);
  if (has_sender) ChooseTokenSource(arguments.login, &arguments.options);
  // As in etcdctl, a token takes precedence over a user, who may come from the environment.
  if (has_sender && arguments.options.token.empty() && !arguments.options.token_source) {
    const absl::Status user = CompleteUser(arguments.login, &arguments.options);
    if (!user.ok()) return Fail(user, kBadUsage);
  }
  if (arguments.Has(kTakesSignals)) BlockEndSignals();
  if (!arguments.Has(kOffline))
    ExplainFailedConnections(/*warns=*/arguments.Has(kKeepsTrying), &arguments.options);
  if (arguments.Has(kWritesMuch)) {
    arguments.options.request_bytes_max = datum::config::ApplyRequest::ENCODED_BYTES_MAX;
    // A large change needs more than the usual time.
    if (!arguments.has_call_timeout) arguments.options.call_timeout = absl::Seconds(30);
  }
  if (arguments.Has(kWaitsLong) && !arguments.has_call_timeout)
    arguments.options.call_timeout = absl::Minutes(10);
  auto connected = Client::Create(arguments.options);
  if (!connected.ok()) return Fail(connected.status(), kBadUsage);
  command.client = *std::move(connected);
  command.printer = MakePrinter({.format = arguments.format,
                                 .hex = arguments.hex,
                                 .value_only = arguments.get.print_value_only,
                                 .with_writer = arguments.get.with_writer},
                                &std::cout, &std::cerr);
  const Exit ended = arguments.run == kPlain ? PlainVerbs(&command).Run() : arguments.run(&command);
  return ended.ok() ? *ended : Fail(ended.status(), kFailed);
}

}  // namespace
}  // namespace client

int main(int argc, char** argv) {
  return client::Main(std::vector<std::string>(argv + 1, argv + argc));
}
