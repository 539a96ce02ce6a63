// SPDX-License-Identifier: Apache-2.0

#include "server/disk/state_options.h"

#include <algorithm>

#include "store/engine/rocks_engine.h"

namespace server {

absl::StatusOr<std::unique_ptr<store::Engine>> OpenStateEngine(const Config& config,
                                                               const std::string& path,
                                                               const raft::LogBarrier* log) {
  store::RocksOptions options;
  options.directory = path;
  options.block_cache_bytes = config.block_cache_bytes;
  options.write_buffers_bytes = config.write_buffer_bytes;
  options.background_jobs = std::max(static_cast<int>(config.rocksdb_threads), 1);
  if (log != nullptr) options.before_durable = [log] { log->Await(); };
  return store::RocksEngine::Open(options);
}

store::KvMachineOptions MachineOptionsOf(const Config& config) {
  store::KvMachineOptions options;
  options.spool_path = config.data_dir + "/spool";
  options.index.cache_bytes = config.datum_cache_bytes;
  options.index.value_cache_bytes = config.value_cache_bytes;
  options.index.recent_bytes = config.queue_bytes;
  options.write_answer_bytes_max = config.answer_bytes_max;
  // A start keeps the commands in memory that were not flushed.
  options.flush_bytes = std::min(options.flush_bytes, 8 * config.queue_bytes);
  return options;
}

}  // namespace server
