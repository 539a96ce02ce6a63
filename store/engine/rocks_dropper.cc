// SPDX-License-Identifier: Apache-2.0

#include "store/engine/rocks_dropper.h"

#include <algorithm>
#include <utility>

namespace store {
namespace {

class DropFilter final : public rocksdb::CompactionFilter {
 public:
  explicit DropFilter(Dropper::Unwanted unwanted) : unwanted_(std::move(unwanted)) {}

  bool Filter(int /*level*/, const rocksdb::Slice& key, const rocksdb::Slice& value,
              std::string* /*new_value*/, bool* /*value_changed*/) const override {
    if (key.ToStringView() < unwanted_.keys_below) return true;
    if (value.ToStringView() < unwanted_.values_below) return true;
    Dropper::Erasure* const erasure = unwanted_.erasure.get();
    if (erasure == nullptr ||
        !std::binary_search(erasure->keys.begin(), erasure->keys.end(), key.ToStringView())) {
      return false;
    }
    ++erasure->met;
    return true;
  }
  const char* Name() const override { return "datum.Dropper"; }

 private:
  const Dropper::Unwanted unwanted_;
};

}  // namespace

Dropper::Unwanted Dropper::unwanted() const {
  const std::lock_guard lock(mutex_);
  return unwanted_;
}

void Dropper::RaiseKeys(std::string_view bound) {
  const std::lock_guard lock(mutex_);
  if (unwanted_.keys_below < bound) unwanted_.keys_below = bound;
}

void Dropper::RaiseValues(std::string_view bound) {
  const std::lock_guard lock(mutex_);
  if (unwanted_.values_below < bound) unwanted_.values_below = bound;
}

void Dropper::SetErasure(std::shared_ptr<Erasure> erasure) {
  const std::lock_guard lock(mutex_);
  unwanted_.erasure = std::move(erasure);
}

std::unique_ptr<rocksdb::CompactionFilter> Dropper::CreateCompactionFilter(
    const rocksdb::CompactionFilter::Context& /*context*/) {
  Unwanted now = unwanted();
  if (now.keys_below.empty() && now.values_below.empty() && now.erasure == nullptr) return nullptr;
  return std::make_unique<DropFilter>(std::move(now));
}

}  // namespace store
