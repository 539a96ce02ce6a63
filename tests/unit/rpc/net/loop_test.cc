// SPDX-License-Identifier: Apache-2.0

#include "rpc/net/loop.h"

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <future>
#include <optional>
#include <string>

#include "gtest/gtest.h"
#include "tests/unit/rpc/moved_clock.h"

namespace rpc {
namespace {

class LoopTest : public testing::Test {
 protected:
  MovedClock clock_;
  std::string events_;  // belongs to the loop's thread
  std::optional<Loop> loop_{std::in_place, "test loop", &clock_};
};

// Records its events.
class Noter final : public Loop::Participant {
 public:
  explicit Noter(std::string* events) : events_(*events) {}
  ~Noter() override { events_ += "destroyed "; }
  void OnReady(uint32_t) override { events_ += "ready "; }
  void OnTurnEnd() override { events_ += "end "; }

 private:
  std::string& events_;
};

TEST_F(LoopTest, RunsJobsInOrderOnItsThread) {
  for (int i = 0; i < 5; ++i) {
    loop_->Run([this, i] {
      EXPECT_TRUE(loop_->IsCurrentThread());
      events_ += std::to_string(i);
    });
  }
  loop_->RunAndWait([this] { EXPECT_EQ(events_, "01234"); });
  EXPECT_FALSE(loop_->IsCurrentThread());
}

TEST_F(LoopTest, EachParticipantIsCalledOnceAtTheEndOfATurn) {
  loop_->RunAndWait([this] {
    auto noter = std::make_unique<Noter>(&events_);
    loop_->AtTurnEnd(noter.get());
    loop_->AtTurnEnd(noter.get());
    loop_->DestroyLater(std::move(noter));
    events_ += "asked ";
  });
  loop_->RunAndWait([this] { EXPECT_EQ(events_, "asked end destroyed "); });
}

TEST_F(LoopTest, ReportsReadyDescriptorsUntilTheyAreForgotten) {
  const int descriptor = eventfd(1, EFD_CLOEXEC);
  Noter noter(&events_);
  loop_->RunAndWait([&] { loop_->Watch(descriptor, EPOLLIN, &noter); });
  std::string seen;
  while (seen.empty()) loop_->RunAndWait([&] { seen = events_; });
  loop_->RunAndWait([&] {
    loop_->Forget(descriptor);
    seen = events_;
  });
  loop_->RunAndWait([] {});
  loop_->RunAndWait([&] { EXPECT_EQ(events_, seen); });
  close(descriptor);
}

TEST_F(LoopTest, TimersRunInTheOrderOfTheirTimes) {
  using std::chrono::hours;
  std::optional<Loop::Timer> first, second, cleared;
  loop_->RunAndWait([&] {
    first.emplace(&*loop_, [&] { events_ += "first "; });
    second.emplace(&*loop_, [&] { events_ += "second "; });
    cleared.emplace(&*loop_, [&] { events_ += "cleared "; });
    second->Set(loop_->now() + hours(2));
    first->Set(loop_->now() + hours(5));
    first->Set(loop_->now() + hours(1));
    cleared->Set(loop_->now() + hours(1));
    cleared->Clear();
  });
  loop_->RunAndWait([&] { EXPECT_EQ(events_, ""); });
  clock_.ahead = hours(3);
  // In each turn, jobs run before timers. So only the second job sees that the timers have run.
  loop_->RunAndWait([] {});
  loop_->RunAndWait([&] {
    EXPECT_EQ(events_, "first second ");
    EXPECT_FALSE(first->set());
    first.reset();
    second.reset();
    cleared.reset();
  });
}

TEST_F(LoopTest, QueuedJobsRunBeforeTheLoopIsDestroyed) {
  // The optional is already empty while it destroys the loop.
  Loop* const loop = &*loop_;
  loop->Run([this, loop] {
    loop->Run([this, loop] {
      events_ += "a";
      loop->Run([this] { events_ += "b"; });
    });
  });
  loop_.reset();
  EXPECT_EQ(events_, "ab");
}

}  // namespace
}  // namespace rpc
