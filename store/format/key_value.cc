// SPDX-License-Identifier: Apache-2.0

#include "store/format/key_value.h"

#include "base/utf8.h"

namespace store {

void FillKeyValue(std::string_view key, const Datum& datum, mvccpb::KeyValue* kv) {
  // These keep the memory of a message that is used again.
  kv->mutable_key()->assign(key);
  kv->mutable_value()->assign(datum.value);
  kv->set_create_revision(datum.create_revision);
  kv->set_mod_revision(datum.mod_revision.main);
  kv->set_version(datum.timestamp);
  kv->set_lease(datum.lease);
}

void FillOrigin(const Origin& origin, mvccpb::KeyValue* kv) {
  kv->set_written_at_ms(origin.time_ms);
  kv->set_written_by(base::AsUtf8(origin.user));
}

}  // namespace store
