// SPDX-License-Identifier: Apache-2.0

#include "store/backup/state_bucket.h"

#include <string_view>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "store/auth/former_passwords.h"

namespace store {
namespace {

constexpr char kLimitPrefix[] = "limit/";
constexpr std::pair<const char*, int64_t SavedState::*> kNumbers[] = {
    {"format", &SavedState::format},
    {"revision", &SavedState::revision},
    {"compactRevision", &SavedState::compact_revision},
    {"keys", &SavedState::keys},
};

bool Parse(std::string_view key, const std::string& value, SavedState* state) {
  for (const auto& [name, number] : kNumbers) {
    if (key == name) return absl::SimpleAtoi(value, &(state->*number));
  }
  if (key == kAncestryName) return state->ancestry.ParseFromString(value);
  if (key == kFormerPasswordsName) state->former_passwords = value;
  return !key.starts_with(kLimitPrefix) || state->limits.emplace_back().ParseFromString(value);
}

}  // namespace

std::map<std::string, std::string> StateBucketOf(const SavedState& state) {
  std::map<std::string, std::string> bucket;
  for (const auto& [name, number] : kNumbers) bucket[name] = absl::StrCat(state.*number);
  for (const LimitState& limit : state.limits) {
    bucket[kLimitPrefix + limit.limit().name()] = limit.SerializeAsString();
  }
  if (state.ancestry.ByteSizeLong() > 0)
    bucket[std::string(kAncestryName)] = state.ancestry.SerializeAsString();
  if (!state.former_passwords.empty())
    bucket[std::string(kFormerPasswordsName)] = state.former_passwords;
  return bucket;
}

absl::StatusOr<std::optional<SavedState>> ReadStateBucket(const bolt::FileReader& file) {
  std::optional<SavedState> state;
  RETURN_IF_ERROR(file.ForEach(kStateBucket, [&](std::string_view key, std::string_view value) {
    if (!state.has_value()) state.emplace();
    if (Parse(key, std::string(value), &*state)) return absl::OkStatus();
    return absl::DataLossError("the snapshot has a limit or a number that cannot be read");
  }));
  return state;
}

}  // namespace store
