// SPDX-License-Identifier: Apache-2.0
//
// proposal_reads.h: proposals as one caller sees them.
//
// Threads: any, but no event loop. Errors: kProposalNotFound; those of the view's reads.

#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "proto/policy.pb.h"
#include "store/kv/view.h"
#include "store/policy/policy_state.h"

namespace server::policy {

// Says which value of an open proposal breaks a present policy. Empty if none is found.
using FindBrokenValue =
    absl::FunctionRef<std::string(int64_t id, const etcdserverpb::TxnRequest& outline)>;

// Returns the proposal with what the caller may do with it. Nothing if the caller may not see it.
std::optional<store::Proposal> AsSeenBy(const store::Caller& caller, const store::View& view,
                                        int64_t time_ms, store::ProposalRecord record,
                                        const etcdserverpb::TxnRequest& plan);

absl::Status ListProposals(const store::View& view, const store::Caller& caller, int64_t time_ms,
                           FindBrokenValue find_broken,
                           const datum::policy::ProposalListRequest& request,
                           datum::policy::ProposalListResponse* response);

absl::Status ShowProposal(const store::View& view, const store::Caller& caller, int64_t time_ms,
                          FindBrokenValue find_broken, const datum::policy::ShowRequest& request,
                          datum::policy::ShowResponse* response);

}  // namespace server::policy
