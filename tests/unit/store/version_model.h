// SPDX-License-Identifier: Apache-2.0
//
// version_model.h: a simple model of etcd's key-value semantics: a map of all versions of all keys.
//
// Tests compare KvMachine with it. It has no engine, no background compaction and no crashes.

#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "proto/etcd/raft_internal.pb.h"
#include "proto/etcd/rpc.pb.h"

namespace store {

class VersionModel {
 public:
  // Applies a request. Returns the encoded response that is expected, without cluster id, member id
  // and term. If the request must be refused, returns nothing and sets `refusal` to the text.
  std::string Apply(const etcdserverpb::InternalRaftRequest& request, std::string* refusal);

  // The result of a Range at `revision` (0: now), without sort, filter or limit.
  std::vector<mvccpb::KeyValue> Range(const std::string& key, const std::string& range_end,
                                      int64_t revision) const;

  // The refusal of the put, or an empty text.
  std::string CheckPut(const etcdserverpb::PutRequest& put) const;

  // The puts and deletes that a request would run. Empty if it is refused.
  std::vector<etcdserverpb::RequestOp> WritesOf(
      const etcdserverpb::InternalRaftRequest& request) const;
  bool Holds(const etcdserverpb::Compare& compare) const;

  struct Note {
    std::string user;
    std::string message;
  };
  const Note& NoteOf(int64_t revision) const { return notes_.at(revision); }
  // By revision.
  std::map<int64_t, datum::config::Review> reviews;
  // All changes in order, also compacted ones. A delete has only the key and the revision.
  const std::vector<mvccpb::KeyValue>& changes() const { return changes_; }
  int64_t revision() const { return revision_; }
  int64_t compact_revision() const { return compact_revision_; }
  int64_t live_bytes() const;
  const std::set<int64_t>& leases() const { return leases_; }

 private:
  struct Version {
    bool deleted = false;
    mvccpb::KeyValue kv;
  };

  // Null if the key has no datum at `revision`.
  const mvccpb::KeyValue* Find(const std::string& key, int64_t revision) const;
  void Put(const etcdserverpb::PutRequest& put, etcdserverpb::PutResponse* response);
  void Delete(const std::string& key, const std::string& range_end, bool prev_kv,
              etcdserverpb::DeleteRangeResponse* response);
  void Choose(const etcdserverpb::TxnRequest& txn, std::vector<bool>* branches) const;
  // `deleted_from` has the first key of each delete so far whose range has no end.
  std::string Check(const etcdserverpb::TxnRequest& txn, const std::vector<bool>& branches,
                    size_t* next, std::vector<std::string>* deleted_from) const;
  void Run(const etcdserverpb::TxnRequest& txn, const std::vector<bool>& branches, size_t* next,
           etcdserverpb::TxnResponse* response);
  int64_t Now() const { return revision_ + (changed_ ? 1 : 0); }
  void EndWrite();

  std::map<std::string, std::vector<Version>> versions_;
  std::vector<mvccpb::KeyValue> changes_;
  std::map<int64_t, Note> notes_;
  std::set<int64_t> leases_;
  int64_t revision_ = 1;
  int64_t compact_revision_ = -1;
  bool changed_ = false;
};

// A response of KvMachine in the form of VersionModel::Apply. If it is invalid or has another term,
// the result equals no response.
std::string WithoutTerm(const etcdserverpb::InternalRaftRequest& request,
                        const std::string& response, uint64_t term);

}  // namespace store
