// SPDX-License-Identifier: Apache-2.0
//
// file_stream.h: files and pipes as the ends of a stream of bytes.
//
// Threads: any.

#pragma once

#include <string>

#include "absl/status/status.h"
#include "base/bytes_sink.h"

namespace server {

// Passes the whole file to `sink`. The file may be read-only.
absl::Status StreamFile(const std::string& path, const base::BytesSink& sink);

// Writes to `descriptor`, which errors call `name`.
base::BytesSink DescriptorSink(int descriptor, std::string name);

}  // namespace server
