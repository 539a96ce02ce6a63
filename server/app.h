// SPDX-License-Identifier: Apache-2.0
//
// app.h: one member of a cluster, from its start to its end.
//
// App is the list of the server's parts. Each part uses only those before it, and owns its threads.
// Everything beyond the key-value store attaches as a Feature.

#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "base/free_pages.h"
#include "server/config/config.h"
#include "server/http/gateway.h"
#include "server/http/health.h"
#include "server/http/router.h"
#include "server/parts/announcer.h"
#include "server/parts/archiving.h"
#include "server/parts/auto_membership.h"
#include "server/parts/client_calls.h"
#include "server/parts/feature.h"
#include "server/parts/listeners.h"
#include "server/parts/local_member.h"
#include "server/parts/rival_watch.h"
#include "server/parts/services.h"

namespace server {

class App {
 public:
  struct Signals {
    // Returns true if the process must stop. Start calls it while it waits for other members.
    std::function<bool()> stop_asked;
    // Called when the member begins to serve clients.
    std::function<void()> ready;
    // Called when the member cannot continue. Another thread must then call Stop.
    std::function<void()> end;
    // Called every few seconds during a takeover.
    std::function<void()> takes_over = [] {};
    // Another thread must destroy this object, and start a new one with this pause.
    std::function<void(base::Duration pause)> restart = [](base::Duration) {};
  };

  // The member accepts connections when this returns. It logs "ready to serve client requests" when
  // its name and client URLs have been applied. During `pause`, it only answers probes.
  static absl::StatusOr<std::unique_ptr<App>> Start(Config config, Signals signals,
                                                    base::Duration pause = {});
  // Prints what Start would do, and changes nothing. Errors: those of a start that would fail.
  static absl::Status DryRun(const Config& config, const std::function<bool()>& stop_asked);
  // Calls Stop.
  ~App();

  // Stops cleanly: transfers leadership, and ends all pending requests, some of them with the error
  // that the server stops. Idempotent. Threads: the one that called Start.
  void Stop();
  // Stop for the end of the process. Returns why the member has failed, or nothing.
  std::string Leave();

  // The reason why the member ended by itself. Otherwise empty.
  std::string why_ended() const { return member_.why_ended(); }
  bool state_is_lost() const { return member_.storage->machine->lost(); }

 private:
  App(const Config& config, std::unique_ptr<Storage> storage, TlsContexts tls,
      const std::shared_ptr<const Tokens>& tokens, const oidc::Settings& issuers,
      std::unique_ptr<Logger> audit_log, PreparedArchive archive, start::Notes notes,
      Signals signals);

  absl::Status StartArchiving(const std::function<bool()>& stop_asked);
  absl::Status StartParts(Listeners::Reserved reserved);
  void OnEnd(const Signals& signals) const;

  std::shared_ptr<void> etcd_lock_;
  base::FreePageWatch free_pages_;
  LocalMember member_;
  ClientCalls calls_;
  Services services_;
  Archiving archiving_;
  Features features_;
  // Null without --auto-members.
  const std::unique_ptr<AutoMembership> auto_membership_;
  RivalWatch rivals_;
  HealthHandlers probes_;
  Gateway gateway_;
  Router router_;
  Listeners listeners_;
  Announcer announcer_;

  bool stopped_ = false;
};

}  // namespace server
