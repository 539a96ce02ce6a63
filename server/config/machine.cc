// SPDX-License-Identifier: Apache-2.0

#include "server/config/machine.h"

#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace server {
namespace {

namespace fs = std::filesystem;

constexpr uint64_t kMiB = 1 << 20;

// Nothing for "max" and -1, which mean no limit.
std::optional<uint64_t> Number(std::istream& file) {
  int64_t number = 0;
  if (file >> number && number > 0) return number;
  return std::nullopt;
}

std::optional<uint64_t> NumberIn(const fs::path& path) {
  std::ifstream file(path);
  return Number(file);
}

void LimitCores(std::optional<uint64_t> quota, std::optional<uint64_t> period, Machine* machine) {
  if (quota && period) machine->cores = std::min(machine->cores, (*quota + *period - 1) / *period);
}

void LimitBy(const fs::path& group, Machine* machine) {
  for (const char* name : {"memory.max", "memory.high", "memory.limit_in_bytes"}) {
    machine->memory_bytes =
        std::min(machine->memory_bytes, NumberIn(group / name).value_or(UINT64_MAX));
  }
  std::ifstream cpu(group / "cpu.max");
  const std::optional<uint64_t> quota = Number(cpu);
  LimitCores(quota, Number(cpu), machine);
  LimitCores(NumberIn(group / "cpu.cfs_quota_us"), NumberIn(group / "cpu.cfs_period_us"), machine);
}

}  // namespace

Machine WithinCgroup(Machine machine, const std::string& root) {
  const fs::path mounts = root + "/sys/fs/cgroup";
  std::ifstream groups(root + "/proc/self/cgroup");
  // A line is "number:controllers:path". Version 2 has no controllers.
  for (std::string line; std::getline(groups, line);) {
    const std::vector<std::string> parts = absl::StrSplit(line, absl::MaxSplits(':', 2));
    if (parts.size() != 3) continue;
    for (const absl::string_view controller : absl::StrSplit(parts[1], ',')) {
      // In a container, the mount often begins at the container's own group.
      fs::path group = mounts / std::string(controller);
      LimitBy(group, &machine);
      for (const fs::path& name : fs::path(parts[2]).relative_path()) {
        LimitBy(group /= name, &machine);
      }
    }
  }
  return machine;
}

Machine ThisMachine() {
  cpu_set_t usable;
  const int64_t cores = sched_getaffinity(0, sizeof usable, &usable) == 0
                            ? CPU_COUNT(&usable)
                            : sysconf(_SC_NPROCESSORS_ONLN);
  const int64_t memory = sysconf(_SC_PHYS_PAGES) * sysconf(_SC_PAGESIZE);
  return WithinCgroup({static_cast<uint64_t>(memory), static_cast<uint64_t>(cores)}, "");
}

std::vector<std::string> FitToMachine(const Machine& machine, const std::set<std::string>& given,
                                      Config* config) {
  std::vector<std::string> warnings;
  const auto limit = [&](const char* flag, uint64_t* bytes) {
    if (*bytes <= machine.memory_bytes) return;
    *bytes = machine.memory_bytes;
    warnings.push_back(absl::StrCat("value replaced flag=--", flag, " in_use=", *bytes,
                                    " cause=\"this is all the memory that the process may use\""));
  };
  if (config->memory_bytes == 0) {
    config->memory_bytes = std::min(machine.memory_bytes, kUsualMemoryBytes);
  }
  limit("memory-bytes", &config->memory_bytes);
  if (config->memory_bytes < kMemoryBytesMin) {
    warnings.push_back(absl::StrCat("little memory bytes=", config->memory_bytes,
                                    " needed_under_load=", kMemoryBytesMin));
  }
  // The default of each part is its size with kUsualMemoryBytes.
  const Config usual;
  const auto share = [&](const char* flag, uint64_t Config::* part, uint64_t least) {
    if (given.contains(flag)) return;
    config->*part =
        std::max(least, usual.*part / kMiB * config->memory_bytes / (kUsualMemoryBytes / kMiB));
  };
  share("datum-cache-bytes", &Config::datum_cache_bytes, 0);
  if (!given.contains("value-cache-bytes")) {
    // The other parts need all of a small memory, because they have minimums.
    const uint64_t rest = std::max(config->memory_bytes, kMemoryBytesMin) - kMemoryBytesMin;
    config->value_cache_bytes = given.contains("datum-cache-bytes")
                                    ? config->datum_cache_bytes
                                    : usual.value_cache_bytes / kMiB * rest /
                                          ((kUsualMemoryBytes - kMemoryBytesMin) / kMiB);
  }
  share("block-cache-bytes", &Config::block_cache_bytes, 16 * kMiB);
  share("write-buffer-bytes", &Config::write_buffer_bytes, 32 * kMiB);
  share("answer-memory-bytes", &Config::answer_memory_bytes, 8 * kMiB);
  share("watch-memory-bytes", &Config::watch_memory_bytes, 8 * kMiB);
  share("rpc-memory-bytes", &Config::rpc_memory_bytes,
        std::max(64 * kMiB, 8 * config->max_request_bytes));
  share("", &Config::queue_bytes, 8 * kMiB);
  // A message is in memory as a whole, and for a moment also as JSON or as objects. The largest
  // write must fit, together with the values that it replaces.
  const uint64_t message_bytes =
      std::max(std::max(config->memory_bytes, kMemoryBytesMin) / 4, 3 * config->max_request_bytes);
  config->answer_bytes_max =
      std::min(usual.answer_bytes_max, std::max(message_bytes, config->answer_memory_bytes));
  config->watch_revision_bytes_max =
      std::min(usual.watch_revision_bytes_max, std::max(message_bytes, config->watch_memory_bytes));
  // A cache allocates its table at the start, which fails for a size far beyond the machine's.
  limit("datum-cache-bytes", &config->datum_cache_bytes);
  limit("value-cache-bytes", &config->value_cache_bytes);

  config->log_reserve_follows_store = !given.contains("log-reserve-bytes");

  const auto threads = [&](uint64_t* count, uint64_t cores_each, uint64_t least, uint64_t most) {
    if (*count == 0) *count = std::clamp(machine.cores / cores_each, least, most);
  };
  threads(&config->client_threads, 3, 1, 16);
  threads(&config->read_threads, 3, 2, 16);
  threads(&config->rocksdb_threads, 4, 2, 8);
  return warnings;
}

}  // namespace server
