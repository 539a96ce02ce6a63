// SPDX-License-Identifier: Apache-2.0

#include "server/backups/mapped_reads.h"

#include <sys/mman.h>
#include <unistd.h>

#include <csignal>
#include <cstdint>
#include <mutex>

namespace server {
namespace {

thread_local volatile sig_atomic_t is_reading = 0;
thread_local volatile sig_atomic_t has_failed = 0;
struct sigaction earlier_action = {};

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

}  // namespace

char* PageOf(const void* address) {
  const uintptr_t offset = reinterpret_cast<uintptr_t>(address) % getpagesize();
  return static_cast<char*>(const_cast<void*>(address)) - offset;
}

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

}  // namespace server
