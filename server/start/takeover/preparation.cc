// SPDX-License-Identifier: Apache-2.0

#include "server/start/takeover/preparation.h"

#include <filesystem>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/file.h"
#include "base/log_values.h"
#include "base/status.h"
#include "glog/logging.h"
#include "server/disk/directory_swap.h"
#include "server/disk/etcd_directory.h"
#include "server/disk/member_folder.h"

namespace server {
namespace {

using Kind = MemberFolder::Kind;

// Sets aside the files of an interrupted takeover. No member has served from them.
absl::Status RemoveUnfinished(const DataDir& directory) {
  const std::vector<std::string> names = OwnData(directory.path());
  return names.empty() ? absl::OkStatus() : directory.SetAside(names, directory.NextSetAside());
}

absl::Status Explained(const absl::Status& status, const std::string& data_dir) {
  if (status.ok() || absl::IsCancelled(status)) return status;
  const char* const help =
      absl::IsDataLoss(status)
          ? ". If a majority of the members is whole, they take over without this one; move "
            "member/ away then, and this one joins them. Otherwise move the directory aside, and "
            "restore a backup"
          : "";
  return {status.code(),
          absl::StrCat("cannot take over etcd's data in ", data_dir, ": ", status.message(), help)};
}

// The log in --wal-dir may be that of an etcd from before a restore. It would undo the restore.
absl::StatusOr<std::string> LogDirectory(const Config& config, const MemberFolder& folder) {
  std::error_code error;
  if (config.wal_dir.empty() || std::filesystem::equivalent(config.wal_dir, folder.log(), error)) {
    return folder.log();
  }
  if (NamesIn(folder.log()).empty() || NamesIn(config.wal_dir).empty()) return config.wal_dir;
  return absl::FailedPreconditionError(
      absl::StrCat("there are two logs, in ", folder.log(),
                   " and in --wal-dir. If member/ was restored, start "
                   "without --wal-dir. Otherwise move ",
                   folder.log(), " away"));
}

absl::StatusOr<std::shared_ptr<void>> TakeOverFolder(const TakeoverContext& context,
                                                     const MemberFolder& folder) {
  const Config& config = context.config;
  const bool continues = folder.kind == Kind::kPlaceholder;
  EtcdPaths paths{continues ? folder.kept_database() : folder.database(), folder.snapshots()};
  ASSIGN_OR_RETURN(paths.log, LogDirectory(config, folder));
  ASSIGN_OR_RETURN(std::shared_ptr<void> lock, LockEtcdDatabase(paths.database));
  // etcd's data is read first, so that an unusable member/ does not displace Datum's data.
  ASSIGN_OR_RETURN(EtcdData etcd, EtcdData::Open(paths));
  if (!continues && !folder.mark.empty()) {
    RETURN_IF_ERROR(SwapForNothing(config.data_dir, folder.mark, "member/ has data of etcd"));
  }
  ASSIGN_OR_RETURN(const auto directory, DataDir::Open(config.data_dir));
  RETURN_IF_ERROR(RemoveUnfinished(*directory));
  // No other member has seen a vote that was written before the placeholder.
  if (!continues) DataDir::RemoveAll(absl::StrCat(config.data_dir, "/", kVoteFile));
  RETURN_IF_ERROR(TakeOver(context, std::move(etcd), directory.get()));
  return lock;
}

}  // namespace

std::string ChooseDataDirectory(const Config& config) {
  if (!config.data_dir_is_default || !OwnData(DataFolderOf(config.data_dir)).empty())
    return config.data_dir;
  std::string etcds = absl::StrCat(absl::StripSuffix(config.data_dir, ".datum"), ".etcd");
  const bool is_taken = Exists(absl::StrCat(etcds, "/", kMemberMark)) || !OwnData(etcds).empty();
  const bool is_wanted = config.takeover == "on" && Exists(etcds + "/member");
  return is_taken || is_wanted ? etcds : config.data_dir;
}

absl::StatusOr<std::shared_ptr<void>> TakeOverDirectory(const TakeoverContext& context,
                                                        const MemberFolder& folder) {
  absl::StatusOr<std::shared_ptr<void>> lock = TakeOverFolder(context, folder);
  RETURN_IF_ERROR(Explained(lock.status(), context.config.data_dir));
  return lock;
}

void KeepEtcdOut(const std::string& data_dir) {
  const auto claim = [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const MemberFolder folder, MemberFolder::Read(data_dir));
    std::shared_ptr<void> lock;
    if (folder.kind == Kind::kOfEtcd) {
      ASSIGN_OR_RETURN(lock, LockEtcdDatabase(folder.database()));
      LOG(WARNING) << "data of etcd not used path=" << base::Quoted(folder.path)
                   << " cause=\"the directory has data of Datum too\" help="
                   << base::Quoted(absl::StrCat("to use it instead: stop, mv ",
                                                folder.kept_database(), " ", folder.database(),
                                                ", and start"));
    }
    return ClaimMemberFolder(data_dir);
  };
  const absl::Status claimed = claim();
  LOG_IF(WARNING, !claimed.ok()) << "placeholder not written error="
                                 << base::Quoted(claimed.message());
}

}  // namespace server
