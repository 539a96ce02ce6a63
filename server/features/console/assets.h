// SPDX-License-Identifier: Apache-2.0
//
// assets.h: the files of the web application, which the build puts into the binary.

#pragma once

#include <span>
#include <string_view>

namespace server {

struct Asset {
  // The path below /console/. Except for index.html, it has a hash of the content.
  std::string_view name;
  std::string_view content_type;
  std::string_view content;
  // The same in the format gzip.
  std::string_view compressed;
};

// Defined in //server/features/console/web:assets.
std::span<const Asset> ConsoleAssets();

}  // namespace server
