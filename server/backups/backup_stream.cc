// SPDX-License-Identifier: Apache-2.0

#include "server/backups/backup_stream.h"

#include <algorithm>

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
    while (taken.ok() && !bytes.empty()) {
      const std::string_view part = bytes.substr(0, piece_bytes - waiting.size());
      waiting.append(part);
      bytes.remove_prefix(part.size());
      if (waiting.size() < piece_bytes) break;
      hash.Add(waiting);
      taken = pass(waiting);
      waiting.clear();
    }
    return taken.ok();
  });
  RETURN_IF_ERROR(taken);
  RETURN_IF_ERROR(written);
  hash.Add(waiting);
  if (!waiting.empty()) RETURN_IF_ERROR(pass(waiting));
  return pass(hash.Finish());
}

}  // namespace server
