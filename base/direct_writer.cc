// SPDX-License-Identifier: Apache-2.0

#include "base/direct_writer.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>

namespace base {
namespace {

// A disk can take scattered small pages at half the speed of one large page, or of the page cache.
class LargePage {
 public:
  static constexpr size_t kBytes = 2 << 20;

  LargePage() {
    // Without transparent huge pages this fails, and small pages serve.
    if (data() != nullptr) madvise(data(), kBytes, MADV_HUGEPAGE);
  }
  ~LargePage() {
    if (mapped_ != MAP_FAILED) munmap(mapped_, 2 * kBytes);
  }
  LargePage(const LargePage&) = delete;
  LargePage& operator=(const LargePage&) = delete;

  // Null if the system has refused the memory.
  char* data() const {
    if (mapped_ == MAP_FAILED) return nullptr;
    return static_cast<char*>(mapped_) + -reinterpret_cast<uintptr_t>(mapped_) % kBytes;
  }

 private:
  // Twice the size, so that an aligned page lies within it. The rest takes no memory.
  void* const mapped_ =
      mmap(nullptr, 2 * kBytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
};

bool WriteThroughLargePage(int descriptor, uint64_t offset, std::string_view bytes) {
  thread_local const LargePage page;
  if (page.data() == nullptr) return false;
  for (size_t done = 0; done < bytes.size(); done += LargePage::kBytes) {
    const std::string_view piece = bytes.substr(done, LargePage::kBytes);
    std::ranges::copy(piece, page.data());
    if (pwrite(descriptor, page.data(), piece.size(), static_cast<off_t>(offset + done)) !=
        std::ssize(piece))
      return false;
  }
  return true;
}

}  // namespace

bool DirectWriter::Write(uint64_t offset, std::string_view bytes) {
  if (has_failed_) return false;
  const int descriptor = open(path_.c_str(), O_WRONLY | O_DIRECT | O_CLOEXEC);
  has_failed_ = descriptor < 0 || !WriteThroughLargePage(descriptor, offset, bytes);
  if (descriptor >= 0) close(descriptor);
  return !has_failed_;
}

}  // namespace base
