// SPDX-License-Identifier: Apache-2.0
//
// What a reply tells about its member. tests/go/console asks real members.

#include "server/members/survey.h"

#include <utility>

#include "gtest/gtest.h"
#include "proto/console.pb.h"

namespace server {
namespace {

using datum::console::MemberReport;
using datum::console::Source;

std::string NameInReply(std::string name) {
  MemberReport report;
  return Survey::Reply{.member = {.name = std::move(name)}}.Decode(&report).name();
}

TEST(SurveyReply, SaysWhyAMemberHasNoAnswer) {
  MemberReport report;
  const auto outcome_of = [&](absl::StatusOr<std::string> answer) {
    return Survey::Reply{.answer = std::move(answer)}.Decode(&report).outcome();
  };
  report.set_term(7);
  const std::string encoded = report.SerializeAsString();
  EXPECT_EQ(outcome_of(absl::UnimplementedError("unknown method")), Source::TOO_OLD);
  EXPECT_EQ(outcome_of(absl::DeadlineExceededError("late")), Source::UNREACHABLE);
  EXPECT_EQ(outcome_of(encoded + "\xff"), Source::UNREACHABLE);
  EXPECT_EQ(report.term(), 0u);
  EXPECT_EQ(outcome_of(encoded), Source::ANSWERED);
  EXPECT_EQ(report.term(), 7u);
}

TEST(SurveyReply, ANameIsValidAndShort) {
  EXPECT_EQ(NameInReply("<b>\u6570\u636e"), "<b>\u6570\u636e");
  EXPECT_EQ(NameInReply("a\xff\xe6\x95z"), "a\ufffd\ufffd\ufffdz");
  EXPECT_EQ(NameInReply(std::string(1000, 'a')), std::string(256, 'a'));
  EXPECT_EQ(NameInReply(std::string(254, 'a') + "\u6570"), std::string(254, 'a'));
}

}  // namespace
}  // namespace server
