// SPDX-License-Identifier: Apache-2.0
//
// s3_store.h: the ObjectStore for s3://.

#pragma once

#include <memory>

#include "server/archive/objects/aws/location.h"
#include "server/archive/objects/object_store.h"

namespace server::archive {

std::unique_ptr<ObjectStore> OpenS3Store(const aws::Location& location, bool may_ask_instance);

}  // namespace server::archive
