// SPDX-License-Identifier: Apache-2.0
//
// Runs between the fuzzer and each target (the linker's --wrap), and fails if an input takes too
// much time or memory.
//
// Such faults need long inputs, which a fuzzer seldom makes. So the bytes FE ED SIZE POWER in an
// input repeat the SIZE bytes before them 2^POWER times.

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <ctime>
#include <limits>
#include <string>
#include <string_view>

#include "glog/logging.h"

// NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming): names of the toolchain
extern "C" {
int __real_LLVMFuzzerTestOneInput(const uint8_t* bytes, size_t size);
// These exist only with libFuzzer and a sanitizer.
__attribute__((weak)) size_t LLVMFuzzerMutate(uint8_t* bytes, size_t size, size_t size_max);
__attribute__((weak)) size_t __sanitizer_get_allocated_size(const volatile void* block);
__attribute__((weak)) int __sanitizer_get_ownership(const volatile void* block);
__attribute__((weak)) int __sanitizer_install_malloc_and_free_hooks(
    void (*on_malloc)(const volatile void*, size_t), void (*on_free)(const volatile void*));
}
// NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming)

namespace {

constexpr std::string_view kRepeat = "\xfe\xed";
constexpr size_t kRepeatedBytesMax = 256 << 10;
// The limits are for code with a sanitizer, which is some 20 times slower.
constexpr double kSecondsMax = 0.5;
constexpr double kSecondsPerByteMax = 100e-6;
// Shorter times say nothing about how the time grows.
constexpr double kMeasurableSeconds = 0.2;
// Protobuf reserves up to 50 MB for a text whose length it has read. It never touches them.
constexpr int64_t kPeakBytesMax = 64 << 20;
constexpr int64_t kPeakBytesPerByteMax = 300;
// What all runs together may leave allocated, in caches.
constexpr int64_t kKeptBytesMax = 32 << 20;

std::atomic<int64_t> allocated_bytes = 0;
std::atomic<int64_t> peak_bytes = 0;

void OnMalloc(const volatile void*, size_t size) {
  const int64_t bytes = allocated_bytes += static_cast<int64_t>(size);
  if (bytes > peak_bytes) peak_bytes = bytes;
}

void OnFree(const volatile void* block) {
  if (__sanitizer_get_ownership(block) == 0) return;
  allocated_bytes -= static_cast<int64_t>(__sanitizer_get_allocated_size(block));
}

// Each repetition is `divisor` times shorter than the input asks for.
std::string Expanded(std::string_view input, size_t divisor) {
  std::string bytes;
  size_t room = kRepeatedBytesMax;
  for (size_t at = input.find(kRepeat); at != input.npos && at + 4 <= input.size();
       at = input.find(kRepeat)) {
    bytes += input.substr(0, at);
    const size_t size = std::min<size_t>(static_cast<uint8_t>(input[at + 2]), at);
    const size_t wanted = size_t{1} << (static_cast<uint8_t>(input[at + 3]) % 18);
    const size_t times = size == 0 ? 0 : std::min(wanted, room / size);
    room -= times * size;
    for (size_t i = 0; i < times / divisor; ++i) bytes += input.substr(at - size, size);
    input.remove_prefix(at + 4);
  }
  return bytes += input;
}

// Returns the CPU time of all threads, which other processes do not change.
double Run(const std::string& bytes) {
  const std::clock_t began = std::clock();
  __real_LLVMFuzzerTestOneInput(reinterpret_cast<const uint8_t*>(bytes.data()), bytes.size());
  return static_cast<double>(std::clock() - began) / CLOCKS_PER_SEC;
}

double FastestRun(const std::string& bytes) {
  double seconds = std::numeric_limits<double>::max();
  for (int i = 0; i < 3; ++i) seconds = std::min(seconds, Run(bytes));
  return seconds;
}

void CheckTime(std::string_view input, const std::string& bytes, double seconds) {
  if (seconds < kMeasurableSeconds) return;
  const double limit = kSecondsMax + kSecondsPerByteMax * static_cast<double>(bytes.size());
  CHECK(seconds <= limit || FastestRun(bytes) <= limit) << "slow input: " << seconds << " s";
  // Quadratic work takes four times as long for twice the length. One such step may be chance: the
  // shorter input may be malformed.
  constexpr double kGrowthMax = 3;
  if (seconds <= kGrowthMax * Run(Expanded(input, 2))) return;
  const double whole = FastestRun(bytes);
  const double half = FastestRun(Expanded(input, 2));
  const double quarter = FastestRun(Expanded(input, 4));
  CHECK(whole <= kGrowthMax * half || half <= kGrowthMax * quarter)
      << "the time is not linear: " << quarter << ", " << half << " and " << whole << " s";
}

}  // namespace

// NOLINTNEXTLINE(bugprone-reserved-identifier,readability-identifier-naming)
extern "C" int __wrap_LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const std::string bytes = Expanded(input, 1);
  // Tests that only replay inputs measure nothing.
  static const bool measures = LLVMFuzzerMutate != nullptr &&
                               __sanitizer_install_malloc_and_free_hooks(OnMalloc, OnFree) != 0;
  const int64_t before = peak_bytes = allocated_bytes.load();
  const double seconds = Run(bytes);
  if (!measures) return 0;
  CHECK_LE(peak_bytes - before,
           kPeakBytesMax + kPeakBytesPerByteMax * static_cast<int64_t>(bytes.size()))
      << "an input needs too much memory";
  static int64_t kept_bytes = 0;
  kept_bytes += allocated_bytes - before;
  CHECK_LE(kept_bytes, kKeptBytesMax) << "the memory grows from input to input";
  CheckTime(input, bytes, seconds);
  return 0;
}
