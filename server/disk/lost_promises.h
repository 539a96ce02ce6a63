// SPDX-License-Identifier: Apache-2.0
//
// lost_promises.h: opens the promises of a member (term, vote, identity), and recovers when both
// copies are lost.
//
// A file in log/ and one in the state directory record the member that they belong to. The only
// voter of a cluster continues with this identity. That is safe, because no other member counts its
// vote, and its next term is higher than all terms in its log. Any other member could vote twice in
// a term. So its data is set aside, and it joins its cluster as a new member. Nothing is deleted.

#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "base/file.h"
#include "server/disk/data_dir.h"
#include "store/log/promises.h"

namespace server {

// Opens meta/ and its copy as one. Errors: DataLoss if neither place has all records.
absl::StatusOr<std::unique_ptr<store::Promises>> OpenPromises(base::FileSystem* files,
                                                              const DataDir& directory);

// Records the identity of the member in log/ and in the state directory. Must be called at each
// start. A missing state directory is skipped.
void NoteOwner(base::FileSystem* files, const DataDir& directory, const store::Promises& promises,
               const std::string& notes);

// Like OpenPromises, but it creates new promises if both copies are lost. `token` is
// --initial-cluster-token.
// Errors: DataLoss if neither log nor state has the identity of the member, or if the member may be
// the only voter and its log is damaged. The directory is unchanged then.
absl::StatusOr<std::unique_ptr<store::Promises>> OpenOrRecoverPromises(base::FileSystem* files,
                                                                       const DataDir& directory,
                                                                       const std::string& token);

// Reads only the copy, which may lack the last write. It changes no file, and needs no lock.
// Nothing may be saved in the result. Errors: DataLoss; those of the disk.
absl::StatusOr<std::unique_ptr<store::Promises>> PeekPromises(base::FileSystem* files,
                                                              const std::string& data_dir);

// What NoteOwner has written into the folder of a log or a state. Empty if that is missing.
struct FolderOwner {
  std::string uuid;
  // An encoded datum.start.Notes with the segments. Empty after a boot of an older release.
  std::string notes;
};
FolderOwner OwnerOf(base::FileSystem* files, const std::string& folder);

}  // namespace server
