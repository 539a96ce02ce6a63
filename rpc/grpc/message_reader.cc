// SPDX-License-Identifier: Apache-2.0

#include "rpc/grpc/message_reader.h"

#include <zlib.h>

#include <algorithm>
#include <cstdint>
#include <limits>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"

namespace rpc {
namespace {

constexpr size_t kInflateStepBytes = 64 << 10;
// Messages that grow less than this cost little more than their frames.
constexpr size_t kGrowthMax = 32;
// Each growth of the buffer copies the message. But a prefix alone must not take memory.
constexpr size_t kReserveFactor = 8;

// Decompresses a message. Stops at its end, at an error, or when `*message` is longer than
// `bytes_max`.
absl::Status Inflate(const std::string& compressed, size_t bytes_max, std::string* message) {
  z_stream stream = {};
  constexpr int kGzipOnly = 16;
  if (inflateInit2(&stream, MAX_WBITS + kGzipOnly) != Z_OK) {
    return absl::ResourceExhaustedError("grpc: no memory to decompress the received message");
  }
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(compressed.data()));
  stream.avail_in = static_cast<uInt>(compressed.size());
  int result = Z_OK;
  while (result == Z_OK && message->size() <= bytes_max) {
    const size_t before = message->size();
    message->resize(std::min(before + kInflateStepBytes, bytes_max + 1));
    stream.next_out = reinterpret_cast<Bytef*>(message->data() + before);
    stream.avail_out = static_cast<uInt>(message->size() - before);
    result = inflate(&stream, Z_NO_FLUSH);
    message->resize(message->size() - stream.avail_out);
  }
  inflateEnd(&stream);
  if (message->size() > bytes_max) {
    return absl::ResourceExhaustedError(
        absl::StrCat("grpc: received message after decompression larger than max ", bytes_max));
  }
  if (result != Z_STREAM_END) {
    return absl::InternalError("grpc: failed to decompress the received message");
  }
  return absl::OkStatus();
}

}  // namespace

void AppendMessagePrefix(size_t length, std::string* out) {
  const char prefix[kMessagePrefixBytes] = {
      0, static_cast<char>(length >> 24), static_cast<char>(length >> 16),
      static_cast<char>(length >> 8), static_cast<char>(length)};
  out->append(prefix, sizeof(prefix));
}

absl::Status MessageTooLarge(size_t bytes, size_t bytes_max) {
  return absl::ResourceExhaustedError(
      absl::StrCat("grpc: received message larger than max (", bytes, " vs. ", bytes_max, ")"));
}

absl::Status MessageReader::SetEncoding(std::string_view encoding) {
  if (encoding == "gzip") {
    gzip_ = true;
  } else if (encoding != "identity") {
    return absl::UnimplementedError(
        absl::StrCat("grpc: Decompressor is not installed for grpc-encoding \"",
                     absl::CHexEscape(std::string(encoding.substr(0, 50))), "\""));
  }
  return absl::OkStatus();
}

absl::Status MessageReader::Add(std::string_view piece,
                                const std::function<void(std::string)>& take) {
  inflated_bytes_ = 0;
  while (!piece.empty()) {
    const size_t wanted = in_message_ ? length_ : kMessagePrefixBytes;
    const size_t taken = std::min(wanted - pending_.size(), piece.size());
    Reserve(taken);
    pending_.append(piece.data(), taken);
    piece.remove_prefix(taken);
    if (pending_.size() < wanted) return absl::OkStatus();
    if (!in_message_) RETURN_IF_ERROR(Begin());
    if (in_message_ && pending_.size() == length_) RETURN_IF_ERROR(Finish(take));
  }
  return absl::OkStatus();
}

void MessageReader::Reserve(size_t more) {
  const size_t needed = pending_.size() + more;
  if (needed <= pending_.capacity()) return;
  // A new string, because reserve always doubles an old one.
  std::string larger;
  larger.reserve(std::min(length_, kReserveFactor * needed));
  larger += pending_;
  pending_.swap(larger);
}

absl::Status MessageReader::Begin() {
  const auto byte = [this](size_t i) { return uint32_t{static_cast<unsigned char>(pending_[i])}; };
  const uint32_t flag = byte(0);
  length_ = byte(1) << 24 | byte(2) << 16 | byte(3) << 8 | byte(4);
  if (flag > 1) {
    return absl::InternalError(absl::StrCat("grpc: received unexpected payload format ", flag));
  }
  if (flag == 1 && !gzip_) {
    return absl::InternalError("grpc: compressed flag set with identity or empty encoding");
  }
  if (length_ > bytes_max_) return MessageTooLarge(length_, bytes_max_);
  compressed_ = flag == 1;
  in_message_ = true;
  pending_.clear();
  return absl::OkStatus();
}

absl::Status MessageReader::Finish(const std::function<void(std::string)>& take) {
  in_message_ = false;
  std::string message = std::exchange(pending_, std::string());
  if (compressed_) {
    const std::string compressed = std::exchange(message, std::string());
    // One frame can hold many messages that each grow a thousandfold, and so stall the loop.
    if (inflated_bytes_ > bytes_max_ / 2) {
      return absl::ResourceExhaustedError(
          absl::StrCat("datum: the compressed messages of one frame are larger than ",
                       bytes_max_ / 2, " bytes"));
    }
    RETURN_IF_ERROR(Inflate(compressed, bytes_max_, &message));
    if (message.size() / kGrowthMax > compressed.size()) inflated_bytes_ += message.size();
  }
  take(std::move(message));
  return absl::OkStatus();
}

absl::Status MessageReader::End() const {
  if (!in_message_ && pending_.empty()) return absl::OkStatus();
  return absl::InternalError("unexpected EOF");
}

}  // namespace rpc
