// SPDX-License-Identifier: Apache-2.0

#include "server/start/takeover/etcd_data.h"

#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "proto/etcd/raft_internal.pb.h"
#include "store/format/keys.h"
#include "tests/unit/server/start/takeover/etcd_files.h"

namespace server {
namespace {

using Change = datum::etcd_log::MemberChange;
using Ids = std::set<uint64_t>;
using testing::ElementsAre;
using testing::HasSubstr;

std::string JsonOf(uint64_t id, const std::string& more = "") {
  return absl::StrCat(R"({"peerURLs":["http://)", id, R"("])", more, "}");
}

// Without more records, the database is that of etcd 3.4.
class EtcdDataTest : public testing::Test {
 protected:
  void Log(Change::Type type, uint64_t id, const std::string& json) {
    Change change;
    change.set_type(type);
    change.set_member_id(id);
    change.set_member(json);
    files_.Entry(1, ++index_, change.SerializeAsString(), /*changes_members=*/true);
  }

  void Found(const Ids& ids) {
    for (const uint64_t id : ids) Log(Change::ADD, id, JsonOf(id));
    files_.Commit(index_);
  }

  void SetApplied(uint64_t index) {
    store::AppendFixed64(&database_["meta"]["consistent_index"].erase(), index);
  }

  absl::StatusOr<EtcdData> Open() {
    const std::string& directory = files_.WriteLog();
    return EtcdData::Open({files_.WriteDatabase("db", database_), directory, directory});
  }

  EtcdFiles files_;
  EtcdFiles::Buckets database_ = {{"meta", {{"other", "x"}}}};
  uint64_t index_ = 0;
};

TEST_F(EtcdDataTest, OldReleasesGoByTheLogAndNewOnesByTheDatabase) {
  Found({1});
  Log(Change::ADD_LEARNER, 2, JsonOf(2, R"(,"isLearner":true)"));
  Log(Change::ADD, 2, R"({"peerURLs":null,"isPromote":true})");
  datum::etcd_log::V2Command publish;
  publish.set_method("PUT");
  publish.set_path("/0/members/2/attributes");
  publish.set_value(R"({"name":"two","clientURLs":["http://c"]})");
  files_.Entry(1, ++index_, publish.SerializeAsString());
  SetApplied(index_);
  database_["members"] = {{"1", JsonOf(1)}, {"2", JsonOf(2, R"(,"isLearner":true)")}};
  EXPECT_EQ(Open()->members.members[2].ShortDebugString(),
            R"(id: 2 name: "two" peer_urls: "http://2" client_urls: "http://c")");
  database_["meta"]["storageVersion"] = "3.6.0";
  EXPECT_THAT(Open()->members.voter_sets, ElementsAre(Ids{1}));
}

TEST_F(EtcdDataTest, MembersComeFromTheSnapshotFile) {
  datum::etcd_log::Snapshot snapshot;
  snapshot.set_tree(
      R"({"Root":{"Children":{"0":{"Children":{"removed_members":{"Children":{"a":{}}},
      "members":{"Children":{"1":{"Children":{"raftAttributes":{"Value":"{\"peerURLs\":[\"u\"]}"},
      "attributes":{"Value":"{\"name\":\"one\"}"}}}}}}}}}})");
  datum::etcd_log::SnapshotFile file;
  file.set_data(snapshot.SerializeAsString());
  file.set_crc(base::Crc32c(file.data()));
  files_.Write("0000000000000001-0000000000000020.snap", file.SerializeAsString());
  files_.Snapshot(1, index_ = 32);
  Log(Change::ADD, 10, JsonOf(10));
  files_.Commit(index_);
  EXPECT_THAT(Open().status().message(), HasSubstr("0000000000000020.snap.db is missing"));

  EtcdFiles::Buckets received = database_;
  store::AppendFixed64(&received["meta"]["consistent_index"], 32);
  files_.WriteDatabase("0000000000000020.snap.db", received);
  absl::StatusOr<EtcdData> data = Open();
  ASSERT_TRUE(data.ok()) << data.status();
  EXPECT_EQ(data->applied, 32U);
  EXPECT_EQ(data->members.members[1].name(), "one");
  EXPECT_THAT(data->members.voter_sets, ElementsAre(Ids{1})) << "a removed id stays removed";

  // A newer backup that etcd 3.4 has restored.
  received["meta"]["storageVersion"] = "3.7.0";
  received["members"] = {{"5", JsonOf(5)}};
  files_.WriteDatabase("0000000000000020.snap.db", received);
  EXPECT_THAT(Open()->members.voter_sets, ElementsAre(Ids{1}));
}

TEST_F(EtcdDataTest, ChangesThatEtcdRefusedHaveNoEffect) {
  Found({1, 2});
  Log(Change::ADD, 3, JsonOf(2));
  Log(Change::UPDATE, 1, JsonOf(2));
  Log(Change::REMOVE, 4, "");
  Log(Change::ADD, 5, R"({"isPromote":true})");
  Log(Change::ADD_LEARNER, 6, JsonOf(6, R"(,"isLearner":true)"));
  Log(Change::ADD_LEARNER, 7, JsonOf(7, R"(,"isLearner":true)"));
  SetApplied(index_);
  EtcdMembers found = Open()->members;
  EXPECT_THAT(found.members, ElementsAre(testing::Key(1), testing::Key(2), testing::Key(6)));
  EXPECT_EQ(found.members[1].peer_urls(0), "http://1");
  EXPECT_EQ(found.removed, Ids{});
}

TEST_F(EtcdDataTest, EachChangeAfterTheCommitAddsASetOfVoters) {
  Found({1, 2, 3});
  Log(Change::REMOVE, 3, "");
  Log(Change::ADD, 4, JsonOf(4));
  EXPECT_THAT(Open()->members.voter_sets, ElementsAre(Ids{1, 2, 3}, Ids{1, 2}, Ids{1, 2, 4}));
  EXPECT_EQ(Open()->members.surely_removed, Ids{});
  files_.Commit(index_);
  EXPECT_THAT(Open()->members.voter_sets, ElementsAre(Ids{1, 2, 4}));
  EXPECT_EQ(Open()->members.surely_removed, Ids{3});
}

TEST_F(EtcdDataTest, OnlyACommittedRemovalRefusesTheMember) {
  Found({1, 2});
  Log(Change::REMOVE, 1, "");
  EXPECT_TRUE(Open().ok());
  files_.Commit(index_);
  EXPECT_THAT(Open().status().message(), HasSubstr("permanently removed"));
}

TEST_F(EtcdDataTest, AnUnknownVersionIsFoundInTheDatabaseAndInTheLog) {
  Found({1});
  database_["cluster"]["clusterVersion"] = "3.3.0";
  EXPECT_THAT(Open().status().message(), HasSubstr("unknown version"));
  database_["cluster"]["clusterVersion"] = "3.0.0";
  EXPECT_TRUE(Open().ok());
  etcdserverpb::InternalRaftRequest request;
  request.mutable_cluster_version_set()->set_ver("3.40.0");
  files_.Entry(1, ++index_, request.SerializeAsString());
  EXPECT_THAT(Open().status().message(), HasSubstr("unknown version"));
}

}  // namespace
}  // namespace server
