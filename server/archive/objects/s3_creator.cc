// SPDX-License-Identifier: Apache-2.0

#include "server/archive/objects/s3_creator.h"

#include <vector>

#include "absl/strings/str_cat.h"
#include "base/http_client/client.h"

namespace server::archive {

struct WriteCondition {
  aws::Provider provider;
  const char* header;
  const char* value;
  bool ends_with_versioning = false;
};

namespace {

constexpr WriteCondition kWriteConditions[] = {
    {aws::Provider::kOther, "If-None-Match", "*"},
    {aws::Provider::kAlibaba, "x-oss-forbid-overwrite", "true", true},
    {aws::Provider::kGoogle, "x-goog-if-generation-match", "0"},
    {aws::Provider::kTencent, "x-cos-forbid-overwrite", "true", true}};

// No object of an archive can have this name. The probe is never deleted, so that processes do not
// disturb each other's checks.
constexpr char kProbeName[] = "_conditional-write-check";
constexpr char kProbeText[] = "Datum checks that this is not replaced.\n";
// Google takes one write a second for a name. The pauses of these attempts outlast that.
constexpr aws::RetryPolicy kRewriting = {7, aws::kBrief.patience, aws::kBrief.window};
// OSS and COS ignore their condition once versioning is on. So the probe is repeated there.
constexpr uint64_t kWritesPerProbe = 32;

absl::Status PutIf(const WriteCondition& condition, aws::Bucket* bucket, const std::string& name,
                   std::string_view bytes, const aws::RetryPolicy& retry_policy) {
  const http_client::Request put = {
      .method = "PUT",
      .headers = {absl::StrCat(condition.header, ": ", condition.value)},
      .body = bytes};
  return bucket->Send({name, {}, put, retry_policy, condition.provider == aws::Provider::kGoogle})
      .status();
}

}  // namespace

// Where the condition is ignored, a deposed leader could overwrite the archive.
absl::StatusOr<const WriteCondition*> S3Creator::FindCondition(aws::Provider likely) {
  std::vector<const WriteCondition*> conditions;
  for (const WriteCondition& condition : kWriteConditions) {
    conditions.insert(condition.provider == likely ? conditions.begin() : conditions.end(),
                      &condition);
  }
  const WriteCondition* ignored = nullptr;
  absl::Status refusal;
  for (const WriteCondition* condition : conditions) {
    const bool is_first = condition == conditions.front();
    absl::Status put =
        PutIf(*condition, bucket_, kProbeName, kProbeText, is_first ? aws::kBrief : kRewriting);
    if (put.ok()) put = PutIf(*condition, bucket_, kProbeName, kProbeText, kRewriting);
    if (absl::IsAlreadyExists(put)) return condition;
    // A server may call another provider's signature wrong.
    const bool may_be_foreign =
        absl::IsFailedPrecondition(put) || (!is_first && absl::IsPermissionDenied(put));
    if (!put.ok() && !may_be_foreign) return put;
    if (put.ok() && ignored == nullptr) ignored = condition;
    refusal.Update(put);
  }
  if (ignored == nullptr) return refusal;
  return absl::FailedPreconditionError(absl::StrCat(
      bucket_->Describe(""), ": the server ignores ", ignored->header,
      ", and an archive needs conditional writes",
      ignored->ends_with_versioning ? "; on OSS and COS, use a bucket that never had versioning"
                                    : ""));
}

absl::Status S3Creator::Create(const std::string& name, std::string_view bytes) {
  const WriteCondition* condition = condition_;
  if (condition == nullptr ||
      (condition->ends_with_versioning && ++writes_ % kWritesPerProbe == 0)) {
    const auto found = FindCondition(condition == nullptr ? provider_ : condition->provider);
    condition_ = condition = found.value_or(nullptr);
    if (condition == nullptr) return found.status();
  }
  return PutIf(*condition, bucket_, name, bytes, aws::kBrief);
}

}  // namespace server::archive
