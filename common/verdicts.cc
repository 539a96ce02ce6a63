// SPDX-License-Identifier: Apache-2.0

#include "common/verdicts.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "base/sha256.h"

namespace common {

using datum::applications::Application;
using datum::applications::MemberApplications;

uint64_t OwnerOf(const std::string& user) {
  base::Sha256 hash;
  hash.Add(user);
  uint64_t owner = 0;
  for (const char byte : hash.Finish()) owner = owner << 8 | static_cast<uint8_t>(byte);
  return user.empty() ? 0 : owner;
}

void AskAbout(const std::vector<std::string>& keys, datum::applications::ListRequest* request) {
  request->mutable_keys()->Assign(keys.begin(), keys.end());
  if (request->ByteSizeLong() > 256 << 10) request->clear_keys();
}

Verdicts::Verdicts(Keys keys, int64_t revision, base::TimePoint now)
    : keys_(std::move(keys)), revision_(revision), began_(now), listed_at_(now) {
  std::ranges::sort(keys_);
}

void Verdicts::Expect(int count, bool is_inherited) {
  expected_ = count;
  is_inherited_ = is_inherited;
  if (is_inherited) settled_at_ = began_ + kTimeToMove;
}

// An older member names no owners. The owner 0 stands for any.
Verdicts::Id Verdicts::IdOf(uint64_t id, uint64_t owner) const {
  const auto first = by_id_.lower_bound({id, 0});
  const bool is_known = first != by_id_.end() && first->first.first == id;
  return is_known && (owner == 0 || first->first.second == 0) ? first->first : Id(id, owner);
}

void Verdicts::Add(Keys::value_type key) {
  const auto place = std::ranges::lower_bound(keys_, key);
  if (place != keys_.end() && *place == key) return;
  keys_.insert(place, std::move(key));
  needed_by_prefix_.clear();
}

bool Verdicts::Take(const datum::applications::ListResponse& listing, base::TimePoint now) {
  // An application counts its 5 s of silence from the last message before the stall.
  constexpr base::Duration kStall = std::chrono::seconds(3);
  if (now - std::exchange(listed_at_, now) >= kStall) stalled_at_ = now;
  const auto lose = [&](uint64_t member) {
    if (lost_at_.insert_or_assign(member, now).second) settled_at_ = now + kTimeToMove;
  };
  for (const MemberApplications& member : listing.members()) {
    for (const Application& application : member.departed()) {
      const Id id = IdOf(application);
      if (!by_id_.contains(id) || by_id_[id].state >= kPending) Judge(application);
      sightings_.try_emplace(id, Sighting{member.id()});
    }
  }
  for (auto& [id, verdict] : by_id_) {
    // A bystander that has died may have read a changed key for the first time.
    const Application& last = verdict.application;
    if (verdict.state == kPending)
      verdict.state = last.is_bystander() && last.report().stops() ? kIgnored : kGone;
  }
  silent_members_.clear();
  for (const uint64_t id : listing.removed_ids()) lose(id);
  bool is_truncated = false;
  std::vector<Id> newcomers;
  const auto meet = [&](Id id, uint64_t member) {
    if (!by_id_.contains(id)) newcomers.push_back(id);
    sightings_[id] = {member, now};
  };
  for (const MemberApplications& member : listing.members()) {
    if (member.outcome() != MemberApplications::ANSWERED) silent_members_.push_back(member.name());
    if (member.outcome() == MemberApplications::UNREACHABLE) lose(member.id());
    is_truncated = is_truncated || member.left_out() > 0;
    for (const Application& application : member.applications()) {
      meet(IdOf(application), member.id());
      Judge(application);
    }
    const std::set<uint64_t> restarts(member.restart_ids().begin(), member.restart_ids().end());
    for (int i = 0; i < member.accepted_ids_size(); ++i) {
      const auto acceptor =
          i < member.acceptors_size() ? member.acceptors(i) : MemberApplications::Acceptor();
      const Id id = IdOf(member.accepted_ids(i), acceptor.owner());
      meet(id, member.id());
      by_id_[id] = {acceptor.is_bystander()       ? kBystander
                    : restarts.contains(id.first) ? kRestarts
                                                  : kAccepted};
    }
  }
  const bool had_fault = is_inherited_ || !lost_at_.empty() || stalled_at_ > began_;
  bool may_return = size() < expected_ && now < began_ + (had_fault ? kTimeToReturn : kTimeToMove);
  bool has_dead = false;
  for (const auto& [id, verdict] : by_id_) {
    if (verdict.state == kGone) (MayReturn(&sightings_[id], now) ? may_return : has_dead) = true;
  }
  // The change has failed. Ignore new applications, or a crash loop would extend the wait forever.
  if (has_dead && now >= settled_at_) {
    for (const Id& id : newcomers) {
      const State state = by_id_[id].state;
      if (state == kPending || (IsAcceptance(state) && !has_survivor_)) by_id_.erase(id);
    }
  }
  FindSurvivor(now);
  const bool is_open = is_truncated || Has(kPending);
  if (Has(kRefused)) {
    refused_at_ = std::min(refused_at_, now);
    return !is_open || now - refused_at_ >= kTimeForReasons;
  }
  // A member that answers again may have restarted, and may not have its applications back yet.
  return !is_open && !may_return && accepting_since_.empty() && now >= settled_at_ &&
         (!HasOnlyCanaries() || Has(kGone));
}

// In a crash loop, each new process may accept the keys that it reads first.
void Verdicts::FindSurvivor(base::TimePoint now) {
  if (has_survivor_) return;
  const bool misses_some = Has(kGone);
  auto earlier = std::exchange(accepting_since_, {});
  for (const auto& [id, verdict] : by_id_) {
    if (!IsAcceptance(verdict.state)) continue;
    if (const Sighting& last = sightings_[id]; last.listed_at != now) {
      const bool has_just_gone = earlier.contains(id) || now - last.listed_at <= kTimeToNotice;
      has_survivor_ |= has_just_gone && WentWithMember(last);
      continue;
    }
    accepting_since_[id] = earlier.try_emplace(id, now).first->second;
    has_survivor_ |= !misses_some || now - accepting_since_[id] >= kTimeToMove;
  }
  if (has_survivor_) accepting_since_.clear();
}

bool Verdicts::WentWithMember(const Sighting& last) const {
  const auto lost = lost_at_.find(last.member);
  const base::TimePoint fault_at =
      lost == lost_at_.end() ? stalled_at_ : std::max(stalled_at_, lost->second);
  return last.listed_at <= fault_at + kTimeToNotice;
}

bool Verdicts::MayReturn(Sighting* last, base::TimePoint now) const {
  last->missed_at = std::min(last->missed_at, now);
  return now - last->missed_at < (WentWithMember(*last) ? kTimeToReturn : kTimeToMove);
}

void Verdicts::Judge(const Application& application) {
  const datum::applications::ReportRequest& report = application.report();
  int64_t needed = NeededBy(report);
  if (needed == 0) return;
  if (application.may_lack_delete()) needed = std::max(needed, report.accepted_revision() + 1);
  Verdict& verdict = by_id_[IdOf(application)];
  const bool has_accepted = report.accepted_revision() >= needed;
  if (application.is_bystander() && (has_accepted || report.refused_revision() >= needed)) {
    verdict = {has_accepted ? kBystander : kIgnored};
    // A refusal of a later revision, after ours was accepted, is about another change.
  } else if (report.refused_revision() >= needed &&
             (!has_accepted || verdict.state == kCanary || verdict.state == kRefused ||
              report.refused_revision() <= revision_)) {
    verdict = {kRefused, application};
  } else if (has_accepted && report.tried_ms() > 0) {
    verdict = {kCanary, application};
  } else if (has_accepted) {
    verdict = report.needs_restart().empty() ? Verdict{kAccepted} : Verdict{kRestarts, application};
  } else if (verdict.state >= kPending) {
    // The member that an application has left may still list its older report.
    verdict = {kPending, application};
  }
}

int64_t Verdicts::NeededBy(const datum::applications::ReportRequest& report) {
  int64_t needed = 0;
  for (const std::string& prefix : report.prefixes()) {
    const auto [known, is_new] = needed_by_prefix_.emplace(prefix, 0);
    for (auto key = std::ranges::lower_bound(keys_, prefix, {}, &Keys::value_type::first);
         is_new && key != keys_.end() && key->first.starts_with(prefix); ++key) {
      known->second = std::max(known->second, key->second);
    }
    needed = std::max(needed, known->second);
  }
  return needed;
}

bool Verdicts::Has(State state) const {
  return std::ranges::any_of(by_id_, [&](const auto& each) { return each.second.state == state; });
}

datum::policy::Verdict Verdicts::Result(bool is_late) const {
  constexpr int kNamedMax = 20;
  constexpr size_t kNamedBytesMax = 48 << 10;
  datum::policy::Verdict result;
  result.set_revision(revision_);
  result.mutable_silent_members()->Assign(silent_members_.begin(), silent_members_.end());
  std::map<State, std::vector<const Application*>> all;
  const int unseen = std::max(expected_ - size(), 0);
  const bool may_kill_all = (Has(kGone) || unseen > 0) && !has_survivor_;
  for (const auto& [id, verdict] : by_id_) {
    const bool has_accepted = IsAcceptance(verdict.state) || verdict.state == kBystander;
    if (may_kill_all && has_accepted && !accepting_since_.contains(id)) continue;
    all[verdict.state].push_back(&verdict.application);
  }
  result.set_accepted(static_cast<int>(all[kAccepted].size() + all[kRestarts].size() +
                                       all[kCanary].size() + all[kBystander].size()));
  for (const auto& [state, group] : {std::pair(kRefused, result.mutable_refused()),
                                     {kGone, result.mutable_gone()},
                                     {kPending, result.mutable_pending()},
                                     {kRestarts, result.mutable_restarts()},
                                     {kCanary, result.mutable_canaries()}}) {
    std::ranges::sort(all[state], {}, [](const Application* one) {
      return std::tie(one->report().name(), one->user(), one->client());
    });
    group->set_count(static_cast<int>(all[state].size()));
    for (const Application* one : all[state]) {
      if (group->first_size() == kNamedMax || result.ByteSizeLong() > kNamedBytesMax) break;
      *group->add_first() = *one;
    }
  }
  result.mutable_gone()->set_count(result.gone().count() + unseen);
  // A member may have died with its applications before any leader has seen them.
  const bool is_blind =
      size() == 0 && expected_ == 0 && (is_inherited_ || !silent_members_.empty());
  result.set_is_late(is_late || is_blind);
  return result;
}

}  // namespace common
