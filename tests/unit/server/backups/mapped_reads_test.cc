// SPDX-License-Identifier: Apache-2.0

#include "server/backups/page_check.h"

#include <sys/mman.h>
#include <unistd.h>

#include "gtest/gtest.h"

namespace server {
namespace {

// A page behind the end of a file causes the same signal as one that the disk cannot read.
const volatile char* UnreadablePage() {
  const int file = memfd_create("empty", 0);
  void* const page = mmap(nullptr, 1, PROT_READ, MAP_PRIVATE, file, 0);
  close(file);
  return static_cast<const char*>(page);
}

TEST(MappedReadsTest, AnUnreadablePageIsReported) {
  char read = 'x';
  EXPECT_FALSE(TryMappedReads([&] { read = *UnreadablePage(); }));
  EXPECT_EQ(read, '\0');
  EXPECT_TRUE(TryMappedReads([] {}));
}

TEST(MappedReadsTest, OtherBusErrorsStillEndTheProcess) {
  EXPECT_TRUE(TryMappedReads([] {}));
  EXPECT_DEATH(_exit(*UnreadablePage()), "");
}

}  // namespace
}  // namespace server
