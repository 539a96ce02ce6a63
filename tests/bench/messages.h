// SPDX-License-Identifier: Apache-2.0
//
// messages.h: writes and reads the few fields of etcd's messages that a load needs, without
// protobuf, because that would take CPU time from the measured server.
// The format: https://protobuf.dev/programming-guides/encoding/.

#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace bench {

// Appends a field that is a number, or consists of bytes. `field` is at most 15.
void AppendNumberField(int field, uint64_t number, std::string* out);
void AppendBytesField(int field, std::string_view bytes, std::string* out);

// The revision in the header of a response, from its first bytes, and whether the field after the
// header says that a Txn has succeeded.
struct Outcome {
  int64_t revision = 0;
  bool succeeded = false;
};
Outcome OutcomeOf(std::string_view response);

// How often a field occurs in a message whose fields are numbers or consist of bytes. 0 if the
// message is malformed.
size_t CountFields(int field, std::string_view message);

}  // namespace bench
