// SPDX-License-Identifier: Apache-2.0

#include "store/engine/rocks_direct.h"

#include <cstdint>
#include <string_view>
#include <utility>

#include "base/direct_writer.h"

namespace store {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

// RocksDB tells a listener the family of a table, and then opens the file on the same thread.
thread_local std::string direct_path;
thread_local size_t direct_piece_bytes = 0;

// RocksDB reads a table only after it has closed it. So the last bytes may wait in memory.
class DirectTable final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  DirectTable(const std::string& path, size_t piece_bytes, std::unique_ptr<FSWritableFile> file)
      : FSWritableFileOwnerWrapper(std::move(file)), piece_bytes_(piece_bytes), direct_(path) {}

  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  IODebugContext* debug) override {
    for (std::string_view rest = data.ToStringView(); !rest.empty();) {
      const std::string_view part = rest.substr(0, piece_bytes_ - waiting_.size());
      waiting_ += part;
      rest.remove_prefix(part.size());
      if (waiting_.size() < piece_bytes_) break;
      if (direct_.Write(written_, waiting_)) {
        NoteWritten();
      } else if (IOStatus status = WriteBuffered(options, debug); !status.ok()) {
        return status;
      }
    }
    return IOStatus::OK();
  }
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  const rocksdb::DataVerificationInfo& /*info*/, IODebugContext* debug) override {
    return Append(data, options, debug);
  }
  uint64_t GetFileSize(const IOOptions& /*options*/, IODebugContext* /*debug*/) override {
    return written_ + waiting_.size();
  }
  IOStatus Sync(const IOOptions& options, IODebugContext* debug) override {
    const IOStatus status = WriteBuffered(options, debug);
    return status.ok() ? target()->Sync(options, debug) : status;
  }
  IOStatus Fsync(const IOOptions& options, IODebugContext* debug) override {
    return Sync(options, debug);
  }
  IOStatus Close(const IOOptions& options, IODebugContext* debug) override {
    const IOStatus status = WriteBuffered(options, debug);
    return status.ok() ? target()->Close(options, debug) : status;
  }

 private:
  void NoteWritten() {
    written_ += waiting_.size();
    waiting_.clear();
  }
  // Also tells the wrapped file its size, to which its Close cuts it.
  IOStatus WriteBuffered(const IOOptions& options, IODebugContext* debug) {
    const IOStatus status = target()->PositionedAppend(waiting_, written_, options, debug);
    NoteWritten();
    return status;
  }

  const size_t piece_bytes_;
  base::DirectWriter direct_;
  uint64_t written_ = 0;
  std::string waiting_;
};

}  // namespace

void ChooseDirectWrites(const std::string& path, size_t piece_bytes) {
  direct_path = path;
  direct_piece_bytes = piece_bytes;
}

std::unique_ptr<rocksdb::FSWritableFile> WithChosenWrites(
    const std::string& path, std::unique_ptr<rocksdb::FSWritableFile> file) {
  if (path != direct_path) return file;
  return std::make_unique<DirectTable>(std::exchange(direct_path, {}), direct_piece_bytes,
                                       std::move(file));
}

}  // namespace store
