// SPDX-License-Identifier: Apache-2.0

#include "rpc/net/socket_file.h"

#include <sys/socket.h>

#include "absl/strings/str_cat.h"

namespace rpc {

std::string_view SocketFilePath(std::string_view address) {
  return address.substr(address.find(':') + 1);
}

absl::StatusOr<sockaddr_un> SocketFileAddress(std::string_view path) {
  sockaddr_un place = {};
  place.sun_family = AF_UNIX;
  if (path.size() >= sizeof(place.sun_path)) {
    return absl::InvalidArgumentError(
        absl::StrCat("the path of the socket is too long: ", std::string(path)));
  }
  path.copy(place.sun_path, path.size());
  return place;
}

}  // namespace rpc
