// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/listener_index.h"

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/md5.h"
#include "base/random.h"
#include "gtest/gtest.h"
#include "tests/unit/store/machine_driver.h"

namespace nacos {
namespace {

class Recorder final : public Listener {
 public:
  using Listener::Listener;

  void OnConfig(const Interest& changed) override { told.insert(changed.key); }
  void OnEnd(const absl::Status& why) override { end = why; }

  std::set<std::string> told;
  absl::Status end;
};

class ListenerIndexTest : public testing::Test {
 protected:
  static std::string Key(uint64_t number) {
    return ConfigId{"", "G", std::to_string(number)}.Key();
  }

  store::View View() {
    store::View copy;
    const auto take = [&](const auto& view) {
      copy = *view;
      return absl::OkStatus();
    };
    EXPECT_TRUE(driver_->WithView(take).ok());
    return copy;
  }

  store::MachineDriver driver_;
  ListenerIndex index_;
};

// The index looks late, and clients read at any time. After a look, a client that was not told
// must have the current content.
TEST_F(ListenerIndexTest, NoClientKeepsAnOldContent) {
  constexpr uint64_t kKeys = 3;
  base::Random random(33);
  std::map<std::string, std::string> formal, beta, has;
  const auto current = [&](const std::string& key) {
    return beta[key].empty() ? formal[key] : beta[key];
  };
  Recorder client({.audience = {"10.0.0.1"}});
  for (uint64_t key = 0; key < kKeys; ++key)
    ASSERT_TRUE(index_.Add(View(), &client, {}, {{Key(key)}}).ok());
  std::set<std::string> written;
  int silent_looks = 0;
  for (int step = 0; step < 3000; ++step) {
    const std::string key = Key(random.Below(kKeys));
    const std::string content = std::vector<std::string>{"", "a", "a", "b"}[random.Below(4)];
    const uint64_t action = random.Below(8);
    if (action < 3) {
      const bool is_beta = action == 0;
      const std::string name = is_beta ? key + kBetaSuffix : key;
      (is_beta ? beta : formal)[key] = content;
      if (content.empty()) {
        driver_.Delete(name);
      } else {
        ASSERT_TRUE(driver_.Put(name, is_beta ? Gray{content, "10.0.0.1"}.Encode() : content).ok());
      }
      written.emplace(TopicOf(name));
    } else if (action < 5) {
      has[key] = current(key);
      client.told.erase(key);
    } else if (written.erase(key) > 0) {
      ASSERT_TRUE(index_.Refresh(View(), key).ok());
      if (client.told.contains(key)) continue;
      ++silent_looks;
      ASSERT_EQ(has[key], current(key)) << "step " << step;
    }
  }
  EXPECT_GT(silent_looks, 0);
  index_.Remove(&client);
}

TEST_F(ListenerIndexTest, APollHearsOnlyOfItsOwnRelease) {
  ASSERT_TRUE(driver_.Put(Key(0), "old").ok());
  Recorder inside({.audience = {"10.0.0.1"}, .is_poll = true});
  Recorder outside({.audience = {"10.0.0.2"}, .is_poll = true});
  for (Recorder* poll : {&inside, &outside}) {
    EXPECT_TRUE(index_.Add(View(), poll, {}, {{Key(0), base::Md5Hex("old")}})->empty());
  }
  ASSERT_TRUE(driver_.Put(Key(0) + kBetaSuffix, Gray{"new", " 10.0.0.1"}.Encode()).ok());
  ASSERT_TRUE(index_.RefreshAll(View()).ok());
  EXPECT_EQ(inside.told.size(), 1);
  EXPECT_TRUE(outside.told.empty());
}

TEST_F(ListenerIndexTest, AListenerWithoutTheRightEndsInsteadOfHearing) {
  Recorder client({.peer = "10.0.0.1:1"});
  ASSERT_TRUE(index_.Add(View(), &client, {}, {{Key(0)}}).ok());
  ASSERT_TRUE(driver_.Put(Key(0), "secret").ok());
  store::View view = View();
  view.auth = std::make_shared<store::AuthView>(store::AuthView{.enabled = true});
  ASSERT_TRUE(index_.Refresh(view, Key(0)).ok());
  EXPECT_FALSE(client.end.ok());
  EXPECT_TRUE(client.told.empty());
}

TEST_F(ListenerIndexTest, MemoryIsClaimedAndReturned) {
  const auto memory = std::make_shared<rpc::ClientMemory>(1 << 20);
  const auto account = memory->OpenAccount(0);
  Recorder client({.account = account});
  std::vector<Interest> interests;
  interests.reserve(5000);
  for (uint64_t key = 0; key < 5000; ++key) interests.push_back({Key(key)});
  EXPECT_TRUE(absl::IsResourceExhausted(index_.Add(View(), &client, {}, interests).status()));
  index_.Remove(&client);
  EXPECT_EQ(account->claimed_bytes(), 0);
}

}  // namespace
}  // namespace nacos
