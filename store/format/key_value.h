// SPDX-License-Identifier: Apache-2.0
//
// key_value.h: converts a datum to etcd's KeyValue.

#pragma once

#include <string_view>

#include "proto/etcd/kv.pb.h"
#include "store/format/datum.h"

namespace store {

// Leaves out the origin, which etcd does not have.
void FillKeyValue(std::string_view key, const Datum& datum, mvccpb::KeyValue* kv);
void FillOrigin(const Origin& origin, mvccpb::KeyValue* kv);

}  // namespace store
