// SPDX-License-Identifier: Apache-2.0
//
// rocks_offline.h: changes a closed RocksDB directory in ways that the server cannot. Only for
// tests. An error ends the process.

#pragma once

#include <string>
#include <vector>

namespace store {

// The names of the column families. The directory may be open.
std::vector<std::string> FamiliesOf(const std::string& directory);

// Adds a column family, as a newer Datum might.
void AddFamily(const std::string& directory, const std::string& name);

// Compacts level 0 into the next level, as RocksDB does at some time. Files whose keys do not
// overlap are only moved.
void MoveFilesDown(const std::string& directory);

// Writes all table files again, without checksums of whole files.
void RewriteWithoutChecksums(const std::string& directory);

}  // namespace store
