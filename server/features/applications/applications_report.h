// SPDX-License-Identifier: Apache-2.0
//
// applications_report.h: the service Applications. It takes the reports in which this member's
// clients accept or refuse a revision, and lists the reports from all members.
//
// Threads: reports on the event loops; listings as in Survey.
// Errors:  those of a serializable Range of the keys, and those of Survey.

#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <vector>

#include "base/worker.h"
#include "proto/applications.pb.h"
#include "rpc/handler.h"
#include "server/features/applications/application_table.h"
#include "server/features/applications/trials.h"
#include "server/members/survey.h"
#include "server/methods/method_registry.h"
#include "server/replica/gate.h"

namespace server {

inline void KeysOfReport(const datum::applications::ReportRequest& report, RequestKeys* keys) {
  for (const std::string& prefix : report.prefixes()) keys->AddPrefix(prefix);
}

inline constexpr Method kReportMethod = {
    .path = "/datum.applications.Applications/Report",
    .routes = {"/datum/v1/applications/report"},
    .right = MethodRight::kUser,
    .keys = kKeysBy<datum::applications::ReportRequest, KeysOfReport>,
    // Like a watch, reports must not count against the application's limit of requests.
    .rate_limit = RateLimit::kNever,
    .audited_fields = "name prefixes accepted_revision refused_revision",
    .audited_by_default = false,
};

inline constexpr Method kApplicationsMethod = {
    .path = "/datum.applications.Applications/List",
    .routes = {"/datum/v1/applications/list"},
    .right = MethodRight::kUser,
    .keys = kRangeOf<datum::applications::ListRequest>,
    .audited_fields = "key range_end",
};

class ApplicationsReport {
 public:
  // Adds the methods to `registry`. `gate` must outlive this object.
  ApplicationsReport(const Survey::Parts& parts, const Gate* gate, MethodRegistry* registry);

  Survey& survey() { return survey_; }
  // Counts the applications and sends them their trials, while there are any.
  void Start();
  // Also aborts the Report calls, which would delay the stop of the server.
  void Stop();
  ApplicationTable::Counts counts() const;
  // The apply thread calls these two.
  void OnCommit(std::span<const store::WriteOperation> batch);
  void OnInstalled();
  Trials& trials() { return trials_; }

  // For a survey with a ListRequest: ListOwn answers for this member, and Join combines the
  // answers. Neither checks the caller's rights.
  void ListOwn(const std::string& question, const rpc::UnaryDone& done) const;
  datum::applications::ListResponse Join(const std::vector<Survey::Reply>& replies) const;

 private:
  void Serve(const rpc::Call& call, datum::applications::ListRequest request,
             const rpc::UnaryDone& done);
  // Counts the applications again, and returns the pause until the next call. It reads the disk.
  base::Duration Recount();
  void NoteMembers();
  std::vector<uint64_t> JustRemoved() const;

  const State* const state_;
  const Gate* const gate_;
  // Shared, because a call that has waited for its rights may end after this object.
  const std::shared_ptr<ApplicationTable> table_ = std::make_shared<ApplicationTable>();
  Trials trials_;
  Survey survey_;
  mutable std::mutex mutex_;
  // Guarded by mutex_.
  ApplicationTable::Counts counts_;
  // base::kForever for a present member.
  std::map<uint64_t, base::TimePoint> removed_at_;
  base::Worker counter_;
};

}  // namespace server
