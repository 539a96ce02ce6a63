// SPDX-License-Identifier: Apache-2.0

#include "server/archive/objects/open_store.h"

#include <filesystem>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "base/http_client/url_text.h"
#include "base/status.h"
#include "server/archive/objects/folder_store.h"
#include "server/archive/objects/s3_store.h"

namespace server::archive {

absl::StatusOr<std::unique_ptr<ObjectStore>> OpenStore(const StoreOptions& options) {
  constexpr size_t kUrlBytesMax = 2048;
  constexpr std::string_view kS3 = "s3://";
  constexpr std::string_view kFile = "file://";
  const std::string& url = options.url;
  if (url.size() > kUrlBytesMax) {
    return absl::InvalidArgumentError(absl::StrCat("the URL has over ", kUrlBytesMax, " bytes"));
  }
  if (url.starts_with(kS3)) {
    ASSIGN_OR_RETURN(const aws::Location location, aws::Locate(url.substr(kS3.size())));
    return OpenS3Store(location, options.instance_credentials);
  }
  if (!url.starts_with(kFile)) {
    return absl::InvalidArgumentError("expected file:///PATH or s3://BUCKET/PREFIX");
  }
  const std::filesystem::path path =
      http_client::DecodePercent(url.substr(kFile.size())).value_or("");
  if (!path.is_absolute() || !path.has_relative_path() || url.contains('?')) {
    return absl::InvalidArgumentError(
        "expected file:///PATH, with three slashes and no parameters");
  }
  // This drops the slashes at the end.
  return OpenFolderStore({(path / "").parent_path(), options.min_free_bytes});
}

}  // namespace server::archive
