// SPDX-License-Identifier: Apache-2.0

#include "server/archive/layout/sealed.h"

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/sha256.h"
#include "base/status.h"
#include "base/version.h"
#include "store/format/keys.h"

namespace server::archive {
namespace {

constexpr std::string_view kMagic = "datum-archive 1\n";
constexpr size_t kRecordOffset = kMagic.size() + sizeof(uint32_t);

std::string HashOf(std::string_view bytes) {
  base::Sha256 hash;
  hash.Add(bytes);
  return hash.Finish();
}

}  // namespace

std::string Seal(const google::protobuf::MessageLite& record) {
  std::string bytes(kMagic);
  store::AppendFixed32(&bytes, static_cast<uint32_t>(record.ByteSizeLong()));
  record.AppendToString(&bytes);
  return bytes + HashOf(bytes);
}

absl::StatusOr<std::string> Unseal(const std::string& name, std::string_view* bytes,
                                   google::protobuf::MessageLite* record) {
  if (bytes->size() < kRecordOffset) return Damaged(name, "it is too short");
  const size_t length = store::DecodeFixed32(&(*bytes)[kMagic.size()]);
  const std::string_view sealed = bytes->substr(0, kRecordOffset + length);
  std::string hash = HashOf(sealed);
  if (!bytes->substr(sealed.size()).starts_with(hash)) {
    return Damaged(name, "its header does not match its SHA-256");
  }
  // After the hash, so that a flipped bit does not look like a newer version.
  if (!sealed.starts_with(kMagic)) return base::NewerDataError(name + " has an unknown version");
  if (!record->ParseFromString(std::string(sealed.substr(kRecordOffset)))) {
    return Damaged(name, "its header cannot be decoded");
  }
  bytes->remove_prefix(sealed.size() + hash.size());
  return hash;
}

absl::Status Damaged(const std::string& name, const std::string& how) {
  return absl::DataLossError(absl::StrCat(name, " is damaged: ", how));
}

absl::Status WithObjectName(const std::string& name, const absl::Status& status) {
  if (absl::IsDataLoss(status)) return Damaged(name, std::string(status.message()));
  if (!absl::IsUnauthenticated(status)) return status;
  return absl::UnauthenticatedError(
      absl::StrCat(name, " is encrypted, and no key that was given fits"));
}

absl::StatusOr<std::string> ReadObject(ObjectStore* store, const std::string& name,
                                       uint64_t bytes_max) {
  std::string object;
  RETURN_IF_ERROR(store->Read(name, bytes_max, [&](std::string_view bytes) {
    object.append(bytes);
    return absl::OkStatus();
  }));
  return object;
}

std::string TimeText(int64_t time_ms) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMillis(time_ms),
                          absl::UTCTimeZone());
}

std::string MomentText(const Point& point) {
  return absl::StrCat("revision ", point.revision(), " (", TimeText(point.time_ms()), ")");
}

}  // namespace server::archive
