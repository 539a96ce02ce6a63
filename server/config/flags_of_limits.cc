// SPDX-License-Identifier: Apache-2.0

#include "server/config/flag_value.h"

namespace server {
namespace {

constexpr char kLimits[] = "Limits and memory";

// As in etcd, a negative number turns the quota off.
FlagValue SetQuota() {
  return {FlagKind::kNumber, [](const std::string& value, Config* config) -> absl::Status {
            const absl::StatusOr<WholeNumber> bytes = ParseWholeNumber(value);
            if (!bytes.ok()) return Malformed(value, "a whole number of bytes");
            config->quota_backend_bytes = bytes->negative ? kNumberMax : bytes->size;
            return absl::OkStatus();
          }};
}

}  // namespace

std::vector<Flag> LimitFlags() {
  const std::string kGroup = kLimits;
  return {
      {"quota-backend-bytes", kGroup, "bytes", "2147483648",
       "The maximum size of the store, including versions that are not compacted. Beyond it, the "
       "NOSPACE alarm is raised and writes that need space are refused. 0 means the default, "
       "and a negative number means no limit.",
       SetQuota()},
      {"auto-compaction-mode", kGroup, "periodic|revision", "periodic",
       "The unit of --auto-compaction-retention: time or revisions.",
       SetText(&Config::auto_compaction_mode)},
      {"auto-compaction-retention", kGroup, "duration, hours or revisions", "0",
       "How much history is kept. With 'periodic': a duration such as 30m, or a number of hours. "
       "With 'revision': a number of revisions. 0 turns auto-compaction off.",
       SetText(&Config::auto_compaction_retention)},
      {"max-request-bytes", kGroup, "bytes", "1572864",
       "The maximum size of a request, up to 134217728. Give all members the same value.",
       SetNumber(&Config::max_request_bytes)},
      {"max-txn-ops", kGroup, "number", "128", "The maximum number of operations in one Txn.",
       SetNumber(&Config::max_txn_ops)},
      {"max-concurrent-streams", kGroup, "number", "4294967295",
       "The maximum number of concurrent calls on one connection.",
       SetNumber(&Config::max_concurrent_streams)},
      {"grpc-keepalive-min-time", kGroup, "duration", "5s",
       "A client that sends pings more often than this is disconnected.",
       SetDuration(&Config::grpc_keepalive_min_time)},
      {"grpc-keepalive-interval", kGroup, "duration", "2h",
       "The server pings a client that has been silent for this time.",
       SetDuration(&Config::grpc_keepalive_interval)},
      {"grpc-keepalive-timeout", kGroup, "duration", "20s",
       "A client that does not answer a ping within this time is disconnected.",
       SetDuration(&Config::grpc_keepalive_timeout)},
      {"watch-progress-notify-interval", kGroup, "duration", "10m",
       "How often watchers that ask for progress notifications get one. Up to a tenth is added at "
       "random.",
       SetDuration(&Config::watch_progress_notify_interval)},
  };
}

std::vector<Flag> MemoryFlags() {
  const std::string kGroup = kLimits;
  return {
      {"memory-bytes", kGroup, "bytes", "0",
       "The memory from which all caches and buffers get their share. 0 means the limit of the "
       "cgroup or of the machine, but at most 4 GiB. The defaults of the other memory flags are "
       "their shares of 4 GiB.",
       SetNumber(&Config::memory_bytes)},
      {"client-threads", kGroup, "number", "0",
       "The event loops that serve clients. 0 means a third of the usable cores, from 1 to 16.",
       SetNumber(&Config::client_threads)},
      {"read-threads", kGroup, "number", "0",
       "The threads for small reads. Large reads have as many. 0 means a third of the usable "
       "cores, from 2 to 16.",
       SetNumber(&Config::read_threads)},
      {"rocksdb-threads", kGroup, "number", "0",
       "RocksDB's jobs that flush and compact at a time. 0 means a quarter of the usable cores, "
       "from 2 to 8.",
       SetNumber(&Config::rocksdb_threads)},
      {"max-watchers", kGroup, "number", "1000000",
       "The maximum number of watchers on this member.", SetNumber(&Config::max_watchers)},
      {"watch-stream-bytes", kGroup, "bytes", "4194304",
       "The maximum size of the events that are sent on one watch stream and not yet read by its "
       "client. Beyond it, the watchers of the stream continue from disk when the client has read "
       "them.",
       SetNumber(&Config::watch_stream_bytes)},
      {"watch-memory-bytes", kGroup, "bytes", "268435456",
       "The same limit for all watch streams together. Beyond it, the limit of each stream is "
       "65536 bytes, and large revisions wait their turn.",
       SetNumber(&Config::watch_memory_bytes)},
      {"answer-memory-bytes", kGroup, "bytes", "134217728",
       "The memory limit for all responses above 4096 bytes of KV, Lease and Election, and for the "
       "chunks of RangeStream, until clients have read them. Beyond it, requests with such "
       "responses wait and are then refused. This includes writes that return values.",
       SetNumber(&Config::answer_memory_bytes)},
      {"unread-timeout", kGroup, "duration", "1m",
       "A client is disconnected if it does not read for this time, plus one second for each 256 "
       "KiB. This applies to a response above 4096 bytes, to many small responses, and to messages "
       "of a stream.",
       SetDuration(&Config::unread_timeout)},
      {"log-reserve-bytes", kGroup, "bytes", "268435456",
       "How much of the Raft log is kept for members that are behind. A member that needs older "
       "entries receives a snapshot. Without this flag, a smaller store keeps only half its own "
       "size, but at least 16 MiB.",
       SetNumber(&Config::log_reserve_bytes)},
      {"snapshot-catchup-entries", kGroup, "number", "0",
       "The Raft log keeps at least this many entries, even if they need more than "
       "--log-reserve-bytes.",
       SetNumber(&Config::snapshot_catchup_entries)},
      {"snapshot-rate-bytes", kGroup, "bytes", "0",
       "The maximum rate, in bytes per second, at which this member sends snapshots. 0 means no "
       "limit. A transfer also slows down while it delays clients.",
       SetNumber(&Config::snapshot_rate_bytes)},
      {"scrub-rate-bytes", kGroup, "bytes", "4194304",
       "The rate, in bytes per second, at which the state's files are read in the background and "
       "compared with their checksums. 0 turns this scrub off.",
       SetNumber(&Config::scrub_rate_bytes)},
      {"scrub-pause", kGroup, "duration", "1h",
       "The pause between two passes of the scrub. The first pass begins at the start.",
       SetDuration(&Config::scrub_pause)},
      {"min-free-bytes", kGroup, "bytes", "268435456",
       "With less free disk space than this, the member warns and avoids leadership. If the other "
       "members are no quorum with room, it raises the NOSPACE alarm. On a small disk the limit is "
       "a twentieth of the disk, if that is less.",
       SetNumber(&Config::min_free_bytes)},
      {"datum-cache-bytes", kGroup, "bytes", "419430400",
       "The memory limit of the cache for current keys and their values below 1 KiB. 400 MiB hold "
       "a million keys with values of 256 bytes.",
       SetNumber(&Config::datum_cache_bytes)},
      {"value-cache-bytes", kGroup, "bytes", "1073741824",
       "The memory limit of the cache for current values from 1 KiB to 256 KiB. If "
       "--datum-cache-bytes is given, that is the default.",
       SetNumber(&Config::value_cache_bytes)},
      {"block-cache-bytes", kGroup, "bytes", "134217728",
       "The size of the cache for blocks of the state's files.",
       SetNumber(&Config::block_cache_bytes)},
      {"write-buffer-bytes", kGroup, "bytes", "134217728",
       "How much of the state is buffered in memory before it is written to a file.",
       SetNumber(&Config::write_buffer_bytes)},
      {"rpc-memory-bytes", kGroup, "bytes", "1073741824",
       "The memory limit for all client connections together. The connections of other members "
       "have a second limit of the same size. It must be at least 64 MiB.",
       SetNumber(&Config::rpc_memory_bytes)},
  };
}

}  // namespace server
