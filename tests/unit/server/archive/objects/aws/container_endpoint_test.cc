// SPDX-License-Identifier: Apache-2.0

#include "server/archive/objects/aws/credential_sources.h"

#include "absl/status/status.h"
#include "gtest/gtest.h"

namespace server::aws {
namespace {

// These tests compare texts, and send nothing.
TEST(ContainerEndpointTest, PrefersARelativeUriThatCannotChangeTheHost) {
  EXPECT_EQ(ContainerEndpoint("/v2/a", "http://localhost").value(), "http://169.254.170.2/v2/a");
  EXPECT_FALSE(ContainerEndpoint("@a.invalid/", "").ok());
}

TEST(ContainerEndpointTest, AllowsPlainHttpOnlyOnThisHost) {
  for (const char* uri :
       {"http://127.0.0.9:80/a@b", "http://localhost", "http://[::1]:1?a",
        "http://169.254.170.23/v1", "http://[fd00:ec2::23]/v1", "https://a.invalid"}) {
    EXPECT_EQ(ContainerEndpoint("", uri).value_or(""), uri);
  }
  for (const char* uri : {"http://a.invalid", "http://192.0.2.1", "http://127.0.0.1.invalid",
                          "http://localhost:1@a.invalid", "http://", "localhost", "file:///a"}) {
    EXPECT_TRUE(absl::IsPermissionDenied(ContainerEndpoint("", uri).status())) << uri;
  }
}

}  // namespace
}  // namespace server::aws
