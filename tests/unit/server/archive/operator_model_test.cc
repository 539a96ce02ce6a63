// SPDX-License-Identifier: Apache-2.0
//
// A generated operator clones disks, restores staging and production, unmounts the archive, causes
// outages and claims. Writers and restores are real, under virtual time. The rules:
//
//   * Only a claim fences a cluster.
//   * Only a claim, or a restore on production's addresses, moves the standby to other data.
//   * Old disks that are put back report an error, and leave the archive alone.
//   * A cluster never begins a second archive at its URL by itself.
//   * A bump lands above each revision that the archive has had.
//   * When the faults end, production archives again, and the standby follows it. That needs a
//     claim only if staging has had its addresses, and production has restarted.
//
// DATUM_SEEDS=N runs more sequences.

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/canary.h"
#include "base/random.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/archive/recovery/restore.h"
#include "store/format/state_format.h"
#include "tests/unit/repetitions.h"
#include "tests/unit/server/archive/test_cluster.h"

namespace server::archive {
namespace {

struct Site {
  TestMember& member() const { return (*cluster)[0]; }

  std::unique_ptr<TestCluster> cluster;
  bool is_cut_off = false;
  bool is_unmounted = false;
  bool has_archived = false;
  // Since its faults were last mended.
  bool has_restarted = false;
  // A claim has replaced a cluster since this one began.
  bool may_be_fenced = false;
  // What lies below the mount point.
  std::map<std::string, std::string> local_objects;
};

class Story {
 public:
  explicit Story(uint64_t seed) : random_(seed), names_history_(seed % 3 != 0) {}

  // The first broken rule with the steps before it, or nothing.
  std::string Run() {
    production_ = &Add(std::make_unique<TestCluster>(&world_, "a", 1));
    TestCluster& first = *production_->cluster;
    first.own_urls = {"http://a1:2380"};
    first[0].Reboot();
    first.Commit(raft::EntryKind::kFormat,
                 store::EncodeFormat(store::kFormatOfAncestry - (names_history_ ? 0 : 1)));
    Settle();
    for (int step = 0; step < 30 && broken_.empty(); ++step) {
      Operate(sites_[random_.Below(sites_.size())]);
      for (Site& site : sites_) {
        if (random_.Below(3) != 0) Tick(site);
      }
    }
    if (broken_.empty()) Settle();
    return broken_;
  }

 private:
  void Require(bool holds, const std::string& rule) {
    if (!holds && broken_.empty()) broken_ = absl::StrCat(rule, ", after:", steps_);
  }

  void Note(const char* step, const Site& site) {
    absl::StrAppend(&steps_, "\n", step, " ", site.cluster->own_urls[0]);
  }

  std::string NewUrl() { return absl::StrCat("http://host", ++world_.ids, ":2380"); }

  Site& Add(std::unique_ptr<TestCluster> cluster) {
    cluster->names_history = names_history_;
    return sites_.emplace_back(Site{.cluster = std::move(cluster)});
  }

  void Operate(Site& site) {
    if (site.cluster == nullptr) return;
    switch (random_.Below(13)) {
      case 0:
        Note("clone", site);
        Add(std::make_unique<TestCluster>(site.cluster.get(), NewUrl())).may_be_fenced =
            site.may_be_fenced;
        return;
      case 1:
        Restore(NewUrl());
        return;
      case 2:
      case 3:
        Note(production_->is_cut_off ? "connect" : "cut off", *production_);
        production_->is_cut_off = !production_->is_cut_off;
        return;
      case 4:
        if (!site.has_archived) return;
        Note(site.is_unmounted ? "mount" : "unmount", site);
        site.is_unmounted = !site.is_unmounted;
        if (random_.Below(2) == 0) Restart(site);
        return;
      case 5:
        return Claim(site);
      case 6:
        return RestoreProduction();
      case 7:
        return RestoreTwin();
      default:
        Note("write", site);
        site.cluster->Commit("put { key: 'key' }");
    }
  }

  void Restart(Site& site) {
    Note("restart", site);
    site.member().Reboot();
    site.has_restarted = true;
  }

  void Choose(Site& site) {
    twin_ = nullptr;
    for (Site& other : sites_) other.may_be_fenced = &other != &site;
    production_ = &site;
  }

  void Claim(Site& site) {
    if (site.is_cut_off || site.is_unmounted) return;
    const bool force = random_.Below(2) == 0;
    Note(force ? "claim --force" : "claim", site);
    LetOthersAnswer(site);
    const bool has_won = site.member().log->Claim(force).ok();
    Require(has_won || !force, "a forced claim has failed");
    if (has_won) Choose(site);
    Observe(site);
  }

  // Null if the newest timeline has no full backup yet.
  Site* Restore(const std::string& url) {
    RecoveryOptions recovery = {.store = &world_.store};
    if (random_.Below(2) == 0) {
      const Manifest old = ReadCatalog().backups().front();
      recovery.target = {.revision = old.point().revision(), .timeline = old.timeline()};
    }
    RestoreOptions options = {.data_dir = world_.NewPath(), .initial_advertise_peer_urls = {url}};
    options.bump_revision = random_.Below(3) == 0 ? 0 : 1000;
    Restored restored;
    const absl::Status status = RestoreDirectory(recovery, options, &restored).status();
    Require(status.ok() || absl::IsOutOfRange(status), status.ToString());
    if (!status.ok()) return nullptr;
    Site& site = Add(std::make_unique<TestCluster>(&world_, restored.data_dir));
    Note("restore", site);
    Require(options.bump_revision == 0 || restored.imported.revision > highest_,
            "a bump is too low");
    return &site;
  }

  // The manual's restore on the same host, which needs no claim.
  void RestoreProduction() {
    Settle();
    Site& lost = *production_;
    const std::string url = lost.member().machine->membership().members[0].peer_urls(0);
    // A clone has the address of its original in its member list.
    if (url != lost.cluster->own_urls[0]) return;
    Site* const restored = Restore(url);
    if (restored == nullptr) return Require(false, "production cannot be restored");
    lost.is_cut_off = true;
    production_ = restored;
    Settle();
    if (random_.Below(2) == 0) PutBack(lost);
    lost.cluster = nullptr;
  }

  void PutBack(Site& old) {
    Restart(old);
    old.is_cut_off = false;
    production_->is_cut_off = true;
    const uint64_t before = head_.number();
    for (int i = 0; i < 3; ++i) Tick(old);
    Require(head_.number() == before && !old.member().Step().ok(), "old disks pass for production");
  }

  // Staging has production's host names in another network, and starts during an outage.
  void RestoreTwin() {
    Settle();
    Note("cut off for a twin", *production_);
    production_->is_cut_off = true;
    twin_ = Restore(production_->member().machine->membership().members[0].peer_urls(0));
    if (twin_ == nullptr) return Require(false, "staging cannot be restored");
    for (int i = 0; i < 3; ++i) Tick(*twin_);
  }

  void LetOthersAnswer(const Site& asker) {
    world_.meanwhile = [this, &asker] {
      for (Site& site : sites_) {
        if (&site == &asker || site.cluster == nullptr || site.is_cut_off || site.is_unmounted ||
            asker.is_unmounted)
          continue;
        if (!site.member().log->Poll().ok() || site.member().log->relation() != Relation::kOwner)
          continue;
        site.member().Step().IgnoreError();
        Observe(site);
      }
    };
  }

  void Tick(Site& site) {
    if (site.cluster == nullptr || site.is_cut_off) return;
    LetOthersAnswer(site);
    const auto swap_mount = [&] {
      if (!site.is_unmounted) return;
      world_.store.objects.swap(site.local_objects);
      world_.store.location_id ^= 2;
    };
    swap_mount();
    // Most of these clusters are refused.
    const bool works = site.member().Tick().ok();
    swap_mount();
    const LogArchiver& log = *site.member().log;
    site.has_archived |= works && log.CheckOwner().ok();
    Observe(site);
    Require(site.may_be_fenced || log.relation() != Relation::kFormerOwner,
            "a cluster is fenced without consent");
    Require(log.head().number() == 0 || log.head().archive_id() == head_.archive_id(),
            "another archive has begun");
  }

  Catalog ReadCatalog() {
    Catalog catalog(&world_.store);
    EXPECT_EQ(catalog.Refresh(), absl::OkStatus());
    return catalog;
  }

  // Reads what `writer` has appended, and moves the standby as Follower and Standby do.
  void Observe(const Site& writer) {
    for (auto next = ReadLink(&world_.store, head_.number() + 1); next.ok();
         next = ReadLink(&world_.store, head_.number() + 1)) {
      head_ = next->link;
      highest_ = std::max(highest_, head_.end().revision());
      const Site* const founder = founders_.emplace(head_.timeline_id(), &writer).first->second;
      Require(head_.entries() == 0 || founder == &writer, "two clusters write one timeline");
      if (standby_.number() == 0 || standby_.run_id() == head_.run_id()) standby_ = head_;
    }
    Require(LastLinkNumber(&world_.store, 0).value() == head_.number(), "the log has a hole");
    const Manifest newest = ReadCatalog().backups().back();
    if (newest.run_id() == standby_.run_id() || newest.run_id() != head_.run_id() ||
        !MayLoad(newest, standby_, head_))
      return;
    const Site* const founder = founders_[newest.timeline_id()];
    Require(founder == production_ || founder == twin_, "the standby has moved without consent");
    standby_ = head_;
  }

  void Settle() {
    Site& site = *production_;
    Note("mend", site);
    site.is_cut_off = site.is_unmounted = false;
    site.cluster->Commit("put { key: 'key' }");
    Tick(site);
    if (twin_ != nullptr && site.has_restarted && !site.member().log->CheckOwner().ok()) {
      Require(site.member().log->Claim(/*force=*/true).ok(), "a forced claim has failed");
      Choose(site);
    }
    twin_ = nullptr;
    site.has_restarted = false;
    for (int i = 0; i < 5; ++i) Tick(site);
    Require(
        founders_[standby_.timeline_id()] == &site &&
            standby_.end().revision() == site.member().machine->revision(),
        "the standby does not follow production: " + site.member().log->CheckOwner().ToString());
  }

  base::Random random_;
  const bool names_history_;
  World world_;
  std::deque<Site> sites_;
  Site* production_ = nullptr;
  Site* twin_ = nullptr;
  std::map<uint64_t, const Site*> founders_;
  Link head_;
  Link standby_;
  int64_t highest_ = 0;
  std::string steps_;
  std::string broken_;
};

constexpr uint64_t kAllSeeds = 20;

std::string FirstBrokenRule(uint64_t default_seeds) {
  const char* const wanted = std::getenv("DATUM_SEEDS");
  uint64_t seeds = 0;
  if (wanted == nullptr || !absl::SimpleAtoi(wanted, &seeds)) seeds = default_seeds;
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    if (const std::string broken = Story(seed).Run(); !broken.empty())
      return absl::StrCat("seed ", seed, ": ", broken);
  }
  return "";
}

TEST(OperatorModelTest, NoSlipBreaksARule) {
  EXPECT_EQ(FirstBrokenRule(tests::Repetitions(6, kAllSeeds)), "");
}

TEST(OperatorModelTest, PlantedBugsAreFound) {
  for (const auto& [bug, rule] : {std::pair("silence-is-consent", "without consent"),
                                  std::pair("address-is-consent", "fenced without consent"),
                                  std::pair("clone-is-owner", "two clusters write"),
                                  std::pair("bump-from-the-moment", "a bump is too low")}) {
    base::PlantedCanary() = bug;
    EXPECT_THAT(FirstBrokenRule(kAllSeeds), testing::HasSubstr(rule)) << bug;
  }
  base::PlantedCanary().clear();
}

}  // namespace
}  // namespace server::archive
