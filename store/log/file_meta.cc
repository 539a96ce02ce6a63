// SPDX-License-Identifier: Apache-2.0

#include "store/log/file_meta.h"

#include <cstdint>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/canary.h"
#include "base/crc32c.h"
#include "base/end_process.h"
#include "base/status.h"
#include "proto/disk.pb.h"
#include "store/format/keys.h"

namespace store {
namespace {

constexpr size_t kChecksumBytes = 4;

}  // namespace

absl::StatusOr<std::unique_ptr<MetaStore>> FileMeta::Open(base::FileSystem* files,
                                                          const std::string& directory,
                                                          const std::string& name) {
  std::unique_ptr<FileMeta> meta(new FileMeta(files, directory, name));
  RETURN_IF_ERROR(meta->Load());
  return meta;
}

absl::Status FileMeta::Load() {
  const auto file = files_->Open(path_, false);
  if (absl::IsNotFound(file.status())) return absl::OkStatus();
  RETURN_IF_ERROR(file.status());
  // Makes the last rename durable. The previous process may have ended before it synced the
  // directory.
  RETURN_IF_ERROR(files_->SyncDirectory(directory_));
  ASSIGN_OR_RETURN(const uint64_t size, (*file)->Size());
  ASSIGN_OR_RETURN(const std::string bytes, (*file)->ReadAt(0, size));
  datum::disk::MetaFile stored;
  const bool is_valid = bytes.size() >= kChecksumBytes &&
                        DecodeFixed32(bytes.data()) ==
                            base::Crc32c(std::string_view(bytes).substr(kChecksumBytes), 0) &&
                        stored.ParseFromString(bytes.substr(kChecksumBytes));
  if (!is_valid) return absl::DataLossError(absl::StrCat(path_, " is damaged"));
  for (const auto& record : stored.records()) records_[record.name()] = record.value();
  return absl::OkStatus();
}

void FileMeta::PutAllDurably(const MetaRecords& records) {
  for (const auto& [name, value] : records) records_[name] = value;
  const absl::Status saved = Save();
  if (!saved.ok()) {
    base::EndProcess(
        absl::StrCat("the disk refuses to write ", path_, ": ", std::string(saved.message())));
  }
}

absl::Status FileMeta::Save() {
  datum::disk::MetaFile stored;
  for (const auto& [name, value] : records_) {
    datum::disk::MetaFile::Record* record = stored.add_records();
    record->set_name(name);
    record->set_value(value);
  }
  const std::string body = stored.SerializeAsString();
  std::string bytes;
  AppendFixed32(&bytes, base::Crc32c(body, 0));
  bytes += body;
  if (base::Planted("meta-not-synced")) {
    files_->Remove(path_).IgnoreError();
    ASSIGN_OR_RETURN(const auto file, files_->Open(path_, true));
    return file->WriteAt(0, bytes);
  }
  return base::ReplaceFile(files_, path_, bytes).status();
}

}  // namespace store
