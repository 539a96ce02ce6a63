// SPDX-License-Identifier: Apache-2.0
//
// Tests a sender and a receiver with real connections on loopback. Directories take the place of
// states.

#include <filesystem>
#include <fstream>
#include <future>

#include "absl/strings/str_cat.h"
#include "base/job_pace.h"
#include "gtest/gtest.h"
#include "proto/snapshot_transfer.pb.h"
#include "rpc/client/unary_client.h"
#include "rpc/server/server.h"
#include "server/members/snapshot_receiver.h"
#include "server/members/snapshot_sender.h"

namespace server {
namespace {

using raft::Index;
using raft::LogPosition;
using raft::NodeId;
using raft::Term;

class SnapshotTransferTest : public testing::Test {
 protected:
  SnapshotTransferTest() : root_(testing::TempDir() + "/snapshot_transfer") {
    std::filesystem::remove_all(root_);
    std::filesystem::create_directories(root_);
    receiver_ = std::make_unique<SnapshotReceiver>(
        root_ + "/incoming", &receivers_time_,
        [](const rpc::Call& call) {
          return call.Metadata("who") == "me" ? absl::OkStatus()
                                              : absl::FailedPreconditionError("who are you");
        },
        [this](base::Format format) {
          announced_ = format;
          return base::CheckFormatKnown("the snapshot", format);
        },
        [this](const std::string&) -> absl::StatusOr<LogPosition> {
          if (!is_state_) return absl::DataLossError("this is no state");
          return LogPosition{Term(3), Index(77)};
        },
        [this](raft::SnapshotArrived arrived) { arrived_.push_back(arrived); },
        SnapshotReceiver::OldState{[this] { return root_ + "/state"; },
                                   [this](uint64_t bytes, Index) {
                                     missing_bytes_ = bytes;
                                     return absl::OkStatus();
                                   },
                                   [this] { return applied_; }});
    receiver_->Register(&registry_);
    registry_.Wrap([this](const std::string& path, rpc::Registry::Method method) {
      return rpc::Registry::Method(rpc::UnaryHandler(
          [this, path, method](const rpc::Call& call, std::string request, rpc::UnaryDone done) {
            if (path.ends_with("Piece") && ++pieces_ == cut_at_piece_)
              return done(absl::UnavailableError("cut"), "");
            if (receiver_is_old_ && path.ends_with("WithFormat"))
              return done(absl::UnimplementedError("unknown method"), "");
            std::get<rpc::UnaryHandler>(method)(call, std::move(request), std::move(done));
          }));
    });
    rpc::ServerOptions options;
    options.addresses = {"127.0.0.1:0"};
    options.receive_bytes_max = 4 << 20;
    auto started = rpc::Server::Start(options, &registry_, &clock_);
    EXPECT_TRUE(started.ok()) << started.status();
    server_ = *std::move(started);
    sender_ = std::make_unique<SnapshotSender>(
        SnapshotSenderOptions{root_, 0, {&pace_}}, &dialer_,
        [this](const std::string& directory) { return Checkpoint(directory); },
        [this](NodeId peer) -> absl::StatusOr<PeerAddress> {
          if (peer != NodeId(2)) return absl::NotFoundError("no such member");
          return PeerAddress{absl::StrCat("127.0.0.1:", server_->ports()[0]), {{"who", who_}}};
        },
        [](uint64_t) {});
    receiver_->Start();
  }
  ~SnapshotTransferTest() override {
    sender_->Stop();
    sender_->Join();
    receiver_->Stop();
    server_->Stop(base::Duration::zero());
  }

  absl::StatusOr<base::Format> Checkpoint(const std::string& directory) {
    std::filesystem::create_directory(directory);
    std::ofstream(directory + "/1.sst") << std::string(2'500'000, 'x');
    std::ofstream(directory + "/CURRENT") << "MANIFEST-1\n";
    std::ofstream(directory + "/empty");
    return format_;
  }

  absl::StatusOr<LogPosition> Send(NodeId peer = NodeId(2)) {
    std::promise<absl::StatusOr<LogPosition>> ended;
    sender_->SendSnapshot(
        peer, Term(5), [&ended](absl::StatusOr<LogPosition> outcome) { ended.set_value(outcome); });
    return ended.get_future().get();
  }

  // Begins a transfer. After that, the sender sends nothing.
  absl::StatusOr<std::string> Begin(uint64_t leader_term) {
    rpc::UnaryClient client(&dialer_, absl::StrCat("127.0.0.1:", server_->ports()[0]));
    datum::snapshot::BeginRequest begin;
    begin.add_files()->set_name("CURRENT");
    begin.set_leader_term(leader_term);
    return client.CallAndWait("/datum.Peer/SnapshotBegin", {{"who", who_}},
                              begin.SerializeAsString(), std::chrono::seconds(30));
  }

  // A clock that the test moves.
  class Time final : public base::Clock {
   public:
    base::TimePoint Now() const override { return now; }
    base::TimePoint now = base::TimePoint(std::chrono::hours(1));
  };

  const std::string root_;
  const base::SystemClock clock_;
  rpc::Dialer dialer_{"dialer", &clock_};
  Time receivers_time_;
  std::string who_ = "me";
  bool is_state_ = true;
  Index applied_{1};
  base::JobPace pace_;
  int pieces_ = 0;
  int cut_at_piece_ = 0;
  uint64_t missing_bytes_ = 0;
  base::Format format_ = 1;
  base::Format announced_ = 0;
  // Like the release of format 1, the receiver knows only one method that begins a snapshot.
  // Without a window, no piece follows the cut.
  void CutAt(int piece) {
    cut_at_piece_ = piece;
    receiver_->set_window_bytes(0);
  }

  bool receiver_is_old_ = false;
  std::vector<raft::SnapshotArrived> arrived_;
  rpc::Registry registry_;
  std::unique_ptr<rpc::Server> server_;
  std::unique_ptr<SnapshotReceiver> receiver_;
  std::unique_ptr<SnapshotSender> sender_;
};

TEST_F(SnapshotTransferTest, AStateArrivesCompleteAndIsTakenOnce) {
  const auto sent = Send();
  ASSERT_TRUE(sent.ok()) << sent.status();
  EXPECT_EQ(sent->index, Index(77));
  ASSERT_EQ(arrived_.size(), 1u);
  EXPECT_EQ(arrived_[0].position, (LogPosition{Term(3), Index(77)}));
  EXPECT_FALSE(std::filesystem::exists(root_ + "/outgoing-2"));

  const auto taken = receiver_->Take(arrived_[0].staged);
  ASSERT_TRUE(taken.ok()) << taken.status();
  EXPECT_FALSE(Begin(5).ok()) << "the snapshot is being installed";
  applied_ = Index(77);
  EXPECT_TRUE(Begin(5).ok()) << "the next transfer uses another directory";
  EXPECT_EQ(std::filesystem::file_size(*taken + "/1.sst"), 2'500'000u);
  EXPECT_EQ(std::filesystem::file_size(*taken + "/empty"), 0u);
  EXPECT_TRUE(std::filesystem::exists(*taken + "/CURRENT"));
  EXPECT_FALSE(receiver_->Take(arrived_[0].staged).ok());
}

TEST_F(SnapshotTransferTest, ACompleteSnapshotIsKeptUntilItIsTakenOrDiscarded) {
  ASSERT_TRUE(Send().ok());
  EXPECT_TRUE(absl::IsUnavailable(Send().status()));
  receiver_->Discard(arrived_[0].staged + 1);  // the number of another transfer
  EXPECT_FALSE(Send().ok());
  receiver_->Discard(arrived_[0].staged);
  EXPECT_TRUE(Send().ok());
}

// The sender was killed. Another leader must not have to wait long, and the same leader not at all.
TEST_F(SnapshotTransferTest, ASilentTransferIsReplaced) {
  using std::chrono::seconds;
  ASSERT_TRUE(Begin(5).ok());
  ASSERT_TRUE(Begin(5).ok()) << "a new transfer of the same leader replaces its last one";
  EXPECT_TRUE(absl::IsUnavailable(Begin(6).status())) << "the other transfer may still continue";
  receivers_time_.now += seconds(2);
  ASSERT_TRUE(Begin(6).ok());
  receivers_time_.now += seconds(9);
  EXPECT_TRUE(absl::IsUnavailable(Begin(5).status())) << "the leader of term 5 has been replaced";
  receivers_time_.now += seconds(1);
  EXPECT_TRUE(Send().ok());
}

TEST_F(SnapshotTransferTest, ASnapshotThatIsNotAStateIsDiscarded) {
  is_state_ = false;
  const auto sent = Send();
  EXPECT_TRUE(absl::IsDataLoss(sent.status())) << sent.status();
  EXPECT_TRUE(arrived_.empty());
  is_state_ = true;
  EXPECT_TRUE(Send().ok());
}

TEST_F(SnapshotTransferTest, UnknownSendersAreRefusedAndUnknownReceiversNotFound) {
  who_ = "somebody else";
  EXPECT_TRUE(absl::IsFailedPrecondition(Send().status()));
  EXPECT_TRUE(absl::IsNotFound(Send(NodeId(9)).status()));
}

TEST_F(SnapshotTransferTest, AReceiverGetsNoFileOfAFormatThatItDoesNotKnow) {
  format_ = base::kNewestFormat + 1;
  EXPECT_TRUE(absl::IsFailedPrecondition(Send().status()));
  EXPECT_EQ(announced_, format_);
  receiver_is_old_ = true;
  format_ = 2;
  EXPECT_TRUE(absl::IsUnimplemented(Send().status()));
  EXPECT_FALSE(std::filesystem::exists(root_ + "/incoming"));
  format_ = 1;
  EXPECT_TRUE(Send().ok());
}

TEST_F(SnapshotTransferTest, ACutTransferGoesOnWithinItsFile) {
  CutAt(3);
  ASSERT_FALSE(Send().ok());
  receiver_->Expire();
  ASSERT_TRUE(Send().ok());
  EXPECT_EQ(pieces_, 5) << "the third piece again, and CURRENT";
  EXPECT_LT(missing_bytes_, 500'000u);
}

TEST_F(SnapshotTransferTest, ThePiecesBehindALostOneDoNoHarm) {
  cut_at_piece_ = 2;
  ASSERT_FALSE(Send().ok());
  ASSERT_TRUE(Send().ok());
  EXPECT_LT(missing_bytes_, 500'000u + (1 << 20));
}

TEST_F(SnapshotTransferTest, TheFilesOfACutTransferExpire) {
  CutAt(3);
  ASSERT_FALSE(Send().ok());
  receivers_time_.now += std::chrono::minutes(15);
  receiver_->Expire();
  EXPECT_FALSE(std::filesystem::exists(root_ + "/incoming"));
}

TEST_F(SnapshotTransferTest, ATableOfTheOldStateIsSentOnlyIfItDiffers) {
  ASSERT_TRUE(Checkpoint(root_ + "/state").ok());
  ASSERT_TRUE(Send().ok());
  EXPECT_EQ(std::exchange(pieces_, 0), 1);

  receiver_->Discard(arrived_[0].staged);
  std::ofstream(root_ + "/state/1.sst", std::ios::in).put('y');
  ASSERT_TRUE(Send().ok());
  EXPECT_EQ(pieces_, 4);
  EXPECT_EQ(std::ifstream(root_ + "/incoming/1.sst").get(), 'x');
  EXPECT_EQ(std::ifstream(root_ + "/state/1.sst").get(), 'y');
}

TEST_F(SnapshotTransferTest, AVoterDoesNotWaitForLearners) {
  std::promise<void> voter_began;
  const std::shared_future<void> go_on = voter_began.get_future();
  SnapshotSender sender(
      {root_ + "/many"}, &dialer_,
      [&](const std::string& directory) {
        if (directory.ends_with("-9")) voter_began.set_value();
        go_on.wait();
        return absl::InternalError("no checkpoint");
      },
      [](NodeId peer) { return PeerAddress{"127.0.0.1:1", {}, peer != NodeId(9)}; },
      [](uint64_t) {});
  for (uint64_t peer = 1; peer <= 9; ++peer)
    sender.SendSnapshot(NodeId(peer), Term(5), [](auto) {});
  ASSERT_EQ(go_on.wait_for(std::chrono::minutes(1)), std::future_status::ready);
  sender.Stop();
  sender.Join();
}

TEST_F(SnapshotTransferTest, ASecondTransferToTheSamePeerIsRefused) {
  std::promise<void> go_on;
  std::promise<absl::StatusOr<LogPosition>> first;
  auto slow = std::make_unique<SnapshotSender>(
      SnapshotSenderOptions{root_ + "/slow", 0}, &dialer_,
      [&](const std::string&) {
        go_on.get_future().wait();
        return absl::InternalError("no checkpoint");
      },
      [](NodeId) {
        return PeerAddress{"127.0.0.1:1", {}};
      },
      [](uint64_t) {});
  slow->SendSnapshot(NodeId(2), Term(5), [&](auto outcome) { first.set_value(outcome); });
  bool refused = false;
  slow->SendSnapshot(NodeId(2), Term(5), [&](auto outcome) { refused = !outcome.ok(); });
  EXPECT_TRUE(refused);
  go_on.set_value();
  EXPECT_FALSE(first.get_future().get().ok());
  slow->Stop();
  slow->Join();
}

}  // namespace
}  // namespace server
