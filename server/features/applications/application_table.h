// SPDX-License-Identifier: Apache-2.0
//
// application_table.h: the last report of each application that is connected to this member, and
// the last change of each prefix that they follow. A report says which revision of its keys the
// application has accepted or refused.
//
// Threads: any.

#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "proto/applications.pb.h"
#include "rpc/handler.h"
#include "store/auth/auth_view.h"
#include "store/engine/engine.h"
#include "store/policy/policy_state.h"

namespace server {

// True if a key with this prefix can be among those of the request.
bool Concerns(const datum::applications::ListRequest& request, std::string_view prefix);

// Errors: those of store::Access::CheckRead.
absl::Status CheckPrefixes(const store::Access& access,
                           const datum::applications::ReportRequest& report);

void HideRestartNames(datum::applications::ReportRequest* report);
// A refusal may quote any value that its application reads. So a caller who may not read all these
// values gets no texts, and only the prefixes that concern the request.
void HideUnreadable(const datum::applications::ListRequest& request, const store::Access& access,
                    datum::applications::Application* application);

struct LastChange {
  int64_t revision = 0;
  // The revision of the state at the last update.
  int64_t seen_at = 0;
  // The number of keys. A drop reveals a delete that a snapshot has skipped and a compaction hides.
  int64_t keys = 0;
};

class ApplicationTable {
 public:
  // The number of applications in each state: current, lagging, needs_restart, refusing, unknown.
  using Counts = std::map<std::string, int64_t>;
  // Brings the last change of a prefix up to date. Returns false if it cannot.
  using LookUp = std::function<bool(const std::string& prefix, LastChange* known)>;

  struct Entry {
    datum::applications::Application application;
    store::Caller caller;
    base::TimePoint heard_at;
    // The revision of the store at the application's first report.
    int64_t joined_at = 0;
    base::TimePoint connected_at;
  };
  // The call on which an application sends its reports.
  using Owner = std::shared_ptr<rpc::Stream>;

  // Requires: all entries of an owner have the same prefixes.
  void Set(const Owner& owner, Entry entry);
  // Sets the rollout in the owner's last report. The owner's next report overwrites it.
  void NoteTrial(const Owner& owner, int64_t rollout);
  // `revision` is the store's current revision.
  void Remove(const Owner& owner, int64_t revision = 0);
  std::vector<std::pair<Owner, std::shared_ptr<const Entry>>> All() const;
  // Notes the deletes, because a compaction will drop them. `revision` is the store's revision.
  void OnCommit(std::span<const store::WriteOperation> batch, int64_t revision);
  void OnInstalled(int64_t revision);

  // Leaves out applications that are silent, or have lost the right to read their keys.
  datum::applications::MemberApplications List(const datum::applications::ListRequest& request,
                                               const store::AuthView& rights,
                                               const store::PolicyState& policy,
                                               base::TimePoint now) const;
  // Leaves out silent applications. Calls `look_up` once for each prefix.
  Counts Count(const LookUp& look_up, const store::PolicyState& policy, base::TimePoint now);

 private:
  struct Lister;
  struct Departure {
    std::shared_ptr<const Entry> entry;
    int64_t left_at = 0;
  };
  struct Followed {
    // Points to the values of entries_.
    std::set<const std::shared_ptr<const Entry>*> entries;
    LastChange looked_up;
    int64_t deleted_at = 0;
    // The revision of the last installed snapshot. OnCommit has missed the deletes that it skips.
    int64_t skipped_to = 0;
  };

  // Returns nothing if the revision is not known.
  std::optional<int64_t> UpdateChangeOf(const std::string& prefix, const LookUp& look_up);
  bool MayLackDelete(const datum::applications::ListRequest& request,
                     const datum::applications::ReportRequest& report) const;
  void ListDeparted(const datum::applications::ListRequest& request, const Lister& lister,
                    base::TimePoint now, datum::applications::MemberApplications* list) const;
  std::vector<std::shared_ptr<const Entry>> Find(
      const datum::applications::ListRequest& request) const;

  // OnCommit has seen each delete up to this revision, unless a snapshot has skipped it.
  std::atomic<int64_t> revision_ = 0;
  mutable std::mutex mutex_;
  // Entries never change, so a listing copies only pointers while event loops wait for the lock.
  std::map<Owner, std::shared_ptr<const Entry>> entries_;
  std::map<std::string, Followed, std::less<>> by_prefix_;
  // The last reports of applications whose call has ended. The newest is the last.
  std::deque<Departure> departed_;
  size_t departed_bytes_ = 0;
};

}  // namespace server
