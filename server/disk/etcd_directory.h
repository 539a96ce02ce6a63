// SPDX-License-Identifier: Apache-2.0
//
// etcd_directory.h: recognises the data directory of an etcd member, so that Datum does not start
// there with an empty store.
//
// An empty store in place of the data would be dangerous. For example, a Kubernetes control plane
// would stop all workloads.

#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "server/config/config.h"

namespace server {

// This file exists in a data directory while a snapshot is being restored. If it is there at a
// start, the restore was interrupted and the directory is incomplete.
inline constexpr char kUnfinishedRestore[] = "unfinished-restore";

// Returns the path of the etcd database in that directory. Empty if there is no etcd member.
std::string EtcdDatabaseIn(const std::string& directory);

// The sorted names in that directory, without `lost+found`, which some file systems create.
std::vector<std::string> NamesIn(const std::string& directory);

// The files with the member's data. Without them, the directory is that of a new member.
std::vector<std::string> OwnData(const std::string& data_dir);

bool HasLogOrState(const std::string& data_dir);

// Where the data is: `data_dir`, or its folder in member/ if a restore has only just made it.
std::string DataFolderOf(const std::string& data_dir);

// Quotes a word of a command that a message prints, if a shell would change the word.
std::string ShellWord(const std::string& word);

// Must be called before a member is created in config.data_dir. Changes nothing there.
// Errors: FailedPrecondition if the directory has data of etcd and not of Datum, or if etcd's
// default directory beside ours has data. The text has the command that imports the data.
absl::Status CheckNoEtcdData(const Config& config);

}  // namespace server
