// SPDX-License-Identifier: Apache-2.0
//
// etcd_members.h: finds the members of an etcd cluster at the end of one member's log.
//
// etcd 3.6 and later go by the members in the database. Older releases go by the snapshot file and
// the log, and may have wrong members in the database.
//
// Threads: one at a time. Errors: DataLoss for a record that cannot be read.

#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "proto/membership_change.pb.h"
#include "server/start/takeover/etcd_log.h"
#include "store/bolt/bolt_reader.h"

namespace server {

struct EtcdMembers {
  std::map<uint64_t, datum::membership::Member> members;
  std::set<uint64_t> removed;
  // Those of `removed` whose removal is known to be committed.
  std::set<uint64_t> surely_removed;
  // The voters at the last entry that is known to be committed, and after each later change. Any of
  // these sets may have acknowledged a write.
  std::vector<std::set<uint64_t>> voter_sets;
};

struct EtcdMemberSources {
  const EtcdLog& log;
  const store::bolt::FileReader& database;
  // The database has the entries up to this index.
  uint64_t applied = 0;
  bool database_decides = false;
  // The directory of the snapshot files.
  std::string snapshots;
};

absl::StatusOr<EtcdMembers> ReadEtcdMembers(const EtcdMemberSources& sources);

}  // namespace server
