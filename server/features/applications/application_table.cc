// SPDX-License-Identifier: Apache-2.0

#include "server/features/applications/application_table.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/status.h"
#include "common/verdicts.h"
#include "server/features/applications/audience.h"
#include "store/format/keys.h"

namespace server {
namespace {

using datum::applications::ListRequest;
using datum::applications::MemberApplications;
using datum::applications::ReportRequest;

constexpr size_t kListedBytesMax = 2 << 20;
constexpr size_t kDepartedBytesMax = 1 << 20;
constexpr int kAcceptedIdsMax = 100'000;
constexpr std::string_view kWithoutEnd("\0", 1);

size_t BytesOfDeparted(const ApplicationTable::Entry& entry) {
  return sizeof(entry) + entry.application.ByteSizeLong();
}

bool IsSilent(const ApplicationTable::Entry& entry, base::TimePoint now) {
  return now - entry.heard_at > std::chrono::seconds(int{ReportRequest::SILENT_SECONDS_MAX});
}

// An application that waits for its first response has no keys yet, so only a rollout lists it.
bool IsBeforeStart(const ReportRequest& report) { return report.starts() && report.rollout() == 0; }

// A canary that has not reported its return may still use the values of an ended rollout.
std::shared_ptr<const ApplicationTable::Entry> WithoutDoubtfulAcceptance(
    std::shared_ptr<const ApplicationTable::Entry> entry, const store::PolicyState& policy) {
  const ReportRequest& report = entry->application.report();
  if (report.rollout() == 0) return entry;
  const store::ProposalRecord* const record = policy.FindProposal(report.rollout());
  if (record != nullptr && store::IsRolling(record->proposal())) return entry;
  const auto copy = std::make_shared<ApplicationTable::Entry>(*entry);
  copy->application.mutable_report()->clear_accepted_revision();
  return copy;
}

// Visits each value of the map whose key is a prefix of `key`.
void ForEachPrefixOf(auto& by_prefix, std::string_view key, const auto& visit) {
  for (auto place = by_prefix.upper_bound(key); place != by_prefix.begin();) {
    const std::string& prefix = (--place)->first;
    const auto common_end = std::ranges::mismatch(key, prefix).in1;
    if (key.starts_with(prefix)) {
      visit(place->second);
    } else {
      place = by_prefix.upper_bound(std::string_view(key.begin(), common_end));
    }
  }
}

}  // namespace

bool Concerns(const ListRequest& request, std::string_view prefix) {
  const std::string& end = request.range_end();
  return request.key().starts_with(prefix) ||
         (prefix > request.key() && (end == kWithoutEnd || prefix < end));
}

absl::Status CheckPrefixes(const store::Access& access, const ReportRequest& report) {
  for (const std::string& prefix : report.prefixes()) {
    const std::string end = store::EndOfPrefix(prefix);
    RETURN_IF_ERROR(
        access.CheckRead(prefix.empty() ? kWithoutEnd : prefix, end.empty() ? kWithoutEnd : end));
  }
  return absl::OkStatus();
}

void HideRestartNames(ReportRequest* report) {
  if (!report->needs_restart().empty()) report->set_needs_restart("...");
}

void HideUnreadable(const ListRequest& request, const store::Access& access,
                    datum::applications::Application* application) {
  ReportRequest* const report = application->mutable_report();
  if (CheckPrefixes(access, *report).ok()) return;
  application->set_is_partial(true);
  report->clear_refusal();
  report->clear_trial_failure();
  report->clear_read_keys();
  HideRestartNames(report);
  for (const std::string& prefix : std::exchange(*report->mutable_prefixes(), {})) {
    if (Concerns(request, prefix)) report->add_prefixes(prefix);
  }
}

void ApplicationTable::Set(const Owner& owner, Entry entry) {
  const auto shared = std::make_shared<const Entry>(std::move(entry));
  const std::lock_guard lock(mutex_);
  const auto [place, is_new] = entries_.insert_or_assign(owner, shared);
  if (!is_new) return;
  for (const std::string& prefix : shared->application.report().prefixes()) {
    by_prefix_[prefix].entries.insert(&place->second);
  }
}

void ApplicationTable::NoteTrial(const Owner& owner, int64_t rollout) {
  const std::lock_guard lock(mutex_);
  const auto place = entries_.find(owner);
  if (place == entries_.end()) return;
  const auto copy = std::make_shared<Entry>(*place->second);
  ReportRequest& report = *copy->application.mutable_report();
  report.set_rollout(rollout);
  report.clear_tried_ms();
  report.clear_trial_failure();
  place->second = copy;
}

void ApplicationTable::Remove(const Owner& owner, int64_t revision) {
  const std::lock_guard lock(mutex_);
  const auto place = entries_.find(owner);
  if (place == entries_.end()) return;
  for (const std::string& prefix : place->second->application.report().prefixes()) {
    auto& followers = by_prefix_[prefix].entries;
    followers.erase(&place->second);
    if (followers.empty()) by_prefix_.erase(prefix);
  }
  departed_.push_back({place->second, revision});
  departed_bytes_ += BytesOfDeparted(*place->second);
  for (; departed_bytes_ > kDepartedBytesMax; departed_.pop_front())
    departed_bytes_ -= BytesOfDeparted(*departed_.front().entry);
  entries_.erase(place);
}

auto ApplicationTable::All() const -> std::vector<std::pair<Owner, std::shared_ptr<const Entry>>> {
  const std::lock_guard lock(mutex_);
  return {entries_.begin(), entries_.end()};
}

void ApplicationTable::OnCommit(std::span<const store::WriteOperation> batch, int64_t revision) {
  for (const store::WriteOperation& write : batch) {
    if (write.family != store::Family::kDeleted || write.is_delete) continue;
    const int64_t deleted_at = store::DecodeRevision(write.value.data()).main;
    const std::lock_guard lock(mutex_);
    ForEachPrefixOf(by_prefix_, write.key, [&](Followed& one) { one.deleted_at = deleted_at; });
  }
  revision_ = revision;
}

void ApplicationTable::OnInstalled(int64_t revision) {
  const std::lock_guard lock(mutex_);
  for (auto& [prefix, followed] : by_prefix_) followed.skipped_to = revision;
  revision_ = revision;
}

std::optional<int64_t> ApplicationTable::UpdateChangeOf(const std::string& prefix,
                                                        const LookUp& look_up) {
  std::unique_lock lock(mutex_);
  auto place = by_prefix_.find(prefix);
  LastChange known = place == by_prefix_.end() ? LastChange() : place->second.looked_up;
  lock.unlock();
  if (!look_up(prefix, &known)) return std::nullopt;
  lock.lock();
  place = by_prefix_.find(prefix);
  if (place == by_prefix_.end()) return known.revision;
  Followed& followed = place->second;
  if (known.keys < followed.looked_up.keys)
    followed.deleted_at = std::max(followed.deleted_at, followed.looked_up.seen_at + 1);
  followed.looked_up = known;
  return std::max(known.revision, followed.deleted_at);
}

bool ApplicationTable::MayLackDelete(const ListRequest& request,
                                     const ReportRequest& report) const {
  if (report.accepted_revision() >= request.deletes_until()) return false;
  if (revision_ < request.deletes_until()) return true;
  const std::lock_guard lock(mutex_);
  return std::ranges::any_of(report.prefixes(), [&](const std::string& prefix) {
    const auto place = by_prefix_.find(prefix);
    if (place == by_prefix_.end() || !Concerns(request, prefix)) return false;
    const Followed& followed = place->second;
    return followed.deleted_at > report.accepted_revision() ||
           followed.looked_up.seen_at < followed.skipped_to;
  });
}

// Sorts applications by the keys that a request names.
struct ApplicationTable::Lister {
  bool Wants(const Entry& entry) const {
    return (request.with_ended_trials() || !IsBeforeStart(entry.application.report())) &&
           (request.keys().empty() || audience.IsFollower(entry.application));
  }
  bool IsBystander(const Entry& entry) const {
    const ReportRequest& report = entry.application.report();
    return !request.keys().empty() && !audience.IsReader(entry.application) &&
           (report.accepted_revision() != 0 || report.refused_revision() != 0);
  }

  const ListRequest& request;
  const Audience audience{{request.keys().begin(), request.keys().end()}};
};

void ApplicationTable::ListDeparted(const ListRequest& request, const Lister& lister,
                                    base::TimePoint now, MemberApplications* list) const {
  std::unique_lock lock(mutex_);
  const std::deque<Departure> departed = departed_;
  lock.unlock();
  for (const auto& [entry, left_at] : departed) {
    const ReportRequest& report = entry->application.report();
    const bool is_wanted = request.with_ended_trials()
                               ? report.stops() || !report.trial_failure().empty()
                               : entry->joined_at < request.connected_at() &&
                                     request.connected_at() <= left_at && !IsSilent(*entry, now);
    const auto concerns = [&](const std::string& prefix) { return Concerns(request, prefix); };
    if (!is_wanted || !lister.Wants(*entry) || std::ranges::none_of(report.prefixes(), concerns))
      continue;
    (*list->add_departed() = entry->application).set_is_bystander(lister.IsBystander(*entry));
  }
}

std::vector<std::shared_ptr<const ApplicationTable::Entry>> ApplicationTable::Find(
    const ListRequest& request) const {
  std::vector<std::shared_ptr<const Entry>> found;
  const auto add = [&](const Followed& followed) {
    for (const auto* entry : followed.entries) found.push_back(*entry);
  };
  const std::string_view key = request.key();
  const std::lock_guard lock(mutex_);
  ForEachPrefixOf(by_prefix_, key, add);
  for (auto place = by_prefix_.upper_bound(key);
       place != by_prefix_.end() && Concerns(request, place->first); ++place) {
    add(place->second);
  }
  return found;
}

MemberApplications ApplicationTable::List(const ListRequest& request, const store::AuthView& rights,
                                          const store::PolicyState& policy,
                                          base::TimePoint now) const {
  std::vector<std::shared_ptr<const Entry>> found = Find(request);
  std::ranges::sort(found, {}, [](const std::shared_ptr<const Entry>& entry) {
    const ReportRequest& report = entry->application.report();
    return std::tuple(report.rollout() == 0, report.refused_revision() == 0,
                      report.accepted_revision(), report.id(), entry.get());
  });
  // An application is found once for each of its prefixes.
  found.erase(std::unique(found.begin(), found.end()), found.end());

  MemberApplications list;
  const Lister lister = {request};
  if (request.connected_at() > 0 || request.with_ended_trials())
    ListDeparted(request, lister, now, &list);
  size_t bytes = 0;
  for (auto& entry : found) {
    entry = WithoutDoubtfulAcceptance(std::move(entry), policy);
    const ReportRequest& report = entry->application.report();
    if (IsSilent(*entry, now) || !lister.Wants(*entry) ||
        !CheckPrefixes(store::Access(rights, entry->caller), report).ok()) {
      continue;
    }
    const bool has_accepted =
        request.revision() > 0 && report.accepted_revision() >= request.revision();
    if (!has_accepted || !report.needs_restart().empty() || report.tried_ms() > 0 ||
        report.refused_revision() >= request.revision()) {
      bytes += entry->application.ByteSizeLong();
      if (bytes <= kListedBytesMax) {
        auto* const listed = list.add_applications();
        *listed = entry->application;
        listed->set_may_lack_delete(MayLackDelete(request, report));
        listed->set_is_bystander(lister.IsBystander(*entry));
        if (request.with_ended_trials())
          listed->set_connected_ms((now - entry->connected_at) / std::chrono::milliseconds(1));
        // A member of 0.3 would pass the names of these settings on to any caller.
        if (!request.guards_restarts()) HideRestartNames(listed->mutable_report());
        continue;
      }
    }
    // A wait counts an application that is left out as one that has not answered.
    if (!has_accepted) {
      list.set_left_out(list.left_out() + 1);
    } else if (list.accepted_ids_size() < kAcceptedIdsMax) {
      list.add_accepted_ids(report.id());
      MemberApplications::Acceptor& acceptor = *list.add_acceptors();
      acceptor.set_owner(common::OwnerOf(entry->application.user()));
      acceptor.set_is_bystander(lister.IsBystander(*entry));
      if (!report.needs_restart().empty()) list.add_restart_ids(report.id());
    }
  }
  return list;
}

ApplicationTable::Counts ApplicationTable::Count(const LookUp& look_up,
                                                 const store::PolicyState& policy,
                                                 base::TimePoint now) {
  Counts counts = {
      {"current", 0}, {"lagging", 0}, {"needs_restart", 0}, {"refusing", 0}, {"unknown", 0}};
  std::map<std::string, std::optional<int64_t>> changed_at;
  for (auto& [owner, entry] : All()) {
    if (IsSilent(*entry, now) || IsBeforeStart(entry->application.report())) continue;
    entry = WithoutDoubtfulAcceptance(std::move(entry), policy);
    const ReportRequest& report = entry->application.report();
    bool is_unknown = false;
    bool lags = report.accepted_revision() == 0;
    for (const std::string& prefix : report.prefixes()) {
      const auto [known, is_new] = changed_at.try_emplace(prefix);
      if (is_new) known->second = UpdateChangeOf(prefix, look_up);
      is_unknown |= !known->second.has_value();
      lags |= known->second > report.accepted_revision();
    }
    if (report.refused_revision() != 0) {
      ++counts["refusing"];
    } else if (lags) {
      ++counts["lagging"];
    } else if (is_unknown) {
      ++counts["unknown"];
    } else {
      ++counts[report.needs_restart().empty() ? "current" : "needs_restart"];
    }
  }
  return counts;
}

}  // namespace server
