// SPDX-License-Identifier: Apache-2.0

#include "store/auth/former_passwords.h"

#include <algorithm>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "store/format/state_format.h"

namespace store {

absl::StatusOr<std::vector<std::string>> ReadFormerPasswords(const Reader& state) {
  std::vector<std::string> hashes;
  const auto split = [&](std::string_view lines) {
    hashes = absl::StrSplit(std::string(lines), '\n');
  };
  RETURN_IF_ERROR(state.Get(Family::kAuth, kFormerPasswordsName, split).status());
  return hashes;
}

absl::Status AddFormerPassword(const std::string& hash, PendingWrites* pending) {
  ASSIGN_OR_RETURN(const base::Format format, ReadFormat(*pending));
  if (format < kFormatOfFormerPasswords || hash.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::vector<std::string> hashes, ReadFormerPasswords(*pending));
  hashes.insert(hashes.begin(), hash);
  hashes.resize(std::min(hashes.size(), kFormerPasswordsMax));
  pending->Put(Family::kAuth, kFormerPasswordsName, pending->Copy(absl::StrJoin(hashes, "\n")));
  return absl::OkStatus();
}

}  // namespace store
