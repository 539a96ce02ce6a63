// SPDX-License-Identifier: Apache-2.0

#include "tests/unit/store/restored_state.h"

#include <algorithm>
#include <fstream>
#include <sstream>
#include <string_view>

#include "base/file.h"
#include "base/status.h"
#include "store/engine/snapshot_files.h"

namespace store {
namespace {

constexpr std::string_view kLeftOut[] = {
    // A restore makes a new cluster.
    "member/", "removed/", "configuration", "alarm/", "first_state", "lineage", "fence", "ancestry",
    "trail",
    // The progress of one member.
    "settled", "dropped_to", "values_apart", "trims_erased",
    // Whoever has a backup could forge tokens. So clients log in again.
    "tokenKey", "tokenUse/", "since/",
    // These are compared by their meaning.
    "position", "authEnabled", "authRevision"};

absl::Status Describe(const View& view, const Datum& datum, std::ostream& out) {
  return WithValue(*view.backing->engine, datum, [&](const Datum& whole) {
    out << whole.create_revision << ' ' << whole.mod_revision << ' ' << whole.timestamp << ' '
        << whole.lease << ' ' << whole.origin.time_ms << ' ' << whole.origin.user << ' '
        << whole.value << '\n';
  });
}

absl::Status Describe(const View& view, Family family, const Cursor& record, std::ostream& out) {
  switch (family) {
    case Family::kDeleted:
    case Family::kKept:
    case Family::kValue:
    case Family::kReplaced:
      // Their content is compared through the datums and the changes.
      return absl::OkStatus();
    case Family::kDatum: {
      ASSIGN_OR_RETURN(const Datum datum, DecodeDatum(record.value()));
      return Describe(view, datum, out << record.key() << ' ');
    }
    case Family::kRevision: {
      const Revision revision = DecodeRevision(record.key().data());
      if (revision.main < view.numbers.compact_revision) return absl::OkStatus();
      ASSIGN_OR_RETURN(const Change change, DecodeChange(record.value()));
      out << revision << ' ' << change.key << ' ' << change.delete_origin.time_ms << ' '
          << change.delete_origin.user << ' ' << change.message << ' ';
      return Describe(view, change.datum, out);
    }
    default:
      const auto matches = [&](std::string_view name) { return record.key().starts_with(name); };
      const bool has_names = family == Family::kApplied || family == Family::kAuth;
      if (has_names && std::ranges::any_of(kLeftOut, matches)) return absl::OkStatus();
      out << FamilyName(family) << ' ' << record.key() << ' ' << record.value() << '\n';
      return absl::OkStatus();
  }
}

absl::Status Describe(const View& view, std::ostream& out) {
  const AppliedRecord& numbers = view.numbers;
  out << numbers.revision << ' ' << numbers.compact_revision << ' ' << numbers.live_bytes << ' '
      << numbers.retained_bytes << ' ' << numbers.policy_bytes << ' ' << view.auth->enabled << ' '
      << view.auth->revision << '\n';
  for (size_t number = 0; number < kFamilyCount; ++number) {
    const auto family = static_cast<Family>(number);
    const std::unique_ptr<Cursor> records = view.reader->NewCursor(family, {});
    for (records->Seek({}); records->Valid(); records->Next()) {
      RETURN_IF_ERROR(Describe(view, family, *records, out));
    }
    RETURN_IF_ERROR(records->status());
  }
  absl::Status described;
  const auto describe = [&](std::string_view key, const Datum& datum) {
    return (described = Describe(view, datum, out << key << ' ')).ok();
  };
  RETURN_IF_ERROR(view.keys().Scan({}, std::max<int64_t>(numbers.compact_revision, 1), describe));
  return described;
}

}  // namespace

absl::Status RestoreInto(const KvMachine& machine, const std::string& path, ImportOptions options,
                         Engine* engine) {
  options.spool_path = path + ".spool";
  options.position = machine.applied();
  options.configuration = raft::Configuration({raft::NodeId(1)}, {});
  ASSIGN_OR_RETURN(const auto backup, machine.PlanEtcdSnapshot("3.7.0"));
  std::ofstream out(path, std::ios::binary);
  RETURN_IF_ERROR(backup->Write([&](std::string_view bytes) { return (out << bytes).good(); }));
  out.close();
  ASSIGN_OR_RETURN(const auto file, bolt::FileReader::Open(path, 0));
  return ImportSnapshot(*file, options, engine).status();
}

absl::StatusOr<std::string> RecordsToRestore(const KvMachine& machine) {
  std::ostringstream out;
  RETURN_IF_ERROR(machine.WithView([&](const auto& view) { return Describe(*view, out); }));
  return out.str();
}

absl::Status Transfer(const std::string& from, const std::string& to, const std::string& old_state,
                      absl::FunctionRef<bool()> is_cut) {
  base::PosixFileSystem files;
  ASSIGN_OR_RETURN(const std::vector<SnapshotFile> manifest, ListSnapshotFiles(&files, from));
  ASSIGN_OR_RETURN(const auto staging, SnapshotStaging::Begin(&files, to, manifest));
  staging->LinkFrom(old_state);
  for (size_t i = 0; i < manifest.size(); ++i) {
    ASSIGN_OR_RETURN(auto source, SnapshotSource::Open(&files, from, manifest[i]));
    if (staging->begun().contains(i)) {
      ASSIGN_OR_RETURN(const SnapshotFile received, staging->Resume(i));
      RETURN_IF_ERROR(source.Skip(received));
    }
    for (uint64_t at = source.offset(); at < manifest[i].length; at = source.offset()) {
      if (is_cut()) return Transfer(from, to, old_state, is_cut);
      ASSIGN_OR_RETURN(const std::string bytes, source.Read(manifest[i].length / 2 + 1));
      RETURN_IF_ERROR(staging->Write(i, at, bytes));
    }
  }
  return staging->Finish();
}

}  // namespace store
