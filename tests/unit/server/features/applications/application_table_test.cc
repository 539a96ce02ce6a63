// SPDX-License-Identifier: Apache-2.0

#include "server/features/applications/application_table.h"

#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "base/crc32c.h"
#include "base/random.h"
#include "gtest/gtest.h"
#include "store/format/keys.h"
#include "tests/unit/server/lone_member.h"

namespace server {
namespace {

using datum::applications::ListRequest;

TEST(ApplicationTableTest, CountsEachApplicationOnceAndListsThoseThatNeedARestart) {
  ApplicationTable table;
  const base::TimePoint now{std::chrono::minutes(1)};
  const auto add = [&](int64_t accepted, int64_t refused, const char* restart, base::TimePoint at) {
    ApplicationTable::Entry entry = {.heard_at = at};
    auto* const report = entry.application.mutable_report();
    report->add_prefixes("old");
    report->add_prefixes("new");
    report->set_accepted_revision(accepted);
    report->set_refused_revision(refused);
    report->set_needs_restart(restart);
    table.Set(std::make_shared<LoneStream>(), entry);
  };
  add(7, 0, "", now);
  add(9, 0, "server.port", now);
  add(6, 0, "server.port", now);
  add(0, 0, "", now);
  add(6, 7, "", now);
  add(6, 7, "", {});
  const auto both = [](const std::string& prefix, LastChange* known) {
    known->revision = prefix == "new" ? 7 : 2;
    return true;
  };
  EXPECT_EQ(
      table.Count(both, {}, now),
      (ApplicationTable::Counts{
          {"current", 1}, {"lagging", 2}, {"needs_restart", 1}, {"refusing", 1}, {"unknown", 0}}));
  const auto only_new = [](const std::string& prefix, LastChange*) { return prefix == "new"; };
  EXPECT_EQ(
      table.Count(only_new, {}, now),
      (ApplicationTable::Counts{
          {"current", 0}, {"lagging", 2}, {"needs_restart", 0}, {"refusing", 1}, {"unknown", 2}}));
  ListRequest request;
  request.set_key("new");
  request.set_revision(7);
  EXPECT_EQ(table.List(request, {}, {}, now).accepted_ids_size(), 1);
  for (const bool guards : {false, true}) {
    request.set_guards_restarts(guards);
    EXPECT_EQ(table.List(request, {}, {}, now).applications().rbegin()->report().needs_restart(),
              guards ? "server.port" : "...");
  }
}

TEST(ApplicationTableTest, AListingForSomeKeysTellsReadersFromBystanders) {
  ApplicationTable table;
  const auto add = [&](uint64_t id, const char* prefix, const char* read, bool starts = false) {
    ApplicationTable::Entry entry;
    auto* const report = entry.application.mutable_report();
    report->set_id(id);
    report->add_prefixes(prefix);
    report->add_read_keys(base::Crc32c(read));
    report->set_accepted_revision(7);
    report->set_starts(starts);
    table.Set(std::make_shared<LoneStream>(), entry);
  };
  add(1, "/a/", "/a/changed");
  add(2, "/a/", "/a/other");
  add(3, "/between/", "/between/other");
  add(4, "/a/", "/a/changed", /*starts=*/true);
  ListRequest request;
  request.set_key("/a/changed");
  request.set_range_end("/d");
  request.set_revision(7);
  for (const char* key : {"/a/changed", "/c/changed"}) request.add_keys(key);
  EXPECT_EQ(table.List(request, {}, {}, {}).ShortDebugString(),
            "accepted_ids: 1 accepted_ids: 2 acceptors { } acceptors { is_bystander: true }");
}

TEST(ApplicationTableTest, ACanaryOfAnEndedRolloutHasNoAcceptance) {
  store::PolicyState policy;
  for (const auto& [id, state] :
       {std::pair(1, store::Proposal::OPEN), {2, store::Proposal::FAILED}}) {
    const auto record = std::make_shared<store::ProposalRecord>();
    record->mutable_proposal()->set_state(state);
    record->mutable_proposal()->mutable_rollout()->set_has_begun(true);
    policy.proposals[id] = record;
  }
  for (const auto& [rollout, tried_ms, accepted] :
       {std::tuple(0, 0, 7), {1, 0, 7}, {1, 5, 7}, {2, 0, 0}, {2, 5, 0}, {3, 5, 0}}) {
    SCOPED_TRACE(testing::Message() << "rollout " << rollout << ", tried " << tried_ms);
    ApplicationTable::Entry entry;
    auto* const report = entry.application.mutable_report();
    report->add_prefixes("");
    report->set_accepted_revision(7);
    report->set_rollout(rollout);
    report->set_tried_ms(tried_ms);
    ApplicationTable table;
    table.Set(std::make_shared<LoneStream>(), entry);
    EXPECT_EQ(table.List({}, {}, policy, {}).applications(0).report().accepted_revision(),
              accepted);
    const auto unchanged = [](const std::string&, LastChange*) { return true; };
    EXPECT_EQ(table.Count(unchanged, policy, {}).at(accepted == 0 ? "lagging" : "current"), 1);
  }
}

TEST(ApplicationTableTest, ListsWhatAScanOfAllReportsFinds) {
  base::Random random(42);
  const std::vector<std::string> keys = {"", "a", "aa", "ab", "aba", "b", "ba", "c"};
  const auto any_key = [&] { return keys[random.Below(keys.size())]; };
  ApplicationTable table;
  std::vector<ApplicationTable::Owner> owners(12);
  std::map<uint64_t, ApplicationTable::Entry> model;
  for (int second = 0; second < 2000; ++second) {
    const base::TimePoint now{std::chrono::seconds(second)};
    const uint64_t id = random.Below(owners.size());
    auto* const report = model[id].application.mutable_report();
    if (report->prefixes().empty()) {
      owners[id] = std::make_shared<LoneStream>();
      report->set_id(id);
      for (uint64_t i = random.Below(3); i < 3; ++i) report->add_prefixes(any_key());
    }
    report->set_accepted_revision(second);
    model[id].heard_at = now;
    table.Set(owners[id], model[id]);
    if (random.Below(3) == 0) {
      table.Remove(owners[id]);
      model.erase(id);
    }

    ListRequest request;
    request.set_key(any_key());
    request.set_range_end(any_key());
    std::multiset<std::string> wanted;
    for (const auto& [each, entry] : model) {
      bool follows = false;
      for (const std::string& key : keys) {
        if (key != request.key() && (key < request.key() || key >= request.range_end())) continue;
        for (const auto& own : entry.application.report().prefixes())
          follows |= key.starts_with(own);
      }
      if (follows && now - entry.heard_at <= std::chrono::seconds(30)) {
        wanted.insert(entry.application.SerializeAsString());
      }
    }
    std::multiset<std::string> listed;
    const auto list = table.List(request, {}, {}, now);
    for (const auto& one : list.applications()) listed.insert(one.SerializeAsString());
    ASSERT_EQ(listed, wanted) << second;
    // None of them has a user.
    ASSERT_EQ(table.List(request, {.enabled = true}, {}, now).applications_size(), 0);
  }
}

TEST(ApplicationTableTest, KnowsWhoMayLackADelete) {
  base::Random random(7);
  const auto any_key = [&] {
    std::string key(random.Below(5), 'a');
    for (char& letter : key) letter = "ab\xff"[random.Below(3)];
    return key;
  };
  ApplicationTable table;
  std::map<std::string, ApplicationTable::Owner> owners;
  while (owners.size() < 40) owners[any_key()] = std::make_shared<LoneStream>();
  const auto lacking = [&](int64_t until) {
    ListRequest request;
    request.set_range_end(std::string(1, '\0'));
    request.set_deletes_until(until);
    std::set<std::string> all;
    const auto list = table.List(request, {}, {}, {});
    for (const auto& one : list.applications()) {
      if (one.may_lack_delete()) all.insert(one.report().prefixes(0));
    }
    return all;
  };
  for (int64_t revision = 2; revision < 500; ++revision) {
    const std::string key = any_key();
    std::set<std::string> followers;
    for (const auto& [prefix, owner] : owners) {
      ApplicationTable::Entry entry;
      entry.application.mutable_report()->add_prefixes(prefix);
      entry.application.mutable_report()->set_accepted_revision(revision - 1);
      table.Set(owner, entry);
      if (key.starts_with(prefix)) followers.insert(prefix);
    }
    ASSERT_EQ(lacking(revision).size(), owners.size()) << "the member is behind";
    const auto count_keys = [&](const std::set<std::string>& with_one_less) {
      const auto look_up = [&](const std::string& prefix, LastChange* known) {
        const int64_t before = known->seen_at == 0 ? 1000 : known->keys;
        *known = {.seen_at = revision, .keys = before - with_one_less.contains(prefix)};
        return true;
      };
      table.Count(look_up, {}, {});
    };
    if (revision > 2 && random.Below(4) == 0) {
      table.OnInstalled(revision);
      ASSERT_EQ(lacking(revision).size(), owners.size()) << "the member has not looked";
      count_keys(followers);
    } else {
      const std::string tombstone = store::RevisionKey({revision, 0});
      const store::WriteOperation write{store::Family::kDeleted, false, key, tombstone};
      table.OnCommit({&write, 1}, revision);
      count_keys({});
    }
    ASSERT_EQ(lacking(revision), followers) << revision;
    ASSERT_TRUE(lacking(revision - 1).empty());
  }
}

TEST(ApplicationTableTest, ACutListBeginsWithTheRefusal) {
  ApplicationTable table;
  ListRequest request;
  request.set_key(std::string(4000, 'k'));
  for (int i = 0; i < 1000; ++i) {
    ApplicationTable::Entry entry;
    entry.application.mutable_report()->add_prefixes(request.key());
    entry.application.mutable_report()->set_accepted_revision(i);
    entry.application.mutable_report()->set_refused_revision(i == 800 ? 900 : 0);
    entry.application.mutable_report()->set_needs_restart(i == 950 ? "port" : "");
    table.Set(std::make_shared<LoneStream>(), entry);
  }
  request.set_revision(900);
  const auto list = table.List(request, {}, {}, {});
  EXPECT_EQ(list.accepted_ids_size(), 100);
  EXPECT_EQ(list.restart_ids_size(), 1);
  EXPECT_GT(list.left_out(), 0);
  EXPECT_EQ(list.applications_size() + list.left_out(), 900);
  EXPECT_EQ(list.applications(0).report().refused_revision(), 900);
}

}  // namespace
}  // namespace server
