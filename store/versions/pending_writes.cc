// SPDX-License-Identifier: Apache-2.0

#include "store/versions/pending_writes.h"

#include <algorithm>
#include <optional>
#include <string>

#include "store/engine/overlay_cursor.h"
#include "store/format/command_decoder.h"

namespace store {

// Iterates over the pending writes of one family.
class PendingLayer {
 public:
  PendingLayer(const PendingWrites::Ordered* newest, std::string_view upper_bound)
      : newest_(newest), upper_bound_(upper_bound), at_(newest->end()) {}

  void Seek(std::string_view target) { at_ = newest_->lower_bound(target); }
  void Next() { ++at_; }
  bool Valid() const {
    return at_ != newest_->end() && (upper_bound_.empty() || at_->first < upper_bound_);
  }
  std::string_view key() const { return at_->first; }
  std::string_view value() const { return at_->second.value; }
  bool deleted() const { return at_->second.deleted; }

 private:
  const PendingWrites::Ordered* newest_;
  std::string upper_bound_;
  PendingWrites::Ordered::const_iterator at_;
};

template <typename Map>
const Map& PendingWrites::Index<Map>::Of(Family family,
                                         std::span<const WriteOperation> operations) {
  for (; indexed < operations.size(); ++indexed) {
    const WriteOperation& write = operations[indexed];
    if (write.family == family)
      map.insert_or_assign(write.key, Newest{write.is_delete, write.value});
  }
  return map;
}

PendingWrites::PendingWrites(const Reader* base) : base_(base) {}

void PendingWrites::Put(Family family, std::string_view key, std::string_view value) {
  operations_.push_back({family, false, key, value});
}

void PendingWrites::PutValue(std::string_view key, std::string_view value) {
  const auto place = command_ == nullptr ? std::nullopt : FindMainValue(*command_, value);
  if (!place.has_value()) return Put(Family::kValue, key, Copy(value));
  operations_.push_back({Family::kValue, false, key, *place, &shared_.emplace_back(command_)});
  shared_bytes_ += value.size();
}

void PendingWrites::Delete(Family family, std::string_view key) {
  operations_.push_back({family, true, key, {}});
}

absl::StatusOr<bool> PendingWrites::Get(Family family, std::string_view key,
                                        OnValue on_value) const {
  const auto& newest = by_key_[FamilyNumber(family)].Of(family, operations_);
  const auto at = newest.find(key);
  if (at == newest.end()) return base_->Get(family, key, on_value);
  if (at->second.deleted) return false;
  on_value(at->second.value);
  return true;
}

std::unique_ptr<Cursor> PendingWrites::NewCursor(Family family,
                                                 std::string_view upper_bound) const {
  return std::make_unique<OverlayCursor<PendingLayer>>(
      PendingLayer(&in_order_[FamilyNumber(family)].Of(family, operations_), upper_bound),
      base_->NewCursor(family, upper_bound));
}

void PendingWrites::Clear() {
  constexpr size_t kReservedKeysMax = 1024;
  constexpr size_t kReservedOperationsMax = 32 << 10;
  if (operations_.size() > kReservedOperationsMax) operations_ = std::vector<WriteOperation>();
  operations_.clear();
  // The next batch is probably as large as this one, so its table need not grow in steps.
  for (auto& index : by_key_) {
    const size_t keys = std::min(index.map.size(), kReservedKeysMax);
    index = {};
    index.map.reserve(keys);
  }
  in_order_ = {};
  arena_.Clear();
  command_.reset();
  shared_.clear();
  shared_bytes_ = 0;
}

}  // namespace store
