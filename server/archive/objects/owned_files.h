// SPDX-License-Identifier: Apache-2.0
//
// owned_files.h: makes files and folders that the archive's writer can use and remove, whatever
// the user and the umask of this process are. Readers write too: they pin what they read.
//
// Threads: any. Each function may hang with the disk.
// Errors:  those of the disk. It is no error if `path` exists.

#pragma once

#include <string>

#include "absl/status/status.h"

namespace server::archive {

// `model` is a folder of the writer. If it is missing, this process is the writer.
absl::Status MakeOwnedFile(const std::string& path, const std::string& model);
// The folder appears under `path` only with its final rights, also if the process is killed.
absl::Status MakeOwnedFolder(const std::string& path, const std::string& model);

}  // namespace server::archive
