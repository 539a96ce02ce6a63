// SPDX-License-Identifier: Apache-2.0

#include "server/calls/decoded_memory.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "google/protobuf/io/coded_stream.h"
#include "google/protobuf/wire_format_lite.h"
#include "rpc/client_memory.h"
#include "rpc/typed.h"

namespace server {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;
using google::protobuf::MethodDescriptor;
using google::protobuf::internal::WireFormatLite;
using google::protobuf::io::CodedInputStream;

// The transport's claim covers requests up to this size, and this much of decoded fields.
constexpr size_t kSmallRequestBytes = 128;
constexpr size_t kCoveredBytes = 2 << 10;

// `type` is null for an unknown group. Returns false at a malformed field.
bool AddFields(CodedInputStream* input, const Descriptor* type, int depth, size_t* bytes) {
  // A message, a string or an unknown group, and its place in a list.
  constexpr size_t kObjectBytes = 96;
  constexpr size_t kNumberBytes = 16;
  if (depth > rpc::kNestingMax) return false;
  while (const uint32_t tag = input->ReadTag()) {
    const WireFormatLite::WireType wire = WireFormatLite::GetTagWireType(tag);
    if (wire == WireFormatLite::WIRETYPE_END_GROUP) return true;
    if (wire == WireFormatLite::WIRETYPE_START_GROUP) {
      *bytes += kObjectBytes;
      if (!AddFields(input, nullptr, depth + 1, bytes)) return false;
      continue;
    }
    if (wire != WireFormatLite::WIRETYPE_LENGTH_DELIMITED) {
      *bytes += kNumberBytes;
      if (!WireFormatLite::SkipField(input, tag)) return false;
      continue;
    }
    *bytes += kObjectBytes;
    int length = 0;
    if (!input->ReadVarintSizeAsInt(&length) || length > input->BytesUntilLimit()) return false;
    const FieldDescriptor* const field =
        type == nullptr ? nullptr : type->FindFieldByNumber(WireFormatLite::GetTagFieldNumber(tag));
    if (field == nullptr || field->message_type() == nullptr) {
      if (field != nullptr && field->is_packable()) *bytes += sizeof(uint64_t) * length;
      input->Skip(length);
      continue;
    }
    const CodedInputStream::Limit outer = input->PushLimit(length);
    if (!AddFields(input, field->message_type(), depth + 1, bytes)) return false;
    input->PopLimit(outer);
  }
  return true;
}

// 0 if the transport's claim is enough.
size_t BytesToClaim(std::string_view request, const Descriptor* type) {
  if (request.size() <= kSmallRequestBytes) return 0;
  const size_t bytes = DecodedBytes(request, type);
  return bytes <= kCoveredBytes ? 0 : bytes;
}

rpc::UnaryHandler ClaimingUnary(const Descriptor* type, rpc::UnaryHandler handler) {
  return [type, handler = std::move(handler)](const rpc::Call& call, std::string request,
                                              rpc::UnaryDone done) {
    const size_t bytes = BytesToClaim(request, type);
    if (bytes == 0) return handler(call, std::move(request), std::move(done));
    auto claim = std::make_shared<rpc::MemoryClaim>(call.account());
    const absl::Status claimed = claim->TrySet(bytes, claim->BytesOfRequest(request.size()));
    if (!claimed.ok()) return done(claimed, "");
    handler(call, std::move(request),
            [claim, done = std::move(done)](absl::Status status, rpc::Answer answer) {
              done(std::move(status), std::move(answer));
            });
  };
}

class ClaimingHandler final : public rpc::StreamHandler {
 public:
  ClaimingHandler(const MethodDescriptor* method, const std::shared_ptr<rpc::Stream>& stream,
                  const rpc::StreamOpener& open)
      : method_(*method), stream_(stream), memory_(stream->account()), handler_(open(stream)) {}

  void OnMessage(std::string message) override {
    // A method with one request keeps it, and ignores further ones.
    if (has_only_request_) return;
    has_only_request_ = !method_.client_streaming();
    const size_t copies = has_only_request_ ? memory_.BytesOfRequest(message.size()) : 0;
    const absl::Status claimed =
        memory_.TrySet(copies + BytesToClaim(message, method_.input_type()));
    if (!claimed.ok()) return stream_->Abort(claimed);
    handler_->OnMessage(std::move(message));
    if (!has_only_request_) memory_.Set(0);
  }
  void OnHalfClose() override { handler_->OnHalfClose(); }
  void OnDrained() override { handler_->OnDrained(); }
  void OnDone() override { handler_->OnDone(); }

 private:
  const MethodDescriptor& method_;
  const std::shared_ptr<rpc::Stream> stream_;
  rpc::MemoryClaim memory_;
  const std::unique_ptr<rpc::StreamHandler> handler_;
  bool has_only_request_ = false;
};

}  // namespace

size_t DecodedBytes(std::string_view message, const Descriptor* type) {
  const int size = static_cast<int>(std::min(message.size(), rpc::kMessageBytesMax - 1));
  CodedInputStream input(reinterpret_cast<const uint8_t*>(message.data()), size);
  input.PushLimit(size);
  size_t bytes = 0;
  AddFields(&input, type, 0, &bytes);
  return bytes;
}

rpc::Registry::Method ClaimDecodedRequests(const std::string& path, rpc::Registry::Method method) {
  const MethodDescriptor* const known = rpc::DescriptorOf(path);
  // The Raft messages between members are frames of our own.
  if (known == nullptr) return method;
  if (auto* const unary = std::get_if<rpc::UnaryHandler>(&method)) {
    return rpc::Registry::Method(ClaimingUnary(known->input_type(), std::move(*unary)));
  }
  return rpc::Registry::Method(
      rpc::StreamOpener([known, open = std::get<rpc::StreamOpener>(std::move(method))](
                            const std::shared_ptr<rpc::Stream>& stream) {
        return std::make_unique<ClaimingHandler>(known, stream, open);
      }));
}

}  // namespace server
