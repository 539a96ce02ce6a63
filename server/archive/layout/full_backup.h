// SPDX-License-Identifier: Apache-2.0
//
// full_backup.h: the data of a full backup: the files of a state, as one object.
//
//   | length 4 | FileList | the bytes of each file |
//
// Threads: any.
// Errors:  those of the store, the disk and `on_progress`.

#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "base/age/keys.h"
#include "base/progress.h"
#include "server/archive/layout/sealed.h"

namespace server::archive {

// Uploads the checkpoint in `directory`, and sets the size, the hash and the recipients of
// `backup`. Errors: also DataLoss if a file does not match its checksum.
absl::Status UploadBackup(ObjectStore* store, const std::string& directory,
                          const std::vector<age::Recipient>& recipients,
                          const base::OnProgress& on_progress, Manifest* backup);

// The public keys as a manifest lists them: as sorted texts.
std::vector<std::string> RecipientTexts(const std::vector<age::Recipient>& recipients);

// Writes the state durably into `directory`. If `directory` is "", it only checks the object, and
// needs no identity. Errors: also DataLoss, Unauthenticated, base::NewerDataError.
absl::Status DownloadBackup(ObjectStore* store, const Manifest& backup,
                            const std::vector<age::Identity>& identities,
                            const std::string& directory, const base::OnProgress& on_progress);

}  // namespace server::archive
