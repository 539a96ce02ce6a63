// SPDX-License-Identifier: Apache-2.0
//
// rival_watch.h: keeps a running member from serving beside a rival cluster. It asks the rules of
// the start again and again (docs/design/start.md). It also gives a new incarnation its id, and
// keeps the roster on disk current.
//
// Threads: two of its own. One waits for other members, and one for the log and for disks.

#pragma once

#include <atomic>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/worker.h"
#include "rpc/handler.h"
#include "server/parts/local_member.h"
#include "server/replica/gate.h"
#include "server/start/decision.h"
#include "server/start/facts.h"
#include "server/start/host/peer_prober.h"

namespace server {

class RivalWatch {
 public:
  // The pointers must outlive this object.
  struct Parts {
    LocalMember* member = nullptr;
    Gate* gate = nullptr;
    std::function<bool()> format_raises_soon;
    // Makes the member start again.
    std::function<void()> restart;
  };

  // `notes` are those with which the member has started.
  RivalWatch(Parts parts, start::Notes notes);

  // True while other members wait for a restore that this member has no flags for. See
  // HealthSources::waits_for_restarts. Threads: any.
  bool waits_for_restarts() const { return waits_for_restarts_; }
  // True while members of another incarnation answer at this cluster's addresses. Threads: any.
  bool hears_rival() const { return hears_rival_; }

  // Answers with a datum.inspect.InspectResponse after the next look. Threads: any.
  void Inspect(rpc::UnaryDone done);

  void Start();
  void Stop();
  // Requires: the node has stopped.
  void Join();

 private:
  // With the members and the leader of this moment. Threads: any.
  start::Facts CurrentFacts() const;
  // Look asks other members, and Tend does the work on this member's disk and log. Both return the
  // pause before the next round.
  std::optional<base::Duration> Look();
  base::Duration Tend();

  // Logs advice that has lasted a while, and returns it.
  start::Advice Advise(const std::optional<start::Decision>& decision);
  start::Contents ReadContents() const;
  void FollowMoves(const start::Facts& facts);
  void EndInspections(const absl::StatusOr<std::string>& answer, size_t count);
  void NotePeer(const start::Card& self, const std::string& address, const start::Card& peer);
  void NoteAnswers(const start::Facts& facts, const start::Answers& answers);
  void CheckLog();
  // Refuses writes before a majority has joined a restored cluster, and while the log is deleted.
  void UpdateGate() const;
  void SaveNotes();
  void AnswerWantedFiles();
  void TidyUp(const start::Facts& facts) const;

  const Parts parts_;
  LocalMember& member_;
  start::PeerProber prober_;
  bool awaits_voters_ = false;
  bool lacks_log_ = false;
  std::atomic<bool> waits_for_restarts_{false};
  std::atomic<bool> hears_rival_{false};
  bool has_tidied_ = false;
  base::TimePoint files_due_;

  // Only the thread of Look uses these four.
  bool has_moves_ = false;
  std::optional<base::TimePoint> advice_since_;
  base::TimePoint advice_line_due_;
  std::string logged_help_;

  // Guards the next five.
  mutable std::mutex mutex_;
  start::Facts facts_;
  // The offer of a member that lacks the source of its restore. And the hash of a restore's flags
  // whose source this member has.
  start::RestoreOffer wanted_;
  std::string has_source_of_;
  std::vector<rpc::UnaryDone> inspections_;
  bool is_stopped_ = false;

  base::Worker looks_;
  base::Worker tending_;
};

}  // namespace server
