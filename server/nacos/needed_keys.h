// SPDX-License-Identifier: Apache-2.0
//
// needed_keys.h: asks all members which keys of earlier leases their clients need
// (naming/earlier_leases.h).
//
// Threads: any.

#pragma once

#include <cstdint>
#include <vector>

#include "server/console/reports/survey.h"
#include "server/nacos/naming/writes.h"

namespace server::nacos {

class NeededKeys {
 public:
  // `list_own` gives the answer of this member.
  NeededKeys(Survey::Parts parts, AskForNeeds list_own);

  // Fails if a member that may have clients has not answered.
  void Gather(const std::vector<int64_t>& leases, const Client::Done<Needs>& done);
  Survey& survey() { return survey_; }

 private:
  Survey survey_;
};

}  // namespace server::nacos
