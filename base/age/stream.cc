// SPDX-License-Identifier: Apache-2.0

#include "base/age/stream.h"

#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/age/header.h"
#include "base/age/primitives.h"
#include "base/status.h"

namespace age {
namespace {

constexpr size_t kChunkBytes = 64 << 10;
constexpr size_t kSaltBytes = 16;
constexpr size_t kHeaderBytesMax = 64 << 10;

// The nonce has the chunk's place, so nobody can reorder the chunks or drop the last ones.
Nonce NonceOf(uint64_t number, bool is_last) {
  Nonce nonce = {};
  for (size_t at = nonce.size() - 2; number != 0; --at, number >>= 8) nonce[at] = number & 0xff;
  nonce.back() = is_last ? 1 : 0;
  return nonce;
}

// Passes each chunk to `take`, except the newest. That chunk may be the last, and stays in `rest`.
absl::Status CutChunks(std::string_view bytes, size_t size, std::string* rest,
                       const base::BytesSink& take) {
  while (rest->size() + bytes.size() > size) {
    const std::string_view head = bytes.substr(0, size - rest->size());
    bytes.remove_prefix(head.size());
    RETURN_IF_ERROR(rest->empty() ? take(head) : take(rest->append(head)));
    rest->clear();
  }
  rest->append(bytes);
  return absl::OkStatus();
}

class Unchanged final : public Filter {
 public:
  explicit Unchanged(base::BytesSink sink) : sink_(std::move(sink)) {}

  absl::Status Add(std::string_view bytes) override { return sink_(bytes); }
  absl::Status Finish() override { return absl::OkStatus(); }

 private:
  const base::BytesSink sink_;
};

class Encryptor final : public Filter {
 public:
  Encryptor(std::vector<Recipient> recipients, std::string file_key, base::BytesSink sink)
      : recipients_(std::move(recipients)),
        file_key_(std::move(file_key)),
        sink_(std::move(sink)) {}

  absl::Status Add(std::string_view bytes) override {
    const auto seal = [this](std::string_view chunk) { return Seal(chunk, /*is_last=*/false); };
    if (status_.ok()) status_ = CutChunks(bytes, kChunkBytes, &rest_, seal);
    return status_;
  }

  absl::Status Finish() override { return status_.ok() ? Seal(rest_, /*is_last=*/true) : status_; }

 private:
  absl::Status Seal(std::string_view chunk, bool is_last) {
    if (!cipher_.has_value()) {
      ASSIGN_OR_RETURN(const std::string header, WriteHeader(recipients_, file_key_));
      const std::string salt = SecretBytes(kSaltBytes);
      RETURN_IF_ERROR(sink_(header + salt));
      cipher_.emplace(DeriveKey(file_key_, salt, "payload"));
    }
    return sink_(cipher_->Seal(NonceOf(chunks_++, is_last), chunk));
  }

  const std::vector<Recipient> recipients_;
  const std::string file_key_;
  const base::BytesSink sink_;
  std::optional<Cipher> cipher_;
  std::string rest_;
  uint64_t chunks_ = 0;
  absl::Status status_;
};

class Decryptor final : public Filter {
 public:
  // Returns the file's key for its header.
  using FindKey = std::function<absl::StatusOr<std::string>(std::string_view header)>;

  Decryptor(FindKey find_key, base::BytesSink sink)
      : find_key_(std::move(find_key)), sink_(std::move(sink)) {}

  absl::Status Add(std::string_view bytes) override {
    const auto open = [this](std::string_view chunk) { return Open(chunk, /*is_last=*/false); };
    if (status_.ok() && !cipher_.has_value()) status_ = TakeHeader(&bytes);
    if (status_.ok() && cipher_.has_value()) {
      status_ = CutChunks(bytes, kChunkBytes + kTagBytes, &rest_, open);
    }
    return status_;
  }

  absl::Status Finish() override {
    RETURN_IF_ERROR(status_);
    if (!cipher_.has_value()) return absl::DataLossError("it ends within its age header");
    return Open(rest_, /*is_last=*/true);
  }

 private:
  // Sets cipher_ once the header and the salt are whole, and leaves what follows them in `bytes`.
  absl::Status TakeHeader(std::string_view* bytes) {
    const size_t earlier = rest_.size();
    rest_.append(bytes->substr(0, kHeaderBytesMax - earlier));
    const std::string_view start = rest_;
    if (!kVersionLine.starts_with(start.substr(0, kVersionLine.size()))) {
      return absl::DataLossError("it is not in the binary age format");
    }
    const std::optional<size_t> size = HeaderSize(start);
    if (!size.has_value() || start.size() < *size + kSaltBytes) {
      return start.size() < kHeaderBytesMax ? absl::OkStatus()
                                            : absl::DataLossError("its age header has no end");
    }
    ASSIGN_OR_RETURN(const std::string file_key, find_key_(start.substr(0, *size)));
    cipher_.emplace(DeriveKey(file_key, start.substr(*size, kSaltBytes), "payload"));
    bytes->remove_prefix(*size + kSaltBytes - earlier);
    rest_.clear();
    return absl::OkStatus();
  }

  absl::Status Open(std::string_view chunk, bool is_last) {
    const auto plain = cipher_->Open(NonceOf(chunks_, is_last), chunk);
    // Only an empty file has an empty chunk.
    if (!plain.has_value() || (plain->empty() && chunks_ > 0)) {
      return absl::DataLossError(
          absl::StrCat("it was changed or cut after ", chunks_ * kChunkBytes, " good bytes"));
    }
    ++chunks_;
    return sink_(*plain);
  }

  const FindKey find_key_;
  const base::BytesSink sink_;
  std::optional<Cipher> cipher_;
  std::string rest_;
  uint64_t chunks_ = 0;
  absl::Status status_;
};

}  // namespace

bool IsEncrypted(std::string_view start) {
  return start.starts_with("age-encryption.org/") || start.starts_with("-----BEGIN AGE ");
}

std::unique_ptr<Filter> Encrypt(std::vector<Recipient> recipients, base::BytesSink sink) {
  return FileKey().Encrypt(std::move(recipients), std::move(sink));
}

std::unique_ptr<Filter> Decrypt(std::vector<Identity> identities, base::BytesSink sink) {
  return std::make_unique<Decryptor>(
      [identities = std::move(identities)](std::string_view header) {
        return OpenHeader(identities, header);
      },
      std::move(sink));
}

FileKey::FileKey() : key_(SecretBytes(kFileKeyBytes)) {}

std::unique_ptr<Filter> FileKey::Encrypt(std::vector<Recipient> recipients,
                                         base::BytesSink sink) const {
  if (recipients.empty()) return std::make_unique<Unchanged>(std::move(sink));
  return std::make_unique<Encryptor>(std::move(recipients), key_, std::move(sink));
}

std::unique_ptr<Filter> FileKey::Decrypt(base::BytesSink sink) const {
  return std::make_unique<Decryptor>(
      [key = key_](std::string_view header) -> absl::StatusOr<std::string> {
        RETURN_IF_ERROR(CheckHeader(key, header));
        return key;
      },
      std::move(sink));
}

}  // namespace age
