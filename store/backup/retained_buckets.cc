// SPDX-License-Identifier: Apache-2.0

#include "store/backup/retained_buckets.h"

#include <utility>

#include "base/status.h"

namespace store {
namespace {

constexpr char kStateName[] = "state";
constexpr char kRevisionName[] = "revision";

std::string Fixed64(int64_t number) {
  std::string bytes;
  AppendFixed64(&bytes, static_cast<uint64_t>(number));
  return bytes;
}

absl::Status Parse(std::string_view bytes, google::protobuf::MessageLite* message) {
  if (message->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return absl::OkStatus();
  }
  return absl::DataLossError("the snapshot has retained history that cannot be read");
}

}  // namespace

std::map<std::string, std::string> RetentionBucketOf(const View& view) {
  return {{kStateName, view.retention->SerializeAsString()},
          {kRevisionName, Fixed64(view.numbers.revision)}};
}

absl::Status FillRetainedBucket(const View& view, bolt::TreeWriter* tree) {
  absl::Status added;
  int64_t number = 0;
  int64_t noted_revision = 0;
  const auto add = [&](StoredRecord& record) {
    added = AddRetainedValue(*view.reader, &record);
    std::string key = Fixed64(++number);
    if (record.shares_note()) {
      const int64_t revision = record.change().mod_revision();
      if (std::exchange(noted_revision, revision) != revision) {
        added.Update(AddSharedNote(*view.reader, &record));
      }
      record.clear_shares_note();
      key += 's';
    }
    const std::string bytes = record.SerializeAsString();
    if (added.ok() && !tree->Add(key, bytes.size(), bytes)) added = absl::CancelledError();
    return added.ok();
  };
  RETURN_IF_ERROR(ScanRetained(*view.reader, {view.numbers.revision, 0}, add));
  return added;
}

absl::StatusOr<SavedRetention> ReadRetentionBucket(const bolt::FileReader& file) {
  SavedRetention saved;
  const auto take = [&](std::string_view name, std::string_view value) {
    if (name == kRevisionName && value.size() == sizeof saved.revision) {
      saved.revision = static_cast<int64_t>(DecodeFixed64(value.data()));
    }
    return name == kStateName ? Parse(value, &saved.state) : absl::OkStatus();
  };
  RETURN_IF_ERROR(file.ForEach(kRetentionBucket, take));
  return saved;
}

absl::Status ReadRetainedBucket(const bolt::FileReader& file,
                                absl::FunctionRef<absl::Status(StoredRecord)> visit) {
  return file.ForEach(kRetainedBucket, [&](std::string_view key, std::string_view value) {
    StoredRecord record;
    RETURN_IF_ERROR(Parse(value, &record));
    record.set_shares_note(key.size() > sizeof(int64_t));
    return visit(std::move(record));
  });
}

}  // namespace store
