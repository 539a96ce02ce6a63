// SPDX-License-Identifier: Apache-2.0
//
// Reads random bytes as gRPC messages. The result must not depend on where the bytes are split.
// Also decodes them as the texts of headers, because these come from the network too.

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "glog/logging.h"
#include "rpc/grpc/grpc_text.h"
#include "rpc/grpc/message_reader.h"

namespace {

constexpr size_t kBytesMax = 10'000;

std::pair<std::vector<std::string>, absl::Status> Read(std::string_view bytes, size_t step) {
  rpc::MessageReader reader(kBytesMax);
  CHECK(reader.SetEncoding("gzip").ok());
  std::vector<std::string> messages;
  while (!bytes.empty()) {
    const absl::Status status = reader.Add(bytes.substr(0, step), [&](std::string message) {
      CHECK_LE(message.size(), kBytesMax);
      messages.push_back(std::move(message));
    });
    if (!status.ok()) return {messages, status};
    bytes.remove_prefix(std::min(step, bytes.size()));
  }
  return {messages, reader.End()};
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* bytes, size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(bytes), size);
  if (size > 0) CHECK(Read(input, size) == Read(input, 1 + bytes[0] % 7));

  const std::string encoded = rpc::EncodeGrpcMessage(input);
  CHECK_LE(encoded.size(), 4096u);
  CHECK_EQ(rpc::EncodeGrpcMessage(rpc::DecodeGrpcMessage(encoded)), encoded);
  rpc::DecodeGrpcMessage(input);
  rpc::DecodeBinaryHeader(input);
  rpc::ParseGrpcTimeout(input);
  return 0;
}
