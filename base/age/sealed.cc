// SPDX-License-Identifier: Apache-2.0

#include "base/age/sealed.h"

#include <algorithm>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/age/header.h"
#include "base/age/stream.h"
#include "base/status.h"
#include "glog/logging.h"

namespace age {
namespace {

constexpr char kArmorBegin[] = "-----BEGIN AGE ENCRYPTED FILE-----";
constexpr char kArmorEnd[] = "-----END AGE ENCRYPTED FILE-----";
constexpr char kBlanks[] = " \t\r\n";
constexpr size_t kArmorColumns = 64;
// The salt, and the tag of one chunk.
constexpr size_t kPayloadBytesMin = 32;

std::string_view WithoutBlanks(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(kBlanks), text.size()));
  return text.substr(0, text.find_last_not_of(kBlanks) + 1);
}

std::string Armored(const std::string& file) {
  const std::string text = absl::Base64Escape(file);
  std::string armor = absl::StrCat(kArmorBegin, "\n");
  for (size_t at = 0; at < text.size(); at += kArmorColumns)
    absl::StrAppend(&armor, text.substr(at, kArmorColumns), "\n");
  return absl::StrCat(armor, kArmorEnd, "\n");
}

absl::Status Damaged(const absl::Status& cause) {
  return absl::DataLossError(absl::StrCat("the sealed value is damaged: ", cause.message()));
}

// age allows only one armor for a file, apart from its line ends and the blanks around it.
absl::StatusOr<std::string> BinaryFileOf(std::string_view value) {
  if (!IsSealed(value)) return absl::InvalidArgumentError("the value is not sealed");
  if (value.starts_with(kVersionLine)) return std::string(value);
  const std::string armor =
      absl::StrReplaceAll(std::string(WithoutBlanks(value)), {{"\r\n", "\n"}}) + "\n";
  const std::string text =
      absl::StrReplaceAll(armor, {{kArmorBegin, ""}, {kArmorEnd, ""}, {"\n", ""}});
  std::string file;
  if (absl::Base64Unescape(text, &file) && Armored(file) == armor && file.starts_with(kVersionLine))
    return file;
  return Damaged(absl::DataLossError("its armor was changed or cut"));
}

absl::Status RunFilter(Filter* filter, std::string_view bytes) {
  RETURN_IF_ERROR(filter->Add(bytes));
  return filter->Finish();
}

base::BytesSink AppendingTo(std::string* bytes) {
  return [bytes](std::string_view more) {
    bytes->append(more);
    return absl::OkStatus();
  };
}

}  // namespace

bool IsSealed(std::string_view value) {
  return value.starts_with(kVersionLine) || WithoutBlanks(value).starts_with(kArmorBegin);
}

absl::StatusOr<std::string> Seal(const std::vector<Recipient>& recipients, std::string_view plain) {
  // Encrypt would pass the plain text on.
  CHECK(!recipients.empty());
  std::string file;
  RETURN_IF_ERROR(RunFilter(Encrypt(recipients, AppendingTo(&file)).get(), plain));
  return Armored(file);
}

absl::StatusOr<std::string> Unseal(const std::vector<Identity>& identities,
                                   std::string_view value) {
  ASSIGN_OR_RETURN(const std::string file, BinaryFileOf(value));
  std::string plain;
  const absl::Status opened = RunFilter(Decrypt(identities, AppendingTo(&plain)).get(), file);
  if (absl::IsUnauthenticated(opened))
    return absl::UnauthenticatedError("the value is sealed for other identities");
  if (!opened.ok()) return Damaged(opened);
  return plain;
}

absl::StatusOr<size_t> CountRecipients(std::string_view value) {
  ASSIGN_OR_RETURN(const std::string file, BinaryFileOf(value));
  const std::optional<size_t> size = HeaderSize(file);
  if (!size.has_value() || file.size() < *size + kPayloadBytesMin)
    return Damaged(absl::DataLossError("it was cut"));
  const absl::StatusOr<size_t> count = CountStanzas(std::string_view(file).substr(0, *size));
  return absl::IsDataLoss(count.status()) ? Damaged(count.status()) : count;
}

}  // namespace age
