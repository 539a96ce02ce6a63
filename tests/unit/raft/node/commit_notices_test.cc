// SPDX-License-Identifier: Apache-2.0

#include "raft/node/commit_notices.h"

#include "gtest/gtest.h"

namespace raft {
namespace {

constexpr NodeId kLeader(1);
constexpr NodeId kPeer(2);

class CommitNoticesTest : public ::testing::Test {
 protected:
  // These return the number of messages that are sent.
  size_t Send(Message message) {
    return notices_.Filter(now_, {{kLeader, kPeer, Term(1), Boot(1), std::move(message)}}).size();
  }
  size_t Append(NodeId origin = kLeader, EntryKind kind = EntryKind::kCommand) {
    last_ = last_ + 1;
    const auto entry = std::make_shared<Entry>(Entry{Term(1), last_, kind, origin});
    return Send(AppendEntries{{Term(1), last_ - 1}, commit_, {entry}});
  }
  size_t Commit() {
    commit_ = commit_ + 1;
    return Send(AppendEntries{{Term(1), last_}, commit_, {}});
  }
  size_t Wait(base::Duration time) { return notices_.Filter(now_ += time, {}).size(); }

  void SetUp() override {
    ASSERT_EQ(Append(), 1u);
    ASSERT_EQ(Commit(), 1u);
  }

  CommitNotices notices_;
  base::TimePoint now_;
  Index last_;
  Index commit_;
};

TEST_F(CommitNoticesTest, AWriteAfterAPauseIsAnnouncedAtOnce) {
  Wait(CommitNotices::kDelay);
  Append();
  EXPECT_EQ(Commit(), 1u);
}

TEST_F(CommitNoticesTest, TheNextEntriesReplaceANotice) {
  Append();
  EXPECT_EQ(Commit(), 0u);
  EXPECT_EQ(Append(), 1u);
  EXPECT_EQ(notices_.next_due(), base::kForever);
}

TEST_F(CommitNoticesTest, LaterNoticesDoNotExtendTheDelay) {
  Append();
  Append();
  EXPECT_EQ(Commit(), 0u);
  EXPECT_EQ(notices_.next_due(), now_ + CommitNotices::kDelay);
  EXPECT_EQ(Wait(CommitNotices::kDelay / 2), 0u);
  EXPECT_EQ(Commit(), 0u);
  EXPECT_EQ(Wait(CommitNotices::kDelay / 2), 1u);
}

TEST_F(CommitNoticesTest, ForwardedWritesAndConfigurationsDoNotWait) {
  Append(kPeer);
  EXPECT_EQ(Commit(), 1u);
  Append(kLeader, EntryKind::kConfiguration);
  EXPECT_EQ(Commit(), 1u);
}

TEST_F(CommitNoticesTest, ReadsDoNotWait) {
  Append();
  EXPECT_EQ(Commit(), 0u);
  EXPECT_EQ(Send(ReadIndexReply{ReadId(1), last_}), 2u);
  // The other peer has completed the quorum, so this one gets its notice after the read index.
  Append();
  EXPECT_EQ(Send(ReadIndexReply{ReadId(2), last_}), 1u);
  EXPECT_EQ(Commit(), 1u);
}

}  // namespace
}  // namespace raft
