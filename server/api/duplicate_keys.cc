// SPDX-License-Identifier: Apache-2.0

#include "server/api/duplicate_keys.h"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <unordered_set>
#include <utility>
#include <vector>

namespace server {
namespace {

using etcdserverpb::RequestOp;
using etcdserverpb::TxnRequest;
using Ops = google::protobuf::RepeatedPtrField<RequestOp>;

class Checker {
 public:
  bool HasDuplicate(const TxnRequest& txn) {
    if (Collect(txn) < 2 || keys_.empty()) return false;
    std::sort(keys_.begin(), keys_.end());
    covers_.assign(keys_.size() + 1, 0);
    return !WriteBranches(txn);
  }

 private:
  // A range of indexes into keys_.
  struct Span {
    size_t begin;
    size_t end;
  };

  // These return the number of writes.
  size_t Collect(const TxnRequest& txn) {
    const size_t in_success = Collect(txn.success());
    const size_t in_failure = Collect(txn.failure());
    if (in_failure > in_success) larger_failure_.insert(&txn);
    return in_success + in_failure;
  }
  size_t Collect(const Ops& ops) {
    size_t writes = 0;
    for (const RequestOp& op : ops) {
      if (op.has_request_put()) keys_.emplace_back(op.request_put().key());
      if (op.has_request_put() || op.has_request_delete_range()) ++writes;
      if (op.has_request_txn()) writes += Collect(op.request_txn());
    }
    return writes;
  }

  // These return false at a duplicate key.
  bool WriteBranches(const TxnRequest& txn) {
    const Ops* smaller = &txn.failure();
    const Ops* larger = &txn.success();
    if (larger_failure_.contains(&txn)) std::swap(smaller, larger);
    // The writes of one branch are hidden from the other. Hiding the smaller one touches each write
    // at most log n times.
    const size_t begin = written_.size();
    if (!Write(*smaller)) return false;
    const size_t end = written_.size();
    for (size_t i = begin; i < end; ++i) Cover(written_[i], -1);
    if (!Write(*larger)) return false;
    for (size_t i = begin; i < end; ++i) Cover(written_[i], 1);
    return true;
  }
  bool Write(const Ops& ops) {
    for (const RequestOp& op : ops) {
      if (!op.has_request_delete_range()) continue;
      const auto& request = op.request_delete_range();
      // A range whose end is below its key is empty. Here this is also true for the end "\0", which
      // otherwise means all keys from `key` on. etcd does the same.
      Add(SpanOf(request.key(), request.range_end()));
    }
    for (const RequestOp& op : ops) {
      if (op.has_request_txn() && !WriteBranches(op.request_txn())) return false;
    }
    return std::ranges::all_of(ops, [this](const RequestOp& op) {
      if (!op.has_request_put()) return true;
      const Span key = SpanOf(op.request_put().key(), "");
      if (IsCovered(key.begin)) return false;
      Add(key);
      return true;
    });
  }

  Span SpanOf(std::string_view key, std::string_view range_end) const {
    const auto begin = std::lower_bound(keys_.begin(), keys_.end(), key);
    const auto end = range_end.empty() ? std::upper_bound(begin, keys_.end(), key)
                                       : std::lower_bound(begin, keys_.end(), range_end);
    return {static_cast<size_t>(begin - keys_.begin()), static_cast<size_t>(end - keys_.begin())};
  }
  void Add(Span span) {
    written_.push_back(span);
    Cover(span, 1);
  }
  void Cover(Span span, int change) {
    for (size_t i = span.begin + 1; i < covers_.size(); i += i & -i) covers_[i] += change;
    for (size_t i = span.end + 1; i < covers_.size(); i += i & -i) covers_[i] -= change;
  }
  bool IsCovered(size_t key) const {
    int writes = 0;
    for (size_t i = key + 1; i > 0; i -= i & -i) writes += covers_[i];
    return writes > 0;
  }

  // The keys of all puts, sorted.
  std::vector<std::string_view> keys_;
  std::unordered_set<const TxnRequest*> larger_failure_;
  std::vector<Span> written_;
  // A Fenwick tree. The sum up to a key is the number of visible writes that cover it.
  std::vector<int> covers_;
};

}  // namespace

bool HasDuplicateKey(const TxnRequest& txn) { return Checker().HasDuplicate(txn); }

}  // namespace server
