// SPDX-License-Identifier: Apache-2.0
//
// newer_data.h: looks for data of a newer Datum in a data directory, and changes no file.
//
// It must come first at a start, because opening a directory already repairs and deletes files.

#pragma once

#include <string>

#include "absl/status/status.h"

namespace server {

// Errors: base::NewerDataError. A missing or damaged directory is no error here.
absl::Status CheckNoNewerData(const std::string& data_dir);

}  // namespace server
