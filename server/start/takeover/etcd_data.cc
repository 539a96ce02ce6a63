// SPDX-License-Identifier: Apache-2.0

#include "server/start/takeover/etcd_data.h"

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/crc32c.h"
#include "base/log_values.h"
#include "base/status.h"
#include "proto/etcd/raft_internal.pb.h"
#include "server/disk/data_dir.h"
#include "store/format/keys.h"

namespace server {
namespace {

using Records = std::map<std::string, std::string>;

constexpr int kOldestMinor = 4;
constexpr int kNewestMinor = 7;

absl::StatusOr<Records> ReadBucket(const store::bolt::FileReader& database, const char* bucket) {
  Records records;
  RETURN_IF_ERROR(database.ForEach(bucket, [&](std::string_view name, std::string_view value) {
    records.emplace(name, value);
    return absl::OkStatus();
  }));
  return records;
}

absl::StatusOr<int> MinorOf(const std::string& version) {
  for (int minor = kOldestMinor; minor <= kNewestMinor; ++minor) {
    if (absl::StartsWith(version, absl::StrCat("3.", minor, "."))) return minor;
  }
  return absl::FailedPreconditionError(
      absl::StrCat("unknown version: the data is that of etcd ",
                   base::Quoted(version.substr(0, 32)), ", and Datum takes over 3.", kOldestMinor,
                   " to 3.", kNewestMinor, ". Bring etcd to one of these versions first"));
}

// A cluster has version 3.0.0 until all its members have answered.
absl::Status CheckClusterVersion(const std::string& version) {
  return version.empty() || version == "3.0.0" ? absl::OkStatus() : MinorOf(version).status();
}

// This also finds missing entries, before anything relies on the log.
absl::Status CheckVersionsInLog(const EtcdData& data) {
  etcdserverpb::InternalRaftRequest request;
  return data.log.ForEachAfter(data.applied, [&](const datum::etcd_log::Entry& entry) {
    return request.ParseFromString(entry.data())
               ? CheckClusterVersion(request.cluster_version_set().ver())
               : absl::OkStatus();
  });
}

absl::Status OpenDatabase(const std::string& path, EtcdData* data) {
  ASSIGN_OR_RETURN(data->database, store::bolt::FileReader::Open(path, /*file_bytes=*/0));
  ASSIGN_OR_RETURN(Records meta, ReadBucket(*data->database, "meta"));
  ASSIGN_OR_RETURN(Records cluster, ReadBucket(*data->database, "cluster"));
  const std::string& applied = meta["consistent_index"];
  data->applied = applied.size() == sizeof(uint64_t) ? store::DecodeFixed64(applied.data()) : 0;
  RETURN_IF_ERROR(CheckClusterVersion(cluster["clusterVersion"]));
  const char* const unstated = meta.contains("term") ? "3.5.0" : "3.4.0";
  ASSIGN_OR_RETURN(data->minor_version,
                   MinorOf(meta.try_emplace("storageVersion", unstated).first->second));
  return absl::OkStatus();
}

// A member that gets a snapshot from the leader records it in its log before it renames the file.
absl::Status OpenReceivedDatabase(const EtcdPaths& paths, EtcdData* data) {
  const uint64_t index = data->log.snapshots().empty() ? 0 : data->log.snapshots().front().index;
  if (data->applied >= index) return absl::OkStatus();
  const std::string path = absl::StrFormat("%s/%016x.snap.db", paths.snapshots, index);
  if (!Exists(path)) {
    return absl::DataLossError(absl::StrCat(paths.database, " ends at entry ", data->applied,
                                            ", but the log continues after a snapshot at entry ",
                                            index, ", and ", path, " is missing"));
  }
  RETURN_IF_ERROR(OpenDatabase(path, data));
  data->applied = std::max(data->applied, index);
  return absl::OkStatus();
}

// 0 if there is no data.
absl::StatusOr<uint64_t> HashData(const store::bolt::FileReader& database) {
  uint64_t records = 0;
  uint32_t crc = 0;
  for (const char* bucket : {"key", "lease", "authUsers", "authRoles"}) {
    RETURN_IF_ERROR(database.ForEach(bucket, [&](std::string_view key, std::string_view value) {
      ++records;
      crc = base::Crc32c(value, base::Crc32c(key, crc));
      return absl::OkStatus();
    }));
  }
  return records << 32 | crc;
}

}  // namespace

absl::StatusOr<EtcdData> EtcdData::Open(const EtcdPaths& paths) {
  EtcdData data;
  // First, because the log of an unknown version could look damaged.
  RETURN_IF_ERROR(OpenDatabase(paths.database, &data));
  absl::StatusOr<EtcdLog> log = EtcdLog::Open(paths.log);
  if (absl::IsNotFound(log.status())) {
    return absl::FailedPreconditionError(
        absl::StrCat(log.status().message(),
                     ". If etcd ran with --wal-dir, give that flag. `datumctl snapshot "
                     "restore --skip-hash-check` imports a database without its log"));
  }
  ASSIGN_OR_RETURN(data.log, std::move(log));
  RETURN_IF_ERROR(OpenReceivedDatabase(paths, &data));
  RETURN_IF_ERROR(CheckVersionsInLog(data));
  // etcd 3.4 restores a newer backup with its version and its old members.
  const bool database_decides = data.minor_version >= 6 && !data.log.has_snapshot_of_3_4();
  ASSIGN_OR_RETURN(data.members, ReadEtcdMembers({data.log, *data.database, data.applied,
                                                  database_decides, paths.snapshots}));
  if (data.members.removed.contains(data.log.member_id())) {
    return absl::FailedPreconditionError("member " + base::Hex(data.log.member_id()) +
                                         " has been permanently removed from the cluster");
  }
  // The first leader of a cluster has term 2, so this member was restored and has never run.
  if (data.log.last().term <= 1) {
    ASSIGN_OR_RETURN(data.backup_hash, HashData(*data.database));
  }
  return data;
}

uint64_t EtcdData::term() const {
  return std::max<uint64_t>({log.hard_state().term(), log.last().term, 1});
}

}  // namespace server
