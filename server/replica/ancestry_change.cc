// SPDX-License-Identifier: Apache-2.0

#include "server/replica/ancestry_change.h"

#include <algorithm>
#include <future>
#include <memory>
#include <string>

#include "base/random.h"
#include "base/status.h"
#include "server/replica/errors.h"
#include "store/format/state_format.h"

namespace server {

absl::StatusOr<store::Ancestry> AppliedAncestry(const State& state, uint64_t cluster_id) {
  store::Ancestry recorded;
  RETURN_IF_ERROR(state.WithView([&](const std::shared_ptr<const store::View>& view) {
    ASSIGN_OR_RETURN(recorded, store::ReadAncestry(*view->reader));
    return absl::OkStatus();
  }));
  return store::AncestryIn(cluster_id, recorded);
}

absl::Status ChangeAncestry(const Gate& gate, const State& state,
                            absl::FunctionRef<void(store::Ancestry*)> change) {
  constexpr int kRacesMax = 16;
  if (gate.options().format() < store::kFormatOfAncestry) return absl::OkStatus();
  for (int race = 0; race < kRacesMax; ++race) {
    ASSIGN_OR_RETURN(store::Ancestry next, AppliedAncestry(state, gate.options().cluster_id));
    const std::string before = next.SerializeAsString();
    change(&next);
    if (next.id() == 0) {
      next.set_id(std::max<uint64_t>(base::EntropySeed(), 1));
      next.set_begun_at_ms(std::max(next.begun_at_ms(), gate.CalendarMs()));
    }
    if (next.SerializeAsString() == before) return absl::OkStatus();
    next.set_cluster_id(gate.options().cluster_id);
    next.set_edition(next.edition() + 1);
    etcdserverpb::InternalRaftRequest command;
    command.set_ancestry(next.SerializeAsString());
    RETURN_IF_ERROR(PublishAsServer(gate, command));
  }
  return absl::AbortedError("other members change the ancestry at the same time");
}

absl::Status PublishAsServer(const Gate& gate, etcdserverpb::InternalRaftRequest command) {
  command.set_by_server(true);
  const auto promise = std::make_shared<std::promise<absl::Status>>();
  gate.replica().Publish(
      command.SerializeAsString(), gate.Now() + gate.options().request_timeout,
      [promise](const raft::PublishOutcome& outcome) {
        const bool is_applied = outcome.kind == raft::PublishOutcome::Kind::kApplied;
        promise->set_value(is_applied ? outcome.result.status : FromPublish(outcome.kind, false));
      });
  return promise->get_future().get();
}

}  // namespace server
