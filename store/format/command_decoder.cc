// SPDX-License-Identifier: Apache-2.0

#include "store/format/command_decoder.h"

#include <limits>

#include "absl/strings/str_cat.h"
#include "base/version.h"
#include "google/protobuf/io/coded_stream.h"
#include "google/protobuf/wire_format_lite.h"
#include "store/format/command.h"

namespace store {
namespace {

using etcdserverpb::InternalRaftRequest;
using google::protobuf::io::CodedInputStream;

constexpr size_t kCommandBytesMax = std::numeric_limits<int32_t>::max();
constexpr int kLengthDelimited = 2;

CodedInputStream StreamOf(std::string_view bytes) {
  return CodedInputStream(reinterpret_cast<const uint8_t*>(bytes.data()),
                          static_cast<int>(bytes.size()));
}

// If `message` begins with the field `number`, removes the field and returns its content.
// Requires: number < 16.
std::optional<std::string_view> TakeField(int number, std::string_view* message) {
  if (message->empty() || message->front() != (number << 3 | kLengthDelimited)) return std::nullopt;
  // Longer lengths than 4 bytes are left to protobuf, which refuses some of them.
  size_t length = 0;
  for (size_t at = 1; at <= 4 && at < message->size(); ++at) {
    const auto byte = static_cast<uint8_t>((*message)[at]);
    length |= size_t{byte & 0x7fu} << 7 * (at - 1);
    if (byte >= 0x80) continue;
    const std::string_view content = message->substr(at + 1, length);
    if (content.size() < length) break;
    message->remove_prefix(at + 1 + length);
    return content;
  }
  return std::nullopt;
}

bool Parse(std::string_view bytes, google::protobuf::MessageLite* message) {
  return message->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
}

}  // namespace

const InternalRaftRequest* CommandDecoder::Decode(std::string_view command) {
  if (command.size() > kCommandBytesMax) return nullptr;
  if (DecodeWrite(command)) return &request_;
  after_write_.reset();
  CodedInputStream stream = StreamOf(command);
  stream.SetRecursionLimit(kCommandNestingMax);
  const bool valid = request_.ParseFromCodedStream(&stream) && stream.ConsumedEntireMessage();
  return valid ? &request_ : nullptr;
}

bool CommandDecoder::DecodeWrite(std::string_view command) {
  const auto put = TakeField(InternalRaftRequest::kPutFieldNumber, &command);
  const auto write = put ? put : TakeField(InternalRaftRequest::kTxnFieldNumber, &command);
  if (!write.has_value()) return false;
  if (after_write_ != command || request_.has_put() != put.has_value()) {
    // A second write would have to be merged with the first one.
    if (!Parse(command, &request_) || request_.has_put() || request_.has_txn()) return false;
    after_write_ = command;
  }
  return put ? Parse(*write, request_.mutable_put()) : Parse(*write, request_.mutable_txn());
}

std::optional<std::string_view> FindMainValue(std::string_view command, std::string_view value) {
  using google::protobuf::internal::WireFormatLite;
  if (value.size() < command.size() / 8 * 7) return std::nullopt;
  // Only one field of each message can be large enough.
  CodedInputStream fields = StreamOf(command);
  for (uint32_t tag = fields.ReadTag(); tag != 0; tag = fields.ReadTag()) {
    uint32_t length = 0;
    const bool is_read = (tag & 7) == kLengthDelimited ? fields.ReadVarint32(&length)
                                                       : WireFormatLite::SkipField(&fields, tag);
    if (!is_read || (length < value.size() && !fields.Skip(static_cast<int>(length)))) break;
    if (length != value.size()) continue;
    const std::string_view found =
        command.substr(static_cast<size_t>(fields.CurrentPosition()), length);
    return found == value ? std::optional(found) : std::nullopt;
  }
  return std::nullopt;
}

absl::Status CheckFieldsKnown(const google::protobuf::Message& command) {
  const auto& unknown = command.GetReflection()->GetUnknownFields(command);
  if (unknown.empty()) return absl::OkStatus();
  return base::NewerDataError(
      absl::StrCat("the command has the unknown field ", unknown.field(0).number()));
}

std::optional<std::string_view> FirstKeyOf(std::string_view command) {
  auto put = TakeField(InternalRaftRequest::kPutFieldNumber, &command);
  if (put.has_value()) return TakeField(etcdserverpb::PutRequest::kKeyFieldNumber, &*put);
  auto txn = TakeField(InternalRaftRequest::kTxnFieldNumber, &command);
  auto compare = txn ? TakeField(etcdserverpb::TxnRequest::kCompareFieldNumber, &*txn) : txn;
  if (!compare.has_value()) return std::nullopt;
  // The result and the target precede the key. Each is a tag and a small number.
  while (compare->size() >= 2 && (compare->front() & 7) == 0) compare->remove_prefix(2);
  return TakeField(etcdserverpb::Compare::kKeyFieldNumber, &*compare);
}

}  // namespace store
