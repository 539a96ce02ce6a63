// SPDX-License-Identifier: Apache-2.0
//
// restore.h: creates a data directory for a new cluster from a snapshot file of etcd or Datum. Both
// have the same format.
//
// Each member of the new cluster must restore the same file, with the same --initial-cluster and
// token. Then all members start from the same state. The identity of the old cluster is not
// restored.
//
// Threads: one.
// Errors:  the text says which file or flag is wrong. New files are removed again.

#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "base/age/keys.h"
#include "base/progress.h"
#include "store/backup/snapshot_import.h"

namespace server {

struct RestoreOptions {
  std::string snapshot;
  std::string name = "default";
  // Empty: "<name>.datum". The directory must be empty or missing. It may also be the directory of
  // an etcd member if `snapshot` is its database. The new files are then created beside etcd's.
  std::string data_dir;
  // Writes only the folder member/, as etcdutl does, so that runbooks can move that folder. The
  // directory may then also be one whose member/ was removed.
  bool only_member_folder = false;
  // Like the server's flags with these names.
  std::string initial_cluster;
  std::string initial_cluster_token = "etcd-cluster";
  std::vector<std::string> initial_advertise_peer_urls = {"http://localhost:2380"};
  // Accepts a file that has no hash at its end, such as a copy of a member's database.
  bool skip_hash_check = false;
  int64_t bump_revision = 0;
  bool mark_compacted = false;
  bool accept_auth_off = false;
  base::OnProgress on_progress = base::IgnoreProgress;
  // For an encrypted file.
  std::vector<age::Identity> identities;
  // Optional. It may change the new state, before the directory becomes that of a member.
  std::function<absl::StatusOr<store::Imported>(store::ImportOptions, const std::string& state)>
      amend;
};

struct Restored {
  std::string data_dir;
  store::Imported imported;
};
absl::StatusOr<Restored> RestoreSnapshot(const RestoreOptions& options);

// The same, with a state that `build` writes into `directory`.
using BuildState = absl::FunctionRef<absl::StatusOr<store::Imported>(store::ImportOptions import,
                                                                     const std::string& directory)>;
absl::StatusOr<Restored> RestoreState(const RestoreOptions& options, BuildState build);

// The output of `snapshot status`. If the file has a hash at its end, the hash is checked.
struct SnapshotStatus {
  store::SnapshotSummary summary;
  uint64_t bytes = 0;
  bool hash_checked = false;
  // Empty in a file of etcd or of an older release.
  store::Ancestry ancestry;
};
absl::StatusOr<SnapshotStatus> ReadSnapshotStatus(
    const std::string& path, const std::vector<age::Identity>& identities = {});

}  // namespace server
