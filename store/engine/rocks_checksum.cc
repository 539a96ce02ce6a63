// SPDX-License-Identifier: Apache-2.0

#include "store/engine/rocks_checksum.h"

#include <cstdint>
#include <string>

#include "base/crc32c.h"

namespace store {
namespace {

class Generator final : public rocksdb::FileChecksumGenerator {
 public:
  void Update(const char* data, size_t bytes) override {
    checksum_ = base::Crc32c({data, bytes}, checksum_);
  }
  void Finalize() override {}
  std::string GetChecksum() const override { return EncodeFileChecksum(checksum_); }
  const char* Name() const override { return kFileChecksumName; }

 private:
  uint32_t checksum_ = 0;
};

class Factory final : public rocksdb::FileChecksumGenFactory {
 public:
  std::unique_ptr<rocksdb::FileChecksumGenerator> CreateFileChecksumGenerator(
      const rocksdb::FileChecksumGenContext&) override {
    return std::make_unique<Generator>();
  }
  const char* Name() const override { return "FileChecksumGenCrc32cFactory"; }
};

}  // namespace

std::string EncodeFileChecksum(uint32_t crc32c) {
  std::string big_endian;
  for (int shift = 24; shift >= 0; shift -= 8) {
    big_endian.push_back(static_cast<char>(crc32c >> shift));
  }
  return big_endian;
}

std::shared_ptr<rocksdb::FileChecksumGenFactory> NewFileChecksums() {
  return std::make_shared<Factory>();
}

}  // namespace store
