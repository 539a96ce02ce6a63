// SPDX-License-Identifier: Apache-2.0

#include "store/engine/snapshot_files.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/crc32c.h"
#include "base/status.h"

namespace store {
namespace {

constexpr size_t kReadBytes = 1 << 20;
// It has a line "name length crc" for each file. It is not sent.
constexpr char kRecordName[] = "checked";

// True if `name` is a plain file name, without a path.
bool IsPlainName(const std::string& name) {
  return !name.empty() && name != "." && name != ".." && name.size() <= 255 &&
         name.find('/') == std::string::npos && name.find('\0') == std::string::npos;
}

absl::StatusOr<SnapshotFile> Describe(base::FileSystem* files, const std::string& directory,
                                      const std::string& name) {
  SnapshotFile described;
  described.name = name;
  ASSIGN_OR_RETURN(const auto file, files->Open(absl::StrCat(directory, "/", name), false));
  while (true) {
    ASSIGN_OR_RETURN(const std::string bytes, file->ReadAt(described.length, kReadBytes));
    if (bytes.empty()) return described;
    described.length += bytes.size();
    described.crc = base::Crc32c(bytes, described.crc);
  }
}

uint32_t TailCrc(base::FileSystem* files, const std::string& directory, const SnapshotFile& file) {
  constexpr uint64_t kTailBytes = 8 << 10;
  const auto opened = files->Open(absl::StrCat(directory, "/", file.name), false);
  if (!opened.ok()) return 0;
  return base::Crc32c(
      (*opened)->ReadAt(file.length - std::min(file.length, kTailBytes), kTailBytes).value_or(""));
}

absl::Status ReadRecord(base::FileSystem* files, const std::string& directory,
                        std::map<std::string, SnapshotFile>* recorded) {
  const std::string path = absl::StrCat(directory, "/", kRecordName);
  ASSIGN_OR_RETURN(const auto record, files->Open(path, false));
  ASSIGN_OR_RETURN(const uint64_t size, record->Size());
  ASSIGN_OR_RETURN(const std::string text, record->ReadAt(0, size));
  for (const auto line : absl::StrSplit(text, '\n', absl::SkipEmpty())) {
    const std::vector<std::string> words = absl::StrSplit(line, ' ');
    SnapshotFile file{words[0]};
    if (words.size() != 3 || !absl::SimpleAtoi(words[1], &file.length) ||
        !absl::SimpleAtoi(words[2], &file.crc)) {
      return absl::DataLossError(path + " has an invalid line");
    }
    (*recorded)[file.name] = file;
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status RecordSnapshotFiles(base::FileSystem* files, const std::string& directory,
                                 const std::vector<SnapshotFile>& checked) {
  std::string text;
  for (const SnapshotFile& file : checked) {
    absl::StrAppend(&text, file.name, " ", file.length, " ", file.crc, "\n");
  }
  ASSIGN_OR_RETURN(const auto record, files->Open(absl::StrCat(directory, "/", kRecordName), true));
  return record->WriteAt(0, text);
}

absl::StatusOr<std::vector<SnapshotFile>> ListSnapshotFiles(base::FileSystem* files,
                                                            const std::string& directory) {
  ASSIGN_OR_RETURN(std::vector<std::string> names, files->List(directory));
  std::map<std::string, SnapshotFile> recorded;
  if (std::erase(names, kRecordName) > 0) RETURN_IF_ERROR(ReadRecord(files, directory, &recorded));
  std::vector<SnapshotFile> described;
  for (const std::string& name : names) {
    const auto known = recorded.find(name);
    ASSIGN_OR_RETURN(SnapshotFile file,
                     known != recorded.end() ? known->second : Describe(files, directory, name));
    file.tail_crc = TailCrc(files, directory, file);
    described.push_back(std::move(file));
  }
  return described;
}

absl::StatusOr<SnapshotSource> SnapshotSource::Open(base::FileSystem* files,
                                                    const std::string& directory,
                                                    const SnapshotFile& file) {
  SnapshotSource source;
  ASSIGN_OR_RETURN(source.file_, files->Open(absl::StrCat(directory, "/", file.name), false));
  source.whole_ = file;
  return source;
}

absl::Status SnapshotSource::Skip(const SnapshotFile& received) {
  if (received.length >= whole_.length) {
    if (received.length == whole_.length && received.crc == whole_.crc) read_ = whole_;
    return absl::OkStatus();
  }
  while (read_.length < received.length) {
    RETURN_IF_ERROR(Read(std::min<uint64_t>(kReadBytes, received.length - read_.length)).status());
  }
  if (read_.crc != received.crc) read_ = {};
  return absl::OkStatus();
}

absl::StatusOr<std::string> SnapshotSource::Read(size_t bytes_max) {
  const size_t wanted = std::min<uint64_t>(bytes_max, whole_.length - read_.length);
  absl::StatusOr<std::string> bytes = file_->ReadAt(read_.length, wanted);
  if (!bytes.ok()) return absl::DataLossError(bytes.status().message());
  read_.length += wanted;
  read_.crc = base::Crc32c(*bytes, read_.crc);
  if (bytes->size() < wanted || (read_.length == whole_.length && read_.crc != whole_.crc)) {
    return absl::DataLossError(absl::StrCat("the checksum of ", whole_.name, " is wrong"));
  }
  return bytes;
}

absl::StatusOr<std::unique_ptr<SnapshotStaging>> SnapshotStaging::Begin(
    base::FileSystem* files, const std::string& directory, std::vector<SnapshotFile> manifest) {
  if (manifest.empty()) return absl::InvalidArgumentError("the snapshot has no files");
  for (size_t i = 0; i < manifest.size(); ++i) {
    if (!IsPlainName(manifest[i].name)) {
      return absl::InvalidArgumentError("the snapshot has an invalid file name");
    }
    if (i > 0 && manifest[i].name <= manifest[i - 1].name) {
      return absl::InvalidArgumentError("the snapshot's files are not sorted by name");
    }
  }
  RETURN_IF_ERROR(files->MakeDirectory(directory));
  auto staging =
      std::unique_ptr<SnapshotStaging>(new SnapshotStaging(files, directory, std::move(manifest)));
  for (const SnapshotFile& file : staging->manifest_) staging->all_bytes_ += file.length;
  RETURN_IF_ERROR(staging->KeepBegun());
  RETURN_IF_ERROR(staging->CreateEmptyFiles());
  return staging;
}

absl::Status SnapshotStaging::KeepBegun() {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files_->List(directory_));
  for (const std::string& name : names) {
    const std::string path = absl::StrCat(directory_, "/", name);
    const auto wanted = std::ranges::lower_bound(manifest_, name, {}, &SnapshotFile::name);
    const auto file = files_->Open(path, false);
    const uint64_t bytes = file.ok() ? (*file)->Size().value_or(0) : 0;
    if (wanted != manifest_.end() && wanted->name == name && bytes > 0 && bytes <= wanted->length) {
      begun_[wanted - manifest_.begin()] = bytes;
    } else {
      RETURN_IF_ERROR(files_->Remove(path));
    }
  }
  return absl::OkStatus();
}

void SnapshotStaging::LinkFrom(const std::string& state) {
  for (size_t i = 0; i < manifest_.size(); ++i) {
    const auto& [name, length, crc, tail_crc] = manifest_[i];
    const std::string own = absl::StrCat(state, "/", name);
    std::error_code error;
    if (!name.ends_with(".sst") || tail_crc == 0 ||
        std::filesystem::file_size(own, error) != length ||
        TailCrc(files_, state, manifest_[i]) != tail_crc)
      continue;
    std::filesystem::create_hard_link(own, PathOf(i), error);
    if (!error) begun_[i] = length;
  }
}

absl::StatusOr<SnapshotFile> SnapshotStaging::Resume(size_t file) {
  if (file != current_ || !begun_.contains(file)) {
    return absl::InvalidArgumentError("the file of the snapshot is not the next one");
  }
  // What cannot be read is sent again.
  const SnapshotFile found =
      Describe(files_, directory_, manifest_[file].name).value_or(SnapshotFile());
  const bool is_whole = found.length == manifest_[file].length && found.crc == manifest_[file].crc;
  if (!is_whole && found.length >= manifest_[file].length) return SnapshotFile();
  ASSIGN_OR_RETURN(file_, files_->Open(PathOf(file), false));
  present_ = found;
  if (is_whole) RETURN_IF_ERROR(CloseCurrent());
  RETURN_IF_ERROR(CreateEmptyFiles());
  return found;
}

absl::Status SnapshotStaging::CreateCurrent() {
  // It may be a link to a file of the state.
  const absl::Status removed = files_->Remove(PathOf(current_));
  if (!absl::IsNotFound(removed)) RETURN_IF_ERROR(removed);
  present_ = {};
  ASSIGN_OR_RETURN(file_, files_->Open(PathOf(current_), true));
  return absl::OkStatus();
}

absl::Status SnapshotStaging::CreateEmptyFiles() {
  while (current_ < manifest_.size() && manifest_[current_].length == 0) {
    RETURN_IF_ERROR(CreateCurrent());
    RETURN_IF_ERROR(CloseCurrent());
  }
  return absl::OkStatus();
}

absl::Status SnapshotStaging::CloseCurrent() {
  absl::Status closed =
      present_.crc == manifest_[current_].crc
          ? file_->Sync()
          : absl::DataLossError(
                absl::StrCat("snapshot: the checksum of ", manifest_[current_].name, " is wrong"));
  file_.reset();
  const uint64_t bytes = std::exchange(present_, {}).length;
  if (closed.ok()) {
    closed_bytes_ += bytes;
    ++current_;
  } else {
    // After a failed sync, the page cache could show bytes that the disk lacks.
    files_->Remove(PathOf(current_)).IgnoreError();
  }
  return closed;
}

absl::Status SnapshotStaging::Write(size_t file, uint64_t offset, std::string_view bytes) {
  if (file != current_ || file >= manifest_.size() || (offset != 0 && offset != present_.length) ||
      bytes.size() > manifest_[current_].length - offset) {
    return absl::InvalidArgumentError("the piece of the snapshot is not the next one");
  }
  if (offset == 0) RETURN_IF_ERROR(CreateCurrent());
  RETURN_IF_ERROR(file_->WriteAt(offset, bytes));
  file_->StartSync(offset, bytes.size());
  present_.length += bytes.size();
  present_.crc = base::Crc32c(bytes, present_.crc);
  if (present_.length < manifest_[current_].length) return absl::OkStatus();
  RETURN_IF_ERROR(CloseCurrent());
  return CreateEmptyFiles();
}

absl::Status SnapshotStaging::Finish() {
  if (current_ < manifest_.size()) {
    return absl::InvalidArgumentError(
        absl::StrCat("the snapshot ends before ", manifest_[current_].name, " is complete"));
  }
  return files_->SyncDirectory(directory_);
}

}  // namespace store
