// SPDX-License-Identifier: Apache-2.0

#include "server/audit/audit_line.h"

#include <algorithm>

#include "gtest/gtest.h"
#include "nlohmann/json.hpp"
#include "proto/etcd/rpc.pb.h"
#include "tests/unit/server/auth/guarded_member.h"

namespace server {
namespace {

using etcdserverpb::TxnRequest;
using Json = nlohmann::json;

// With the fields that the request's method declares.
RequestSummary SummaryOf(const google::protobuf::Message& request) {
  const GuardedMember member;
  for (const auto& [path, method] : member.registry.methods()) {
    if (method.descriptor->input_type() != request.GetDescriptor()) continue;
    return server::SummaryOf(request, method.audited_names);
  }
  return {};
}

std::string LineOf(const google::protobuf::Message& request,
                   absl::Status status = absl::OkStatus()) {
  return AuditLine{.user = "ann", .request = SummaryOf(request), .status = std::move(status)}
      .Text();
}

TxnRequest Compares(int count, const std::string& key) {
  TxnRequest txn;
  for (int i = 0; i < count; ++i) txn.add_compare()->set_key(key);
  return txn;
}

TEST(AuditLineTest, OnlyARequestThatMayHaveRunIsLong) {
  const TxnRequest txn = Compares(128, std::string(300, 'k'));
  for (const absl::Status& status : {absl::OkStatus(), absl::DeadlineExceededError("")}) {
    EXPECT_EQ(Json::parse(LineOf(txn, status))["request"]["compare"].size(), 128u);
  }
  for (const absl::Status& status :
       {absl::InvalidArgumentError(""), absl::PermissionDeniedError(""),
        absl::ResourceExhaustedError("")}) {
    EXPECT_LT(LineOf(txn, status).size(), 4500u) << status;
  }
  EXPECT_LT(LineOf(Compares(10'000, "")).size(), 4500u) << "without keys, it needs no right";
}

TEST(AuditLineTest, NoLineIsLongerThanTheLimit) {
  const std::string worst = "\xff" + std::string(5000, '\1');
  const RequestSummary summary = SummaryOf(Compares(200, worst));
  EXPECT_LT(summary.json.size(), kSummaryBytesMax + 10'000) << "the work ends at the limit";
  const std::string line = AuditLine{.user = worst,
                                     .certificate = worst,
                                     .client = worst,
                                     .method = worst,
                                     .request = summary,
                                     .status = absl::UnknownError(worst)}
                               .Text();
  EXPECT_LE(line.size(), kAuditLineBytesMax);
  EXPECT_TRUE(Json::parse(line)["request"]["truncated"].is_string());
}

TEST(AuditLineTest, ADeepTxnIsNoDeepLine) {
  const auto request_of = [](int depth) {
    TxnRequest txn;
    TxnRequest* inner = &txn;
    for (int i = 0; i < depth; ++i) inner = inner->add_success()->mutable_request_txn();
    inner->add_compare()->set_key("k");
    return Json::parse(LineOf(txn))["request"];
  };
  EXPECT_TRUE(request_of(16).contains("success"));
  EXPECT_TRUE(request_of(17).contains("truncated"));
}

TEST(AuditLineTest, TheTextOfUsersStaysText) {
  // A line end, an escape, DEL, CSI, a line separator and a right-to-left override.
  const std::string hostile = "\"},\\\n\x1b[2J\x7f\u009b\u2028\xe2\x80\xae" + std::string(1, '\0');
  etcdserverpb::AuthUserAddRequest request;
  request.set_name(hostile);
  const std::string line = AuditLine{.user = hostile,
                                     .certificate = hostile,
                                     .request = SummaryOf(request),
                                     .status = absl::NotFoundError(hostile)}
                               .Text();
  EXPECT_TRUE(std::all_of(line.begin(), line.end(), [](char c) { return c >= ' ' && c <= '~'; }));
  const Json parsed = Json::parse(line);
  for (const Json& text :
       {parsed["user"], parsed["certificate"], parsed["request"]["name"], parsed["error"]}) {
    EXPECT_EQ(text, hostile);
  }
  EXPECT_EQ(Json::parse(AuditLine{.user = "a\xff"}.Text())["user_hex"], "61ff");
}

TEST(AuditLineTest, LettersStayReadableAndAreNotCutInHalf) {
  etcdserverpb::PutRequest put;
  put.set_key(std::string(1021, 'k') + "üü");
  const std::string line = LineOf(put);
  EXPECT_NE(line.find("kü...\""), std::string::npos);
  EXPECT_EQ(line.find("key_hex"), std::string::npos);
}

TEST(AuditLineTest, AnUnknownValueOfAnEnumIsItsNumber) {
  etcdserverpb::AlarmRequest alarm;
  alarm.set_action(etcdserverpb::AlarmRequest::ACTIVATE);
  alarm.set_alarm(static_cast<etcdserverpb::AlarmType>(77));
  EXPECT_EQ(SummaryOf(alarm).json, R"({"action":"ACTIVATE","alarm":"77"})");
}

}  // namespace
}  // namespace server
