// SPDX-License-Identifier: Apache-2.0

#include "store/backup/retained_buckets.h"

#include <utility>

#include "base/status.h"
#include "glog/logging.h"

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
  const auto add = [&](RetainedRecord& record) {
    added = AddRetainedValue(*view.reader, &record);
    const std::string bytes = record.SerializeAsString();
    if (added.ok() && !tree->Add(Fixed64(++number), bytes.size(), bytes)) {
      added = absl::CancelledError();
    }
    return added.ok();
  };
  RETURN_IF_ERROR(ScanRetained(*view.reader, {view.numbers.revision, 0}, add));
  return added;
}

absl::StatusOr<bool> ImportRetained(const bolt::FileReader& file, int64_t revision,
                                    RetentionWriter* writer,
                                    absl::FunctionRef<void(size_t bytes)> on_added) {
  RetentionState state;
  bool is_current = false;
  RETURN_IF_ERROR(
      file.ForEach(kRetentionBucket, [&](std::string_view name, std::string_view value) {
        if (name == kRevisionName) is_current = value >= Fixed64(revision);
        return name == kStateName ? Parse(value, &state) : absl::OkStatus();
      }));
  if (state.rules().empty()) return false;
  if (is_current) {
    RETURN_IF_ERROR(file.ForEach(kRetainedBucket, [&](std::string_view, std::string_view value) {
      RetainedRecord record;
      RETURN_IF_ERROR(Parse(value, &record));
      writer->Add(std::move(record));
      on_added(value.size());
      return absl::OkStatus();
    }));
  } else {
    // etcd has run on this file and has not copied its changes, so the records have holes.
    LOG(WARNING) << "retained history not restored cause=\"etcd has written since Datum saved it\"";
    for (RuleState& rule : *state.mutable_rules()) rule.clear_complete_from();
    state.set_edition(state.edition() + 1);
  }
  writer->Store(std::move(state));
  return true;
}

}  // namespace store
