// SPDX-License-Identifier: Apache-2.0
//
// etcd_files.h: writes the files of an etcd member, record by record.

#pragma once

#include <cstdint>
#include <cstdlib>
#include <fstream>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_format.h"
#include "base/crc32c.h"
#include "gtest/gtest.h"
#include "proto/etcd_log.pb.h"
#include "store/bolt/bolt_writer.h"

namespace server {

// The member has the id 1.
class EtcdFiles {
 public:
  using Record = datum::etcd_log::Record;
  using Buckets = std::map<std::string, std::map<std::string, std::string>>;

  EtcdFiles() : directory_(testing::TempDir() + "/etcd.XXXXXX") {
    EXPECT_NE(mkdtemp(directory_.data()), nullptr);
    BeginFile(0);
    Snapshot(0, 0);
  }

  void BeginFile(uint64_t first_index) {
    logs.push_back({absl::StrFormat("%016x-%016x.wal", logs.size(), first_index), ""});
    Add(Record::CHECKSUM, "");
    datum::etcd_log::Owner owner;
    owner.set_member_id(1);
    owner.set_cluster_id(99);
    Add(Record::OWNER, owner.SerializeAsString());
  }

  void Entry(uint64_t term, uint64_t index, const std::string& data, bool changes_members = false) {
    datum::etcd_log::Entry entry;
    entry.set_type(changes_members ? entry.MEMBER_CHANGE : entry.COMMAND);
    entry.set_term(term);
    entry.set_index(index);
    entry.set_data(data);
    Add(Record::ENTRY, entry.SerializeAsString());
  }

  void Commit(uint64_t index) {
    datum::etcd_log::HardState state;
    state.set_term(1);
    state.set_commit(index);
    Add(Record::HARD_STATE, state.SerializeAsString());
  }

  void Snapshot(uint64_t term, uint64_t index) {
    datum::etcd_log::SnapshotRecord snapshot;
    snapshot.set_term(term);
    snapshot.set_index(index);
    Add(Record::SNAPSHOT, snapshot.SerializeAsString());
  }

  // Writes the log, and returns the directory of all files.
  const std::string& WriteLog() const {
    for (const auto& [name, bytes] : logs) Write(name, bytes);
    return directory_;
  }

  std::string Write(const std::string& name, const std::string& bytes) const {
    std::string path = directory_ + "/" + name;
    std::ofstream(path, std::ios::binary) << bytes;
    return path;
  }

  std::string WriteDatabase(const std::string& name, const Buckets& buckets) const {
    store::bolt::FileWriter writer;
    for (const auto& bucket : buckets) {
      writer.AddBucket(bucket.first, [&bucket](store::bolt::TreeWriter* tree, bool) {
        for (const auto& [key, value] : bucket.second) tree->Add(key, value.size(), value);
        return true;
      });
    }
    writer.Plan();
    std::string bytes;
    writer.Write([&](std::string_view more) { return !bytes.append(more).empty(); });
    return Write(name, bytes);
  }

  // The names and contents of the files of the log.
  std::vector<std::pair<std::string, std::string>> logs;

 private:
  void Add(Record::Type type, const std::string& data) {
    Record record;
    record.set_type(type);
    record.set_crc(crc_ = base::Crc32c(data, crc_));
    record.set_data(data);
    const std::string bytes = record.SerializeAsString();
    const uint64_t padding = (8 - bytes.size() % 8) % 8;
    const uint64_t length = bytes.size() | (padding == 0 ? 0 : (0x80 | padding) << 56);
    logs.back().second.append(reinterpret_cast<const char*>(&length), sizeof length);
    logs.back().second.append(bytes).append(padding, '\0');
  }

  std::string directory_;
  uint32_t crc_ = 0;
};

}  // namespace server
