// SPDX-License-Identifier: Apache-2.0
//
// plan.h: what apply or rollback will write, and the keys that must not change until then.
//
// Threads: the main thread.

#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "client/ctl/command.h"
#include "client/ctl/command_line/caution.h"
#include "client/ctl/configuration/past.h"

namespace client {

class Plan {
 public:
  // `present` must outlive this. With `owns_prefix`, a new key with the prefix is a conflict too.
  Plan(std::string prefix, const KeysAtMoment* present, bool owns_prefix);

  // Each key may be given once. `note` is printed beside it.
  void Put(const std::string& key, std::string value, int64_t lease, std::string note = "");
  // Adds an edit that is complete already, such as a step of a rollback.
  void Add(datum::config::Edit edit, std::string note = "");
  void Delete(const std::string& key);
  void Skip(const std::string& key, std::string reason);
  // `is_excluded` gets a name as Patterns::MatchAllOf does. What it uses must outlive this.
  void Exclude(std::function<bool(const std::string& name)> is_excluded) {
    is_excluded_ = std::move(is_excluded);
  }
  // With a slash at its end, `key` stands for all keys that begin with it.
  bool Excludes(const std::string& key) const {
    return is_excluded_ && key.size() > prefix().size() &&
           is_excluded_(key.substr(prefix().size()));
  }

  // The command neither writes nor deletes a key with a lease.
  void SpareLeases() { spares_leases_ = true; }
  bool spares_leases() const { return spares_leases_; }

  enum Which { kDeleted, kChanged, kAll };
  // Skipped keys are not among them.
  std::vector<std::string> Keys(Which which) const;
  const auto& edits() const { return request_.edits(); }
  const datum::config::ApplyRequest& request() const { return request_; }
  const std::string& prefix() const { return request_.prefix(); }
  bool owns_prefix() const { return request_.unchanged_since() != 0; }
  const KeysAtMoment& present() const { return present_; }
  // What Run has proposed. Otherwise its id is 0.
  const datum::policy::Proposal& proposal() const { return proposal_; }
  // True if Run has withdrawn an older proposal.
  bool has_replaced() const { return has_replaced_; }

  // The cluster's wait then counts missing applications as gone.
  void ExpectApplications(int count) { expected_ = count; }

  void Warn(std::string surprise) { surprises_.push_back(std::move(surprise)); }
  // Warns if the plan so far deletes most of the present keys, or one with a lease.
  void WarnOfDeletions();

  // Prints the plan, and writes or proposes it unless that is a dry run. It follows a rollout
  // that begins at once to its end. Returns the new revision, or 0.
  absl::StatusOr<int64_t> Run(const Command& command, const std::string& message, Asks asks);
  // Takes back what Run has written as `revision`, unless one of those keys has changed again.
  // Returns the new revision.
  absl::StatusOr<int64_t> Undo(const Client& client, int64_t revision,
                               const std::string& message) const;

 private:
  struct Line {
    const char* action = "";
    std::string note;
  };

  absl::Status CheckLimits(bool proposes) const;
  // Returns the new revision. Sets `proposal_`, unless that is set or the write is direct.
  absl::StatusOr<int64_t> Submit(const Command& command);
  absl::Status Propose(const Command& command);
  std::string Summary() const;
  // `revision` is 0 if nothing was written.
  std::string Json(int64_t revision) const;

  const KeysAtMoment& present_;
  datum::config::ApplyRequest request_;
  // By key. Unchanged keys have none.
  std::map<std::string, Line> lines_;
  std::function<bool(const std::string& name)> is_excluded_;
  bool spares_leases_ = false;
  bool has_replaced_ = false;
  Surprises surprises_;
  datum::policy::Proposal proposal_;
  int writes_ = 0;
  int unchanged_ = 0;
  int expected_ = 0;
};

datum::config::Wait WaitOf(const PrefixArguments& wanted);

absl::StatusOr<bool> LeaseLives(const Client& client, int64_t lease);

}  // namespace client
