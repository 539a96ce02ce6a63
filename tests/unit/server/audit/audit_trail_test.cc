// SPDX-License-Identifier: Apache-2.0

#include "server/audit/audit_trail.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "google/protobuf/text_format.h"
#include "gtest/gtest.h"
#include "nlohmann/json.hpp"
#include "proto/console.pb.h"
#include "tests/unit/server/auth/guarded_member.h"

namespace server {
namespace {

using Json = nlohmann::json;

class AuditTrailTest : public testing::Test {
 protected:
  AuditTrailTest() {
    root_ = member_.Enable();
    EXPECT_TRUE(member_.AddUser(root_, "ann", "password of ann").ok());
    ann_ = member_.LogIn("ann", "password of ann").value();
  }

  void Follow(AuditOptions options = {}) {
    trail_ = std::make_unique<AuditTrail>(
        std::move(options), &member_.authenticator,
        [this](absl::Time, std::string line) { lines_.push_back(line); });
    trail_->Follow(&member_.registry);
  }
  // Puts a key, and returns the lines about it.
  std::vector<Json> LinesOfPut(const std::string& token, const std::string& key) {
    lines_.clear();
    etcdserverpb::PutRequest put;
    put.set_key(key);
    put.set_value("a value");
    std::ignore = member_.Ask<etcdserverpb::PutResponse>(token, "/etcdserverpb.KV/Put", put);
    return Parsed();
  }
  size_t LinesOfRange(const std::string& key, const std::string& range_end) {
    lines_.clear();
    etcdserverpb::RangeRequest range;
    range.set_key(key);
    range.set_range_end(range_end);
    std::ignore = member_.Ask<etcdserverpb::RangeResponse>(root_, "/etcdserverpb.KV/Range", range);
    return lines_.size();
  }
  std::vector<Json> Parsed() const {
    std::vector<Json> parsed;
    for (const std::string& line : lines_) parsed.push_back(Json::parse(line));
    return parsed;
  }

  GuardedMember member_;
  std::string root_;
  std::string ann_;
  std::vector<std::string> lines_;
  std::unique_ptr<AuditTrail> trail_;
};

TEST_F(AuditTrailTest, AWriteIsOneLineWithUserKeyAndRevision) {
  Follow();
  const auto lines = LinesOfPut(root_, "k");
  ASSERT_EQ(lines.size(), 1u);
  EXPECT_EQ(lines[0]["user"], "root");
  EXPECT_EQ(lines[0]["client"], "test");
  EXPECT_EQ(lines[0]["method"], "/etcdserverpb.KV/Put");
  EXPECT_EQ(lines[0]["request"], Json({{"key", "k"}}));
  EXPECT_EQ(lines[0]["revision"], member_.state.revision());
  EXPECT_EQ(lines[0]["code"], "OK");
}

TEST_F(AuditTrailTest, ARefusedWriteIsALineToo) {
  Follow();
  auto lines = LinesOfPut(ann_, "k");
  ASSERT_EQ(lines.size(), 1u);
  EXPECT_EQ(lines[0]["user"], "ann");
  EXPECT_EQ(lines[0]["code"], "PERMISSION_DENIED");
  lines = LinesOfPut("", "k");
  ASSERT_EQ(lines.size(), 1u);
  EXPECT_FALSE(lines[0].contains("user"));
  EXPECT_EQ(lines[0]["error"], "etcdserver: user name is empty");
}

TEST_F(AuditTrailTest, DeniedRequestsAreTruncated) {
  Follow();
  etcdserverpb::TxnRequest txn;
  for (int i = 0; i < 5; ++i) txn.add_compare()->set_key(std::string(1000, '\1'));
  txn.add_success()->mutable_request_put()->set_key("last");
  for (const std::string& token : {std::string(), ann_, root_}) {
    std::ignore = member_.Ask<etcdserverpb::TxnResponse>(token, "/etcdserverpb.KV/Txn", txn);
  }
  ASSERT_EQ(lines_.size(), 3u);
  EXPECT_LT(lines_[0].size(), 4500u);
  EXPECT_LT(lines_[1].size(), 4500u);
  EXPECT_EQ(Parsed()[2]["request"]["success"][0]["request_put"]["key"], "last");
}

TEST_F(AuditTrailTest, AnAnonymousRequestIsTruncatedEvenIfItSucceeds) {
  Follow();
  etcdserverpb::TxnRequest txn;
  for (int i = 0; i < 30; ++i) {
    auto* nested = txn.add_success()->mutable_request_txn();
    for (int j = 0; j < 30; ++j) nested->add_success()->mutable_request_txn();
  }
  ASSERT_TRUE(member_.Ask<etcdserverpb::TxnResponse>("", "/etcdserverpb.KV/Txn", txn).ok());
  EXPECT_TRUE(Parsed().at(0)["request"].contains("truncated"));
}

TEST_F(AuditTrailTest, ABinaryKeyIsAlsoWrittenInHex) {
  Follow();
  EXPECT_EQ(LinesOfPut(root_, "a\xff\xfe").at(0)["request"]["key_hex"], "61fffe");
}

TEST_F(AuditTrailTest, MethodsAndPrefixesAreChosen) {
  Follow({.methods = {"KV/"}, .prefixes = {"/a/", "/b/"}});
  EXPECT_EQ(LinesOfPut(root_, "/b/1").size(), 1u);
  EXPECT_EQ(LinesOfPut(root_, "/c/1").size(), 0u);
  EXPECT_EQ(LinesOfRange("/", "0"), 1u) << "a range that has the prefix in it";
  EXPECT_EQ(LinesOfRange(std::string(1, '\0'), std::string(1, '\0')), 1u) << "all keys";
  EXPECT_EQ(LinesOfRange("/c", "/d"), 0u);
  lines_.clear();
  EXPECT_TRUE(member_.LogIn("ann", "password of ann").ok());
  EXPECT_TRUE(lines_.empty());
}

TEST_F(AuditTrailTest, AFolderIsChosenByItsPrefix) {
  Follow({.prefixes = {"/a/"}});
  datum::console::FolderRequest request;
  request.set_separator("/");
  for (const char* prefix : {"/b/", "/a/b/", ""}) {
    request.set_prefix(prefix);
    EXPECT_TRUE(
        member_.Ask<datum::console::FolderResponse>(root_, "/datum.console.Console/Folder", request)
            .ok());
  }
  const auto lines = Parsed();
  ASSERT_EQ(lines.size(), 2u);
  EXPECT_EQ(lines[0]["request"], Json({{"prefix", "/a/b/"}, {"separator", "/"}}));
}

TEST_F(AuditTrailTest, EachKindOfKeyIsChosenByItsPrefix) {
  Follow({.prefixes = {"/secret/"}});
  const std::map<std::string, std::string> requests = {
      {"/datum.config.Configuration/Search", "prefix: '@/' text: 'x'"},
      {"/datum.config.Configuration/Apply", "edits {key: 'k'} prefix: '@/' unchanged_since: 1"},
      {"/datum.config.Configuration/RetentionSet", "rule {prefix: '@/'}"},
      {"/datum.config.Configuration/RetentionRemove", "prefix: '@/'"},
      {"/datum.config.Configuration/RetentionPurge", "key: '@/k'"},
      {"/datum.limits.Limits/Set", "limit {prefix: '@/'}"},
      {"/etcdserverpb.Auth/RoleGrantPermission", "perm {key: '@/k'}"},
      {"/etcdserverpb.KV/Txn", "failure {request_txn {success {request_put {key: '@/k'}}}}"},
      {"/v3lockpb.Lock/Lock", "name: '@'"},
      {"/v3lockpb.Lock/Unlock", "key: '@/1'"},
      {"/v3electionpb.Election/Campaign", "name: '@'"},
      {"/v3electionpb.Election/Leader", "name: '@'"},
      {"/v3electionpb.Election/Resign", "leader {key: '@/1'}"}};
  for (const auto& [path, text] : requests) {
    for (const std::string folder : {"/secret", "/other"}) {
      const std::unique_ptr<google::protobuf::Message> request(
          member_.registry.methods().at(path).empty_request->New());
      ASSERT_TRUE(google::protobuf::TextFormat::ParseFromString(
          absl::StrReplaceAll(text, {{"@", folder}}), request.get()));
      lines_.clear();
      EXPECT_FALSE(member_.Ask<etcdserverpb::PutResponse>("", path, *request).ok());
      EXPECT_EQ(lines_.size(), folder == "/secret" ? 1u : 0u) << path << " " << folder;
    }
  }
}

TEST_F(AuditTrailTest, PrefixesAreFoundBehindTheLimitOfTheSummary) {
  Follow({.prefixes = {"/secret/"}});
  etcdserverpb::TxnRequest txn;
  for (int i = 0; i < 100; ++i) txn.add_compare()->set_key(std::string(1000, 'k'));
  txn.add_failure()->mutable_request_put()->set_key("/secret/a");
  EXPECT_TRUE(member_.Ask<etcdserverpb::TxnResponse>(root_, "/etcdserverpb.KV/Txn", txn).ok());
  EXPECT_TRUE(Parsed().at(0)["request"].contains("truncated"));
}

TEST_F(AuditTrailTest, AResponseWithoutAHeaderHasNoRevision) {
  constexpr char kWatchers[] = "/datum.console.Console/Watchers";
  member_.registry.Wrap([](const Method&, const MethodRegistry::Handler&) {
    return rpc::UnaryHandler([](const rpc::Call&, const std::string&, const rpc::UnaryDone& done) {
      datum::console::WatchersResponse response;
      // It has the same field numbers as the revision in a header.
      response.add_members()->set_count(5);
      done(absl::OkStatus(), response.SerializeAsString());
    });
  });
  Follow();
  EXPECT_TRUE(member_
                  .Ask<datum::console::WatchersResponse>(root_, kWatchers,
                                                         datum::console::WatchersRequest())
                  .ok());
  EXPECT_FALSE(Parsed().at(0).contains("revision"));
}

TEST_F(AuditTrailTest, ARefusedStreamIsALineToo) {
  Follow();
  const auto stream = std::make_shared<LoneStream>();
  stream->metadata = GuardedMember::MetadataOf("expired");
  const auto handler =
      std::get<rpc::StreamOpener>(*member_.registry.Find("/etcdserverpb.KV/RangeStream"))(stream);
  handler->OnDone();
  const auto lines = Parsed();
  ASSERT_EQ(lines.size(), 1u);
  EXPECT_FALSE(lines[0].contains("user"));
  EXPECT_EQ(lines[0]["code"], "UNAUTHENTICATED");
}

TEST_F(AuditTrailTest, AStreamHasALineWhileItRuns) {
  Follow();
  const auto stream = std::make_shared<LoneStream>();
  stream->metadata = GuardedMember::MetadataOf(root_);
  const auto handler =
      std::get<rpc::StreamOpener>(*member_.registry.Find("/v3electionpb.Election/Observe"))(stream);
  v3electionpb::LeaderRequest request;
  request.set_name("election");
  handler->OnMessage(request.SerializeAsString());
  member_.Settle();
  ASSERT_EQ(lines_.size(), 1u);
  EXPECT_EQ(Parsed()[0]["code"], "STARTED");
  EXPECT_EQ(Parsed()[0]["user"], "root");
  handler->OnDone();
  member_.Settle();
  ASSERT_EQ(lines_.size(), 2u);
  EXPECT_EQ(Parsed()[1]["code"], "CANCELLED");
  for (const Json& line : Parsed()) EXPECT_EQ(line["request"]["name"], "election");
}

// The handlers of this trail answer only when the test says so.
class FullAuditTrailTest : public AuditTrailTest {
 protected:
  class Silent final : public rpc::StreamHandler {
    void OnMessage(std::string) override {}
    void OnHalfClose() override {}
  };

  FullAuditTrailTest() {
    registry_.AddUnary(member_.registry.methods().at("/etcdserverpb.KV/Put"),
                       [this](const rpc::Call&, const std::string&, rpc::UnaryDone done) {
                         answers_.push_back(std::move(done));
                       });
    registry_.AddStream(member_.registry.methods().at("/etcdserverpb.Watch/Watch"),
                        [this](std::shared_ptr<rpc::Stream> stream) {
                          watches_ = std::move(stream);
                          return std::make_unique<Silent>();
                        });
    small_.Follow(&registry_);
  }

  // The line of a request with such a key fits once, but not twice.
  static std::string KeyOf(char letter) { return std::string(1000, letter); }

  const AuditTrail small_{{.waiting_bytes_max = 2500},
                          &member_.authenticator,
                          [this](absl::Time, std::string line) { lines_.push_back(line); }};
  MethodRegistry registry_;
  std::vector<rpc::UnaryDone> answers_;
  std::shared_ptr<rpc::Stream> watches_;
};

TEST_F(FullAuditTrailTest, ACallIsWrittenAtOnceWhileTooManyBytesWait) {
  LoneCall call;
  const auto put = [&](char letter) {
    etcdserverpb::PutRequest request;
    request.set_key(KeyOf(letter));
    std::get<rpc::UnaryHandler> (*registry_.Find("/etcdserverpb.KV/Put"))(
        call, request.SerializeAsString(), [](absl::Status, rpc::Answer) {});
  };
  for (const char letter : {'a', 'b', 'c'}) put(letter);
  ASSERT_EQ(lines_.size(), 1u);
  EXPECT_EQ(Parsed()[0]["code"], "STARTED");
  EXPECT_EQ(Parsed()[0]["request"]["key"], KeyOf('c'));
  for (const rpc::UnaryDone& done : std::exchange(answers_, {})) done(absl::OkStatus(), "");
  ASSERT_EQ(lines_.size(), 4u);
  EXPECT_TRUE(Parsed()[3]["request"].is_null());
  put('d');
  EXPECT_EQ(lines_.size(), 4u) << "the bytes are free again";
}

TEST_F(FullAuditTrailTest, WatchesThatAreWrittenEarlyKeepTheOthersInStep) {
  const auto handler = std::get<rpc::StreamOpener>(*registry_.Find("/etcdserverpb.Watch/Watch"))(
      std::make_shared<LoneStream>());
  for (const char letter : {'a', 'b', 'c'}) {
    etcdserverpb::WatchRequest request;
    request.mutable_create_request()->set_key(KeyOf(letter));
    handler->OnMessage(request.SerializeAsString());
  }
  ASSERT_EQ(lines_.size(), 2u);
  EXPECT_EQ(Parsed()[1]["code"], "STARTED");
  for (const int revision : {1, 2, 3}) {
    etcdserverpb::WatchResponse response;
    response.set_created(true);
    response.mutable_header()->set_revision(revision);
    watches_->Write(response.SerializeAsString());
  }
  ASSERT_EQ(lines_.size(), 3u);
  EXPECT_EQ(Parsed()[2]["request"]["create_request"]["key"], KeyOf('c'));
  EXPECT_EQ(Parsed()[2]["revision"], 3);
}

// Each RPC gives a line, and none has a password, a token or a value.
TEST_F(AuditTrailTest, EachMethodIsReportedWithoutSecrets) {
  Follow({.methods = {"/"}});
  int methods = 0;
  const auto* file = etcdserverpb::PutRequest::descriptor()->file();
  for (int i = 0; i < file->service_count(); ++i) {
    const auto* service = file->service(i);
    for (int j = 0; j < service->method_count(); ++j) {
      const auto* described = service->method(j);
      const std::string path = absl::StrCat("/", service->full_name(), "/", described->name());
      const auto* method = member_.registry.Find(path);
      if (method == nullptr) continue;
      // Every text of the request is a secret, except for names and keys.
      std::unique_ptr<google::protobuf::Message> request(
          google::protobuf::MessageFactory::generated_factory()
              ->GetPrototype(described->input_type())
              ->New());
      for (const char* name : {"password", "hashedPassword", "value"}) {
        const auto* field = described->input_type()->FindFieldByName(name);
        if (field == nullptr) continue;
        request->GetReflection()->SetString(request.get(), field, "c2VjcmV0");
      }
      lines_.clear();
      if (const auto* unary = std::get_if<rpc::UnaryHandler>(method)) {
        LoneCall call;
        call.metadata = GuardedMember::MetadataOf(ann_);
        (*unary)(call, request->SerializeAsString(), [](absl::Status, rpc::Answer) {});
      } else {
        const auto stream = std::make_shared<LoneStream>();
        stream->metadata = GuardedMember::MetadataOf(ann_);
        if (path == "/etcdserverpb.Watch/Watch") {
          static_cast<etcdserverpb::WatchRequest*>(request.get())
              ->mutable_create_request()
              ->set_key("k");
        }
        const auto handler = std::get<rpc::StreamOpener>(*method)(stream);
        handler->OnMessage(request->SerializeAsString());
        member_.Settle();
        handler->OnDone();
        member_.Settle();
      }
      ASSERT_FALSE(lines_.empty()) << path;
      EXPECT_EQ(lines_.size(), Parsed()[0]["code"] == "STARTED" ? 2u : 1u) << path;
      for (const std::string& line : lines_) {
        EXPECT_FALSE(absl::StrContains(line, "c2VjcmV0")) << line;
        EXPECT_FALSE(absl::StrContains(line, ann_)) << line;
        EXPECT_EQ(Json::parse(line)["user"], "ann") << line;
      }
      ++methods;
    }
  }
  EXPECT_GT(methods, 35);
}

TEST_F(AuditTrailTest, AWatchIsReportedWhenItIsCreated) {
  Follow();
  const auto watch = [&](const std::string& token) {
    lines_.clear();
    const auto stream = std::make_shared<LoneStream>();
    stream->metadata = GuardedMember::MetadataOf(token);
    const auto handler =
        std::get<rpc::StreamOpener>(*member_.registry.Find("/etcdserverpb.Watch/Watch"))(stream);
    etcdserverpb::WatchRequest request;
    request.mutable_create_request()->set_key("k");
    handler->OnMessage(request.SerializeAsString());
    member_.Settle();
    const std::vector<Json> lines = Parsed();
    handler->OnDone();
    member_.Settle();
    EXPECT_EQ(lines.size(), 1u);
    EXPECT_EQ(lines.size(), lines_.size()) << "one line for each watch";
    return lines.at(0);
  };
  EXPECT_EQ(watch(root_)["code"], "OK");
  const Json refused = watch(ann_);
  EXPECT_EQ(refused["code"], "PERMISSION_DENIED");
  EXPECT_EQ(refused["request"]["create_request"]["key"], "k");
}

}  // namespace
}  // namespace server
