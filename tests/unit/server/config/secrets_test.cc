// SPDX-License-Identifier: Apache-2.0

#include "server/config/secrets.h"

#include "absl/strings/str_join.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/config/flags.h"

namespace server {
namespace {

using testing::HasSubstr;
using testing::Not;

TEST(SecretsTest, ACommandLineIsShownWithoutThem) {
  EXPECT_THAT(WithoutSecrets({"server", "--discovery-password=a=b", "-discovery-password", "-c",
                              "--discovery-user=u:p", "--name", "discovery-password", "--debug",
                              "--discovery-endpoints=http://u:p@,@h:1,http://h:2"}),
              testing::ElementsAre("server", "--discovery-password=***", "-discovery-password",
                                   "***", "--discovery-user=***", "--name", "discovery-password",
                                   "--debug", "--discovery-endpoints=http://***@h:1,http://h:2"));
}

std::string Said(const absl::StatusOr<CommandLine>& line) {
  return line.ok() ? absl::StrJoin(line->warnings, "\n") : std::string(line.status().message());
}

TEST(SecretsTest, ErrorsAndWarningsDoNotShowThem) {
  for (const std::string& said : {
           Said(ParseCommandLine({"--discovery-password=", "hunter2"}, {})),
           Said(ParseCommandLine({"--discovery-password hunter2"}, {})),
           Said(ParseCommandLine({"--discovery-pasword=hunter2"}, {})),
           Said(ParseCommandLine({"--discovery-password=hunter2\n", "--discovery-password=a"}, {})),
           Said(ParseCommandLine({"--advertise-client-urls=http://u:hunter2@h:1"}, {})),
           Said(ParseCommandLine({}, {{"ETCD_ROOT_PASSWORD", "hunter2"}})),
           Said(ParseConfigFile("discovery-pasword: hunter2")),
           Said(ParseConfigFile("{discovery-password:hunter2}")),
           Said(ParseConfigFile("discovery-password: [hunter2]")),
       }) {
    EXPECT_NE(said, "");
    EXPECT_THAT(said, Not(HasSubstr("hunter2")));
  }
}

}  // namespace
}  // namespace server
