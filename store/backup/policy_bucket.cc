// SPDX-License-Identifier: Apache-2.0

#include "store/backup/policy_bucket.h"

#include <string_view>

#include "base/status.h"
#include "store/policy/policy_state.h"

namespace store {

absl::Status FillPolicyBucket(const Reader& state, bolt::TreeWriter* tree) {
  return ForEachPolicyRecord(state, kPolicyRecords, [&](auto name, auto bytes) {
    return tree->Add(name, bytes.size(), bytes) ? absl::OkStatus() : absl::CancelledError();
  });
}

absl::StatusOr<int64_t> ImportPolicyBucket(const bolt::FileReader& file, Engine* engine) {
  int64_t size = 0;
  const auto take = [&](std::string_view name, std::string_view bytes) {
    if (!name.starts_with(kPolicyRecords)) {
      return absl::DataLossError("the snapshot has a policy that cannot be read");
    }
    const WriteOperation write{Family::kApplied, false, name, bytes};
    engine->Write({&write, 1});
    size += std::ssize(bytes);
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(file.ForEach(kPolicyBucket, take));
  // Damage must end the restore, and not the first approval on every member.
  ASSIGN_OR_RETURN(const PolicyState state, ReadPolicyState(*engine));
  for (const auto& [id, record] : state.proposals) {
    ASSIGN_OR_RETURN(etcdserverpb::TxnRequest plan, ReadOutline(*engine, id));
    if (record->proposal().state() != Proposal::OPEN) continue;
    RETURN_IF_ERROR(AddProposedValues(*engine, id, &plan));
  }
  for (const auto& [revision, wait] : state.waits) {
    ASSIGN_OR_RETURN(etcdserverpb::TxnRequest undo, ReadOutline(*engine, PlanOfWait(revision)));
    if (wait->has_values())
      RETURN_IF_ERROR(AddProposedValues(*engine, PlanOfWait(revision), &undo));
  }
  return size;
}

}  // namespace store
