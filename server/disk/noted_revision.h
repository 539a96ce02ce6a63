// SPDX-License-Identifier: Apache-2.0
//
// noted_revision.h: what the small files of a data directory say of the revisions that were given
// out.
//
// Errors: none. A file that cannot be read says nothing.

#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace server {

// The directory itself, and its set-aside folders.
std::vector<std::string> DataFoldersIn(const std::string& data_dir);

// The highest revision noted in any of these folders. It opens no state and no log, so each start
// can afford it.
int64_t NotedRevision(const std::string& data_dir);

}  // namespace server
