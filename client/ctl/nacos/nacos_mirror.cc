// SPDX-License-Identifier: Apache-2.0
//
// datumctl nacos mirror. It has nothing to clean up, so a signal just ends it.

#include <iostream>

#include <algorithm>
#include <chrono>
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

// Like "host:8848".
std::string SourceOfUrl(const std::string& url) {
  const std::string rest = url.substr(url.find("//") + 2);
  return std::string(absl::StripSuffix(absl::StripSuffix(rest, "/"), "/nacos"));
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
  std::string shown;
  bool is_first = true;
  bool has_noted = false;
  for (base::TimePoint beat_at = clock.Now();; base::Pause(kMirrorPause)) {
    const bool beats = clock.Now() >= beat_at;
    if (beats) beat_at = clock.Now() + kMirrorBeatPause;
    const MirrorRound round = MirrorOnce({&old_side, &new_side}, wanted.groups, beats, &memory);
    if (std::exchange(is_first, false) && absl::IsPermissionDenied(round.failure))
      return round.failure;
    if (round.left_alone > 0 && !std::exchange(has_noted, true)) {
      std::cerr << "Note: " << round.left_alone << " persistent copies do not name this mirror's "
                << "source in their metadata `datum.mirror.source`. They stay as they are.\n";
    }
    if (round.failure.ok() && round.changes > 0) continue;
    std::string line = round.failure.ok()
                           ? absl::StrCat("In step: Datum has ", round.copies[1],
                                          " copies of instances, and Nacos has ", round.copies[0])
                           : absl::StrCat("Warning: ", round.failure.message());
    if (round.failure.ok() && round.copies[0] + round.copies[1] == 0)
      line += ". If you expect some, check --namespace and --group";
    // A warning says how long the call took, which is no news.
    const std::string news = line.substr(0, line.find(" after "));
    if (std::exchange(shown, news) != news)
      (round.failure.ok() ? std::cout : std::cerr) << base::Printable(line) << "\n" << std::flush;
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
