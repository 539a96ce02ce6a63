// SPDX-License-Identifier: Apache-2.0

#include "store/auth/user_keys.h"

namespace store {

using authpb::Permission;

const UserKeys::Sets& UserKeys::sets() const {
  std::call_once(merged_, [this] {
    std::vector<KeySpan> reads;
    std::vector<KeySpan> writes;
    for (const auto& role : roles_) {
      for (const Permission& permission : role->keypermission()) {
        const KeySpan span = KeySpan::Of(permission.key(), permission.range_end());
        const Permission::Type type = permission.permtype();
        if (type == Permission::READ || type == Permission::READWRITE) reads.push_back(span);
        if (type == Permission::WRITE || type == Permission::READWRITE) writes.push_back(span);
      }
    }
    sets_ = {.reads = KeySet(std::move(reads)), .writes = KeySet(std::move(writes))};
  });
  return sets_;
}

}  // namespace store
