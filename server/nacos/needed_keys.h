// SPDX-License-Identifier: Apache-2.0
//
// needed_keys.h: asks all members which keys of an earlier lease their clients need
// (naming/earlier_leases.h).
//
// Threads: any.

#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>

#include "server/console/reports/survey.h"
#include "server/nacos/client.h"

namespace server::nacos {

class NeededKeys {
 public:
  using Done = Client::Done<std::set<std::string>>;

  // `list_own` gives the answer of this member.
  NeededKeys(Survey::Parts parts, std::function<void(int64_t lease, const Done&)> list_own);

  // Fails if a member that may have clients has not answered.
  void Gather(int64_t lease, const Done& done);
  Survey& survey() { return survey_; }

 private:
  Survey survey_;
};

}  // namespace server::nacos
