// SPDX-License-Identifier: Apache-2.0
//
// needed_keys.h: asks all members which keys of earlier leases their clients need
// (naming/earlier_leases.h).
//
// Threads: any.

#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/features/nacos/naming/writes.h"
#include "server/members/survey.h"

namespace nacos {

class NeededKeys {
 public:
  // `list_own` gives the answer of this member.
  NeededKeys(const server::Survey::Parts& parts, AskForNeeds list_own);

  // Fails if a silent member is still connected to another member, and so may have clients.
  void Gather(const std::vector<int64_t>& leases, const Client::Done<Needs>& done);
  server::Survey& survey() { return survey_; }

 private:
  void Answer(const std::string& bytes, const rpc::UnaryDone& done) const;
  std::string Join(const std::vector<server::Survey::Reply>& replies) const;

  const server::Survey::Parts parts_;
  const AskForNeeds list_own_;
  // Declared last, because its thread uses the others.
  server::Survey survey_;
};

}  // namespace nacos
