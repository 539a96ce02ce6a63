// SPDX-License-Identifier: Apache-2.0

#include "server/log/log_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"

namespace server {
namespace {

constexpr char kTimeFormat[] = "%Y-%m-%dT%H-%M-%E3S";

int OpenToAppend(const std::string& path) {
  return open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640);
}

absl::TimeZone ZoneOf(const LogRotation& rotation) {
  return rotation.local_time ? absl::LocalTimeZone() : absl::UTCTimeZone();
}

struct OldFile {
  std::string path;
  absl::Time at;
};

// The newest first.
std::vector<OldFile> FindOldFiles(const std::filesystem::path& path, absl::TimeZone zone) {
  const std::string prefix = path.stem().string() + "-";
  const std::string extension = path.extension().string();
  std::vector<OldFile> found;
  std::error_code error;
  const std::filesystem::path directory = path.has_parent_path() ? path.parent_path() : ".";
  for (const auto& entry : std::filesystem::directory_iterator(directory, error)) {
    const std::string name = entry.path().filename().string();
    std::string time = name;
    if (absl::EndsWith(time, ".gz")) time.resize(time.size() - 3);
    if (!absl::StartsWith(time, prefix) || !absl::EndsWith(time, extension) ||
        time.size() < prefix.size() + extension.size()) {
      continue;
    }
    time = time.substr(prefix.size(), time.size() - prefix.size() - extension.size());
    absl::Time at;
    std::string why;
    if (absl::ParseTime(kTimeFormat, time, zone, &at, &why)) {
      found.push_back({entry.path().string(), at});
    }
  }
  std::sort(found.begin(), found.end(),
            [](const OldFile& a, const OldFile& b) { return a.at > b.at; });
  return found;
}

// The old file is deleted when the compressed one is complete.
void Compress(const std::string& path) {
  const std::string unfinished = path + ".gz.tmp";
  std::ifstream from(path, std::ios::binary);
  const gzFile to = gzopen(unfinished.c_str(), "wb");
  if (to == nullptr) return;
  std::array<char, 64 << 10> piece;
  bool good = from.good();
  while (good && from.read(piece.data(), piece.size()).gcount() > 0) {
    const auto bytes = static_cast<unsigned>(from.gcount());
    good = gzwrite(to, piece.data(), bytes) == static_cast<int>(bytes);
  }
  good = gzclose(to) == Z_OK && good && from.eof();
  if (good && rename(unfinished.c_str(), (path + ".gz").c_str()) == 0) {
    unlink(path.c_str());
  } else {
    unlink(unfinished.c_str());
  }
}

}  // namespace

absl::StatusOr<std::unique_ptr<LogOutput>> LogFile::Open(const std::string& path,
                                                         const LogRotation* rotation) {
  // As in etcd, rotation makes the directory. If that fails, open names the cause.
  std::error_code ignored;
  if (rotation != nullptr) {
    std::filesystem::create_directories(std::filesystem::path(path).parent_path(), ignored);
  }
  const int descriptor = OpenToAppend(path);
  struct stat state = {};
  if (descriptor < 0 || fstat(descriptor, &state) != 0) {
    return absl::InvalidArgumentError(absl::StrCat("--log-outputs: ", path, ": ", strerror(errno)));
  }
  return std::unique_ptr<LogOutput>(
      new LogFile(path, descriptor, static_cast<uint64_t>(state.st_size), rotation));
}

LogFile::LogFile(std::string path, int descriptor, uint64_t bytes, const LogRotation* rotation)
    : path_(std::move(path)),
      descriptor_(descriptor),
      bytes_(bytes),
      rotation_(rotation == nullptr ? std::nullopt : std::optional(*rotation)) {}

LogFile::~LogFile() {
  if (compressor_.joinable()) compressor_.join();
  close(descriptor_);
}

void LogFile::Write(const std::vector<LogLine>& lines) {
  const std::string text = TextOf(lines);
  if (rotation_.has_value() && !lines.empty() && bytes_ > 0 &&
      bytes_ + text.size() > rotation_->size_max_mib << 20) {
    Rotate(lines.back().at);
  }
  WriteAll(descriptor_, text);
  bytes_ += text.size();
}

void LogFile::Rotate(absl::Time now) {
  const std::filesystem::path path(path_);
  const std::string name = absl::StrCat(path.stem().string(), "-",
                                        absl::FormatTime(kTimeFormat, now, ZoneOf(*rotation_)),
                                        path.extension().string());
  const std::string full = std::filesystem::path(path).replace_filename(name).string();
  if (rename(path_.c_str(), full.c_str()) != 0) return;
  const int next = OpenToAppend(path_);
  // Without a new file, the log continues in the old one.
  if (next < 0) return;
  close(descriptor_);
  descriptor_ = next;
  bytes_ = 0;
  TidyUp(now);
}

void LogFile::TidyUp(absl::Time now) {
  if (compressor_.joinable()) compressor_.join();
  std::vector<std::string> plain;
  uint64_t kept = 0;
  for (const OldFile& old : FindOldFiles(path_, ZoneOf(*rotation_))) {
    const bool too_many = rotation_->files_max > 0 && kept >= rotation_->files_max;
    const bool too_old = rotation_->days_max > 0 &&
                         now - old.at > absl::Hours(24) * static_cast<int64_t>(rotation_->days_max);
    if (too_many || too_old) {
      unlink(old.path.c_str());
      continue;
    }
    ++kept;
    if (!absl::EndsWith(old.path, ".gz")) plain.push_back(old.path);
  }
  if (!rotation_->compress || plain.empty()) return;
  compressor_ = std::thread([plain] {
    for (const std::string& path : plain) Compress(path);
  });
}

}  // namespace server
