// SPDX-License-Identifier: Apache-2.0
//
// member_advice.h: the messages of a member with data that waits, refuses to start, or runs without
// a leader. These are pure functions.

#pragma once

#include <optional>
#include <string>

#include "server/start/cluster_views.h"
#include "server/start/decision.h"
#include "server/start/facts.h"

namespace server::start {

Decision WaitingForChoice(const Facts& facts, const ClusterViews& views, const std::string& cause);
// For an only voter whose directory is an old copy, while its cluster has since got other members.
Decision WaitingAsOlderCopy(const Facts& facts, const ClusterView& own);
Decision WaitingForSilentRival(const Facts& facts);
Decision WaitingBesideOriginal(const Facts& facts);
Decision RefusingRemoved(const Facts& facts, const ClusterView& own);
Decision RefusingOtherName(const Facts& facts);

// Nothing if the running member needs no operator, or the log of another member says what to do.
std::optional<Decision> AdviseRunning(const Facts& facts);

}  // namespace server::start
