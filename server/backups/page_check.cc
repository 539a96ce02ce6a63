// SPDX-License-Identifier: Apache-2.0

#include "server/backups/page_check.h"

#include <sys/mman.h>
#include <unistd.h>

#include <csignal>
#include <mutex>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "store/bolt/bolt_reader.h"

namespace server {
namespace {

thread_local volatile sig_atomic_t is_reading = 0;
thread_local volatile sig_atomic_t has_failed = 0;
struct sigaction earlier_action = {};

char* PageOf(const void* address) {
  const uintptr_t offset = reinterpret_cast<uintptr_t>(address) % getpagesize();
  return static_cast<char*>(const_cast<void*>(address)) - offset;
}

void OnBusError(int number, siginfo_t* fault, void* /*context*/) {
  if (is_reading != 0 && fault->si_code == BUS_ADRERR &&
      mmap(PageOf(fault->si_addr), 1, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0) !=
          MAP_FAILED) {
    has_failed = 1;
    return;
  }
  // The signal has another cause, so it does what it would do without this handler.
  sigaction(number, &earlier_action, nullptr);
  (void)raise(number);
}

absl::Status ReadAllBuckets(const std::string& path, uint64_t database_bytes) {
  ASSIGN_OR_RETURN(const auto file, store::bolt::FileReader::Open(path, database_bytes));
  ASSIGN_OR_RETURN(const std::vector<std::string> buckets, file->Buckets());
  const auto ignore = [](std::string_view, std::string_view) { return absl::OkStatus(); };
  for (const std::string& bucket : buckets) RETURN_IF_ERROR(file->ForEach(bucket, ignore));
  return absl::OkStatus();
}

}  // namespace

bool TryMappedReads(absl::FunctionRef<void()> read) {
  static std::once_flag installed;
  std::call_once(installed, [] {
    struct sigaction action = {};
    action.sa_sigaction = OnBusError;
    action.sa_flags = SA_SIGINFO;
    sigaction(SIGBUS, &action, &earlier_action);
  });
  has_failed = 0;
  is_reading = 1;
  read();
  is_reading = 0;
  return has_failed == 0;
}

absl::Status CheckPages(const std::string& path, uint64_t database_bytes) {
  absl::Status read;
  if (TryMappedReads([&] { read = ReadAllBuckets(path, database_bytes); })) return read;
  return absl::DataLossError(absl::StrCat(path, " cannot be read back from its disk"));
}

}  // namespace server
