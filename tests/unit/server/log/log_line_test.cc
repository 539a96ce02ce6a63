// SPDX-License-Identifier: Apache-2.0

#include "server/log/log_line.h"

#include "base/log_values.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace server {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::Pair;

LogRecord RecordOf(const std::string& text) {
  return {.level = LogLevel::kWarn,
          .at = absl::FromUnixMicros(1'782'571'507'382'440),
          .caller = "app.cc:12",
          .text = text};
}

TEST(AppLogLineTest, JsonHasTheKeysOfEtcd) {
  EXPECT_EQ(FormatLogLine(LogFormat::kJson, RecordOf("role changed member=a term=7")),
            R"({"level":"warn","ts":"2026-06-27T14:45:07.382440Z","caller":"app.cc:12",)"
            R"("msg":"role changed","member":"a","term":"7"})");
}

TEST(AppLogLineTest, OnlyFlagsHaveNumbers) {
  const std::string line = FormatLogLine(LogFormat::kJson, RecordOf("flags a-b=12 c-d=x id=12"));
  EXPECT_TRUE(line.ends_with(R"("msg":"flags","a-b":12,"c-d":"x","id":"12"})")) << line;
}

TEST(AppLogLineTest, TheConsoleShowsTheTextAsItIs) {
  EXPECT_EQ(FormatLogLine(LogFormat::kConsole, RecordOf("role changed member=a")),
            "2026-06-27T14:45:07.382440Z\twarn\tapp.cc:12\trole changed member=a");
}

TEST(AppLogLineTest, JsonStaysValid) {
  const std::string line = FormatLogLine(
      LogFormat::kJson, RecordOf("a \"b\"\nc level=x error=" + base::Quoted("\xff \"q\"\n")));
  EXPECT_NE(line.find(R"("msg":"a \"b\"\nc","level_":"x","error":")"), std::string::npos) << line;
  EXPECT_NE(line.find(R"( \"q\"\n"})"), std::string::npos) << line;
  EXPECT_EQ(line.find('\xff'), std::string::npos);
}

TEST(AppLogLineTest, SplitsTextsIntoEventAndValues) {
  const LogText text = ParseLogText("state lost member=a error=\"disk \\\"x\\\" full\" at=7");
  EXPECT_EQ(text.event, "state lost");
  EXPECT_THAT(text.values,
              ElementsAre(Pair("member", "a"), Pair("error", "disk \"x\" full"), Pair("at", "7")));
  EXPECT_THAT(ParseLogText("path=/a; delete it old=b").values,
              ElementsAre(Pair("path", "/a; delete it"), Pair("old", "b")));
  EXPECT_THAT(ParseLogText("a=").values, ElementsAre(Pair("a", "")));
  EXPECT_THAT(ParseLogText("a=\"b").values, ElementsAre(Pair("a", "\"b")));
}

TEST(AppLogLineTest, OtherTextsHaveNoValues) {
  for (const char* prose :
       {"etcdctl member add a --peer-urls=http://b:1", "A=1 x/y=2", "", "x =y"}) {
    EXPECT_EQ(ParseLogText(prose).event, prose);
    EXPECT_THAT(ParseLogText(prose).values, IsEmpty()) << prose;
  }
}

TEST(AppLogLineTest, TextOfUsersCannotAddLinesOrControlATerminal) {
  const LogRecord record = RecordOf("joined name=ä\n\t\x1b[2J\x7f\xc2\x9b\xe2\x80\xa8\xff");
  EXPECT_THAT(FormatLogLine(LogFormat::kConsole, record),
              testing::EndsWith(R"(name=ä\n\t\x1b[2J\x7f\u009b\u2028\xff)"));
  EXPECT_THAT(FormatLogLine(LogFormat::kJson, record),
              testing::HasSubstr(R"("name":"ä\n\t\u001b[2J\u007f\u009b\u2028)"));
}

TEST(AppLogLineTest, TheNumberOfValuesIsLimited) {
  std::string text;
  for (int i = 0; i < 1000; ++i) text += " a=b";
  EXPECT_EQ(ParseLogText(text).values.size(), 32u);
}

}  // namespace
}  // namespace server
