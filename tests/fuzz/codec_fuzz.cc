// SPDX-License-Identifier: Apache-2.0
//
// Decodes random bytes as a message of a peer. The input is decoded twice: as it is, and with a
// correct checksum in front of it, because a fuzzer cannot guess checksums.

#include <cstdint>
#include <cstring>
#include <string>

#include "base/crc32c.h"
#include "glog/logging.h"
#include "raft/wire/codec.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* bytes, size_t size) {
  const std::string input(reinterpret_cast<const char*>(bytes), size);
  static_cast<void>(raft::DecodeEnvelope(input).ok());

  const uint32_t crc = base::Crc32c(input);
  std::string framed(sizeof crc, '\0');
  std::memcpy(framed.data(), &crc, sizeof crc);
  const auto envelope = raft::DecodeEnvelope(framed + input);
  if (!envelope.ok()) return 0;

  // A decoded message must be the same after it was encoded and decoded again.
  const std::string again(raft::EncodeEnvelope(*envelope));
  const auto decoded = raft::DecodeEnvelope(again);
  CHECK(decoded.ok()) << decoded.status();
  CHECK_EQ(std::string(raft::EncodeEnvelope(*decoded)), again);
  CHECK_EQ(raft::Describe(decoded->message), raft::Describe(envelope->message));
  return 0;
}
