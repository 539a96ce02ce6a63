// SPDX-License-Identifier: Apache-2.0

#include "common/nacos/exports/zip_file.h"

#include <sys/stat.h>
#include <zip.h>

#include <algorithm>
#include <array>
#include <memory>
#include <set>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "base/utf8.h"

namespace nacos {
namespace {

constexpr size_t kBytesOfAnyRatio = size_t{1} << 20;
constexpr size_t kPathBytesMax = 1024;

using OpenZip = std::unique_ptr<zip_t, decltype(&zip_discard)>;
using ZipSource = std::unique_ptr<zip_source_t, decltype(&zip_source_free)>;

absl::Status BadEntry(const std::string& path, absl::string_view reason) {
  return absl::InvalidArgumentError(
      absl::StrCat("the entry \"", base::Printable(path.substr(0, kPathBytesMax)), "\" ", reason));
}

absl::Status CheckTotals(size_t entries, size_t unpacked_bytes) {
  if (entries > kZipEntriesMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("the archive has more than ", kZipEntriesMax, " entries"));
  }
  if (unpacked_bytes <= kUnpackedBytesMax) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("the archive's files have more than ", kUnpackedBytesMax, " bytes"));
}

bool IsPackedTooWell(size_t unpacked_bytes, size_t zip_bytes) {
  return unpacked_bytes > std::max(kBytesOfAnyRatio, zip_bytes * kZipRatioMax);
}

// Counts the signatures of entries, because libzip allocates all entries before it counts them.
size_t EntriesAtMost(std::string_view zip) {
  constexpr std::string_view kSignature = "PK\x01\x02";
  size_t count = 0;
  for (size_t at = zip.find(kSignature); at != zip.npos; at = zip.find(kSignature, at + 1)) ++count;
  return count;
}

// Returns the names in the entries' local headers. No CRC covers a name, so Unzip compares these
// with the central directory. ZIP_CHECKCONS would also compare fields in which zip tools differ.
std::set<std::string_view> NamesBeforeData(std::string_view zip) {
  constexpr std::string_view kSignature = "PK\x03\x04";
  constexpr size_t kLengthAt = 26;
  constexpr size_t kNameAt = 30;
  std::set<std::string_view> names;
  size_t at = zip.find(kSignature);
  for (size_t seen = 0; seen <= kZipEntriesMax && at != zip.npos && at + kNameAt <= zip.size();
       ++seen) {
    const auto byte = [&](size_t offset) -> size_t {
      return static_cast<uint8_t>(zip[at + offset]);
    };
    const size_t length = byte(kLengthAt) | byte(kLengthAt + 1) << 8;
    if (length <= kPathBytesMax) names.insert(zip.substr(at + kNameAt, length));
    at = zip.find(kSignature, at + 1);
  }
  return names;
}

// `source` stays the caller's.
absl::StatusOr<OpenZip> Open(zip_source_t* source, int flags) {
  if (source == nullptr) return absl::ResourceExhaustedError("out of memory");
  zip_error_t error;
  zip_error_init(&error);
  const absl::Cleanup free_error = [&] { zip_error_fini(&error); };
  OpenZip zip(zip_open_from_source(source, flags, &error), zip_discard);
  if (zip == nullptr) {
    return absl::InvalidArgumentError(
        absl::StrCat("the file is no complete zip archive: ", zip_error_strerror(&error)));
  }
  zip_source_keep(source);
  return zip;
}

bool IsPlainPath(const std::string& path) {
  for (const absl::string_view part : absl::StrSplit(path, '/')) {
    if (part.empty() || part == "..") return false;
  }
  return path.size() <= kPathBytesMax;
}

bool IsLink(zip_t* zip, zip_uint64_t index) {
  zip_uint8_t system = 0;
  zip_uint32_t attributes = 0;
  return zip_file_get_external_attributes(zip, index, 0, &system, &attributes) == 0 &&
         system == ZIP_OPSYS_UNIX && S_ISLNK(attributes >> 16);
}

// The stated size may be a lie, so this stops as soon as there is more.
absl::StatusOr<std::string> ReadEntry(zip_t* zip, const zip_stat_t& entry) {
  if (entry.encryption_method != ZIP_EM_NONE) return BadEntry(entry.name, "is encrypted");
  if (IsLink(zip, entry.index)) return BadEntry(entry.name, "is a symbolic link");
  if (entry.comp_method != ZIP_CM_STORE && entry.comp_method != ZIP_CM_DEFLATE) {
    return BadEntry(entry.name, "is compressed with another method than deflate");
  }
  zip_file_t* const file = zip_fopen_index(zip, entry.index, 0);
  if (file == nullptr) return BadEntry(entry.name, absl::StrCat("is damaged: ", zip_strerror(zip)));
  const absl::Cleanup close_file = [file] { zip_fclose(file); };
  std::string content;
  std::array<char, 16384> buffer;
  while (content.size() <= entry.size) {
    // The read that finds the end checks the CRC.
    const zip_int64_t got = zip_fread(file, buffer.data(), buffer.size());
    if (got < 0) return BadEntry(entry.name, absl::StrCat("is damaged: ", zip_file_strerror(file)));
    if (got == 0) break;
    content.append(buffer.data(), static_cast<size_t>(got));
  }
  if (content.size() != entry.size) return BadEntry(entry.name, "is damaged: its size is wrong");
  return content;
}

absl::Status CannotPack(zip_t* zip) {
  return absl::InternalError(absl::StrCat("cannot write the archive: ", zip_strerror(zip)));
}

absl::StatusOr<std::string> Pack(const ZipFiles& files, zip_int32_t method) {
  const ZipSource output(zip_source_buffer_create(nullptr, 0, 0, nullptr), zip_source_free);
  ASSIGN_OR_RETURN(OpenZip zip, Open(output.get(), ZIP_TRUNCATE));
  for (const auto& [path, content] : files) {
    zip_source_t* const input = zip_source_buffer(zip.get(), content.data(), content.size(), 0);
    const zip_int64_t index = zip_file_add(zip.get(), path.c_str(), input, ZIP_FL_ENC_GUESS);
    if (index < 0) {
      zip_source_free(input);
      return CannotPack(zip.get());
    }
    constexpr zip_uint32_t kFastest = 1;
    if (zip_set_file_compression(zip.get(), static_cast<zip_uint64_t>(index), method, kFastest)) {
      return CannotPack(zip.get());
    }
  }
  // zip_close frees the archive only if it succeeds.
  zip_t* const closing = zip.release();
  if (zip_close(closing) != 0) return CannotPack(OpenZip(closing, zip_discard).get());
  zip_stat_t packed;
  if (zip_source_stat(output.get(), &packed) == 0 && zip_source_open(output.get()) == 0) {
    std::string bytes(packed.size, '\0');
    const zip_int64_t got = zip_source_read(output.get(), bytes.data(), bytes.size());
    if (std::cmp_equal(got, bytes.size())) return bytes;
  }
  return absl::InternalError("cannot write the archive");
}

}  // namespace

absl::StatusOr<ZipFiles> Unzip(std::string_view zip) {
  if (zip.empty()) return absl::InvalidArgumentError("the file is empty");
  if (zip.size() > kZipBytesMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("the archive has more than ", kZipBytesMax, " bytes"));
  }
  RETURN_IF_ERROR(CheckTotals(EntriesAtMost(zip), 0));
  const ZipSource source(zip_source_buffer_create(zip.data(), zip.size(), 0, nullptr),
                         zip_source_free);
  ASSIGN_OR_RETURN(const OpenZip opened, Open(source.get(), ZIP_RDONLY));
  const auto entries = static_cast<zip_uint64_t>(zip_get_num_entries(opened.get(), 0));
  const std::set<std::string_view> names = NamesBeforeData(zip);
  ZipFiles files;
  size_t bytes = 0;
  for (zip_uint64_t index = 0; index < entries; ++index) {
    zip_stat_t entry;
    if (zip_stat_index(opened.get(), index, ZIP_FL_ENC_RAW, &entry) != 0) {
      return absl::InvalidArgumentError(
          absl::StrCat("the archive is damaged: ", zip_strerror(opened.get())));
    }
    std::string path = entry.name;
    // PowerShell's Compress-Archive writes backslashes.
    std::ranges::replace(path, '\\', '/');
    if (path.ends_with('/') && entry.size == 0) continue;
    if (!IsPlainPath(path)) return BadEntry(entry.name, "has no plain relative path");
    // libzip may take a name that is not ASCII from an extra field.
    if (std::ranges::all_of(path, absl::ascii_isascii) && !names.contains(entry.name)) {
      return BadEntry(entry.name, "is damaged: it has two different names");
    }
    if (files.contains(path)) return BadEntry(entry.name, "is in the archive twice");
    bytes += std::min<zip_uint64_t>(entry.size, kUnpackedBytesMax + 1);
    RETURN_IF_ERROR(CheckTotals(entries, bytes));
    if (IsPackedTooWell(bytes, zip.size())) {
      return absl::InvalidArgumentError(
          absl::StrCat("the archive unpacks to more than ", kZipRatioMax, " times its size"));
    }
    ASSIGN_OR_RETURN(files[path], ReadEntry(opened.get(), entry));
  }
  return files;
}

absl::StatusOr<std::string> Zip(const ZipFiles& files) {
  size_t bytes = 0;
  for (const auto& [path, content] : files) bytes += content.size();
  RETURN_IF_ERROR(CheckTotals(files.size(), bytes));
  // libzip writes nothing for an empty archive, which consists only of its end record.
  if (files.empty()) return std::string("PK\x05\x06") + std::string(18, '\0');
  ASSIGN_OR_RETURN(std::string zip, Pack(files, ZIP_CM_DEFLATE));
  if (IsPackedTooWell(bytes, zip.size())) {
    ASSIGN_OR_RETURN(zip, Pack(files, ZIP_CM_STORE));
  }
  if (zip.size() <= kZipBytesMax) return zip;
  return absl::InvalidArgumentError(
      absl::StrCat("the archive would have more than ", kZipBytesMax, " bytes"));
}

}  // namespace nacos
