// SPDX-License-Identifier: Apache-2.0

#include "store/kv/txn_encoder.h"

#include <array>
#include <cstdint>
#include <string>

#include "base/status.h"
#include "google/protobuf/io/coded_stream.h"

namespace store {
namespace {

using etcdserverpb::ResponseHeader;
using etcdserverpb::ResponseOp;
using etcdserverpb::TxnRequest;
using etcdserverpb::TxnResponse;

// The bytes that precede a message of this size in the field `number` of another message.
std::string FieldHead(int number, uint64_t bytes) {
  using google::protobuf::io::CodedOutputStream;
  constexpr int kLengthDelimited = 2;
  std::array<uint8_t, 16> head = {};
  uint8_t* end = CodedOutputStream::WriteTagToArray(number << 3 | kLengthDelimited, head.data());
  end = CodedOutputStream::WriteVarint64ToArray(bytes, end);
  return {head.data(), end};
}

// Joins the pieces from `first` on, and the one before them if that is small too.
void JoinFrom(size_t first, Pieces* pieces) {
  if ((*pieces)[first - 1].size() <= kSmallAnswerBytes) --first;
  for (size_t i = first + 1; i < pieces->size(); ++i) (*pieces)[first] += (*pieces)[i];
  pieces->resize(first + 1);
}

class TxnEncoder {
 public:
  TxnEncoder(const KeySpace& keys, const Branches& branches, int64_t revision, Grows grows,
             AnswerBudget* budget)
      : keys_(keys), branches_(branches), grows_(grows), budget_(budget) {
    range_header_.set_revision(revision);
  }

  absl::StatusOr<bool> Txn(const TxnRequest& txn, const ResponseHeader& header, Pieces* pieces) {
    TxnResponse head;
    *head.mutable_header() = header;
    head.set_succeeded(branches_[next_branch_++]);
    if (!Add(head.SerializeAsString(), &pieces->back())) return false;
    for (const auto& operation : OperationsOf(txn, head.succeeded())) {
      // The size precedes the response, so it gets a piece that is filled afterwards.
      const size_t size_piece = pieces->size();
      pieces->resize(size_piece + 2);
      const uint64_t before = bytes_;
      const bool is_txn = operation.has_request_txn();
      // The header is empty in a nested Txn, as in etcd.
      ASSIGN_OR_RETURN(const bool allowed, is_txn ? Txn(operation.request_txn(), {}, pieces)
                                                  : Range(operation.request_range(), pieces));
      if (!allowed || budget_->exceeded()) return allowed;
      const uint64_t bytes = bytes_ - before;
      const std::string field = FieldHead(
          is_txn ? ResponseOp::kResponseTxnFieldNumber : ResponseOp::kResponseRangeFieldNumber,
          bytes);
      if (!Add(FieldHead(TxnResponse::kResponsesFieldNumber, field.size() + bytes) + field,
               &(*pieces)[size_piece])) {
        return false;
      }
      if (bytes <= kSmallAnswerBytes) JoinFrom(size_piece, pieces);
    }
    return true;
  }

 private:
  absl::StatusOr<bool> Range(const etcdserverpb::RangeRequest& range, Pieces* pieces) {
    const uint64_t before = encoded_bytes();
    const auto grows = [&](uint64_t bytes) { return grows_(before + bytes); };
    return EncodeRange(keys_, range, range_header_, grows, budget_, pieces, &bytes_);
  }

  bool Add(const std::string& bytes, std::string* piece) {
    budget_->Take(bytes.size());
    bytes_ += bytes.size();
    *piece += bytes;
    return budget_->exceeded() || encoded_bytes() <= kSmallAnswerBytes || grows_(encoded_bytes());
  }

  uint64_t encoded_bytes() const { return budget_->bytes_max() - budget_->left(); }

  const KeySpace& keys_;
  const Branches& branches_;
  const Grows grows_;
  AnswerBudget* const budget_;
  ResponseHeader range_header_;
  size_t next_branch_ = 0;
  // The exact size so far. The budget only estimates that of a sorted range.
  uint64_t bytes_ = 0;
};

}  // namespace

absl::StatusOr<bool> EncodeTxn(const KeySpace& keys, const TxnRequest& request,
                               const Branches& branches, const ResponseHeader& header, Grows grows,
                               AnswerBudget* budget, Pieces* pieces) {
  pieces->emplace_back();
  return TxnEncoder(keys, branches, header.revision(), grows, budget).Txn(request, header, pieces);
}

}  // namespace store
