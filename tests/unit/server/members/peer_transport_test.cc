// SPDX-License-Identifier: Apache-2.0
//
// Two transports on loopback, on ports that the kernel chooses.

#include "server/members/peer_transport.h"

#include <algorithm>
#include <atomic>
#include <future>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "rpc/server/server.h"
#include "rpc/tls/certificate.h"
#include "server/replica/membership.h"
#include "tests/unit/rpc/certificates.h"

namespace server {
namespace {

class PeerTransportTest : public testing::Test {
 protected:
  // The receiver is member 2 of cluster 9.
  void SetUp() override {
    receiver_ = std::make_unique<PeerTransport>(
        PeerIdentity{9, 2, "uuid2", {"http://h:2"}}, &clock_, &dialer_,
        PeerTransport::Hooks{
            .check = [this](uint64_t from, const std::string& uuid) -> absl::Status {
              if (!removed_) return CheckPeer(membership_, from, uuid);
              return absl::FailedPreconditionError(kRemovedText);
            },
            .learn = [this](uint64_t from, const PeerPlace& place) { learned_[from] = place; },
            .format = [this] { return format_.load(); },
            .first_state = [] { return 5; }});
    receiver_->Register(&registry_, [this](std::string_view received) {
      std::string bytes(received);
      received_.push_back(std::move(bytes));
      if (received_.back() == "last" && !there_.exchange(true)) done_.set_value();
    });
    rpc::ServerOptions options;
    options.addresses = {"127.0.0.1:0"};
    auto server = rpc::Server::Start(options, &registry_, &clock_);
    ASSERT_TRUE(server.ok()) << server.status();
    server_ = *std::move(server);
    url_ = absl::StrCat("http://127.0.0.1:", server_->ports()[0]);
    Member& known = membership_.members[7];
    known.id = 7;
    known.data_dir_uuid = "uuid7";
    membership_.removed = {8};
  }

  void TearDown() override { server_->Stop(base::Duration::zero()); }

  // Sends messages until the receiver has got the last one.
  void SendUntilThere(PeerTransport* sender) {
    auto done = done_.get_future();
    int sent = 0;
    // Messages are dropped until there is a connection. So the first one is repeated until it
    // arrives, as a Raft node would do.
    while (done.wait_for(std::chrono::milliseconds(1)) != std::future_status::ready) {
      sender->Send(raft::NodeId(2), absl::Cord(std::to_string(sent++)), false);
      sender->Send(raft::NodeId(2), absl::Cord(sent == 20 ? "last" : "x"), false);
      if (sent >= 20) sent = 0;
    }
  }

  base::SystemClock clock_;
  rpc::Dialer dialer_{"dialer", &clock_};
  rpc::Registry registry_;
  Membership membership_;
  std::atomic<bool> removed_ = false;
  std::atomic<base::Format> format_ = 1;
  std::map<uint64_t, PeerPlace> learned_;
  std::unique_ptr<PeerTransport> receiver_;
  std::vector<std::string> received_;
  std::atomic<bool> there_ = false;
  std::promise<void> done_;
  std::unique_ptr<rpc::Server> server_;
  std::string url_;
};

TEST_F(PeerTransportTest, SendsMessagesToAPeerThatStartedLater) {
  PeerTransport sender(PeerIdentity{9, 1, "uuid1", {"http://h:1"}}, &clock_, &dialer_, {});
  sender.Send(raft::NodeId(2), absl::Cord("nobody is known yet"), false);
  EXPECT_FALSE(sender.ConnectedSince(2).has_value());
  EXPECT_FALSE(sender.Reaches(raft::NodeId(2)));
  sender.SetPeers({{2, {"b", {url_}}}});
  SendUntilThere(&sender);
  EXPECT_TRUE(sender.Reaches(raft::NodeId(2)));
  EXPECT_TRUE(sender.ConnectedSince(2).has_value());
  EXPECT_EQ("http://" + sender.AddressOf(2), url_);
  EXPECT_EQ(learned_[1].peer_urls[0], "http://h:1");
  EXPECT_EQ(receiver_->IncomingUuid(1), "uuid1");
  EXPECT_GE(sender.traffic().at(2)->sent_bytes.total(), std::string("last").size());
  EXPECT_GE(receiver_->traffic().at(1)->received_bytes.total(), std::string("last").size());
  sender.SetPeers({});
  EXPECT_TRUE(sender.traffic().empty()) << "a removed member must not cause alerts";
  sender.Send(raft::NodeId(2), absl::Cord("gone"), false);
  EXPECT_FALSE(sender.ConnectedSince(2).has_value());
  server_->Stop(base::Duration::zero());  // its thread uses received_
  EXPECT_EQ(std::count(received_.begin(), received_.end(), "gone"), 0);
}

TEST_F(PeerTransportTest, ARemovedMemberIsDisconnectedWithTheReason) {
  std::promise<std::string> told;
  std::atomic<bool> was_told = false;
  PeerTransport sender(PeerIdentity{9, 1, "uuid1", {"http://h:1"}}, &clock_, &dialer_,
                       {.refused = [&](uint64_t peer, const std::string& why) {
                         if (peer == 2 && why == kRemovedText && !was_told.exchange(true))
                           told.set_value(why);
                       }});
  sender.SetPeers({{2, {"b", {url_}}}});
  SendUntilThere(&sender);
  removed_ = true;
  receiver_->SetPeers({});
  EXPECT_EQ(told.get_future().get(), kRemovedText);
}

TEST_F(PeerTransportTest, AMemberWithAnotherDirectoryRefusesMessages) {
  std::promise<std::string> told;
  std::atomic<bool> was_told = false;
  PeerTransport sender(PeerIdentity{9, 1, "uuid1", {"http://h:1"}}, &clock_, &dialer_,
                       {.uuid_of = [](uint64_t) { return std::string("the old one"); },
                        .refused =
                            [&](uint64_t, const std::string& why) {
                              if (!was_told.exchange(true)) told.set_value(why);
                            }});
  sender.SetPeers({{2, {"b", {url_}}}});
  EXPECT_EQ(told.get_future().get(),
            "member 2 was started with another data directory than the requested one");
}

TEST_F(PeerTransportTest, EntriesGoOnlyToAPeerThatHasReportedTheFormat) {
  PeerTransport sender(PeerIdentity{9, 1, "uuid1", {"http://h:1"}}, &clock_, &dialer_,
                       {.format = [] { return base::Format{2}; }});
  sender.SetPeers({{2, {"b", {url_}}}});
  auto done = done_.get_future();
  // Member 2 has no stream to the sender, so it has reported nothing.
  while (done.wait_for(std::chrono::milliseconds(1)) != std::future_status::ready) {
    sender.Send(raft::NodeId(2), absl::Cord("entries"), /*urgent=*/false);
    sender.Send(raft::NodeId(2), absl::Cord("last"), /*urgent=*/true);
  }
  EXPECT_FALSE(sender.Reaches(raft::NodeId(2)));
  const uint64_t failures = sender.traffic().at(2)->sent_failures.total();
  sender.Send(raft::NodeId(2), absl::Cord("entries"), /*urgent=*/false);
  EXPECT_EQ(sender.traffic().at(2)->sent_failures.total(), failures + 1);
  EXPECT_EQ(receiver_->BuildOf(1)->newest_format, base::kNewestFormat);
  EXPECT_FALSE(receiver_->BuildOf(3).has_value());
}

using Fields = std::map<std::string, std::string>;

class CallWith final : public rpc::Call {
 public:
  explicit CallWith(Fields fields) : fields_(std::move(fields)) {
    fields_.insert({{"datum-cluster", "9"}, {"datum-from", "1"}, {"datum-to", "2"}});
  }
  base::TimePoint deadline() const override { return base::kForever; }
  std::optional<std::string_view> Metadata(std::string_view name) const override {
    const auto found = fields_.find(std::string(name));
    if (found == fields_.end()) return std::nullopt;
    return found->second;
  }
  std::string peer() const override { return "test"; }
  bool cancelled() const override { return false; }

 private:
  Fields fields_;
};

TEST_F(PeerTransportTest, AMemberThatReportsNoFormatHasFormatOne) {
  const CallWith old_member{Fields()};
  EXPECT_TRUE(receiver_->CheckSender(old_member).ok());
  format_ = 2;
  EXPECT_EQ(receiver_->CheckSender(old_member).message(),
            absl::StrCat("the cluster has format 2, but member 1 knows only format 1: start it "
                         "with Datum ",
                         base::kDatumVersion, " or newer"));
  EXPECT_TRUE(receiver_->CheckSender(CallWith(Fields{{"datum-format", "3"}})).ok());
}

TEST_F(PeerTransportTest, AMemberWithAnotherFirstStateIsRefused) {
  EXPECT_TRUE(receiver_->CheckSender(CallWith(Fields{{"datum-first-state", "5"}})).ok());
  EXPECT_FALSE(receiver_->CheckSender(CallWith(Fields{{"datum-first-state", "6"}})).ok());
}

// A call from member 7, which has a certificate for "localhost" and 127.0.0.1.
class SecureCall final : public rpc::Call {
 public:
  explicit SecureCall(const std::string& urls)
      : metadata_{{"datum-cluster", "9"},
                  {"datum-from", "7"},
                  {"datum-to", "2"},
                  {"datum-urls", urls},
                  {"datum-uuid", "7575696437"}} {  // "uuid7"
    certificate_ = rpc::Read(rpc::TestCa(testing::TempDir(), "members").Issue("b"));
  }
  std::optional<std::string_view> Metadata(std::string_view name) const override {
    const auto found = metadata_.find(std::string(name));
    if (found == metadata_.end()) return std::nullopt;
    return found->second;
  }
  base::TimePoint deadline() const override { return base::kForever; }
  std::string peer() const override { return "10.0.0.7:1"; }
  bool cancelled() const override { return false; }
  std::shared_ptr<const rpc::Certificate> certificate() const override { return certificate_; }

 private:
  const std::map<std::string, std::string> metadata_;
  std::shared_ptr<const rpc::Certificate> certificate_;
};

TEST_F(PeerTransportTest, TheCertificateOfAnotherHostIsRefused) {
  const auto why = [&](const std::string& urls) {
    return std::string(receiver_->CheckSender(SecureCall(urls)).message());
  };
  EXPECT_EQ(why("https://localhost:2380"), "");
  EXPECT_EQ(why("https://10.0.0.7:2380,https://127.0.0.1:2380"), "");
  EXPECT_EQ(why("https://10.0.0.7:2380"),
            "the certificate \"b\" of member 7 is not for a host of its peer URLs "
            "(https://10.0.0.7:2380); --peer-skip-client-san-verification accepts it");
  EXPECT_NE(why(""), "");
  // Member 7 has moved, and does not know its new URL yet.
  receiver_->SetPeers({{7, {"c", {"https://localhost:1"}}}});
  EXPECT_EQ(why("https://10.0.0.7:2380"), "");
  const PeerTransport tolerant(PeerIdentity{9, 2, "uuid2", {}}, &clock_, &dialer_,
                               {.any_certificate = true});
  EXPECT_TRUE(tolerant.CheckSender(SecureCall("https://10.0.0.7:2380")).ok());
}

TEST_F(PeerTransportTest, CallsTakeTheUrlThatHasLastAnswered) {
  PeerTransport sender({9, 1, "uuid1", {}}, &clock_, &dialer_, {});
  sender.SetPeers({{2, {"n2", {"unix://" + testing::TempDir() + "/nobody", url_}}}});
  SendUntilThere(&sender);
  sender.SetPeers({{2, {"n2", {"https://127.0.0.1:1"}}}});
  EXPECT_EQ("http://" + sender.AddressOf(2), url_);
  EXPECT_TRUE(sender.IsAtFormerUrl(2));
  sender.NoteAnswer(2, "127.0.0.1:1");
  EXPECT_EQ(sender.AddressOf(2), "https://127.0.0.1:1");
}

TEST_F(PeerTransportTest, AMemberOfAnotherClusterIsRefused) {
  rpc::SendStreamOptions options;
  options.addresses = [address = std::string(url_.substr(std::string("http://").size()))] {
    return std::vector{address};
  };
  options.method = "/datum.Peer/Messages";
  const auto reason = [&](const std::string& cluster, const std::string& from,
                          const std::string& to) {
    options.metadata = {
        {"datum-cluster", cluster}, {"datum-from", from}, {"datum-to", to}, {"datum-uuid", "00"}};
    auto refused = std::make_shared<std::promise<std::string>>();
    auto told = std::make_shared<bool>(false);
    rpc::SendStream stream(&dialer_, options,
                           [refused, told](bool connected, const std::string& why) {
                             EXPECT_FALSE(connected) << "the receiver must refuse the stream";
                             if (*told) return;
                             *told = true;
                             refused->set_value(why);
                           });
    return refused->get_future().get();
  };
  EXPECT_EQ(reason("8", "1", "2"), "etcdserver: cluster ID mismatch");
  EXPECT_EQ(reason("9", "1", "3"), "this is member 2, not 3");
  EXPECT_EQ(reason("9", "2", "2"), "the sender is not another member");
  EXPECT_EQ(reason("9", "7", "2"),
            "member 7 was started with another data directory than the one it belongs to");
  EXPECT_EQ(reason("9", "8", "2"), kRemovedText);
  EXPECT_TRUE(received_.empty());
}

}  // namespace
}  // namespace server
