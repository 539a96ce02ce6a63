// SPDX-License-Identifier: Apache-2.0
//
// No index leads from a range of keys to its newest changes, because each write would pay for it.
// Two searches take turns instead. One goes back through all changes, and is quick if the range is
// busy. The other one looks at each key of the range, and is quick if the range is small.

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "store/history/change_list.h"
#include "store/history/compacted_reviews.h"
#include "store/history/moment.h"
#include "store/history/reads.h"
#include "store/policy/policy_state.h"

namespace store {
namespace {

using datum::config::HistoryRequest;
using datum::config::HistoryResponse;

// What a page tells the next one.
struct Position {
  Revision after;
  // For one key: a change of it in a later revision than `after`. Main 0 if none is known.
  Revision hint;
  // The search by key has failed, so it is not tried again.
  bool has_many_keys = false;

  std::string Encode() const {
    return RevisionKey(after) + RevisionKey(hint) + (has_many_keys ? '1' : '0');
  }
};

absl::StatusOr<Position> DecodePosition(std::string_view page, const View& view) {
  if (page.size() != 2 * kRevisionBytes + 1) return BadPage();
  const Position position{DecodeRevision(page.data()), DecodeRevision(page.data() + kRevisionBytes),
                          page.back() == '1'};
  const Revision after = position.after;
  const bool is_valid = after.main > 0 && after.main <= view.numbers.revision &&
                        after >= StartOf(after.main) && after.sub < INT32_MAX;
  return is_valid ? absl::StatusOr<Position>(position) : BadPage();
}

// Finds the next changes of a range in one list.
class Finder {
 public:
  Finder(const ChangeList* list, const KeyRange& range, size_t wanted, Position* position)
      : list_(*list), range_(range), wanted_(wanted), position_(*position) {}

  // Moves the position behind what it has found, or further.
  absl::StatusOr<std::vector<Revision>> Run(const HistoryWork& work) && {
    // A step by revision costs about as much as this many keys.
    constexpr int64_t kKeysPerChange = 16;
    const auto wanted = static_cast<int64_t>(wanted_);
    if (!range_.single) RETURN_IF_ERROR(ByRevision(std::min(2 * wanted, work.by_revision)));
    for (const int64_t steps : {work.by_key / 5, work.by_key}) {
      if (IsDone() || position_.has_many_keys) break;
      ASSIGN_OR_RETURN(const bool has_seen_all_keys, ByKey(steps));
      if (has_seen_all_keys) break;
      RETURN_IF_ERROR(ByRevision(steps / kKeysPerChange));
      position_.has_many_keys = steps == work.by_key && !range_.single;
    }
    RETURN_IF_ERROR(ByRevision(work.by_revision));
    return std::move(found_);
  }

 private:
  bool IsDone() const { return found_.size() >= wanted_ || position_.after.main <= list_.floor(); }
  bool IsAhead(Revision revision) const { return NewestFirst()(position_.after, revision); }

  absl::Status ByRevision(int64_t steps) {
    if (IsDone()) return absl::OkStatus();
    bool goes_on = true;
    RETURN_IF_ERROR(list_.Scan(position_.after, [&](std::string_view key, Revision revision) {
      position_.after = revision;
      if (!key.empty() && range_.Contains(key)) found_.push_back(revision);
      return goes_on = --steps > 0 && !IsDone();
    }));
    if (goes_on) position_.after = StartOf(list_.floor());
    return absl::OkStatus();
  }

  // Searches key by key. Returns false, and changes nothing, if `steps` are not enough.
  absl::StatusOr<bool> ByKey(int64_t steps) {
    steps_ = steps;
    const size_t wanted = wanted_ - found_.size();
    // The keys with the newest changes. The others have none above `floor`.
    std::map<Revision, std::string, NewestFirst> heads;
    int64_t floor = list_.floor();
    absl::Status status;
    RETURN_IF_ERROR(list_.ScanKeys(range_, [&](std::string_view key, Revision newest) {
      std::optional<Revision> head;
      status = FindHead(key, position_.hint.main != 0 ? position_.hint : newest, &head);
      if (head.has_value() && head->main > floor) heads.emplace(*head, key);
      if (heads.size() > wanted) floor = std::max(floor, heads.extract(--heads.end()).key().main);
      return status.ok() && --steps_ > 0;
    }));
    RETURN_IF_ERROR(status);
    std::set<Revision, NewestFirst> best;
    const auto take = [&](std::string_view /*key*/, Revision revision) {
      const bool is_too_old = best.size() == wanted && revision.main < best.rbegin()->main;
      if (revision.main <= floor || is_too_old) return false;
      if (IsAhead(revision)) best.insert(revision);
      if (best.size() > wanted) best.erase(--best.end());
      return --steps_ > 0;
    };
    for (const auto& [head, key] : heads) {
      if (steps_ > 0 && head.main > floor)
        RETURN_IF_ERROR(list_.ScanKey(key, head, head.main, take));
    }
    if (steps_ <= 0) return false;
    found_.insert(found_.end(), best.begin(), best.end());
    const Revision reached = best.size() == wanted ? *best.rbegin() : StartOf(floor);
    if (IsAhead(reached)) position_.after = reached;
    return true;
  }

  // The newest change of the key that follows the position.
  absl::Status FindHead(std::string_view key, Revision newest, std::optional<Revision>* head) {
    if (IsAhead(newest)) {
      *head = newest;
      return absl::OkStatus();
    }
    // A lookup costs several steps of a scan.
    constexpr int64_t kLookupSteps = 4;
    return list_.ScanKey(key, newest, position_.after.main, [&](std::string_view, Revision change) {
      if (IsAhead(change)) *head = change;
      return !head->has_value() && (steps_ -= kLookupSteps) > 0;
    });
  }

  const ChangeList& list_;
  const KeyRange range_;
  const size_t wanted_;
  Position& position_;
  std::vector<Revision> found_;
  int64_t steps_ = 0;
};

class Page {
 public:
  Page(const View* view, const HistoryRequest* request, const HistoryWork& work,
       HistoryResponse* response)
      : view_(*view),
        request_(*request),
        range_(KeyRangeOf(request->key(), request->range_end())),
        size_(PageSize(request->limit(), 100, 1000)),
        work_(work),
        response_(*response) {}

  absl::Status Fill() {
    const std::string& page = request_.page();
    if (page.size() == 1 + kRevisionBytes && page[0] == kReviewPageMark)
      return AddCompactedReviews(view_, range_, DecodeRevision(page.data() + 1), size_, &response_);
    // A trim of some keys must not hide the changes of the others, unless rules have them all.
    const bool is_retained = CompleteFrom(*view_.retention, range_).has_value();
    const int64_t compacted = range_.single || is_retained ? view_.CompactRevisionOf(range_)
                                                           : view_.numbers.compact_revision;
    const UncompactedChanges uncompacted(&view_, compacted);
    RETURN_IF_ERROR(Begin(uncompacted));
    const bool begins_compacted = position_.after.main < compacted;
    RETURN_IF_ERROR(Add(uncompacted));
    if (!response_.next().empty() || compacted <= 0) return absl::OkStatus();
    const Revision retained_from = position_.after;
    const int uncompacted_changes = response_.changes_size();
    RETURN_IF_ERROR(Add(RetainedChanges(&view_)));
    if (response_.next().empty() && response_.changes_size() == uncompacted_changes) {
      RETURN_IF_ERROR(AddCompactedDatum(retained_from));
    }
    const bool is_lost = request_.page().empty() && begins_compacted &&
                         response_.changes().empty() && response_.next().empty() && !is_retained;
    if (is_lost) return NotRetained(view_, range_);
    if (!response_.next().empty() || view_.policy->counters.review() == 0) return absl::OkStatus();
    const int64_t through =
        RevisionOfMoment(view_, range_, request_.at()).value_or(retained_from.main);
    return AddCompactedReviews(view_, range_, {through, 0}, size_, &response_);
  }

 private:
  absl::Status Begin(const UncompactedChanges& uncompacted) {
    if (request_.page().empty()) {
      ASSIGN_OR_RETURN(const int64_t revision, RevisionOfMoment(view_, range_, request_.at()));
      position_.after = StartOf(revision);
      return absl::OkStatus();
    }
    ASSIGN_OR_RETURN(position_, DecodePosition(request_.page(), view_));
    // The client may have forged the hint, to read the changes of another key.
    bool is_own = false;
    const Revision hint = position_.hint;
    if (range_.single && hint.main > std::max(position_.after.main, uncompacted.floor())) {
      const auto compare = [&](const Change& change) {
        is_own = change.key == range_.begin;
        return absl::OkStatus();
      };
      RETURN_IF_ERROR(uncompacted.Find(hint, compare).status());
    }
    if (!is_own) position_.hint = {};
    return absl::OkStatus();
  }

  // Sets `next` unless the list has ended.
  absl::Status Add(const ChangeList& list) {
    Position searched = position_;
    // One more than fits shows whether there is a next page.
    const size_t wanted = size_ + 1 - static_cast<size_t>(response_.changes_size());
    ASSIGN_OR_RETURN(const std::vector<Revision> found,
                     Finder(&list, range_, wanted, &searched).Run(work_));
    position_.has_many_keys = searched.has_many_keys;
    for (const Revision revision : found) {
      if (EndsBefore()) return absl::OkStatus();
      ASSIGN_OR_RETURN(RetainedRecord record, list.Read(revision, request_.with_values()));
      bytes_ += record.ByteSizeLong();
      response_.add_changes()->Swap(record.mutable_change());
      if (range_.single && last_shown_.main > revision.main) position_.hint = last_shown_;
      position_.after = last_shown_ = revision;
    }
    position_.after = searched.after;
    if (searched.after.main > list.floor()) {
      response_.set_next(position_.Encode());
    } else {
      position_ = {searched.after};
    }
    return absl::OkStatus();
  }

  // Called when there is another change. True if it belongs to the next page.
  bool EndsBefore() {
    if (static_cast<size_t>(response_.changes_size()) < size_ && bytes_ < kPageBytes) return false;
    response_.set_next(position_.Encode());
    return true;
  }

  // Without a rule, a compaction leaves only the version that was current then.
  absl::Status AddCompactedDatum(Revision after) {
    if (!range_.single) return absl::OkStatus();
    position_ = {after};
    const auto add = [&](const Datum& datum) {
      if (!NewestFirst()(after, datum.mod_revision) || EndsBefore()) return;
      datum::config::Change* const shown = response_.add_changes();
      FillPut(range_.begin, datum, shown);
      if (!request_.with_values()) shown->clear_value();
    };
    const KeySpace keys = view_.keys().WithoutValues(!request_.with_values());
    return keys.Get(range_.begin, view_.CompactRevisionOf(range_), add).status();
  }

  const View& view_;
  const HistoryRequest& request_;
  const KeyRange range_;
  const size_t size_;
  const HistoryWork work_;
  HistoryResponse& response_;
  Position position_;
  Revision last_shown_;
  size_t bytes_ = 0;
};

}  // namespace

absl::Status ReadHistory(const View& view, const Caller& caller, const HistoryRequest& request,
                         HistoryResponse* response, const HistoryWork& work) {
  RETURN_IF_ERROR(view.auth->CheckRead(caller, request.key(), request.range_end()));
  const KeyRange range = KeyRangeOf(request.key(), request.range_end());
  // A purge relies on it for each key of the range.
  response->set_compact_revision(range.single ? view.CompactRevisionOf(range)
                                              : view.numbers.compact_revision);
  if (range.empty()) return absl::OkStatus();
  return Page(&view, &request, work, response).Fill();
}

}  // namespace store
