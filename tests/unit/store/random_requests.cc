// SPDX-License-Identifier: Apache-2.0

#include "tests/unit/store/random_requests.h"

#include <algorithm>

namespace store {
namespace {

using etcdserverpb::Compare;
using etcdserverpb::InternalRaftRequest;
using etcdserverpb::TxnRequest;

constexpr int kLetters = 12;
const std::string kZeroByte(1, '\0');

}  // namespace

std::string RandomRequests::Key() {
  std::string key(1, static_cast<char>('a' + random_->Below(kLetters)));
  if (sizes_.keys_per_letter > 1) key += std::to_string(random_->Below(sizes_.keys_per_letter));
  return key;
}

int64_t RandomRequests::Lease() { return random_->Chance(0.6) ? 0 : 1 + random_->Below(5); }

InternalRaftRequest RandomRequests::Next() {
  InternalRaftRequest request;
  const uint64_t what = random_->Below(100);
  if (what < 45) {
    *request.mutable_put() = Put(Key());
  } else if (what < 57) {
    FillDelete(request.mutable_delete_range(), random_->Chance(0.2));
  } else if (what < 85) {
    std::set<std::string> written;
    *request.mutable_txn() = Txn(2, &written);
  } else if (what < 92) {
    request.mutable_compaction()->set_revision(std::max<int64_t>(
        0, model_->revision() + 1 - static_cast<int64_t>(random_->Below(sizes_.compaction_lag))));
  } else if (what < 97) {
    request.mutable_lease_grant()->set_id(1 + random_->Below(5));
    request.mutable_lease_grant()->set_ttl(10);
  } else {
    request.mutable_lease_revoke()->set_id(1 + random_->Below(5));
  }
  return request;
}

etcdserverpb::PutRequest RandomRequests::Put(const std::string& key) {
  etcdserverpb::PutRequest put;
  put.set_key(key);
  put.set_prev_kv(random_->Chance(0.3));
  put.set_ignore_value(random_->Chance(0.1));
  put.set_ignore_lease(random_->Chance(0.1));
  if (!put.ignore_value())
    put.set_value(std::string(random_->Below(sizes_.value_bytes), 'v') + key);
  if (!put.ignore_value() && random_->Chance(0.3))
    *put.mutable_value() += static_cast<char>(random_->Next());
  if (!put.ignore_lease()) put.set_lease(Lease());
  return put;
}

void RandomRequests::FillDelete(etcdserverpb::DeleteRangeRequest* request, bool wide) {
  request->set_key(Key());
  if (wide) request->set_range_end(random_->Chance(0.1) ? kZeroByte : Key());
  request->set_prev_kv(random_->Chance(0.3));
}

TxnRequest RandomRequests::Txn(int depth, std::set<std::string>* written) {
  TxnRequest txn;
  for (uint64_t i = random_->Below(3); i > 0; --i) *txn.add_compare() = Comparison();
  std::set<std::string> otherwise = *written;
  FillBranch(txn.mutable_success(), depth, written);
  FillBranch(txn.mutable_failure(), depth, &otherwise);
  written->insert(otherwise.begin(), otherwise.end());
  return txn;
}

Compare RandomRequests::Comparison() {
  Compare compare;
  compare.set_key(Key());
  if (random_->Chance(0.3)) compare.set_range_end(random_->Chance(0.3) ? kZeroByte : Key());
  compare.set_result(static_cast<Compare::CompareResult>(random_->Below(4)));
  compare.set_target(static_cast<Compare::CompareTarget>(random_->Below(5)));
  const auto near = static_cast<int64_t>(random_->Below(4));
  switch (compare.target()) {
    case Compare::VERSION:
      compare.set_version(near);
      break;
    case Compare::CREATE:
      compare.set_create_revision(near == 0 ? 0 : model_->revision() - 5 * near);
      break;
    case Compare::MOD:
      compare.set_mod_revision(near == 0 ? 0 : model_->revision() - 2 * near);
      break;
    case Compare::VALUE:
      compare.set_value(std::string(near, 'v') + compare.key());
      break;
    default:
      compare.set_lease(near);
  }
  return compare;
}

// The API forbids to put a key twice on one path, or to put it after it was deleted by name. But
// a key that was put may be deleted, and a delete of a range without an end is allowed anywhere.
void RandomRequests::FillBranch(
    google::protobuf::RepeatedPtrField<etcdserverpb::RequestOp>* operations, int depth,
    std::set<std::string>* written) {
  for (uint64_t i = random_->Below(4); i > 0; --i) {
    const uint64_t what = random_->Below(10);
    if (what < 3) {
      auto* range = operations->Add()->mutable_request_range();
      range->set_key(Key());
      if (random_->Chance(0.6)) range->set_range_end(kZeroByte);
      if (random_->Chance(0.4)) {
        range->set_revision(model_->revision() + 1 -
                            static_cast<int64_t>(random_->Below(sizes_.read_lag)));
      }
    } else if (what < 9 || depth == 0) {
      const std::string key = Key();
      if (what >= 7) {
        auto* request = operations->Add()->mutable_request_delete_range();
        request->set_key(key);
        request->set_prev_kv(random_->Chance(0.3));
        if (random_->Chance(0.3)) {
          request->set_range_end(kZeroByte);
        } else {
          written->insert(key);
        }
      } else if (written->insert(key).second) {
        *operations->Add()->mutable_request_put() = Put(key);
      }
    } else {
      *operations->Add()->mutable_request_txn() = Txn(depth - 1, written);
    }
  }
}

}  // namespace store
