// SPDX-License-Identifier: Apache-2.0

#include "base/text_file.h"

#include <cerrno>
#include <cstdio>
#include <memory>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"

namespace base {
namespace {

std::string AsciiOfUtf16(std::string_view bytes) {
  const size_t low = bytes.starts_with("\xFF") ? 0 : 1;
  std::string text;
  for (size_t at = 2; at + 1 < bytes.size(); at += 2) {
    const bool is_ascii = bytes[at + 1 - low] == 0 && bytes[at + low] > 0;
    text += is_ascii ? bytes[at + low] : '?';
  }
  return text;
}

}  // namespace

absl::StatusOr<std::string> ReadSmallFile(const std::string& path, size_t bytes_max) {
  const std::unique_ptr<FILE, int (*)(FILE*)> file(std::fopen(path.c_str(), "re"), std::fclose);
  if (file == nullptr) return absl::ErrnoToStatus(errno, "open " + path);
  std::string text(bytes_max + 1, '\0');
  text.resize(std::fread(text.data(), 1, text.size(), file.get()));
  if (std::ferror(file.get()) != 0) return absl::ErrnoToStatus(errno, "read " + path);
  if (text.size() > bytes_max) {
    return absl::InvalidArgumentError(absl::StrCat(path, " has more than ", bytes_max, " bytes"));
  }
  return text;
}

std::string PlainText(std::string bytes) {
  if (bytes.starts_with("\xFF\xFE") || bytes.starts_with("\xFE\xFF")) bytes = AsciiOfUtf16(bytes);
  // Files that were joined have a mark in the middle.
  return absl::StrReplaceAll(bytes, {{"\xEF\xBB\xBF", ""}, {"\r\n", "\n"}, {"\r", "\n"}});
}

absl::StatusOr<std::string> ReadTextFile(const std::string& path, size_t bytes_max) {
  absl::StatusOr<std::string> bytes = ReadSmallFile(path, bytes_max);
  if (!bytes.ok()) return bytes;
  return PlainText(*std::move(bytes));
}

}  // namespace base
