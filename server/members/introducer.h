// SPDX-License-Identifier: Apache-2.0
//
// introducer.h: finds the identity of a member that starts with an empty data directory. It asks
// the other members, and answers their questions, until the identity is decided (introduction.h).
//
// Threads: Run blocks its thread. Other members get their answers on threads of the transport.

#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/time.h"
#include "proto/peer.pb.h"
#include "raft/core/types.h"
#include "server/config/config.h"
#include "server/members/introduction.h"
#include "server/members/listed_members.h"
#include "server/members/peer_book.h"
#include "server/tls/tls_contexts.h"

namespace server {

// The identity that this member got.
struct Introduced {
  uint64_t cluster_id = 0;
  uint64_t member_id = 0;
  // The members of a new cluster. Empty if this member joined an existing one.
  std::vector<Member> founders;
  // The addresses of the other members.
  std::map<uint64_t, PeerPlace> known;
  raft::HardState hard_state;
  // See datum.disk.Identity.
  std::vector<std::string> restore_ids;
  int64_t restored_revision = 0;
};

// Each returns what shows that the cluster has had data, or an empty text.
struct FormerData {
  std::function<std::string()> in_backups;
  // It needs the network, so it is asked only just before a new cluster would form.
  std::function<std::string()> in_archive;
};

class Introducer {
 public:
  Introducer(const Config& config, const InitialCluster& initial, std::string data_dir_uuid,
             TlsContexts tls, const base::Clock* clock, FormerData former);

  // `may_found`: this member may form a new cluster with others. `heard_living` is called once,
  // when an existing cluster answers. From then on this member does not form a new one.
  // Errors: Cancelled if `stop_asked` returns true; errors of the listening address;
  // FailedPrecondition if no other member is known.
  absl::StatusOr<Introduced> Run(bool may_found, const std::function<void()>& heard_living,
                                 const std::function<bool()>& stop_asked);

 private:
  using Answered = ListedMembers::Answered;

  datum::peer::IntroduceRequest RequestFor(const std::string& address) const;
  // True if one of the answers shows that the cluster exists.
  bool FindCluster(const std::vector<Answered>& answers);
  void LookForBackups();
  bool ArchiveIsEmpty();
  datum::peer::IntroduceResponse Answer(const datum::peer::IntroduceRequest& request) const;
  Introduced Found(const std::vector<datum::peer::IntroduceResponse>& answers) const;
  Introduced Join(const datum::peer::IntroduceResponse& answer) const;
  void AdoptRegisteredUrls(const std::vector<datum::peer::IntroduceResponse>& answers);
  // True if the answer comes from another cluster than the one that the flags describe. The flags
  // of a member that joins describe no cluster, so it accepts every answer.
  bool IsStranger(const datum::peer::IntroduceResponse& answer) const;
  void LogStrangers(const std::vector<Answered>& answers);
  void LogWaiting(bool may_found, const std::vector<Answered>& answers);

  const Config& config_;
  const InitialCluster& initial_;
  const std::string uuid_;
  const TlsContexts tls_;
  const base::Clock* const clock_;
  const FormerData former_;
  mutable std::mutex mutex_;
  // What former_ has found. Only Run writes them, the first one under mutex_.
  std::string in_backups_;
  std::string in_archive_;
  base::TimePoint backups_due_ = base::TimePoint::min();
  base::TimePoint archive_due_ = base::TimePoint::min();
  // By address. The cluster has another id than the flags give if it was restored, or has grown.
  std::map<std::string, uint64_t> cluster_ids_;
  // The peer URLs by which the other members know this one.
  std::vector<std::string> own_urls_;
  // An existing cluster has answered, so this member must not form a new one.
  std::atomic<bool> heard_living_{false};
  base::TimePoint log_due_ = base::TimePoint::min();
  // The ids of other clusters that have been logged.
  std::set<uint64_t> strangers_;
};

}  // namespace server
