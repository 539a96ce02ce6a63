// SPDX-License-Identifier: Apache-2.0

#include "server/parts/archiving.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "glog/logging.h"
#include "server/archive/objects/open_store.h"
#include "server/archive/standby/standby.h"
#include "server/archive/writer/archiver.h"
#include "server/archive/writer/fence.h"
#include "server/disk/space_watch.h"
#include "server/replica/ancestry_change.h"

namespace server {
namespace {

absl::Status OfFlag(const char* flag, const absl::Status& status) {
  return status.ok() ? status
                     : absl::InvalidArgumentError(absl::StrCat(flag, ": ", status.message()));
}

// Null for an empty URL.
absl::StatusOr<std::unique_ptr<archive::ObjectStore>> OpenArchive(const Config& config,
                                                                  const char* flag,
                                                                  const std::string& url) {
  if (url.empty()) return nullptr;
  auto store =
      archive::OpenStore({url, config.archive.instance_credentials, config.min_free_bytes});
  RETURN_IF_ERROR(OfFlag(flag, store.status()));
  return store;
}

// A promoted standby must go on encrypting, even if nobody has given it public keys.
absl::StatusOr<std::vector<age::Recipient>> ArchiveRecipients(const Config& config) {
  if (!config.backup.recipients_file.empty())
    return age::ReadRecipients(config.backup.recipients_file);
  ASSIGN_OR_RETURN(const auto identities, age::ReadIdentities(config.archive.identity_file));
  std::vector<age::Recipient> recipients(identities.size());
  std::ranges::transform(identities, recipients.begin(), age::RecipientOf);
  return recipients;
}

std::unique_ptr<archive::Role> RoleOf(LocalMember* member, const Gate* gate,
                                      PreparedArchive prepared, std::function<void()> restart) {
  const Config& config = member->config;
  Storage* const storage = member->storage.get();
  const std::string work_directory = config.data_dir + "/archive-work";
  // A crash may have left it, also if the flag is gone since.
  DataDir::RemoveAll(work_directory);
  if (prepared.store == nullptr) return std::make_unique<archive::NoArchive>(gate, &member->state);
  if (config.IsStandby()) {
    return std::make_unique<archive::Standby>(
        archive::Standby::Parts{&config, storage, &member->clock, std::move(restart)},
        std::move(prepared.store), std::move(prepared.standby));
  }
  std::vector<std::string> own_urls = config.initial_advertise_peer_urls;
  own_urls.insert(own_urls.end(), config.advertise_client_urls.begin(),
                  config.advertise_client_urls.end());
  const auto& restore_ids = storage->identity().restore_ids();
  archive::Archiver::Parts parts = {
      .records = {.url = config.archive.url,
                  .data_dir = config.data_dir,
                  .restore_ids = {restore_ids.begin(), restore_ids.end()},
                  .change_ancestry =
                      [gate, member](auto change) {
                        return ChangeAncestry(*gate, member->state, change);
                      }},
      .interval = config.archive.interval,
      .source = {.cluster_id = storage->identity().cluster_id(),
                 .member_id = storage->identity().member_id(),
                 .data_dir_uuid = storage->identity().data_dir_uuid(),
                 .own_urls = std::move(own_urls),
                 .machine = storage->machine.get(),
                 .log = storage->log.get(),
                 .await_log = [storage] { storage->log_barrier.Await(); },
                 .status = [member] { return member->node.status(); },
                 .clock = &member->clock,
                 .calendar_ms = member->CalendarMs(),
                 .recipients = [&config] { return ArchiveRecipients(config); },
                 .mark_log = [gate] { return archive::MarkLog(*gate); }},
      .backups = {.interval = config.archive.backup_interval,
                  .window = config.archive.window_is_given ? config.archive.window
                                                           : base::Duration::zero(),
                  .work_directory = work_directory,
                  .is_short_of_space =
                      std::bind_front(IsShortOfSpace, config.data_dir, config.min_free_bytes),
                  .pace = member->metrics.node().pace()},
      .verifier = {.interval = config.archive.verify_interval,
                   .bytes_per_second = config.archive.verify_bytes_per_second},
      .gate = gate,
      .keep_log_after = std::bind_front(&Upkeep::KeepLogAfter, &member->upkeep),
      .set_superseded = std::bind_front(&NodeReplica::set_superseded, &member->node_replica)};
  return std::make_unique<archive::Archiver>(std::move(parts), std::move(prepared.store));
}

}  // namespace

absl::StatusOr<ArchiveStores> ArchiveStores::Open(const Config& config) {
  const ArchiveConfig& flags = config.archive;
  // A wrong file must show now, and not when the first backup is due.
  RETURN_IF_ERROR(OfFlag("--backup-recipients-file",
                         age::ReadRecipients(config.backup.recipients_file).status()));
  RETURN_IF_ERROR(
      OfFlag("--standby-identity-file", age::ReadIdentities(flags.identity_file).status()));
  ArchiveStores stores;
  ASSIGN_OR_RETURN(stores.own, OpenArchive(config, "--archive-url", flags.url));
  ASSIGN_OR_RETURN(stores.followed, OpenArchive(config, "--standby-of", flags.standby_of));
  return stores;
}

absl::StatusOr<PreparedArchive> PrepareArchive(ArchiveStores stores, bool is_standby,
                                               Config* config,
                                               const std::function<bool()>& stop_asked) {
  if (is_standby) {
    ASSIGN_OR_RETURN(archive::StandbyState state,
                     archive::PrepareStandby(*config, stores.followed.get(), stop_asked));
    return PreparedArchive{std::move(stores.followed), std::move(state)};
  }
  LOG_IF(WARNING, stores.followed != nullptr)
      << "standby was promoted action=\"runs as a member\" "
         "help=\"a new standby needs another data directory; keep "
         "this one, which has the writes since the promotion\"";
  if (stores.own == nullptr) config->archive.url = config->archive.standby_of;
  config->archive.standby_of.clear();
  return PreparedArchive{std::move(stores.of_member())};
}

Archiving::Archiving(LocalMember* member, ClientCalls* calls, PreparedArchive prepared,
                     std::function<void()> restart)
    : role_(RoleOf(member, &calls->gate, std::move(prepared),
                   [this, restart = std::move(restart)] {
                     restarts_ = true;
                     restart();
                   })),
      service_(&calls->gate, &member->state, role_.get(), switches_.Poster()) {
  service_.Register(&calls->registry);
}

void Archiving::Stop() {
  role_->Stop();
  switches_.Stop();
}

}  // namespace server
