// SPDX-License-Identifier: Apache-2.0

#include "store/kv/range_encoder.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/status.h"
#include "glog/logging.h"
#include "store/kv/range.h"

namespace store {
namespace {

using etcdserverpb::RangeRequest;
using etcdserverpb::RangeResponse;

constexpr size_t kPieceBytes = 1 << 20;

// Builds one message from several parts, encoded one after the other. Protobuf allows that: the
// decoder merges them.
class Encoder {
 public:
  Encoder(Grows grows, AnswerBudget* budget, Pieces* pieces, uint64_t* total)
      : grows_(grows), budget_(budget), pieces_(pieces), total_(total) {}

  // False if `grows` refused or the budget is exceeded.
  bool Add(const RangeResponse& part) {
    const size_t bytes = part.ByteSizeLong();
    if (bytes_ + bytes > allowed_bytes_) {
      allowed_bytes_ = std::max<uint64_t>(bytes_ + bytes, 2 * allowed_bytes_);
      if (allowed_bytes_ > 2 * kPieceBytes) allowed_bytes_ = bytes_ + bytes + 2 * kPieceBytes;
      if (!grows_(allowed_bytes_)) return false;
    }
    budget_->Take(bytes);
    if (budget_->exceeded()) return false;
    bytes_ += bytes;
    if (total_ != nullptr) *total_ += bytes;
    if (pieces_->empty() || pieces_->back().size() + bytes > kPieceBytes) {
      pieces_->emplace_back();
      // The first piece grows as needed, so that a small response uses little memory.
      if (pieces_->size() > 1) pieces_->back().reserve(std::max(kPieceBytes, bytes));
    }
    CHECK(part.AppendToString(&pieces_->back()));
    return true;
  }

 private:
  const Grows grows_;
  AnswerBudget* const budget_;
  Pieces* const pieces_;
  uint64_t* const total_;
  uint64_t bytes_ = 0;
  // The size that `grows` has allowed.
  uint64_t allowed_bytes_ = kSmallAnswerBytes;
};

// True if the response is in key order and without filters, so that it can be sent while reading.
bool ComesAsRead(const RangeRequest& request) {
  return !request.count_only() && request.sort_target() == RangeRequest::KEY &&
         request.sort_order() != RangeRequest::DESCEND && request.min_mod_revision() == 0 &&
         request.max_mod_revision() == 0 && request.min_create_revision() == 0 &&
         request.max_create_revision() == 0;
}

// Adds what the request wants to know about the datum.
void AddDatum(std::string_view key, Datum datum, const RangeRequest& request, RangeResponse* part) {
  if (request.keys_only()) datum.value = {};
  mvccpb::KeyValue* const kv = part->add_kvs();
  FillKeyValue(key, datum, kv);
  if (request.with_writer()) FillOrigin(datum.origin, kv);
}

}  // namespace

absl::StatusOr<bool> EncodeRange(const KeySpace& keys, const RangeRequest& request,
                                 const etcdserverpb::ResponseHeader& header, Grows grows,
                                 AnswerBudget* budget, Pieces* pieces, uint64_t* bytes) {
  Encoder encoder(grows, budget, pieces, bytes);
  RangeResponse part;
  *part.mutable_header() = header;
  if (!ComesAsRead(request)) {
    ASSIGN_OR_RETURN(const bool allowed, ReadRange(keys, request, grows, budget, &part));
    if (!allowed) return false;
    // ReadRange has already counted the response in `budget`.
    AnswerBudget rest(budget->bytes_max());
    Encoder sorted(grows, &rest, pieces, bytes);
    if (budget->exceeded()) return true;
    if (part.ByteSizeLong() <= kPieceBytes) return sorted.Add(part);
    // Each datum is freed when it is encoded, so that the response is in memory only once.
    for (mvccpb::KeyValue& datum : *part.mutable_kvs()) {
      RangeResponse one;
      one.add_kvs()->Swap(&datum);
      if (!sorted.Add(one)) return false;
    }
    part.clear_kvs();
    return sorted.Add(part);
  }
  const KeyRange range = KeyRangeOf(request.key(), request.range_end());
  const int64_t at = std::max<int64_t>(request.revision(), kNewest);
  const KeySpace read = keys.WithoutValues(request.keys_only());
  if (range.single) {
    RETURN_IF_ERROR(read.Get(range.begin, at,
                             [&](const Datum& datum) {
                               AddDatum(range.begin, datum, request, &part);
                               part.set_count(1);
                             })
                        .status());
    return encoder.Add(part) || budget->exceeded();
  }
  if (!encoder.Add(part)) return budget->exceeded();
  const int64_t limit = std::max<int64_t>(request.limit(), 0);
  int64_t seen = 0;
  bool leave = true;
  std::optional<std::string> last_key;
  RETURN_IF_ERROR(read.Scan(range, at, [&](std::string_view key, const Datum& datum) {
    if (limit > 0 && seen == limit) {
      last_key.emplace(key);
      return false;
    }
    ++seen;
    part.Clear();
    AddDatum(key, datum, request, &part);
    leave = encoder.Add(part);
    return leave;
  }));
  if (!leave) return budget->exceeded();
  part.Clear();
  part.set_count(seen);
  if (last_key.has_value()) {
    ASSIGN_OR_RETURN(const int64_t rest, keys.Count({*last_key, range.end, false}, at));
    part.set_count(seen + rest);
    part.set_more(true);
  }
  return encoder.Add(part) || budget->exceeded();
}

}  // namespace store
