// SPDX-License-Identifier: Apache-2.0

#include "server/archive/objects/aws/location.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/status.h"
#include "server/archive/objects/aws/settings.h"
#include "server/http_client/url_text.h"

namespace server::aws {
namespace {

using Halves = std::pair<std::string, std::string>;

constexpr size_t kPathBytesMax = 512;
constexpr size_t kRegionBytesMax = 63;

bool IsWord(absl::string_view text, absl::string_view also) {
  return !text.empty() && std::ranges::all_of(text, [also](char letter) {
    return absl::ascii_isalnum(letter) || absl::StrContains(also, letter);
  });
}

absl::Status ParsePath(const std::string& path, Location* location) {
  for (const absl::string_view part : absl::StrSplit(absl::StripSuffix(path, "/"), '/')) {
    // The versions of libcurl sign other characters in different ways.
    if (!IsWord(part, "-_.") || part == "." || part == ".." || path.size() > kPathBytesMax) {
      return absl::InvalidArgumentError(absl::StrCat(
          "expected s3://BUCKET/PREFIX with at most ", kPathBytesMax,
          " letters, digits, '-', '_' and '.'; name a server with ?endpoint=https://HOST:PORT"));
    }
    if (location->bucket.empty()) {
      location->bucket = std::string(part);
    } else {
      absl::StrAppend(&location->prefix, part, "/");
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<http_client::Query> ParseParameters(const std::string& text) {
  http_client::Query parameters;
  for (const absl::string_view part : absl::StrSplit(text, '&', absl::SkipEmpty())) {
    const Halves halves = absl::StrSplit(part, absl::MaxSplits('=', 1));
    const std::string value = http_client::DecodePercent(halves.second).value_or("");
    if ((halves.first != "endpoint" && halves.first != "region") || value.empty() ||
        !parameters.emplace(halves.first, value).second) {
      return absl::InvalidArgumentError(
          "an s3:// URL takes only the parameters endpoint and region, each with one value");
    }
  }
  return parameters;
}

absl::StatusOr<std::string> BucketUrl(const Location& location, const std::string& endpoint) {
  if (endpoint.empty()) {
    const std::string host = HostOf("s3", location.region);
    // AWS's certificate does not cover a name with more dots.
    return IsWord(location.bucket, "-") ? absl::StrCat("https://", location.bucket, ".", host)
                                        : absl::StrCat("https://", host, "/", location.bucket);
  }
  const absl::string_view server = absl::StripSuffix(endpoint, "/");
  const Halves halves = absl::StrSplit(server, absl::MaxSplits("://", 1));
  if ((halves.first != "http" && halves.first != "https") || !IsWord(halves.second, "-_.:[]/")) {
    return absl::InvalidArgumentError(
        "the endpoint of S3 must be https://HOST[:PORT] or http://HOST[:PORT]");
  }
  return absl::StrCat(server, "/", location.bucket);
}

}  // namespace

absl::StatusOr<Location> Locate(const std::string& url) {
  if (absl::StrContains(url, '@')) {
    return absl::InvalidArgumentError(
        "the URL must have no credentials; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  }
  const Halves halves = absl::StrSplit(url, absl::MaxSplits('?', 1));
  Location location;
  RETURN_IF_ERROR(ParsePath(halves.first, &location));
  ASSIGN_OR_RETURN(http_client::Query given, ParseParameters(halves.second));
  // Without the profile's endpoint, the data could go to the wrong server.
  absl::StatusOr<Profile> read = ReadProfile();
  if (!read.ok()) return absl::InvalidArgumentError(read.status().message());
  Profile& profile = *read;
  given.emplace("region", Variable({"AWS_REGION", "AWS_DEFAULT_REGION"}, profile["region"]));
  given.emplace("endpoint",
                Variable({"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"}, profile["endpoint_url"]));
  if (given["endpoint"].empty() && profile.contains("services")) {
    return absl::InvalidArgumentError("the profile's services are not read; name the endpoint");
  }
  location.region = given["region"].empty() ? "us-east-1" : given["region"];
  if (!IsWord(location.region, "-_") || location.region.size() > kRegionBytesMax) {
    return absl::InvalidArgumentError("the region must be a name like eu-west-1");
  }
  ASSIGN_OR_RETURN(location.bucket_url, BucketUrl(location, given["endpoint"]));
  location.ca_file = Variable({"AWS_CA_BUNDLE"}, profile["ca_bundle"]);
  if (location.ca_file.empty()) location.ca_file = Variable({"SSL_CERT_FILE"});
  return location;
}

}  // namespace server::aws
