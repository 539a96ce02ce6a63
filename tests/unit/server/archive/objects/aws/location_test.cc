// SPDX-License-Identifier: Apache-2.0

#include "server/archive/objects/aws/location.h"

#include <cstdlib>
#include <fstream>
#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/archive/objects/open_store.h"

namespace server::aws {
namespace {

class LocationTest : public ::testing::Test {
 protected:
  LocationTest() {
    for (const char* name : {"AWS_PROFILE", "AWS_REGION", "AWS_DEFAULT_REGION", "AWS_ENDPOINT_URL",
                             "AWS_ENDPOINT_URL_S3"}) {
      unsetenv(name);
    }
    setenv("AWS_CONFIG_FILE", "/dev/null", 1);
    setenv("AWS_SHARED_CREDENTIALS_FILE", "/dev/null", 1);
  }

  static std::string UrlOf(const std::string& url) { return Locate(url).value().bucket_url; }
};

TEST_F(LocationTest, NamesTheHostsOfAws) {
  EXPECT_EQ(UrlOf("b"), "https://b.s3.us-east-1.amazonaws.com");
  EXPECT_EQ(UrlOf("a.b/c?region=cn-north-1"), "https://s3.cn-north-1.amazonaws.com.cn/a.b");
  EXPECT_EQ(Locate("b/").value().prefix, "");
  EXPECT_EQ(Locate("b/c/D").value().prefix, "c/D/");
}

TEST_F(LocationTest, PrefersTheUrlToVariablesAndThoseToTheProfile) {
  const std::string path = ::testing::TempDir() + "/config";
  std::ofstream(path) << "\xEF\xBB\xBF[profile  mine ] ; note\r\n  Region=\"north\" # note\r\n"
                         "endpoint_url = http://file\r\n#region=old\r\n[default]\r\nregion=south";
  setenv("AWS_CONFIG_FILE", path.c_str(), 1);
  EXPECT_EQ(Locate("b").value().region, "south");
  setenv("AWS_PROFILE", "missing", 1);
  EXPECT_TRUE(absl::IsInvalidArgument(Locate("b").status()));
  setenv("AWS_PROFILE", "mine", 1);
  EXPECT_EQ(Locate("b").value().region, "north");
  setenv("AWS_REGION", "west\n", 1);
  EXPECT_EQ(Locate("b").value().region, "west");
  EXPECT_EQ(UrlOf("b"), "http://file/b");
  setenv("AWS_ENDPOINT_URL", "http://all/", 1);
  EXPECT_EQ(UrlOf("b"), "http://all/b");
  setenv("AWS_ENDPOINT_URL_S3", "http://s3", 1);
  EXPECT_EQ(UrlOf("b"), "http://s3/b");
  EXPECT_EQ(UrlOf("b?endpoint=https%3A%2F%2F[::1]:9000"), "https://[::1]:9000/b");
}

TEST_F(LocationTest, PutsTheBucketIntoTheHostWhereThatIsNeeded) {
  for (const std::string host : {"oss-cn-beijing.aliyuncs.com", "s3.oss-cn-beijing.aliyuncs.com",
                                 "cos.ap-beijing.myqcloud.com"}) {
    EXPECT_EQ(UrlOf("b?endpoint=https://" + host), "https://b." + host);
    EXPECT_EQ(UrlOf("b?endpoint=https://a." + host), "https://a." + host + "/b");
  }
  EXPECT_EQ(Locate("b?endpoint=https://storage.googleapis.com").value().provider,
            Provider::kGoogle);
}

TEST_F(LocationTest, TakesTheStyleOfTheProfileWhereItCanWork) {
  const std::string path = ::testing::TempDir() + "/config";
  std::ofstream(path) << "[default]\ns3 =\n  addressing_style = virtual\n";
  setenv("AWS_CONFIG_FILE", path.c_str(), 1);
  EXPECT_EQ(UrlOf("b?endpoint=http://localhost:1"), "http://b.localhost:1");
  EXPECT_EQ(Locate("b?endpoint=http://localhost:1").value().identity, "http://localhost:1/b");
  EXPECT_EQ(UrlOf("b?endpoint=http://localhost&addressing_style=path"), "http://localhost/b");
  EXPECT_EQ(UrlOf("a.b?endpoint=https://localhost"), "https://localhost/a.b");
  EXPECT_EQ(UrlOf("b?endpoint=http://127.0.0.1:1"), "http://127.0.0.1:1/b");
  EXPECT_EQ(UrlOf("b?endpoint=http://[::1]"), "http://[::1]/b");
  EXPECT_FALSE(Locate("b?endpoint=http://[::1]&addressing_style=virtual").ok());
  EXPECT_FALSE(Locate("b?addressing_style=host").ok());
}

TEST_F(LocationTest, RefusesBadUrlsWithoutQuotingThem) {
  for (const char* url :
       {"", "/a", "file://a/b", "file:///", "file:///a%00", "file:///a?hunter2", "s3://", "s3:///a",
        "s3://b/../c", "s3://host:9000/b", "s3://id:hunter2@b", "s3://b?secret=hunter2",
        "s3://b?endpoint=", "s3://b?endpoint=host", "s3://b?endpoint=http://id:hunter2%40host",
        "s3://b?region=a:b", "s3://b?region=a&region=b"}) {
    const absl::Status status = archive::OpenStore({url}).status();
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << url;
    EXPECT_THAT(status.ToString(), Not(::testing::HasSubstr("hunter2")));
  }
}

}  // namespace
}  // namespace server::aws
