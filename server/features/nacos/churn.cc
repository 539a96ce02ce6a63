// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/churn.h"

#include "common/nacos/layout.h"

namespace nacos {
namespace {

constexpr int kOwnerDepths = 4;
constexpr size_t kOwnerBytesMax = 2 << 10;
constexpr size_t kOwnerOverhead = 128;
constexpr size_t kChurnMemoryMax = 4 << 20;

}  // namespace

void Churn::Add(std::string_view key, int64_t revision, int64_t bytes) {
  const bool is_service = key.starts_with(kServicePrefix);
  if (!is_service && !key.starts_with(kConfigPrefix)) return;
  if (memory_ > kChurnMemoryMax) ForgetQuiet();
  bytes_ += bytes;
  std::string_view owner = is_service ? kServicePrefix : kConfigPrefix;
  for (int depth = 0; depth < kOwnerDepths && owner.size() <= kOwnerBytesMax; ++depth) {
    auto found = sums_.find(owner);
    if (found == sums_.end()) {
      found = sums_.emplace(owner, Sum{depth}).first;
      memory_ += kOwnerOverhead + owner.size();
    }
    found->second.bytes += bytes;
    found->second.weighted += static_cast<long double>(revision) * static_cast<long double>(bytes);
    const size_t slash = key.find('/', owner.size());
    const std::string_view part = slash == key.npos ? ContentKeyOf(key) : key.substr(0, slash + 1);
    if (part.size() <= owner.size()) return;
    owner = part;
  }
}

void Churn::ForgetQuiet() {
  std::erase_if(sums_, [&](const auto& one) { return one.second.bytes <= bytes_ / 256; });
  memory_ = 0;
  for (const auto& [owner, sum] : sums_) memory_ += kOwnerOverhead + owner.size();
}

int64_t Churn::BytesOf(const std::string& owner) const {
  const auto found = sums_.find(owner);
  return found == sums_.end() ? 0 : found->second.bytes;
}

Churn::Owner Churn::Busiest() const {
  Owner busiest;
  for (int depth = 0; depth < kOwnerDepths; ++depth) {
    const std::string outer = busiest.name;
    int64_t most = bytes_ / 8;
    for (const auto& [owner, sum] : sums_) {
      if (sum.depth != depth || sum.bytes <= most || !owner.starts_with(outer)) continue;
      most = sum.bytes;
      busiest = {owner, static_cast<int64_t>(sum.weighted / static_cast<long double>(most)) + 1};
    }
  }
  return busiest;
}

}  // namespace nacos
