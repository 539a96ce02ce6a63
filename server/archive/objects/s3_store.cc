// SPDX-License-Identifier: Apache-2.0

#include "server/archive/objects/s3_store.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "base/status.h"
#include "server/archive/objects/aws/answer.h"
#include "server/archive/objects/aws/bucket.h"
#include "server/archive/objects/s3_creator.h"
#include "server/archive/objects/s3_upload.h"

namespace server::archive {
namespace {

// S3's limit for a page, and for one deletion.
constexpr size_t kKeysPerRequest = 1000;
// A read gives up after this many broken connections in a row that each brought fewer than
// kGoodProgressBytes.
constexpr int kEarlyCutsMax = 16;
constexpr uint64_t kGoodProgressBytes = 1 << 20;

class S3Store final : public ObjectStore {
 public:
  S3Store(const aws::Location& location, bool may_ask_instance)
      : location_id_(base::Crc32c(location.identity + "/" + location.prefix)),
        bucket_(location, may_ask_instance),
        creator_(&bucket_, location.provider) {}

  absl::Status Create(const std::string& name, std::string bytes) override {
    RETURN_IF_ERROR(CheckObjectName(name));
    return creator_.Create(name, bytes);
  }

  absl::StatusOr<std::unique_ptr<Upload>> BeginUpload(const std::string& name,
                                                      uint64_t expected_bytes) override {
    RETURN_IF_ERROR(CheckObjectName(name));
    return BeginS3Upload(&bucket_, name, expected_bytes);
  }

  absl::Status Read(const std::string& name, uint64_t bytes_max,
                    const base::BytesSink& sink) override {
    // A backup file that an operator has copied into the bucket may have any plain name.
    if (name.contains('/') || name.empty() || name.starts_with('.'))
      RETURN_IF_ERROR(CheckObjectName(name));
    uint64_t done = 0;
    absl::Status taken;
    for (int early_cuts = 0;;) {
      const uint64_t from = done;
      absl::Status read = ReadRange(name, from, bytes_max, [&](std::string_view bytes) {
        done += bytes.size();
        return taken = sink(bytes);
      });
      RETURN_IF_ERROR(taken);
      // The object is empty, or all that is wanted has come.
      if (absl::IsOutOfRange(read) || (done > 0 && done == bytes_max)) return absl::OkStatus();
      early_cuts = done - from < kGoodProgressBytes ? early_cuts + 1 : 0;
      if (!absl::IsUnavailable(read) || done == from || early_cuts == kEarlyCutsMax) return read;
    }
  }

  absl::StatusOr<std::vector<ListedObject>> List(const std::string& folder,
                                                 const std::string& after,
                                                 size_t count_max) override {
    RETURN_IF_ERROR(CheckFolderName(folder));
    std::vector<ListedObject> found;
    RETURN_IF_ERROR(Walk(folder, after, count_max, &found));
    return found;
  }

  absl::Status Delete(std::span<const std::string> names) override {
    for (const std::string& name : names) RETURN_IF_ERROR(CheckObjectName(name));
    return DeleteInBatches(names, kKeysPerRequest,
                           [this](auto batch) { return DeleteBatch(batch); });
  }

  absl::Status DeleteUnfinished(base::Duration idle) override {
    const absl::Status aborted = AbortIdleUploads(&bucket_, idle);
    // OSS does not promise the list of uploads. Without it, a lifecycle rule must do this job.
    return aws::HasErrorCode(aborted, "NotImplemented") ? absl::OkStatus() : aborted;
  }

  absl::StatusOr<uint64_t> LocationId() override { return location_id_; }

  void Cancel() override { bucket_.Cancel(); }

 private:
  // The objects and folders of a page, sorted. The names of folders end with '/'.
  std::vector<ListedObject> EntriesOf(const pugi::xml_node& page) const {
    std::vector<ListedObject> entries;
    for (const pugi::xml_node& entry : page.children("Contents")) {
      const auto name = NameBelow(bucket_.prefix(), entry.child_value("Key"));
      if (name.has_value()) entries.push_back({*name, entry.child("Size").text().as_ullong()});
    }
    for (const pugi::xml_node& entry : page.children("CommonPrefixes")) {
      const std::string_view key = entry.child_value("Prefix");
      const auto name = NameBelow(bucket_.prefix(), key.substr(0, key.rfind('/')));
      if (name.has_value()) entries.push_back({*name + "/"});
    }
    std::ranges::sort(entries, {}, &ListedObject::name);
    return entries;
  }

  // Lists folder by folder. In a list of all depths, SeaweedFS counts emptied folders against the
  // size of the page, and then claims that no objects follow.
  absl::Status Walk(const std::string& folder, std::string after, size_t count_max,
                    std::vector<ListedObject>* found) {
    const size_t slash =
        after.starts_with(folder) ? after.find('/', folder.size()) : std::string::npos;
    if (slash != std::string::npos) {
      // Servers disagree on whether they list the folder that has `after`.
      RETURN_IF_ERROR(Walk(after.substr(0, slash + 1), after, count_max, found));
      after.resize(slash + 1);
    }
    if (found->size() == count_max) return absl::OkStatus();
    // Ask for one more key, because the page may list the folder of `after` again.
    const size_t keys = std::min(count_max - found->size(), kKeysPerRequest - 1) + 1;
    // Version 2 of this call has tokens with '+', which libcurl 8.14 signs wrongly (curl #20543).
    http_client::Query query = {{"delimiter", "/"},
                                {"prefix", bucket_.prefix() + folder},
                                {"max-keys", absl::StrCat(keys)}};
    if (after > folder) query["marker"] = bucket_.prefix() + after.substr(0, slash);
    const auto take = [&](pugi::xml_node page) -> absl::StatusOr<bool> {
      for (const ListedObject& entry : EntriesOf(page)) {
        if (!entry.name.starts_with(folder) || entry.name <= std::max(after, folder)) continue;
        if (entry.name.ends_with('/')) {
          RETURN_IF_ERROR(Walk(entry.name, "", count_max, found));
        } else {
          found->push_back(entry);
        }
        if (found->size() == count_max) return false;
      }
      return true;
    };
    return bucket_.ForEachPage({.query = query}, "ListBucketResult", {{"marker", "NextMarker"}},
                               take);
  }

  // Errors: also OutOfRange if the object has no byte at `from`, or the server goes on after `end`.
  absl::Status ReadRange(const std::string& name, uint64_t from, uint64_t end,
                         const base::BytesSink& sink) {
    aws::BucketCall call = {.name = name, .retry_policy = from == 0 ? aws::kBrief : aws::kPatient};
    // Servers take the numbers as signed, and a range cannot be empty.
    const std::string last = end > INT64_MAX ? "" : absl::StrCat(std::max<uint64_t>(end, 1) - 1);
    if (from > 0 || !last.empty()) {
      call.request.headers = {absl::StrCat("Range: bytes=", from, "-", last)};
    }
    uint64_t received = 0;
    call.request.take = [&](int status, std::string_view bytes) {
      // A server may ignore the range, and send the whole object.
      const uint64_t at = (status == 206 ? from : 0) + received;
      received += bytes.size();
      if (at >= end) return absl::OutOfRangeError("the rest is not wanted");
      bytes = bytes.substr(0, end - at);
      if (at < from) bytes.remove_prefix(std::min<uint64_t>(bytes.size(), from - at));
      return bytes.empty() ? absl::OkStatus() : sink(bytes);
    };
    return bucket_.Send(call).status();
  }

  absl::Status DeleteSingly(std::span<const std::string> names) {
    return DeleteInBatches(names, 1, [this](std::span<const std::string> one) {
      const absl::Status status = bucket_.Send({one[0], {}, {.method = "DELETE"}}).status();
      return absl::IsNotFound(status) ? absl::OkStatus() : status;
    });
  }

  absl::Status DeleteBatch(std::span<const std::string> names) {
    // In quiet mode OSS sends no body, which could also be the answer of some proxy.
    std::string body = "<Delete><Quiet>false</Quiet>";
    for (const std::string& name : names) {
      absl::StrAppend(&body, "<Object><Key>", bucket_.prefix(), name, "</Key></Object>");
    }
    body += "</Delete>";
    aws::BucketCall call = {.query = {{"delete", ""}}, .request = {.method = "POST", .body = body}};
    // Many keys take the server a while.
    if (names.size() > 1) call.retry_policy.patience = aws::kPatient.patience;
    pugi::xml_document answer;
    const auto result = bucket_.Ask(call, "DeleteResult", &answer);
    // Google may lack this call, and says so with various codes.
    if (absl::IsFailedPrecondition(result.status()) &&
        !aws::HasErrorCode(result.status(), "NoSuchBucket")) {
      return DeleteSingly(names);
    }
    RETURN_IF_ERROR(result.status());
    for (const pugi::xml_node& error : result->children("Error")) {
      const absl::Status status = aws::ErrorOf(200, error, "");
      if (absl::IsNotFound(status)) continue;
      const auto name = NameBelow(bucket_.prefix(), error.child_value("Key"));
      return aws::Named("DELETE " + bucket_.Describe(name.value_or("")), status);
    }
    return absl::OkStatus();
  }

  const uint64_t location_id_;
  aws::Bucket bucket_;
  S3Creator creator_;
};

}  // namespace

std::unique_ptr<ObjectStore> OpenS3Store(const aws::Location& location, bool may_ask_instance) {
  return std::make_unique<S3Store>(location, may_ask_instance);
}

}  // namespace server::archive
