// SPDX-License-Identifier: Apache-2.0
//
// proposal_reads.h: proposals as one caller sees them.
//
// Threads: any, but no event loop. Errors: kProposalNotFound; those of the view's reads.

#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "proto/policy.pb.h"
#include "store/kv/view.h"

namespace server::policy {

absl::Status ListProposals(const store::View& view, const store::Caller& caller, int64_t time_ms,
                           const datum::policy::ProposalListRequest& request,
                           datum::policy::ProposalListResponse* response);

absl::Status ShowProposal(const store::View& view, const store::Caller& caller, int64_t time_ms,
                          const datum::policy::ShowRequest& request,
                          datum::policy::ShowResponse* response);

}  // namespace server::policy
