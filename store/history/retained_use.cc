// SPDX-License-Identifier: Apache-2.0

#include "store/history/retained_use.h"

#include <algorithm>

#include "base/status.h"
#include "store/format/state_format.h"
#include "store/retention/records.h"

namespace store {
namespace {

absl::StatusOr<size_t> MessageBytes(const Reader& state, const StoredRecord& record) {
  if (!record.shares_note()) return record.change().message().size();
  ASSIGN_OR_RETURN(const SharedNote note, ReadNote(state, record.change().mod_revision()));
  return note.message.size() / static_cast<size_t>(std::max<int64_t>(note.records, 1));
}

}  // namespace

absl::Status RetainedUse::LoadLimits() {
  if (view_.format < kFormatOfCountedHistory) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<LimitState> limits, ReadLimits(*view_.reader));
  for (const LimitState& state : limits) {
    if (state.limit().bytes_max() > 0) rows_.push_back({state});
  }
  return absl::OkStatus();
}

bool RetainedUse::IsLimited(std::string_view key) const {
  return std::ranges::any_of(
      rows_, [&](const Row& row) { return key.starts_with(row.state.limit().prefix()); });
}

absl::Status RetainedUse::Add(Revision put, std::optional<Revision> deletion) {
  const Reader& state = *view_.reader;
  ASSIGN_OR_RETURN(StoredRecord record, ReadStored(state, put));
  ASSIGN_OR_RETURN(size_t bytes, MessageBytes(state, record));
  if (deletion.has_value()) {
    ASSIGN_OR_RETURN(const StoredRecord deleted, ReadStored(state, *deletion));
    ASSIGN_OR_RETURN(const size_t more, MessageBytes(state, deleted));
    bytes += more;
  }
  RETURN_IF_ERROR(AddSharedNote(state, &record));
  const StoredRecord::Change& change = record.change();
  bytes += static_cast<size_t>(change.value_size());
  for (Row& row : rows_) {
    CountDatum(row.state.limit(), {change.key(), change.written_by(), bytes}, 1, &row.counted);
  }
  return absl::OkStatus();
}

void RetainedUse::AddRecounts(datum::retention::Step* step) const {
  for (const auto& [state, counted] : rows_) {
    if (counted.bytes == state.retained_bytes()) continue;
    datum::retention::Recount& recount = *step->add_recounts();
    recount.set_limit(state.limit().name());
    recount.set_difference(counted.bytes - state.retained_bytes());
  }
}

}  // namespace store
