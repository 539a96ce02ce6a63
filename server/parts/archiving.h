// SPDX-License-Identifier: Apache-2.0
//
// archiving.h: gives a server its role towards an archive (server/archive/role.h), and the service
// for it.
//
// Threads: the one that starts and stops the server.

#pragma once

#include <atomic>
#include <functional>
#include <memory>

#include "absl/status/statusor.h"
#include "base/thread_pool.h"
#include "server/archive/archive_service.h"
#include "server/archive/standby/standby_directory.h"
#include "server/parts/client_calls.h"
#include "server/parts/local_member.h"

namespace server {

struct PreparedArchive {
  // Null without an archive.
  std::unique_ptr<archive::ObjectStore> store;
  archive::StandbyState standby;
};

// The object stores of --archive-url and --standby-of. Each may be null.
struct ArchiveStores {
  // Errors: InvalidArgument for a wrong flag.
  static absl::StatusOr<ArchiveStores> Open(const Config& config);

  // A promoted standby writes to the archive that it has followed.
  std::unique_ptr<archive::ObjectStore>& of_member() { return own != nullptr ? own : followed; }

  std::unique_ptr<archive::ObjectStore> own;
  std::unique_ptr<archive::ObjectStore> followed;
};

// Must be called before the data directory is opened. Afterwards `config` says whether the server
// is a standby. Errors: those of archive::PrepareStandby.
absl::StatusOr<PreparedArchive> PrepareArchive(ArchiveStores stores, bool is_standby,
                                               Config* config,
                                               const std::function<bool()>& stop_asked);

class Archiving {
 public:
  // Both pointers must outlive this object. `restart` is that of archive::Standby.
  Archiving(LocalMember* member, ClientCalls* calls, PreparedArchive prepared,
            std::function<void()> restart);

  // Requires: no client can call yet.
  void Start() { role_->Start(); }
  // True if the role has asked for a restart. Threads: any.
  bool restarts() const { return restarts_; }
  // Requires: the node does not run.
  void Stop();

  const archive::Role& role() const { return *role_; }

 private:
  std::atomic<bool> restarts_ = false;
  const std::unique_ptr<archive::Role> role_;
  base::ThreadPool switches_{"switches", /*threads=*/1, /*jobs_max=*/1};
  const archive::ArchiveService service_;
};

}  // namespace server
