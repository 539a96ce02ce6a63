// SPDX-License-Identifier: Apache-2.0
//
// s3_upload.h: S3's multipart uploads, with one part in memory.

#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "server/archive/objects/aws/bucket.h"
#include "server/archive/objects/object_store.h"

namespace server::archive {

// An object that fits into one part takes a single request. `bucket` must outlive the upload.
std::unique_ptr<Upload> BeginS3Upload(aws::Bucket* bucket, const std::string& name,
                                      uint64_t expected_bytes);

// ObjectStore::DeleteUnfinished.
absl::Status AbortIdleUploads(aws::Bucket* bucket, base::Duration idle);

}  // namespace server::archive
