// SPDX-License-Identifier: Apache-2.0

#include "server/archive/objects/aws/location.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/http_client/url_text.h"
#include "base/status.h"
#include "server/archive/objects/aws/settings.h"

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
    if ((halves.first != "endpoint" && halves.first != "region" &&
         halves.first != "addressing_style") ||
        value.empty() || !parameters.emplace(halves.first, value).second) {
      return absl::InvalidArgumentError(
          "an s3:// URL takes only the parameters endpoint, region and addressing_style, each with "
          "one value");
    }
  }
  return parameters;
}

absl::StatusOr<std::string> UsualUrl(const Location& location, const std::string& endpoint) {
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

Provider ProviderOf(const std::string& host) {
  if (host.ends_with(".googleapis.com")) return Provider::kGoogle;
  const std::vector<std::string> labels = absl::StrSplit(absl::StripPrefix(host, "s3."), '.');
  // A name with more labels may have the bucket already.
  if (labels.size() == 3 && host.ends_with(".aliyuncs.com")) return Provider::kAlibaba;
  if (labels.size() == 4 && host.ends_with(".myqcloud.com")) return Provider::kTencent;
  return Provider::kOther;
}

// Puts the bucket into the host name or into the path. A profile serves many buckets, so its style
// holds only where it can work.
absl::Status Address(const std::string& endpoint, const std::string& url_style,
                     const std::string& profile_style, Location* location) {
  if (!url_style.empty() && url_style != "auto" && url_style != "path" && url_style != "virtual") {
    return absl::InvalidArgumentError("addressing_style must be auto, path or virtual");
  }
  const std::string server = endpoint.empty() ? "https://" + HostOf("s3", location->region)
                                              : std::string(absl::StripSuffix(endpoint, "/"));
  const Halves halves = absl::StrSplit(server, absl::MaxSplits("://", 1));
  const auto& [scheme, rest] = halves;
  const std::string host = absl::AsciiStrToLower(rest.substr(0, rest.find_first_of(":/")));
  const bool is_address =
      host.starts_with('[') || host.find_first_not_of("0123456789.") == std::string::npos;
  if (is_address && url_style == "virtual") {
    return absl::InvalidArgumentError(
        "addressing_style=virtual needs an endpoint with a host name");
  }
  location->provider = ProviderOf(host);
  const std::string& bucket = location->bucket;
  const std::string& style = url_style.empty() ? profile_style : url_style;
  const bool wants_host = style == "virtual" || location->provider == Provider::kAlibaba ||
                          location->provider == Provider::kTencent;
  const bool fits_host = !is_address && IsWord(bucket, scheme == "https" ? "-" : "-.") &&
                         std::ranges::none_of(bucket, absl::ascii_isupper);
  if (style == "path") {
    location->bucket_url = absl::StrCat(server, "/", bucket);
  } else if (url_style == "virtual" || (wants_host && fits_host)) {
    location->bucket_url = absl::StrCat(scheme, "://", bucket, ".", rest);
    location->may_need_path = url_style.empty() && style == "virtual" && !endpoint.empty();
  } else {
    location->bucket_url = location->identity;
  }
  return absl::OkStatus();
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
  ASSIGN_OR_RETURN(location.identity, UsualUrl(location, given["endpoint"]));
  RETURN_IF_ERROR(Address(given["endpoint"], given["addressing_style"], profile["addressing_style"],
                          &location));
  location.ca_file = Variable({"AWS_CA_BUNDLE"}, profile["ca_bundle"]);
  if (location.ca_file.empty()) location.ca_file = Variable({"SSL_CERT_FILE"});
  return location;
}

}  // namespace server::aws
