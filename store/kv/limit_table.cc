// SPDX-License-Identifier: Apache-2.0

#include "store/kv/limit_table.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "store/format/errors.h"

namespace store {
namespace {

constexpr std::string_view kLimitPrefix = "limit/";

std::string KeyOf(std::string_view name) {
  return absl::StrCat(std::string(kLimitPrefix), std::string(name));
}

std::string Amount(int64_t number, const char* unit) {
  return absl::StrCat(number, " ", unit, number == 1 ? "" : "s");
}

uint64_t SumOf(const Use& use) {
  // The factors keep changes of the numbers apart.
  return static_cast<uint64_t>(use.keys) * 1'000'003 + static_cast<uint64_t>(use.bytes) +
         static_cast<uint64_t>(use.retained_bytes) * 7919;
}

LimitState StateOf(const Limit& limit, const Use& use) {
  LimitState state;
  *state.mutable_limit() = limit;
  state.set_keys(use.keys);
  state.set_bytes(use.bytes);
  state.set_retained_bytes(use.retained_bytes);
  return state;
}

void Write(const Limit& limit, const Use& use, PendingWrites* pending) {
  pending->Put(Family::kApplied, pending->Copy(KeyOf(limit.name())),
               pending->Copy(StateOf(limit, use).SerializeAsString()));
}

int64_t AllBytes(const Use& use) { return use.bytes + use.retained_bytes; }

}  // namespace

bool HasCount(const Limit& limit) { return limit.keys_max() > 0 || limit.bytes_max() > 0; }

void CountDatum(const Limit& limit, const CountedDatum& datum, int sign, Use* use) {
  if (!datum.key.starts_with(limit.prefix())) return;
  if (!limit.user().empty() && limit.user() != datum.user) return;
  use->keys += sign;
  const auto bytes = static_cast<int64_t>(datum.key.size() + datum.value_bytes);
  use->bytes += sign * bytes;
  if (datum.is_retained && limit.bytes_max() > 0) use->retained_bytes += bytes;
}

absl::StatusOr<std::vector<LimitState>> ReadLimits(const Reader& state) {
  std::vector<LimitState> limits;
  const std::unique_ptr<Cursor> cursor = state.NewCursor(Family::kApplied, {});
  for (cursor->Seek(kLimitPrefix); cursor->Valid() && cursor->key().starts_with(kLimitPrefix);
       cursor->Next()) {
    LimitState& found = limits.emplace_back();
    const std::string_view record = cursor->value();
    if (!found.ParseFromArray(record.data(), static_cast<int>(record.size())) ||
        KeyOf(found.limit().name()) != cursor->key()) {
      return absl::DataLossError("the record of a limit cannot be read");
    }
  }
  RETURN_IF_ERROR(cursor->status());
  return limits;
}

absl::Status LimitTable::Load(const Reader& state) {
  ASSIGN_OR_RETURN(const std::vector<LimitState> limits, ReadLimits(state));
  std::lock_guard<std::mutex> lock(mutex_);
  rows_.clear();
  for (const LimitState& found : limits) {
    rows_[found.limit().name()] = {found.limit(),
                                   {found.keys(), found.bytes(), found.retained_bytes()}};
  }
  Summarize();
  return absl::OkStatus();
}

void LimitTable::TakeFrom(LimitTable* other) {
  std::scoped_lock lock(mutex_, other->mutex_);
  rows_ = std::move(other->rows_);
  Summarize();
}

absl::Status LimitTable::Set(const Limit& limit, const Use& use, PendingWrites* pending) {
  std::lock_guard<std::mutex> lock(mutex_);
  if (rows_.size() >= kLimitsMax && !rows_.contains(limit.name())) {
    return ErrorStatus(Error::kTooManyLimits);
  }
  Row& row = rows_[limit.name()];
  const bool counts_alike = limit.bytes_max() > 0 && limit.prefix() == row.limit.prefix() &&
                            limit.user() == row.limit.user();
  row = {limit, {use.keys, use.bytes, counts_alike ? row.use.retained_bytes : 0}};
  Write(limit, row.use, pending);
  Summarize();
  return absl::OkStatus();
}

absl::Status LimitTable::Remove(const std::string& name, PendingWrites* pending) {
  std::lock_guard<std::mutex> lock(mutex_);
  if (rows_.erase(name) == 0) return ErrorStatus(Error::kLimitNotFound);
  pending->Delete(Family::kApplied, pending->Copy(KeyOf(name)));
  refusals_.erase(name);
  Summarize();
  return absl::OkStatus();
}

void LimitTable::Recount(const std::string& name, int64_t difference) {
  std::lock_guard<std::mutex> lock(mutex_);
  const auto found = rows_.find(name);
  if (found == rows_.end() || found->second.limit.bytes_max() <= 0) return;
  Row& row = found->second;
  checksum_ -= SumOf(row.use);
  // The limit may have been replaced since it was counted. The next pass corrects that.
  row.use.retained_bytes = std::max<int64_t>(row.use.retained_bytes + difference, 0);
  checksum_ += SumOf(row.use);
  row.is_written = false;
}

void LimitTable::Summarize() {
  std::vector<Limit> of_requests;
  counts_ = false;
  checksum_ = 0;
  for (const auto& [name, row] : rows_) {
    if (row.limit.requests_per_second() > 0) of_requests.push_back(row.limit);
    counts_ = counts_ || HasCount(row.limit);
    checksum_ += SumOf(row.use);
  }
  any_of_requests_.store(!of_requests.empty(), std::memory_order_release);
  std::lock_guard<std::mutex> lock(requests_mutex_);
  of_requests_ = std::make_shared<const std::vector<Limit>>(std::move(of_requests));
}

void LimitTable::Count(const CountedDatum& datum, int sign) {
  std::lock_guard<std::mutex> lock(mutex_);
  for (auto& [name, row] : rows_) {
    if (!HasCount(row.limit)) continue;
    const Use before = row.use;
    CountDatum(row.limit, datum, sign, &row.use);
    if (row.use == before) continue;
    row.is_written = false;
    checksum_ += SumOf(row.use) - SumOf(before);
  }
}

void LimitTable::AddTo(const CountedDatum& datum, int sign, Uses* growth) const {
  growth->resize(rows_.size());
  auto use = growth->begin();
  for (const auto& [name, row] : rows_) CountDatum(row.limit, datum, sign, &*use++);
}

void LimitTable::ChargeExceeded(const CountedDatum& kept, Uses* growth) const {
  Uses charges;
  AddTo(kept, -1, &charges);
  auto named = rows_.begin();
  for (size_t i = 0; i < charges.size(); ++i, ++named) {
    const auto& row = named->second;
    if (charges[i].retained_bytes != 0 && row.use.retained_bytes > 0 &&
        AllBytes(row.use) > row.limit.bytes_max())
      (*growth)[i].retained_bytes += charges[i].retained_bytes;
  }
}

absl::Status LimitTable::Check(const Uses& growth, bool told) {
  auto grows = growth.begin();
  for (const auto& [name, row] : rows_) {
    if (grows == growth.end()) break;
    const Use by = *grows++;
    const int64_t keys_max = row.limit.keys_max();
    const int64_t bytes_max = row.limit.bytes_max();
    const bool keys = keys_max > 0 && by.keys > 0 && row.use.keys + by.keys > keys_max;
    const bool bytes =
        bytes_max > 0 && AllBytes(by) > 0 && AllBytes(row.use) + AllBytes(by) > bytes_max;
    if (!keys && !bytes) continue;
    if (told) {
      std::lock_guard<std::mutex> lock(mutex_);
      ++refusals_[name];
    }
    std::string maximum = keys ? Amount(keys_max, "key") : Amount(bytes_max, "byte");
    if (const int64_t retained = row.use.retained_bytes + by.retained_bytes;
        !keys && retained > 0) {
      absl::StrAppend(&maximum, ", with ", Amount(retained, "byte"), " of retained history");
    }
    return LimitReached(name, maximum);
  }
  return absl::OkStatus();
}

void LimitTable::WriteUses(PendingWrites* pending) {
  for (auto& [name, row] : rows_) {
    if (std::exchange(row.is_written, true)) continue;
    Write(row.limit, row.use, pending);
  }
}

std::vector<LimitState> LimitTable::all() const {
  std::lock_guard<std::mutex> lock(mutex_);
  std::vector<LimitState> all;
  for (const auto& [name, row] : rows_) all.push_back(StateOf(row.limit, row.use));
  return all;
}

std::map<std::string, uint64_t> LimitTable::refusals() const {
  std::lock_guard<std::mutex> lock(mutex_);
  return refusals_;
}

std::shared_ptr<const std::vector<Limit>> LimitTable::of_requests() const {
  if (!any_of_requests_.load(std::memory_order_acquire)) return nullptr;
  std::lock_guard<std::mutex> lock(requests_mutex_);
  return of_requests_;
}

}  // namespace store
