// SPDX-License-Identifier: Apache-2.0

#include "server/archive/writer/records.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/file.h"
#include "base/status.h"
#include "server/archive/layout/catalog.h"

namespace server::archive {
namespace {

using datum::archive::LastUrl;

constexpr char kUrlFile[] = "/archive-url";

absl::StatusOr<LastUrl> ReadLastUrl(const std::string& path) {
  ASSIGN_OR_RETURN(const auto file, base::PosixFileSystem().Open(path, /*create=*/false));
  ASSIGN_OR_RETURN(const std::string content, file->ReadAt(0, kSealedBytesMax));
  std::string_view bytes = content;
  LastUrl last;
  RETURN_IF_ERROR(Unseal(path, &bytes, &last).status());
  return last;
}

}  // namespace

Records::Records(RecordsOptions options, std::string data_dir_uuid, ObjectStore* store)
    : options_(std::move(options)), data_dir_uuid_(std::move(data_dir_uuid)), store_(store) {
  // A restore replaces the data beside the file.
  const absl::StatusOr<LastUrl> last = ReadLastUrl(options_.data_dir + kUrlFile);
  if (!last.ok() || last->data_dir_uuid() != data_dir_uuid_) return;
  last_url_ = last->url();
  fork_ = last->fork();
}

bool Records::HadArchive(const store::Ancestry& ancestry) const {
  return last_url_.has_value() ? *last_url_ == options_.url : ancestry.archive_id() != 0;
}

absl::Status Records::WriteFile(uint64_t fork) {
  if (last_url_ == options_.url && fork_ == fork) return absl::OkStatus();
  LastUrl last;
  last.set_data_dir_uuid(data_dir_uuid_);
  last.set_url(options_.url);
  last.set_fork(fork);
  base::PosixFileSystem files;
  RETURN_IF_ERROR(base::ReplaceFile(&files, options_.data_dir + kUrlFile, Seal(last)).status());
  last_url_ = options_.url;
  fork_ = fork;
  return absl::OkStatus();
}

absl::Status Records::NoteRestore(const std::string& restore_id) {
  if (noted_.contains(restore_id)) return absl::OkStatus();
  const absl::Status created = store_->Create(RestoreName(restore_id), restore_id);
  if (!absl::IsAlreadyExists(created)) RETURN_IF_ERROR(created);
  noted_.insert(restore_id);
  return absl::OkStatus();
}

absl::Status Records::Update(const Link& head, const Facts& facts, bool leads) {
  if (std::exchange(run_id_, head.run_id()) != head.run_id()) noted_.clear();
  for (const std::string& id : options_.restore_ids) RETURN_IF_ERROR(NoteRestore(id));
  for (const std::string& id : facts.ancestry.restore_ids()) RETURN_IF_ERROR(NoteRestore(id));
  RETURN_IF_ERROR(WriteFile(fork_));
  // While the URL changes, members have different archives.
  if (!leads) return absl::OkStatus();
  const auto learn = [&](store::Ancestry* ancestry) {
    ancestry->set_archive_id(head.archive_id());
    if (head.highest_revision() > std::max(facts.revision, ancestry->highest_revision()))
      ancestry->set_highest_revision(head.highest_revision());
  };
  // A lost election is no fault of the archive, and the next leader does the same.
  options_.change_ancestry(learn).IgnoreError();
  return absl::OkStatus();
}

}  // namespace server::archive
