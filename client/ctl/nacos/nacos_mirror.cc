// SPDX-License-Identifier: Apache-2.0
//
// datumctl nacos mirror. It has nothing to clean up, so a signal just ends it.

#include <iostream>

#include <chrono>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/pause.h"
#include "base/status.h"
#include "base/utf8.h"
#include "client/ctl/command.h"
#include "client/ctl/nacos/mirror.h"

namespace client {
namespace {

constexpr base::Duration kMirrorPause = std::chrono::milliseconds(500);
constexpr base::Duration kMirrorBeatPause = std::chrono::seconds(10);

absl::Status MirrorInstances(const Arguments& arguments) {
  const NacosArguments& wanted = arguments.nacos;
  NacosServer nacos = {.urls = {wanted.source}, .user = wanted.user, .ca_file = wanted.ca_file};
  RETURN_IF_ERROR(nacos.CompleteUser());
  const Options& own = arguments.options;
  Registry old_side(nacos, wanted.namespace_id);
  Registry new_side({"Datum", wanted.datum_urls, own.username, own.password, own.tls.ca_file},
                    wanted.namespace_id);
  const base::SystemClock clock;
  MirrorMemory memory;
  std::string shown;
  bool is_first = true;
  for (base::TimePoint beat_at = clock.Now();; base::Pause(kMirrorPause)) {
    const bool beats = clock.Now() >= beat_at;
    if (beats) beat_at = clock.Now() + kMirrorBeatPause;
    const MirrorRound round = MirrorOnce({&old_side, &new_side}, wanted.groups, beats, &memory);
    if (std::exchange(is_first, false) && absl::IsPermissionDenied(round.failure))
      return round.failure;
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

int RunNacosMirror(Command* command) { return Fail(MirrorInstances(command->arguments), kFailed); }

}  // namespace client
