// SPDX-License-Identifier: Apache-2.0
//
// Random clients register, move and leave, while limits, a full store, elections and operators get
// in their way. Each seed has some of these faults. `DATUM_SEED=N` runs one, and prints its steps.

#include <algorithm>
#include <array>
#include <cstdlib>
#include <iostream>
#include <map>
#include <memory>
#include <memory_resource>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "gtest/gtest.h"
#include "rpc/client_memory.h"
#include "tests/unit/repetitions.h"
#include "tests/unit/server/features/nacos/naming/faulty_member.h"

namespace nacos {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using Instances = std::map<std::string, std::string>;

// For a late return, and then for the end of the keys that the client no longer asks for.
constexpr seconds kTimeToSettle{190};

enum Fault { kLimits, kFullStore, kRequestLimit, kElections, kReconnects, kOperator, kFaults };

std::string PrefixOf(uint64_t service) { return absl::StrCat("/nacos/service/n/g/", service, "/"); }
bool IsShared(const std::string& key) { return key.contains("#shared"); }

// What one client knows of one service.
struct Wishes {
  Instances last;
  int number = 0;
  bool is_acknowledged = true;
  // The last acknowledged wish on this connection. Empty once a later one may have been written.
  Instances held;
  // Keys that the member has acknowledged, and that each later wish has too.
  std::set<std::string> promised;
  // All instances of the wishes since the last acknowledged one, with that one.
  std::set<std::pair<std::string, std::string>> possible;
};

struct Provider {
  std::shared_ptr<server::LoneStream> stream;
  std::shared_ptr<Session> session;
  std::string token;
  // Once its stream has ended, it stays away until then, or until a key of its own is about to end.
  base::TimePoint away_until{};
  std::map<std::string, Wishes> services;
};

class Scenario {
 public:
  Scenario(uint64_t seed, bool prints, std::map<std::string, int>* seen)
      : random_(seed), prints_(prints), seen_(*seen) {
    for (uint64_t count = random_.Between(1, 5); count > 0; --count)
      faults_.push_back(random_.Chance(0.3) ? kLimits : static_cast<Fault>(random_.Below(kFaults)));
    member_.on_change = [this] { CheckNoGap(); };
    for (Provider& provider : providers_) Connect(&provider);
    AnswerProbes();
  }

  void Run() {
    for (int step = 0; step < 60; ++step) {
      Provider* const provider = &providers_[random_.Below(providers_.size())];
      if (!provider->session->was_ended_by_server())
        random_.Chance(0.75) ? Act(provider) : Disturb(provider);
      member_.Run(milliseconds(random_.Below(random_.Chance(0.5) ? 40 : 2500)));
    }
    Note("only limits and the quota stay");
    member_.has_quorum = true;
    member_.Run(kTimeToSettle);
    CheckSettled();
    CheckCallsAreRare();

    Note("there is room");
    member_.SetLimit(0, 0);
    member_.SetFull(false);
    member_.Run(kTimeToSettle);
    CheckSettled();

    Note("all leave");
    for (Provider& provider : providers_) Close(&provider);
    member_.Run(kTimeToSettle);
    if (testing::Test::HasFailure()) return;
    EXPECT_EQ(Listing(), "");
    EXPECT_EQ(unanswered_, 0);
    member_.registrar().Stop();
    providers_ = {};
    EXPECT_EQ(account_->claimed_bytes(), 0U);
  }

 private:
  void Note(const std::string& text) const {
    if (prints_)
      std::cout << member_.clock().Now().time_since_epoch() / milliseconds(1) << " " << text
                << "\n";
  }
  std::string Listing() const {
    std::string all;
    for (const auto& [key, one] : member_.stored())
      absl::StrAppend(&all, "\n    ", key, " ", one.value, " on ", one.lease);
    return all;
  }
  bool Meets(Fault fault) const { return std::ranges::contains(faults_, fault); }
  int64_t NumberOf(const Provider* provider) const { return provider - providers_.data(); }

  // As the real clients do, it asks for all its instances on each connection.
  void Connect(Provider* provider) {
    provider->stream = std::make_shared<server::LoneStream>();
    provider->session = std::allocate_shared<Session>(std::pmr::polymorphic_allocator<>(&sessions_),
                                                      Listener::Identity{.account = account_},
                                                      provider->stream, &member_.clock());
    provider->token = std::to_string(++tokens_);
    provider->away_until = {};
    for (auto& [prefix, wishes] : provider->services) {
      wishes.held.clear();
      if (!wishes.last.empty()) Ask(provider, prefix, wishes.last);
    }
  }

  void Close(Provider* provider) {
    Note(absl::StrCat(NumberOf(provider), " closes"));
    provider->services.clear();
    member_.registrar().Drop(std::exchange(provider->session, nullptr));
  }

  bool StaysAway(const Provider& provider) const {
    const auto is_ending = [this](const std::string& key) { return member_.TtlOf(key) <= 3; };
    return member_.clock().Now() < provider.away_until &&
           std::ranges::none_of(
               provider.services,
               [&](const auto& service) {
                 return std::ranges::any_of(service.second.promised, is_ending);
               });
  }

  void AnswerProbes() {
    member_.After(milliseconds(random_.Between(1, 200)), [this] { AnswerProbes(); });
    for (Provider& provider : providers_) {
      if (provider.session == nullptr) continue;
      if (!std::exchange(provider.stream->written, {}).empty()) provider.session->Hear();
      if (!provider.session->was_ended_by_server()) continue;
      EXPECT_TRUE(Meets(kReconnects)) << "the member has ended a stream without a cause";
      if (StaysAway(provider)) continue;
      Note(absl::StrCat(NumberOf(&provider), " reconnects"));
      member_.registrar().Drop(provider.session);
      Connect(&provider);
      if (random_.Chance(0.5)) Deregister(&provider, PrefixOf(random_.Below(services_)));
    }
  }

  void Deregister(Provider* provider, const std::string& prefix) {
    const Instances last = provider->services[prefix].last;
    // A deregistration of a shared address may delete another connection's key, by design.
    if (!last.empty() && !IsShared(last.begin()->first))
      Ask(provider, prefix, {}, last.begin()->first);
  }

  void Ask(Provider* provider, const std::string& prefix, const Instances& instances,
           const std::string& left_key = "") {
    const std::string name = absl::StrCat(NumberOf(provider), " asks ", ++wishes_);
    Note(absl::StrCat(name, " of ", prefix, ": ",
                      absl::StrJoin(instances, " ", absl::PairFormatter("="))));
    Wishes& wishes = provider->services[prefix];
    // A connection finds the key of an earlier one only if it has written nothing else there.
    const bool was_single = wishes.possible.size() == 1;
    wishes.last = instances;
    wishes.number = wishes_;
    wishes.is_acknowledged = false;
    wishes.possible.insert(instances.begin(), instances.end());
    std::erase_if(wishes.promised, [&](const auto& key) { return !instances.contains(key); });
    ForgetReplaced(&wishes);
    // Without room, the key may stay.
    const bool may_check_left_key = !left_key.empty() && !Meets(kLimits) && !Meets(kFullStore) &&
                                    !Meets(kOperator) && was_single;
    const auto done = [=, this, number = wishes_](const absl::Status& status) {
      Note(absl::StrCat(name, " ends: ", status.ToString()));
      --unanswered_;
      ++seen_[status.ok() ? "acknowledged" : IsLastingRefusal(status) ? "refused" : "failed"];
      const auto asked = provider->services.find(prefix);
      if (asked == provider->services.end() || asked->second.number != number) return;
      // Go's client repeats nothing else.
      if (IsRefusal(status)) provider->session->OnEnd(status);
      if (status.ok()) OnAcknowledged(&asked->second);
      if (status.ok() && may_check_left_key) {
        ++seen_["deregistered at once"];
        EXPECT_TRUE(ValuesAt(left_key).empty()) << left_key << " has stayed";
      }
    };
    ++unanswered_;
    const auto client = std::make_shared<Client>(&member_.backend(), server::LoneCall(),
                                                 Credentials{.token = provider->token});
    member_.registrar().Change(provider->session, {prefix, instances, left_key, client, done});
  }

  void OnAcknowledged(Wishes* wishes) {
    wishes->is_acknowledged = true;
    wishes->held = wishes->last;
    wishes->possible = {wishes->last.begin(), wishes->last.end()};
    for (const auto& [key, value] : wishes->last) wishes->promised.insert(key);
    CheckNoGap();
  }

  void Act(Provider* provider) {
    const std::string prefix = PrefixOf(random_.Below(services_));
    if (random_.Chance(0.05)) {
      Close(provider);
      // A new process has addresses of its own, and so no key of the old one.
      ++generations_[provider];
      return Connect(provider);
    }
    if (random_.Chance(0.2)) return Deregister(provider, prefix);
    Instances instances;
    for (uint64_t count = random_.Between(1, 3); count > 0; --count) {
      const std::string host = random_.Chance(0.3)
                                   ? "shared"
                                   : absl::StrCat(NumberOf(provider), "-", generations_[provider]);
      instances[absl::StrCat(prefix, "c#", host, "#", random_.Below(2), "+session")] =
          std::string(random_.Chance(0.7) ? 1 : 40, static_cast<char>('a' + NumberOf(provider)));
    }
    Ask(provider, prefix, instances);
  }

  void Disturb(Provider* provider) {
    const Fault fault = faults_[random_.Below(faults_.size())];
    const bool begins = random_.Chance(0.75);
    Note(absl::StrCat("fault ", fault, begins ? " begins" : " ends", " at ", NumberOf(provider)));
    const auto keys = std::ssize(member_.stored());
    if (fault == kLimits && random_.Chance(0.5)) {
      member_.SetLimit(begins ? keys + static_cast<int64_t>(random_.Below(2)) : 0, 0);
    } else if (fault == kLimits) {
      member_.SetLimit(0, begins ? 45 * keys : 0);
    } else if (fault == kFullStore) {
      member_.SetFull(begins);
    } else if (fault == kRequestLimit) {
      member_.requests_per_second = begins ? static_cast<int>(random_.Between(3, 6)) : 0;
    } else if (fault == kElections) {
      Elect();
    } else if (fault == kReconnects && begins) {
      if (!Meets(kElections) && !Meets(kRequestLimit) && random_.Chance(0.3))
        provider->away_until = member_.clock().Now() + seconds(58);
      provider->session->OnEnd(absl::UnavailableError("the member stops"));
      if (Meets(kElections)) Elect();
    } else if (fault == kReconnects) {
      member_.expired_tokens.insert(provider->token);
    } else if (keys > 0) {
      Meddle();
    }
  }

  void Elect() {
    member_.has_quorum = false;
    member_.After(milliseconds(random_.Below(4000)), [this] { member_.has_quorum = true; });
  }

  // An operator deletes a key, revokes its lease, or rolls its value back.
  void Meddle() {
    const auto [key, stored] = *std::next(
        member_.stored().begin(), static_cast<int64_t>(random_.Below(member_.stored().size())));
    FaultyMember::Command command;
    switch (random_.Below(3)) {
      case 0:
        *command.mutable_txn()->add_success() = DeleteOp(key);
        break;
      case 1:
        command.mutable_lease_revoke()->set_id(stored.lease);
        break;
      default:
        *command.mutable_txn()->add_success() = PutOp(key, "?", stored.lease);
    }
    Note(command.ShortDebugString());
    member_.Apply(command).IgnoreError();
  }

  // With its spare keys.
  std::set<std::string> ValuesAt(const std::string& key) const {
    std::set<std::string> values;
    for (auto one = member_.stored().lower_bound(key);
         one != member_.stored().end() && one->first.starts_with(key); ++one)
      values.insert(one->second.value);
    return values;
  }

  bool Has(const Instances::value_type& instance) const {
    return ValuesAt(instance.first).contains(instance.second);
  }

  void ForgetReplaced(Wishes* wishes) const {
    const auto is_held = [wishes](const auto& one) {
      return wishes->held.contains(one.first) && wishes->held.at(one.first) == one.second;
    };
    const auto is_new = [&](const auto& one) { return !is_held(one) && Has(one); };
    if (!wishes->is_acknowledged && (std::ranges::all_of(wishes->last, is_held) ||
                                     std::ranges::any_of(wishes->possible, is_new)))
      wishes->held.clear();
  }

  bool MayHaveGap(const std::string& key) const {
    // Only a living connection that reaches a quorum can write its spare key in time.
    return Meets(kOperator) || (IsShared(key) && (Meets(kReconnects) || Meets(kElections)));
  }

  void CheckNoGap() {
    Note("stored:" + Listing());
    for (Provider& provider : providers_) {
      for (auto& [prefix, wishes] : provider.services) {
        ForgetReplaced(&wishes);
        for (const std::string& key : wishes.promised) {
          if (MayHaveGap(key)) continue;
          ++seen_[IsShared(key) ? "shared without a gap" : "own without a gap"];
          EXPECT_FALSE(ValuesAt(key).empty()) << NumberOf(&provider) << " has lost " << key;
        }
      }
    }
  }

  // Counts the instances as new keys, and each key as large.
  bool HasRoomFor(int64_t instances) const { return member_.HasRoomFor(instances, 90 * instances); }

  void CheckSettled() {
    if (testing::Test::HasFailure()) return;
    std::set<std::pair<std::string, std::string>> possible;
    for (const Provider& provider : providers_) {
      for (const auto& [prefix, wishes] : provider.services) {
        CheckSettled(wishes, absl::StrCat(NumberOf(&provider), " in ", prefix));
        const auto& may_stay = wishes.possible;
        HasRoomFor(3) ? possible.insert(wishes.last.begin(), wishes.last.end())
                      : possible.insert(may_stay.begin(), may_stay.end());
      }
    }
    for (const auto& [key, stored] : member_.stored()) {
      const auto is_it = [&, &key = key, &stored = stored](const auto& instance) {
        // Without room, an older value may stay.
        return key.starts_with(instance.first) &&
               (stored.value == instance.second || !HasRoomFor(3));
      };
      seen_["spare keys"] += key.ends_with("+session") ? 0 : 1;
      EXPECT_TRUE(std::ranges::any_of(possible, is_it)) << "nobody wants " << key << Listing();
    }
  }

  void CheckSettled(const Wishes& wishes, const std::string& who) {
    if (HasRoomFor(std::ssize(wishes.last))) {
      for (const auto& instance : wishes.last)
        EXPECT_TRUE(Has(instance)) << who << " lacks " << instance.first << Listing();
      seen_["written after a failure"] += wishes.is_acknowledged ? 0 : 1;
    }
    // A refused wish must not hold up the repair of the instances that it would replace.
    const auto needs_room = [this](const auto& one) { return IsShared(one.first) || !Has(one); };
    if (!HasRoomFor(std::ranges::count_if(wishes.held, needs_room))) return;
    for (const auto& instance : wishes.held) {
      seen_["held behind a refused wish"] += wishes.is_acknowledged ? 0 : 1;
      EXPECT_TRUE(Has(instance)) << who << " has not got back " << instance.first << Listing();
    }
  }

  // Hopeless writes must leave the user's limit of requests to the client.
  void CheckCallsAreRare() {
    member_.calls.clear();
    member_.Run(seconds(20));
    for (const auto& [token, count] : member_.calls) {
      ++seen_["hopeless connections"];
      EXPECT_LE(count, 11) << "calls in 20 s";
    }
  }

  base::Random random_;
  const bool prints_;
  std::map<std::string, int>& seen_;
  const uint64_t services_ = random_.Between(1, 4);
  std::vector<Fault> faults_;
  const std::shared_ptr<rpc::MemoryAccount> account_ =
      std::make_shared<rpc::ClientMemory>(1 << 30)->OpenAccount(0);
  // The registrar visits sessions in the order of their addresses, which a seed must repeat.
  std::pmr::monotonic_buffer_resource sessions_{1 << 18};
  std::array<Provider, 3> providers_;
  std::map<const Provider*, int> generations_;
  int tokens_ = 0;
  int wishes_ = 0;
  int unanswered_ = 0;
  FaultyMember member_{&random_};
};

TEST(RegistrarModelTest, KeepsEachLivingProviderAndNoOther) {
  std::map<std::string, int> seen;
  if (const char* const seed = std::getenv("DATUM_SEED"))
    return Scenario(std::stoull(seed), /*prints=*/true, &seen).Run();
  for (uint64_t seed = 1; seed <= tests::Repetitions(1000, 15'000) && !HasFailure(); ++seed) {
    SCOPED_TRACE(absl::StrCat("DATUM_SEED=", seed));
    Scenario(seed, /*prints=*/false, &seen).Run();
  }
  for (const char* const what :
       {"acknowledged", "refused", "failed", "own without a gap", "shared without a gap",
        "spare keys", "written after a failure", "held behind a refused wish",
        "hopeless connections", "deregistered at once"})
    EXPECT_GT(seen[what], 0) << what;
}

}  // namespace
}  // namespace nacos
