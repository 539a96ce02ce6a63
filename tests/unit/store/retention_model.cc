// SPDX-License-Identifier: Apache-2.0

#include "tests/unit/store/retention_model.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/utf8.h"
#include "gtest/gtest.h"
#include "store/format/state_format.h"
#include "store/history/reads.h"
#include "store/history/retention_pass.h"
#include "store/retention/records.h"
#include "tests/unit/store/model_reads.h"

namespace store {
namespace {

namespace config = datum::config;

bool IsDelete(const mvccpb::KeyValue& change) { return change.version() == 0; }

// For both kinds of message.
template <typename Change>
std::string Line(const Change& change) {
  return absl::StrCat(change.key(), " ", change.mod_revision(), " ", change.create_revision(), " ",
                      change.version(), " ", change.lease(), " ", change.value(), "\n");
}

std::string Lines(std::span<const mvccpb::KeyValue> changes) {
  std::string lines;
  for (const mvccpb::KeyValue& change : changes) lines += Line(change);
  return lines;
}

absl::Status Expect(bool holds, const std::string& otherwise) {
  return holds ? absl::OkStatus() : absl::InternalError(otherwise);
}

// Keys consist of a letter and a digit.
std::string KeyOf(const std::string& prefix) { return prefix.empty() ? "a" : prefix; }
std::string EndOf(const std::string& prefix) {
  return prefix.empty() ? std::string(1, '\0') : EndOfPrefix(prefix);
}

// Adds up the records that the changes need, and compares them with the family and its size.
absl::Status CheckRetainedRecords(const View& view) {
  int64_t records = 0;
  int64_t bytes = 0;
  std::map<int64_t, int64_t> sharers;
  RETURN_IF_ERROR(ScanRetained(*view.reader, {view.numbers.revision}, [&](StoredRecord& record) {
    const StoredRecord::Change& change = record.change();
    records += change.value_size() > 0 ? 3 : 2;
    bytes +=
        static_cast<int64_t>(change.key().size() + record.ByteSizeLong()) + change.value_size();
    if (record.shares_note()) ++sharers[change.mod_revision()];
    return true;
  }));
  for (const auto& [revision, count] : sharers) {
    ASSIGN_OR_RETURN(const SharedNote note, ReadNote(*view.reader, revision));
    RETURN_IF_ERROR(Expect(note.records == count, "a note has a wrong count"));
    records += 2;
    bytes += std::ssize(note.user) + std::ssize(note.message);
  }
  const std::unique_ptr<Cursor> stored = view.reader->NewCursor(Family::kRetained, {});
  for (stored->Seek({}); stored->Valid(); stored->Next()) --records;
  RETURN_IF_ERROR(stored->status());
  RETURN_IF_ERROR(Expect(records == 0, "a retained record belongs to no change"));
  return Expect(bytes == view.numbers.retained_bytes, "the retained size is wrong");
}

}  // namespace

void RunRetentionPass(const KvMachine& machine,
                      absl::FunctionRef<void(const etcdserverpb::InternalRaftRequest&)> apply,
                      int step_records) {
  const absl::Status passed = machine.WithView([&](const auto& view) {
    for (RetentionPass pass(view, /*now_ms=*/0, step_records); !pass.done();) {
      ASSIGN_OR_RETURN(const auto step, pass.Next());
      if (!step.has_value()) continue;
      etcdserverpb::InternalRaftRequest request;
      request.set_by_server(true);
      *request.mutable_retention()->mutable_step() = *step;
      apply(request);
    }
    return absl::OkStatus();
  });
  EXPECT_TRUE(passed.ok()) << passed;
}

std::string RetentionModel::RandomPrefix() const {
  const std::string key = {static_cast<char>('a' + random_.Below(3)),
                           static_cast<char>('0' + random_.Below(2))};
  return key.substr(0, random_.Below(3));
}

const RetentionModel::Rule* RetentionModel::RuleOf(const std::string& key) const {
  for (size_t bytes = key.size() + 1; bytes-- > 0;) {
    if (const auto found = rules_.find(key.substr(0, bytes)); found != rules_.end()) {
      return &found->second;
    }
  }
  return nullptr;
}

datum::retention::Command RetentionModel::NextCommand() {
  datum::retention::Command command;
  const std::string prefix = RandomPrefix();
  is_finished_ = false;
  if (random_.Chance(0.25)) {
    command.mutable_purge()->set_key(KeyOf(prefix));
    command.mutable_purge()->set_range_end(EndOf(prefix));
    purged_prefixes_.push_back(prefix);
  } else if (random_.Chance(0.4) && rules_.erase(prefix) == 1) {
    command.mutable_remove()->set_prefix(prefix);
  } else {
    config::RetentionRule& rule = *command.mutable_set()->mutable_rule();
    rule.set_prefix(prefix);
    rule.set_versions(static_cast<int64_t>(random_.Below(6)));
    if (rule.versions() == 0 || random_.Chance(0.5)) {
      rule.set_age_seconds(static_cast<int64_t>(random_.Between(1, 300)));
    }
    const bool is_copied = RuleOf(prefix) != nullptr;
    rules_[prefix] = {rule, is_copied};
  }
  return command;
}

std::map<std::string, RetentionModel::Changes> RetentionModel::ChangesByKey() const {
  std::map<std::string, Changes> by_key;
  for (const mvccpb::KeyValue& change : model_.changes()) by_key[change.key()].push_back(change);
  return by_key;
}

size_t RetentionModel::Compacted(const Changes& changes) const {
  const auto count = static_cast<size_t>(std::ranges::count_if(changes, [&](const auto& change) {
    return change.mod_revision() <= model_.compact_revision();
  }));
  return count == 0 || IsDelete(changes[count - 1]) ? count : count - 1;
}

size_t RetentionModel::Droppable(const Rule& rule, const Changes& changes, int64_t now_ms) const {
  const auto is_compacted = [&](size_t i) {
    return changes[i].mod_revision() <= model_.compact_revision();
  };
  const auto is_old = [&](size_t i) {
    return now_ms - times_.at(changes[i].mod_revision()) >= 1000 * rule.rule.age_seconds();
  };
  const size_t last = changes.size() - 1;
  if (IsDelete(changes[last]) && rule.rule.age_seconds() > 0 && is_compacted(last) &&
      is_old(last)) {
    return changes.size();
  }
  const bool is_purged = std::ranges::any_of(purged_prefixes_, [&](const std::string& prefix) {
    return changes[0].key().starts_with(prefix);
  });
  size_t droppable = 0;
  for (size_t i = 0; i < last; ++i) {
    const auto newer_puts = std::ranges::count_if(
        std::span(changes).subspan(i + 1), [](const auto& change) { return !IsDelete(change); });
    const bool is_kept = newer_puts < rule.rule.versions() || !is_old(i + 1);
    if (is_compacted(i + 1) && (is_purged || !is_kept)) droppable = i + 1;
  }
  return droppable;
}

RetentionModel::Counts RetentionModel::BeginPass(int64_t now_ms) {
  Counts dropped;
  for (const auto& [key, changes] : ChangesByKey()) {
    const Rule* const rule = RuleOf(key);
    dropped[key] = rule == nullptr ? Compacted(changes) : Droppable(*rule, changes, now_ms);
    may_lack_[key] = std::max(MayLack(key, changes), dropped[key]);
  }
  return dropped;
}

size_t RetentionModel::MayLack(const std::string& key, const Changes& changes) const {
  const Rule* const rule = RuleOf(key);
  const size_t dropped = may_lack_.contains(key) ? may_lack_.at(key) : 0;
  return rule != nullptr && rule->is_copied ? dropped : std::max(dropped, Compacted(changes));
}

void RetentionModel::NoteFinished() {
  for (auto& [prefix, rule] : rules_) rule.is_copied = true;
  purged_prefixes_.clear();
  is_finished_ = true;
}

absl::Status RetentionModel::CheckDropped(const KvMachine& machine, const Counts& dropped) const {
  for (const auto& [key, changes] : ChangesByKey()) {
    if (!dropped.contains(key)) continue;
    ASSIGN_OR_RETURN(const Changes shown, HistoryOf(machine, key, ""));
    RETURN_IF_ERROR(Expect(shown.size() <= changes.size() - dropped.at(key),
                           "a pass has left versions of " + key));
  }
  return Expect(!rules_.empty() || machine.retained_bytes() == 0,
                "bytes are retained without a rule");
}

absl::Status RetentionModel::CheckOwners(const KvMachine& machine) const {
  RETURN_IF_ERROR(machine.WithView([](const auto& view) { return CheckRetainedRecords(*view); }));
  if (machine.format() < kFormatOfCountedHistory) return absl::OkStatus();
  for (const LimitState& state : machine.limits().all()) {
    const Limit& limit = state.limit();
    if (limit.bytes_max() == 0) continue;
    ASSIGN_OR_RETURN(const Changes shown,
                     HistoryOf(machine, KeyOf(limit.prefix()), EndOf(limit.prefix())));
    int64_t bytes = 0;
    int64_t message_bytes = 0;
    std::set<std::string> replaced;
    for (auto change = shown.rbegin(); change != shown.rend(); ++change) {
      const auto& [user, message] = model_.NoteOf(change->mod_revision());
      message_bytes += std::ssize(base::AsUtf8(message.substr(0, kMessageBytesMax)));
      if (const auto review = model_.reviews.find(change->mod_revision());
          review != model_.reviews.end()) {
        message_bytes += 1 + static_cast<int64_t>(review->second.ByteSizeLong());
      }
      if (replaced.insert(change->key()).second || IsDelete(*change)) continue;
      if (!limit.user().empty() && limit.user() != user) continue;
      bytes += std::ssize(change->key()) + std::ssize(change->value());
    }
    RETURN_IF_ERROR(
        Expect(state.retained_bytes() >= bytes && state.retained_bytes() <= bytes + message_bytes,
               absl::StrCat("a limit counts ", state.retained_bytes(), " of ", bytes, " bytes")));
  }
  return absl::OkStatus();
}

absl::StatusOr<RetentionModel::Changes> RetentionModel::HistoryOf(
    const KvMachine& machine, const std::string& key, const std::string& range_end) const {
  config::HistoryRequest request;
  request.set_key(key);
  request.set_range_end(range_end);
  request.set_with_values(true);
  request.set_limit(static_cast<int32_t>(random_.Between(1, range_end.empty() ? 9 : 60)));
  const HistoryWork work = {.by_key = random_.Chance(0.5) ? 60 : 100'000,
                            .by_revision = random_.Chance(0.5) ? 20 : 1000};
  Changes shown;
  do {
    config::HistoryResponse page;
    RETURN_IF_ERROR(machine.WithView([&](const auto& view) {
      return ReadHistory(*view, Caller::Server(), request, &page, work);
    }));
    RETURN_IF_ERROR(Expect(page.changes_size() <= request.limit(), "a page is too long"));
    for (config::Change& change : *page.mutable_changes()) {
      RETURN_IF_ERROR(Expect(change.written_at_ms() == times_.at(change.mod_revision()),
                             "a change has a wrong time"));
      const auto& [user, message] = model_.NoteOf(change.mod_revision());
      RETURN_IF_ERROR(SameAnswer("the user of a change", change.written_by(),
                                 base::AsUtf8(user.substr(0, kUserBytesMax))));
      // A compaction before the rule has ended the message.
      if (!change.message().empty() || change.mod_revision() > model_.compact_revision()) {
        RETURN_IF_ERROR(SameAnswer("the message of a change", change.message(),
                                   base::AsUtf8(message.substr(0, kMessageBytesMax))));
        const auto review = model_.reviews.find(change.mod_revision());
        RETURN_IF_ERROR(
            SameAnswer("the review of a change", change.review().ShortDebugString(),
                       review == model_.reviews.end() ? "" : review->second.ShortDebugString()));
      }
      change.clear_review();
      change.clear_written_by();
      change.clear_message();
      change.clear_written_at_ms();
      change.clear_deleted();
      change.clear_value_size();
      // The other fields have etcd's numbers.
      shown.emplace_back().ParseFromString(change.SerializeAsString());
    }
    for (const config::Change& change : page.compacted_reviews()) {
      const auto is_same = [&](const auto& one) {
        return one.key() == change.key() && one.mod_revision() == change.mod_revision();
      };
      RETURN_IF_ERROR(Expect(std::ranges::none_of(shown, is_same), "a review is shown twice"));
      RETURN_IF_ERROR(SameAnswer("a compacted review", change.review().ShortDebugString(),
                                 model_.reviews.at(change.mod_revision()).ShortDebugString()));
    }
    request.set_page(page.next());
  } while (!request.page().empty());
  // Oldest first, and the changes of a revision as they were made.
  RETURN_IF_ERROR(
      Expect(std::ranges::is_sorted(shown, std::greater(), &mvccpb::KeyValue::mod_revision),
             "a history is not newest first"));
  std::ranges::stable_sort(shown, {}, &mvccpb::KeyValue::mod_revision);
  return shown;
}

absl::Status RetentionModel::CheckHistory(const KvMachine& machine) const {
  const std::string prefix = RandomPrefix();
  const bool is_single = !prefix.empty() && random_.Chance(0.4);
  ASSIGN_OR_RETURN(const Changes shown,
                   HistoryOf(machine, KeyOf(prefix), is_single ? "" : EndOf(prefix)));
  std::map<std::string, Changes> shown_by_key;
  for (const mvccpb::KeyValue& change : shown) shown_by_key[change.key()].push_back(change);
  for (const auto& [key, changes] : ChangesByKey()) {
    if (is_single ? key != prefix : !key.starts_with(prefix)) continue;
    const Changes got = std::move(shown_by_key[key]);
    shown_by_key.erase(key);
    // Without a rule, the history of a prefix lacks the version of the compact revision.
    const Rule* const rule = RuleOf(key);
    const bool lacks_current = !is_single && (rule == nullptr || !rule->is_copied);
    size_t may_lack = MayLack(key, changes);
    if (lacks_current && may_lack < changes.size() &&
        changes[may_lack].mod_revision() <= model_.compact_revision()) {
      ++may_lack;
    }
    // The records of a removed rule lack later changes, until a pass has dropped them.
    const size_t most =
        rule == nullptr && !is_finished_ ? changes.size() - may_lack : changes.size();
    const size_t count = std::clamp(got.size(), changes.size() - may_lack, most);
    RETURN_IF_ERROR(SameAnswer(
        "the history of " + key,
        Lines(
            std::span(got).last(most < changes.size() ? std::min(count, got.size()) : got.size())),
        Lines(std::span(changes).last(count))));
  }
  return Expect(shown_by_key.empty(), "a history has a key from outside its range");
}

absl::Status RetentionModel::CheckMoment(const KvMachine& machine) const {
  const std::string prefix = RandomPrefix();
  const auto revision =
      static_cast<int64_t>(random_.Between(1, static_cast<uint64_t>(model_.revision())));
  config::ReadRequest request;
  request.set_key(KeyOf(prefix));
  request.set_range_end(EndOf(prefix));
  request.set_limit(static_cast<int32_t>(random_.Between(1, 30)));
  request.mutable_at()->set_revision(revision);
  const bool is_by_time = revision > 1 && random_.Chance(0.5);
  if (is_by_time) request.mutable_at()->set_time_ms(times_.at(revision));
  const bool is_compacted = revision < model_.compact_revision();
  config::ReadResponse all;
  do {
    config::ReadResponse page;
    const absl::Status read = machine.WithView(
        [&](const auto& view) { return ReadMoment(*view, Caller::Server(), request, &page); });
    const Rule* const rule = RuleOf(prefix);
    if (absl::IsOutOfRange(read) && is_compacted &&
        (is_by_time || rule == nullptr || !is_finished_)) {
      return absl::OkStatus();
    }
    RETURN_IF_ERROR(read);
    all.MergeFrom(page);
    request.mutable_at()->set_revision(page.revision());
    request.set_page(page.next());
  } while (!request.page().empty());
  RETURN_IF_ERROR(
      Expect(is_compacted || all.revision() == revision, "a time gives a wrong revision"));
  std::map<std::string, std::string> got;
  for (const config::Change& datum : all.datums()) got[datum.key()] = Line(datum);
  const std::set<std::string> unknown(all.unknown_keys().begin(), all.unknown_keys().end());
  for (const auto& [key, changes] : ChangesByKey()) {
    if (!key.starts_with(prefix)) continue;
    const auto up_to = static_cast<size_t>(std::ranges::count_if(
        changes, [&](const auto& change) { return change.mod_revision() <= revision; }));
    const bool is_lacking =
        unknown.contains(key) || (all.lacks_deleted_keys() && !got.contains(key));
    if (is_compacted && is_lacking && up_to <= MayLack(key, changes)) continue;
    RETURN_IF_ERROR(Expect(!unknown.contains(key), "a retained version is unknown: " + key));
    RETURN_IF_ERROR(SameAnswer(absl::StrCat(key, " at ", revision), got[key],
                               Lines(model_.Range(key, "", revision))));
  }
  return absl::OkStatus();
}

}  // namespace store
