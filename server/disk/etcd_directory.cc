// SPDX-License-Identifier: Apache-2.0

#include "server/disk/etcd_directory.h"

#include <algorithm>
#include <filesystem>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "glog/logging.h"
#include "server/disk/data_dir.h"
#include "server/disk/member_folder.h"

namespace server {
namespace {

std::string ImportCommand(const Config& config, const std::string& database) {
  const Config defaults;
  std::vector<std::string> words = {"datumctl snapshot restore", ShellWord(database),
                                    "--skip-hash-check", ShellWord("--name=" + config.name),
                                    ShellWord("--data-dir=" + config.data_dir)};
  if (!config.initial_cluster.empty()) {
    words.push_back(ShellWord("--initial-cluster=" + config.initial_cluster));
  }
  if (config.initial_cluster_token != defaults.initial_cluster_token) {
    words.push_back(ShellWord("--initial-cluster-token=" + config.initial_cluster_token));
  }
  if (config.initial_advertise_peer_urls != defaults.initial_advertise_peer_urls) {
    words.push_back(ShellWord("--initial-advertise-peer-urls=" +
                              absl::StrJoin(config.initial_advertise_peer_urls, ",")));
  }
  return absl::StrJoin(words, " ");
}

absl::Status Refused(const Config& config, const std::string& directory,
                     const std::string& database) {
  const bool is_beside = directory != config.data_dir;
  return absl::FailedPreconditionError(absl::StrCat(
      directory, " holds the data of an etcd member, and this member would begin with an empty ",
      "store", is_beside ? " beside it, in " + config.data_dir : "",
      ". To import the data, end etcd with SIGTERM, run\n  ", ImportCommand(config, database),
      "\nand start again. If etcd was killed, first start it again and end it with SIGTERM, "
      "because its newest writes may be only in its log. All members of a cluster must import the "
      "same file.",
      is_beside ? " To begin with an empty store: --data-dir=" + config.data_dir : ""));
}

}  // namespace

std::string ShellWord(const std::string& word) {
  const bool is_plain = std::all_of(word.begin(), word.end(), [](char letter) {
    return std::isalnum(static_cast<unsigned char>(letter)) != 0 ||
           std::string_view("-_./:=,@%+").find(letter) != std::string_view::npos;
  });
  return is_plain ? word : absl::StrCat("'", absl::StrReplaceAll(word, {{"'", "'\\''"}}), "'");
}

std::string EtcdDatabaseIn(const std::string& directory) {
  const absl::StatusOr<MemberFolder> folder = MemberFolder::Read(directory);
  if (folder.ok() && folder->kind == MemberFolder::Kind::kOfEtcd) return folder->database();
  // A flag may name the directory `member` itself.
  return Exists(directory + "/snap") || Exists(directory + "/wal") ? directory + "/snap/db" : "";
}

std::vector<std::string> NamesIn(const std::string& directory) {
  std::vector<std::string> names;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(directory, error)) {
    const std::string name = entry.path().filename().string();
    if (name != "lost+found") names.push_back(name);
  }
  std::sort(names.begin(), names.end());
  return names;
}

std::vector<std::string> OwnData(const std::string& data_dir) {
  std::vector<std::string> names = NamesIn(data_dir);
  std::erase_if(names, [](const std::string& name) {
    return name != "meta" && name != "meta-copy" && name != "log" && name != "leases" &&
           !(name.starts_with("state-") && name.find_first_not_of("0123456789", 6) == name.npos);
  });
  return names;
}

bool HasLogOrState(const std::string& data_dir) {
  return std::ranges::any_of(OwnData(data_dir), [](const std::string& name) {
    return name == "log" || name.starts_with("state-");
  });
}

std::string DataFolderOf(const std::string& data_dir) {
  const absl::StatusOr<MemberFolder> folder = MemberFolder::Read(data_dir);
  const bool is_restored = folder.ok() && folder->kind == MemberFolder::Kind::kRestored;
  return is_restored && !HasLogOrState(data_dir) ? folder->restored() : data_dir;
}

absl::Status CheckNoEtcdData(const Config& config) {
  // meta/ alone may only have notes, such as the consent to a restore.
  if (Exists(config.data_dir + "/log")) return absl::OkStatus();
  std::string database = EtcdDatabaseIn(config.data_dir);
  if (!database.empty()) return Refused(config, config.data_dir, database);
  if (Exists(config.data_dir + "/meta")) return absl::OkStatus();
  std::vector<std::string> names = NamesIn(config.data_dir);
  // --auto-tls and --peer-auto-tls have already put certificates there.
  std::erase(names, "fixtures");
  // These stay when a member is wiped.
  std::erase_if(names, [](const std::string& name) {
    return name.starts_with("set-aside-") || name == "reserve";
  });
  if (config.data_dir_is_default && names.empty()) {
    const std::string etcds = absl::StrCat(absl::StripSuffix(config.data_dir, ".datum"), ".etcd");
    database = EtcdDatabaseIn(etcds);
    if (!database.empty()) return Refused(config, etcds, database);
  }
  // Many data directories contain configuration files and the like. They are not a store.
  LOG_IF(WARNING, !names.empty()) << "data directory has unknown files path=" << config.data_dir
                                  << " files=" << absl::StrJoin(names, ",")
                                  << " action=\"leaves them as they are\"";
  return absl::OkStatus();
}

}  // namespace server
