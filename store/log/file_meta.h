// SPDX-License-Identifier: Apache-2.0
//
// file_meta.h: a meta store in one small file with a checksum.
//
// Each write replaces the whole file: it writes and syncs a new file, renames it, and syncs the
// directory. Threads: one at a time.

#pragma once

#include <memory>
#include <string>

#include "base/file.h"
#include "store/log/meta_store.h"

namespace store {

class FileMeta final : public MetaStore {
 public:
  // The file is `directory`/`name`. The first write creates it; the directory must exist by then.
  // Errors: DataLoss if the file is damaged.
  static absl::StatusOr<std::unique_ptr<MetaStore>> Open(base::FileSystem* files,
                                                         const std::string& directory,
                                                         const std::string& name);

  absl::StatusOr<MetaRecords> ReadAll() override { return records_; }
  void PutAllDurably(const MetaRecords& records) override;

 private:
  FileMeta(base::FileSystem* files, const std::string& directory, const std::string& name)
      : files_(files), directory_(directory), path_(directory + "/" + name) {}
  absl::Status Load();
  absl::Status Save();

  base::FileSystem* const files_;
  const std::string directory_;
  const std::string path_;
  MetaRecords records_;
};

}  // namespace store
