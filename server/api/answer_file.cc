// SPDX-License-Identifier: Apache-2.0

#include "server/api/answer_file.h"

#include "absl/strings/str_cat.h"
#include "base/log_values.h"
#include "base/random.h"
#include "base/status.h"
#include "glog/logging.h"
#include "store/format/errors.h"
#include "store/kv/range_encoder.h"

namespace server {

absl::Status AnswerFile::MakeRoom(uint64_t answer_bytes, std::vector<std::string>* pieces) {
  is_large_ |= answer_bytes > options_.memory_bytes;
  if (!is_large_) return absl::OkStatus();
  absl::Status stored;
  size_t number = extents_.empty() ? 1 : extents_.rbegin()->first + 1;
  for (; stored.ok() && number + 1 < pieces->size(); ++number) {
    std::string& piece = (*pieces)[number];
    if (piece.size() > store::kSmallAnswerBytes) stored = Store(number, &piece);
  }
  // A sort has all its datums in memory, before any can go to the file.
  const uint64_t for_sort = stored.ok() ? options_.memory_bytes / 2 : 0;
  if (answer_bytes <= bytes_ + options_.memory_bytes + for_sort) return absl::OkStatus();
  LOG_IF(WARNING, !stored.ok()) << "large answer refused cause=" << base::Quoted(stored.message());
  return store::ReadAnswerTooLarge(options_.memory_bytes);
}

absl::Status AnswerFile::Store(size_t number, std::string* piece) {
  if (!options_.has_room()) return absl::ResourceExhaustedError("the disk is nearly full");
  if (file_ == nullptr) {
    base::PosixFileSystem files;
    const std::string path = absl::StrCat(options_.directory, "/answer-", base::EntropySeed());
    ASSIGN_OR_RETURN(file_, files.Open(path, /*create=*/true));
    RETURN_IF_ERROR(files.Remove(path));
  }
  RETURN_IF_ERROR(file_->WriteAt(bytes_, *piece));
  extents_[number] = {bytes_, piece->size()};
  bytes_ += piece->size();
  // Assigning an empty string would keep the buffer.
  std::string().swap(*piece);
  return absl::OkStatus();
}

void AnswerFile::Load(size_t number, std::string* piece) const {
  const auto extent = extents_.find(number);
  if (extent == extents_.end()) return;
  absl::StatusOr<std::string> bytes = file_->ReadAt(extent->second.offset, extent->second.bytes);
  LOG_IF(FATAL, !bytes.ok() || bytes->size() != extent->second.bytes)
      << "the disk has lost a part of a large answer: " << bytes.status();
  bytes->append(*piece).swap(*piece);
}

}  // namespace server
