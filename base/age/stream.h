// SPDX-License-Identifier: Apache-2.0
//
// stream.h: encrypts and decrypts a stream in the age format, with bounded memory.
//
// Threads: one at a time.
// Errors:  the first one of the sink.

#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "base/age/keys.h"
#include "base/bytes_sink.h"

namespace age {

// Passes what it makes of its input to a sink.
class Filter {
 public:
  virtual ~Filter() = default;

  virtual absl::Status Add(std::string_view bytes) = 0;
  // The output is whole only if this succeeds.
  virtual absl::Status Finish() = 0;
};

// Each recipient can decrypt the output. Without recipients, the bytes pass unchanged.
std::unique_ptr<Filter> Encrypt(std::vector<Recipient> recipients, base::BytesSink sink);

// The sink gets only authenticated bytes. Errors: Unauthenticated if no identity fits; DataLoss if
// the input was changed or cut, or is not in the age format.
std::unique_ptr<Filter> Decrypt(std::vector<Identity> identities, base::BytesSink sink);

// True if a file that begins with these 32 or more bytes is from age.
bool IsEncrypted(std::string_view start);

// The random key of one file. With it, the writer can read the file back without an identity.
class FileKey {
 public:
  FileKey();

  // Requires: only one call.
  std::unique_ptr<Filter> Encrypt(std::vector<Recipient> recipients, base::BytesSink sink) const;
  std::unique_ptr<Filter> Decrypt(base::BytesSink sink) const;

 private:
  const std::string key_;
};

}  // namespace age
