// SPDX-License-Identifier: Apache-2.0
//
// random_requests.h: random puts, deletes, Txns, compactions and lease requests for VersionModel.

#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "base/random.h"
#include "proto/etcd/raft_internal.pb.h"
#include "proto/etcd/rpc.pb.h"
#include "tests/unit/store/version_model.h"

namespace store {

class RandomRequests {
 public:
  struct Sizes {
    // Keys begin with one of the letters "a" to "l".
    uint64_t keys_per_letter = 1;
    uint64_t value_bytes = 9;
    // By how many revisions a compaction, and a read in a Txn, may be behind.
    uint64_t compaction_lag = 25;
    uint64_t read_lag = 12;
  };

  // Both must outlive this. Revisions in requests are near that of `model`.
  RandomRequests(base::Random* random, const VersionModel* model, const Sizes& sizes)
      : random_(random), model_(model), sizes_(sizes) {}

  etcdserverpb::InternalRaftRequest Next();
  std::string Key();

 private:
  int64_t Lease();
  etcdserverpb::PutRequest Put(const std::string& key);
  void FillDelete(etcdserverpb::DeleteRangeRequest* request, bool wide);
  etcdserverpb::TxnRequest Txn(int depth, std::set<std::string>* written);
  etcdserverpb::Compare Comparison();
  void FillBranch(google::protobuf::RepeatedPtrField<etcdserverpb::RequestOp>* operations,
                  int depth, std::set<std::string>* written);

  base::Random* const random_;
  const VersionModel* const model_;
  const Sizes sizes_;
};

}  // namespace store
