// SPDX-License-Identifier: Apache-2.0
//
// s3_creator.h: writes that replace no object. Providers have different headers for that, so it
// tries which one makes the server refuse a second write.
//
// Threads: any, several at a time.
// Errors:  those of the bucket; FailedPrecondition if no header works.

#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/archive/objects/aws/bucket.h"
#include "server/archive/objects/aws/location.h"

namespace server::archive {

struct WriteCondition;

class S3Creator {
 public:
  S3Creator(aws::Bucket* bucket, aws::Provider provider) : bucket_(bucket), provider_(provider) {}

  // ObjectStore::Create.
  absl::Status Create(const std::string& name, std::string_view bytes);

 private:
  absl::StatusOr<const WriteCondition*> FindCondition(aws::Provider likely);

  aws::Bucket* const bucket_;
  const aws::Provider provider_;
  // Null until the server has obeyed a condition.
  std::atomic<const WriteCondition*> condition_ = nullptr;
  std::atomic<uint64_t> writes_ = 0;
};

}  // namespace server::archive
