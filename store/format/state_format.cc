// SPDX-License-Identifier: Apache-2.0

#include "store/format/state_format.h"

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "store/format/keys.h"

namespace store {
namespace {

absl::StatusOr<base::Format> DecodeFormat(const std::string& what, std::string_view bytes) {
  if (bytes.size() != sizeof(base::Format)) {
    return base::NewerDataError(absl::StrCat(what, " has an unknown format"));
  }
  const base::Format format = DecodeFixed32(bytes.data());
  RETURN_IF_ERROR(base::CheckFormatKnown(what, format));
  return format;
}

}  // namespace

std::string EncodeFormat(base::Format format) {
  std::string bytes;
  AppendFixed32(&bytes, format);
  return bytes;
}

absl::StatusOr<base::Format> FormatOfEntry(const raft::Entry& entry) {
  return DecodeFormat(absl::StrCat("entry ", entry.index.value(), " of the log"), entry.command);
}

absl::StatusOr<base::Format> ReadFormat(const Reader& state) {
  absl::StatusOr<base::Format> format = base::kUnstatedFormat;
  const auto on_record = [&](std::string_view bytes) { format = DecodeFormat("the state", bytes); };
  RETURN_IF_ERROR(state.Get(Family::kApplied, kFormatName, on_record).status());
  return format;
}

}  // namespace store
