// SPDX-License-Identifier: Apache-2.0

#include "server/members/peer_build.h"

#include <algorithm>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/log_values.h"
#include "base/random.h"

namespace server {
namespace {

constexpr char kVersionName[] = "datum-version";
constexpr char kFormatName[] = "datum-format";
constexpr char kBeganName[] = "datum-began-cluster";
constexpr char kSecretName[] = "datum-secret";
constexpr char kFirstStateName[] = "datum-first-state";
constexpr size_t kVersionBytesMax = 64;

// The version is shown in logs and tables.
bool IsVersion(std::string_view text) {
  return text.size() <= kVersionBytesMax && std::ranges::all_of(text, absl::ascii_isgraph);
}

}  // namespace

PeerBuild OwnBuild(bool began_cluster) {
  static const auto* const kSecret = new std::string(
      absl::StrCat(base::EntropySeed(), ".", base::EntropySeed(), ".", base::EntropySeed()));
  return {base::kDatumVersion, base::kNewestFormat, began_cluster, *kSecret};
}

void AddBuild(const PeerBuild& build, uint64_t first_state,
              std::map<std::string, std::string>* metadata) {
  (*metadata)[kVersionName] = build.version;
  (*metadata)[kFormatName] = absl::StrCat(build.newest_format);
  if (!build.secret.empty()) (*metadata)[kSecretName] = build.secret;
  if (build.began_cluster) (*metadata)[kBeganName] = "true";
  if (first_state != 0) (*metadata)[kFirstStateName] = base::Hex(first_state);
}

PeerBuild BuildOfSender(const rpc::Call& call) {
  PeerBuild build;
  if (const auto version = call.Metadata(kVersionName)) {
    build.version = IsVersion(*version) ? *version : "unknown";
  }
  base::Format format = 0;
  if (absl::SimpleAtoi(std::string(call.Metadata(kFormatName).value_or("")), &format)) {
    build.newest_format = std::max(format, base::kUnstatedFormat);
  }
  build.began_cluster = call.Metadata(kBeganName).has_value();
  build.secret = call.Metadata(kSecretName).value_or("");
  return build;
}

absl::Status CheckKnowsFormat(const std::string& who, base::Format newest_format,
                              base::Format format) {
  if (newest_format >= format) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("the cluster has format ", format, ", but ", who, " knows only format ",
                   newest_format, ": start it with Datum ", base::kDatumVersion, " or newer"));
}

absl::Status CheckSameFirstState(const std::string& who, const rpc::Call& call,
                                 uint64_t first_state) {
  const auto theirs = call.Metadata(kFirstStateName);
  if (first_state == 0 || !theirs || *theirs == base::Hex(first_state)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat(who,
                   " began with other data than the member that it calls: move the directories "
                   "aside, and restore all members "
                   "from the same backup, with the same flags"));
}

}  // namespace server
