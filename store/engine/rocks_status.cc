// SPDX-License-Identifier: Apache-2.0

#include "store/engine/rocks_status.h"

#include <string>

#include "absl/strings/str_cat.h"

namespace store {

// The operation that caused an IO error can only be recognised by RocksDB's message.
bool IsDamage(const rocksdb::Status& status) {
  if (status.IsCorruption()) return true;
  if (!status.IsIOError() || status.IsNoSpace()) return false;
  const std::string text = status.ToString();
  const auto says = [&](const char* words) { return text.find(words) != std::string::npos; };
  if (says("LOCK") || says("Permission denied") || says("Too many open files")) return false;
  return says("pread") || says("While open a file for") || says("No such file");
}

absl::Status StatusOf(const rocksdb::Status& status) {
  if (status.ok()) return absl::OkStatus();
  const std::string text = absl::StrCat("RocksDB: ", status.ToString());
  if (IsDamage(status)) return absl::DataLossError(text);
  if (status.IsNoSpace()) return absl::ResourceExhaustedError(text);
  return absl::InternalError(text);
}

}  // namespace store
