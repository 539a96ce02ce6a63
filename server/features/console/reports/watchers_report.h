// SPDX-License-Identifier: Apache-2.0
//
// watchers_report.h: Console.Watchers, the watches of a key on all members.
//
// The member that gets the call judges the caller's rights. The others tell it everything.
//
// Threads: those of Survey; the watch thread encodes this member's watchers.
// Errors:  those of a serializable Range of the key, and those of Survey.

#pragma once

#include <string>

#include "proto/console.pb.h"
#include "rpc/handler.h"
#include "server/features/links.h"
#include "server/members/survey.h"
#include "server/methods/method_registry.h"
#include "server/replica/gate.h"
#include "store/watch/watch_hub.h"

namespace server {

inline constexpr Method kWatchersMethod = {
    .path = "/datum.console.Console/Watchers",
    .routes = {"/datum/v1/watchers"},
    .right = MethodRight::kUser,
    .keys = kKeyOf<datum::console::WatchersRequest>,
    .audited_fields = "key",
};

class WatchersReport {
 public:
  // Adds the method to `registry`. `gate` and `hub` must outlive this object. `list_listeners` may
  // be null.
  WatchersReport(const Survey::Parts& parts, const Gate* gate, store::WatchHub* hub,
                 ListListeners list_listeners, MethodRegistry* registry);

  Survey& survey() { return survey_; }

 private:
  void Serve(const rpc::Call& call, datum::console::WatchersRequest request,
             const rpc::UnaryDone& done);
  void ListOwn(const std::string& question, const rpc::UnaryDone& done) const;

  const Gate* const gate_;
  store::WatchHub* const hub_;
  const ListListeners list_listeners_;
  Survey survey_;
};

}  // namespace server
