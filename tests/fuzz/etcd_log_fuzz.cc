// SPDX-License-Identifier: Apache-2.0
//
// Gives random files to the reader of etcd's log, and its entries to the translation of commands.
// A fuzzer cannot guess checksums, so the input is a list of steps: KIND, LENGTH and that many
// bytes.
//
//   1 to 5   a record of that type, with the right frame and checksum
//   6        the next entry, with these bytes as its command
//   7        the same from a new leader, which replaces the last entry
//   8        a new file
//   others   the bytes as they are
//
// A log of only the steps 6 to 8 must be read back exactly.

#include <unistd.h>

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/crc32c.h"
#include "glog/logging.h"
#include "server/start/takeover/etcd_command.h"
#include "server/start/takeover/etcd_log.h"

namespace server {
namespace {

using datum::etcd_log::Entry;
using datum::etcd_log::Record;

constexpr uint8_t kNextEntry = 6;
constexpr uint8_t kReplacingEntry = 7;
constexpr uint8_t kNewFile = 8;
constexpr int kFilesMax = 4;

class LogWriter {
 public:
  LogWriter() {
    std::filesystem::create_directories(directory_);
    BeginFile();
  }
  ~LogWriter() {
    std::error_code ignored;
    std::filesystem::remove_all(directory_, ignored);
  }

  void Step(uint8_t kind, const std::string& bytes) {
    if (kind == kNewFile) return BeginFile();
    if (kind == kReplacingEntry && !commands_.empty()) commands_.pop_back();
    if (kind == kNextEntry || kind == kReplacingEntry) return AddEntry(bytes);
    is_regular_ = false;
    if (kind != Record::UNKNOWN && Record::Type_IsValid(kind)) {
      return AddRecord(static_cast<Record::Type>(kind), bytes);
    }
    file_ << bytes;
  }

  absl::StatusOr<EtcdLog> Open() {
    CHECK(file_.flush());
    return EtcdLog::Open(directory_);
  }
  bool is_regular() const { return is_regular_; }
  const std::vector<std::string>& commands() const { return commands_; }

 private:
  void BeginFile() {
    if (files_ == kFilesMax) return;
    file_ = std::ofstream(
        absl::StrFormat("%s/%016x-%016x.wal", directory_, files_++, commands_.size() + 1));
    datum::etcd_log::Owner owner;
    owner.set_member_id(1);
    AddRecord(Record::CHECKSUM, "");
    AddRecord(Record::OWNER, owner.SerializeAsString());
  }

  void AddEntry(const std::string& command) {
    commands_.push_back(command);
    Entry entry;
    entry.set_index(commands_.size());
    entry.set_data(command);
    AddRecord(Record::ENTRY, entry.SerializeAsString());
  }

  void AddRecord(Record::Type type, const std::string& data) {
    crc_ = base::Crc32c(data, crc_);
    Record record;
    record.set_type(type);
    record.set_crc(crc_);
    record.set_data(data);
    const std::string bytes = record.SerializeAsString();
    const uint64_t padding = -bytes.size() % 8;
    const uint64_t length = bytes.size() | (padding == 0 ? 0 : (0x80 | padding) << 56);
    file_.write(reinterpret_cast<const char*>(&length), sizeof length);
    file_ << bytes << std::string(padding, '\0');
  }

  const std::string directory_ =
      std::filesystem::temp_directory_path() / absl::StrCat("etcd-log-fuzz-", getpid());
  std::ofstream file_;
  int files_ = 0;
  uint32_t crc_ = 0;
  bool is_regular_ = true;
  std::vector<std::string> commands_;
};

void Translate(const std::string& command) {
  const store::AuthView no_users;
  const auto no_keys = [](int64_t) { return std::vector<std::string>(); };
  const absl::Status status = TranslateEtcdCommand(command, {no_users, no_keys}).status();
  CHECK(status.ok() || absl::IsDataLoss(status) || absl::IsFailedPrecondition(status)) << status;
}

absl::Status CheckEntriesAfter(uint64_t index, const EtcdLog& log, const LogWriter& written) {
  absl::Status status = log.ForEachAfter(index, [&](const Entry& entry) {
    CHECK_EQ(entry.index(), ++index);
    CHECK(!written.is_regular() || entry.data() == written.commands().at(index - 1));
    Translate(entry.data());
    return absl::OkStatus();
  });
  CHECK(!status.ok() || index == log.last().index);
  CHECK(!written.is_regular() || index == written.commands().size()) << status;
  return status;
}

void Run(std::string_view input) {
  LogWriter writer;
  while (input.size() >= 2) {
    const std::string bytes(input.substr(2, static_cast<uint8_t>(input[1])));
    writer.Step(input[0], bytes);
    input.remove_prefix(2 + bytes.size());
  }
  const absl::StatusOr<EtcdLog> log = writer.Open();
  absl::Status status = log.status();
  if (log.ok()) {
    status.Update(CheckEntriesAfter(0, *log, writer));
    status.Update(CheckEntriesAfter(log->last().index / 2, *log, writer));
  }
  CHECK(status.ok() || (!writer.is_regular() && absl::IsDataLoss(status))) << status;
}

}  // namespace
}  // namespace server

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* bytes, size_t size) {
  // Protobuf would log each text that is not UTF-8.
  google::protobuf::SetLogHandler(nullptr);
  server::Run({reinterpret_cast<const char*>(bytes), size});
  return 0;
}
