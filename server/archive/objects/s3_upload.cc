// SPDX-License-Identifier: Apache-2.0

#include "server/archive/objects/s3_upload.h"

#include <algorithm>
#include <optional>
#include <sstream>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/calendar.h"
#include "base/status.h"

namespace server::archive {
namespace {

constexpr uint64_t kPartBytesMin = 8 << 20;
constexpr size_t kPartsMax = 10'000;
// Leaves room for an object that is larger than expected.
constexpr size_t kPartsPlanned = 8'000;
constexpr size_t kEtagBytesMax = 256;
// For the destructor's abort. If it fails, AbortIdleUploads cleans up later.
constexpr aws::RetryPolicy kSingleAttempt = {1, std::chrono::seconds(2), {}};
// S3 may take minutes to join the parts.
constexpr aws::RetryPolicy kJoining = {aws::kPatient.attempts, std::chrono::minutes(10),
                                       aws::kPatient.window};

absl::Status Abort(aws::Bucket* bucket, const std::string& name, const std::string& id,
                   const aws::RetryPolicy& retry_policy) {
  return bucket->Send({name, {{"uploadId", id}}, {.method = "DELETE"}, retry_policy}).status();
}

class S3Upload final : public Upload {
 public:
  S3Upload(aws::Bucket* bucket, std::string name, uint64_t expected_bytes)
      : bucket_(bucket),
        name_(std::move(name)),
        part_bytes_(std::max(kPartBytesMin, expected_bytes / kPartsPlanned)) {
    part_.reserve(part_bytes_);
  }

  ~S3Upload() override {
    if (!id_.empty()) Abort(bucket_, name_, id_, kSingleAttempt).IgnoreError();
  }

  absl::Status Add(std::string_view bytes) override {
    while (status_.ok() && !bytes.empty()) {
      if (part_.size() == part_bytes_) Keep(SendPart());
      const std::string_view head = bytes.substr(0, part_bytes_ - part_.size());
      bytes.remove_prefix(head.size());
      part_.append(head);
    }
    return status_;
  }

  absl::Status Complete() override {
    if (status_.ok()) Keep(id_.empty() ? Put({}, aws::kBrief).status() : JoinParts());
    if (status_.ok()) id_.clear();
    return status_;
  }

 private:
  // NotFound here means that somebody has aborted the upload, and not that an object is missing.
  void Keep(const absl::Status& status) {
    status_ = absl::IsNotFound(status) ? absl::UnavailableError(status.message()) : status;
  }

  absl::Status Refusal(const char* why) const {
    return aws::Named(bucket_->Describe(name_), absl::FailedPreconditionError(why));
  }

  absl::StatusOr<http_client::Response> Put(http_client::Query query,
                                            const aws::RetryPolicy& retry_policy) {
    return bucket_->Send({name_, std::move(query), {.method = "PUT", .body = part_}, retry_policy});
  }

  absl::Status Initiate() {
    const aws::BucketCall call = {name_, {{"uploads", ""}}, {.method = "POST"}};
    pugi::xml_document answer;
    ASSIGN_OR_RETURN(const auto root, bucket_->Ask(call, "InitiateMultipartUploadResult", &answer));
    id_ = root.child_value("UploadId");
    return id_.empty() ? Refusal("the server gave the upload no id") : absl::OkStatus();
  }

  absl::Status SendPart() {
    if (id_.empty()) RETURN_IF_ERROR(Initiate());
    if (etags_.size() == kPartsMax) return Refusal("it is much larger than expected");
    const std::string number = absl::StrCat(etags_.size() + 1);
    ASSIGN_OR_RETURN(const auto response,
                     Put({{"partNumber", number}, {"uploadId", id_}}, aws::kPatient));
    if (response.etag.empty() || response.etag.size() > kEtagBytesMax) {
      return Refusal("the server gave a part no valid ETag");
    }
    etags_.push_back(response.etag);
    sent_bytes_ += part_.size();
    part_.clear();
    return absl::OkStatus();
  }

  std::string ListOfParts() const {
    pugi::xml_document document;
    pugi::xml_node root = document.append_child("CompleteMultipartUpload");
    for (size_t i = 0; i < etags_.size(); ++i) {
      pugi::xml_node part = root.append_child("Part");
      part.append_child("PartNumber").text() = i + 1;
      part.append_child("ETag").text() = etags_[i].c_str();
    }
    std::ostringstream text;
    document.save(text, "", pugi::format_raw);
    return text.str();
  }

  absl::Status JoinParts() {
    RETURN_IF_ERROR(SendPart());
    const std::string parts = ListOfParts();
    aws::BucketCall call = {
        name_, {{"uploadId", id_}}, {.method = "POST", .body = parts}, kJoining};
    pugi::xml_document answer;
    absl::Status joined = bucket_->Ask(call, "CompleteMultipartUploadResult", &answer).status();
    if (!absl::IsNotFound(joined)) return joined;
    // An attempt whose answer was lost may have ended the upload. Then the last byte is there.
    const std::string range = absl::StrCat("Range: bytes=", sent_bytes_ - 1, "-");
    const auto last = bucket_->Send({name_, {}, {.headers = {range}}, aws::kPatient});
    return last.ok() && last->body.size() == 1 ? absl::OkStatus() : joined;
  }

  aws::Bucket* const bucket_;
  const std::string name_;
  const size_t part_bytes_;
  // Empty while the server has no open upload.
  std::string id_;
  std::string part_;
  std::vector<std::string> etags_;
  uint64_t sent_bytes_ = 0;
  // An upload that lacks bytes must never become an object.
  absl::Status status_;
};

absl::Status AbortIfIdle(aws::Bucket* bucket, const std::string& name, const pugi::xml_node& upload,
                         base::Duration idle) {
  const std::string id = upload.child_value("UploadId");
  // Without an id, the request to abort would delete the object.
  if (id.empty()) return absl::OkStatus();
  std::optional<int64_t> written = aws::UnixMsOf(upload.child_value("Initiated"));
  const auto take = [&](pugi::xml_node page) {
    for (const pugi::xml_node& part : page.children("Part")) {
      written = std::max(written, aws::UnixMsOf(part.child_value("LastModified")));
    }
    return true;
  };
  RETURN_IF_ERROR(bucket->ForEachPage({name, {{"uploadId", id}}}, "ListPartsResult",
                                      {{"part-number-marker", "NextPartNumberMarker"}}, take));
  if (!written.has_value() || std::chrono::milliseconds(base::CalendarMs() - *written) < idle) {
    return absl::OkStatus();
  }
  return Abort(bucket, name, id, aws::kBrief);
}

}  // namespace

std::unique_ptr<Upload> BeginS3Upload(aws::Bucket* bucket, const std::string& name,
                                      uint64_t expected_bytes) {
  return std::make_unique<S3Upload>(bucket, name, expected_bytes);
}

absl::Status AbortIdleUploads(aws::Bucket* bucket, base::Duration idle) {
  const auto take = [&](pugi::xml_node page) -> absl::StatusOr<bool> {
    for (const pugi::xml_node& upload : page.children("Upload")) {
      const auto name = NameBelow(bucket->prefix(), upload.child_value("Key"));
      if (!name.has_value()) continue;
      const absl::Status aborted = AbortIfIdle(bucket, *name, upload, idle);
      if (!absl::IsNotFound(aborted)) RETURN_IF_ERROR(aborted);
    }
    return true;
  };
  return bucket->ForEachPage(
      {.query = {{"uploads", ""}, {"prefix", bucket->prefix()}}}, "ListMultipartUploadsResult",
      {{"key-marker", "NextKeyMarker"}, {"upload-id-marker", "NextUploadIdMarker"}}, take);
}

}  // namespace server::archive
