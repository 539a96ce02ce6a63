// SPDX-License-Identifier: Apache-2.0

#include "server/backups/backup_stream.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/sha256.h"
#include "base/status.h"
#include "server/config/flags.h"

namespace server {

std::string BackupVersion() { return absl::StrCat(kClusterVersion, ".0"); }

absl::Status StreamBackup(store::EtcdSnapshot* snapshot, size_t piece_bytes, TakePiece take) {
  uint64_t left = snapshot->bytes();
  const auto pass = [&](std::string_view piece) {
    left -= std::min<uint64_t>(left, piece.size());
    return take(piece, left);
  };
  base::Sha256 hash;
  std::string waiting;
  absl::Status taken;
  const absl::Status written = snapshot->Write([&](std::string_view bytes) {
    hash.Add(bytes);
    waiting.append(bytes);
    if (waiting.size() >= piece_bytes) taken = pass(std::exchange(waiting, {}));
    return taken.ok();
  });
  RETURN_IF_ERROR(taken);
  RETURN_IF_ERROR(written);
  if (!waiting.empty()) RETURN_IF_ERROR(pass(waiting));
  return pass(hash.Finish());
}

}  // namespace server
