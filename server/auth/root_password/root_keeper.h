// SPDX-License-Identifier: Apache-2.0
//
// root_keeper.h: turns authentication on, and gives root the password of --root-password-file.
//
// It acts at the start, when the password in the file changes, and when authentication is off. It
// does not act when another member sets another password: files change at different times, and the
// members would undo each other's change meanwhile. StaleFile says whether it may set the password.
//
// Threads: it has its own. Its functions from the thread that starts and stops the server.

#pragma once

#include <cstddef>
#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "base/worker.h"
#include "server/auth/root_password/root_change.h"
#include "server/auth/root_password/stale_file.h"
#include "server/replica/gate.h"
#include "server/replica/start_tasks.h"

namespace server {

// Errors: those of base::ReadPasswordFile; InvalidArgument if the server cannot use the password.
absl::StatusOr<std::string> ReadRootPassword(const std::string& path, size_t min_length);

class RootKeeper {
 public:
  // All pointers must outlive the keeper.
  struct Parts {
    std::string path;
    size_t min_length = 0;
    int bcrypt_cost = 0;
    const Gate* gate = nullptr;
    const State* state = nullptr;
    StartTasks* start_tasks = nullptr;
    PeerPoll::Parts peers;
    // Gets each change that was proposed, and how it ended.
    std::function<void(const RootChange&, const absl::Status&)> audit;
  };

  explicit RootKeeper(Parts parts);

  void Start();
  void Stop();
  // Requires: the node has stopped.
  void Join() { worker_.Join(); }

 private:
  // Both return the pause before the next step.
  base::Duration Step();
  base::Duration MakeNextChange();
  void ReadFile();
  // Warns of a stale file. True if its password may now be set.
  bool WatchStaleFile();
  bool WaitForCurrentState() const;
  absl::Status Publish(const RootChange& change) const;
  base::TimePoint Deadline() const;

  const Parts parts_;
  // The last valid password from the file. Empty if there was none.
  std::string password_;
  // True until the state has authentication on, and password_ is set or was found to be stale.
  bool is_due_ = false;
  // The file may be stale, so its password waits until the files of the other voters agree.
  bool waits_for_voters_ = false;
  // The password that is due came into the file while this member ran.
  bool file_has_changed_ = false;
  StaleFile stale_file_;
  // Kept so that a lasting error is logged once.
  absl::Status file_error_;
  absl::Status change_error_;
  absl::Status stale_error_;
  base::Worker worker_;
};

}  // namespace server
