// SPDX-License-Identifier: Apache-2.0
//
// datumctl nacos mirror. It has nothing to clean up, so a signal just ends it.

#include <iostream>

#include <algorithm>
#include <chrono>
#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/pause.h"
#include "base/status.h"
#include "base/utf8.h"
#include "client/ctl/commands.h"
#include "client/ctl/nacos/mirror.h"

namespace client {
namespace {

struct NacosMirrorArguments {
  NacosServer nacos = {.urls = {""}};
  std::vector<std::string> datum_urls;
  std::string source_name;
  std::string namespace_id = "public";
  std::vector<std::string> groups = {"DEFAULT_GROUP"};
};

constexpr base::Duration kMirrorPause = std::chrono::milliseconds(500);
constexpr base::Duration kMirrorBeatPause = std::chrono::seconds(10);
// Further warnings wait for the next round.
constexpr size_t kNewsOfRoundMax = 5;

// Like "host:8848".
std::string SourceOfUrl(const std::string& url) {
  const std::string rest = url.substr(url.find("//") + 2);
  return std::string(absl::StripSuffix(absl::StripSuffix(rest, "/"), "/nacos"));
}

// Prints the lines of this round that are not in `shown`, which has the last round's lines.
void ShowNews(const MirrorRound& round, std::set<std::string>* shown) {
  std::vector<std::string> lines;
  lines.reserve(round.failures.size());
  for (const absl::Status& failure : round.failures)
    lines.push_back(absl::StrCat("Warning: ", failure.message()));
  if (round.failures.empty()) {
    const bool has_none = round.copies[0] + round.copies[1] == 0;
    lines = {absl::StrCat("In step: Datum has ", round.copies[1],
                          " copies of instances, and Nacos has ", round.copies[0],
                          has_none ? ". If you expect some, check --namespace and --group" : "")};
  }
  const std::set<std::string> earlier = std::exchange(*shown, {});
  size_t printed = 0;
  for (const std::string& line : lines) {
    // Two warnings that differ only in the duration of the call count as equal.
    const std::string news = line.substr(0, line.find(" after "));
    if (!earlier.contains(news) && printed == kNewsOfRoundMax) continue;
    if (!shown->insert(news).second || earlier.contains(news)) continue;
    ++printed;
    (round.failures.empty() ? std::cout : std::cerr) << base::Printable(line) << "\n" << std::flush;
  }
}

Exit RunNacosMirror(Command* command, const NacosMirrorArguments& wanted) {
  NacosServer nacos = wanted.nacos;
  RETURN_IF_ERROR(nacos.CompleteUser());
  const Options& own = command->arguments.options;
  Registry old_side(nacos, wanted.namespace_id,
                    wanted.source_name.empty() ? SourceOfUrl(nacos.urls[0]) : wanted.source_name);
  Registry new_side({"Datum", wanted.datum_urls, own.username, own.password, own.tls.ca_file},
                    wanted.namespace_id, SourceOfUrl(std::ranges::min(wanted.datum_urls)));
  const base::SystemClock clock;
  MirrorMemory memory;
  std::set<std::string> shown;
  RoundPlan plan;
  bool is_first = true;
  bool has_noted = false;
  for (base::TimePoint beat_at = clock.Now();; base::Pause(kMirrorPause)) {
    plan.beats = clock.Now() >= beat_at;
    if (plan.beats) beat_at = clock.Now() + kMirrorBeatPause;
    const MirrorRound round = MirrorOnce({&old_side, &new_side}, wanted.groups, plan, &memory);
    plan.shuffles = std::ranges::any_of(round.failures, absl::IsResourceExhausted);
    if (std::exchange(is_first, false) && !round.failures.empty() &&
        absl::IsPermissionDenied(round.failures.front()))
      return round.failures.front();
    if (round.left_alone > 0 && !std::exchange(has_noted, true)) {
      std::cerr << "Note: " << round.left_alone << " persistent copies do not name this mirror's "
                << "source in their metadata `datum.mirror.source`. They stay as they are.\n";
    }
    if (!round.failures.empty() || round.changes == 0) ShowNews(round, &shown);
  }
}

}  // namespace

void AddNacosMirror(CLI::App* parent, Arguments* arguments) {
  const auto wanted = std::make_shared<NacosMirrorArguments>();
  CLI::App* const mirror =
      AddVerb(parent, "mirror", "Shows Nacos and Datum each other's instances, until it is stopped",
              {With(RunNacosMirror, wanted), 0}, arguments);
  mirror->add_option("source", wanted->nacos.urls[0], "the URL of Nacos, such as http://host:8848")
      ->check(ProblemOfNacosUrl)
      ->required();
  mirror->add_option("--datum", wanted->datum_urls, "the members' URLs for Nacos's clients")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(ProblemOfNacosUrl)
      ->required();
  mirror->add_option("--namespace", wanted->namespace_id, "the id of the namespace")
      ->check(CheckNotBlank)
      ->capture_default_str();
  mirror->add_option("--group", wanted->groups, "the groups (default: DEFAULT_GROUP)")
      ->delimiter(',')
      ->allow_extra_args(false);
  mirror
      ->add_option("--source-name", wanted->source_name,
                   "marks the copies from this Nacos (default: its host and port)")
      ->check(CheckNotBlank);
  AddNacosLogin(mirror, &wanted->nacos.user, &wanted->nacos.ca_file);
  AddNote(mirror,
          "Compares both sides every half second. --user and --cacert are for Datum.\nExits with 1 "
          "if its first round is refused. Later failures are printed, and tried again.");
  AddExamples(mirror, {"nacos mirror http://nacos:8848 --datum http://datum:8848"});
}

}  // namespace client
