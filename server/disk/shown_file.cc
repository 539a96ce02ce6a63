// SPDX-License-Identifier: Apache-2.0

#include "server/disk/shown_file.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstring>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"

namespace server {

absl::StatusOr<std::unique_ptr<ShownFile>> ShownFile::Open(const std::string& path) {
  const int fd = open(path.c_str(), O_CREAT | O_RDWR | O_CLOEXEC, 0600);
  // Without its block, the first write to the page would crash on a full disk.
  int error = fd < 0 ? errno : posix_fallocate(fd, 0, kBytes);
  void* const page =
      error != 0 ? MAP_FAILED : mmap(nullptr, kBytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (error == 0) error = errno;
  if (fd >= 0) close(fd);
  if (page == MAP_FAILED) return absl::InternalError(absl::StrCat(path, ": ", strerror(error)));
  return std::unique_ptr<ShownFile>(new ShownFile(static_cast<Slot*>(page)));
}

ShownFile::ShownFile(Slot* slots) : slots_(slots) {
  for (const int i : {0, 1}) {
    const raft::LogPosition found{raft::Term(slots[i].term), raft::Index(slots[i].index)};
    if (slots[i].checksum != ChecksumOf(slots[i]) || found <= position_) continue;
    position_ = found;
    newest_ = i;
  }
}

ShownFile::~ShownFile() { munmap(slots_, kBytes); }

uint64_t ShownFile::ChecksumOf(const Slot& slot) {
  return base::Crc32c({reinterpret_cast<const char*>(&slot), offsetof(Slot, checksum)});
}

void ShownFile::Raise(raft::LogPosition position) {
  if (position <= position_) return;
  position_ = position;
  Slot slot = {position.term.value(), position.index.value(), 0};
  slot.checksum = ChecksumOf(slot);
  newest_ = 1 - newest_;
  slots_[newest_] = slot;
}

}  // namespace server
