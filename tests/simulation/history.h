// SPDX-License-Identifier: Apache-2.0
//
// history.h: the requests of clients and their answers, in the order of the requests.
//
// Every written value is unique. So a value that is read identifies its write.

#pragma once

#include <cstdint>
#include <ostream>
#include <string>
#include <vector>

#include "base/time.h"

namespace simulation {

// A datum in an answer.
struct SeenDatum {
  std::string key;
  std::string value;
  int64_t create_revision = 0;
  int64_t mod_revision = 0;
  int64_t version = 0;
};

struct Operation {
  // kTxn: if the key has the value `expected`, puts `value`, otherwise gets the key. kRange: reads
  // all keys.
  enum class Kind { kPut, kGet, kDelete, kTxn, kRange, kCompact };
  // kFail: certainly not applied. kUnknown: applied once, perhaps later, or never.
  enum class Outcome { kOk, kFail, kUnknown };

  uint64_t client = 0;
  Kind kind = Kind::kGet;
  bool serializable = false;
  std::string key;
  std::string value;
  std::string expected;
  // The Txn also reads at this revision, which may be compacted. 0: there is no such read.
  // kCompact: the oldest revision that stays.
  int64_t past_revision = 0;
  Outcome outcome = Outcome::kUnknown;
  // The operation succeeded and created a revision.
  bool changed = false;
  // The revision in the header of the response. The operation took effect, or read, at this
  // revision.
  int64_t revision = 0;
  // `seen` shows the state at this revision. It is `revision`, or an older one that the client
  // asked for.
  int64_t shown_revision = 0;
  std::vector<SeenDatum> seen;
  base::TimePoint call;
  base::TimePoint end = base::kForever;

  bool writes() const { return kind == Kind::kPut || kind == Kind::kDelete || kind == Kind::kTxn; }
  bool puts() const { return kind == Kind::kPut || kind == Kind::kTxn; }
};

using History = std::vector<Operation>;

std::string Describe(const Operation& operation);

// Writes one JSON object per line, for porcupine (tests/go/linearizability): linearizable gets,
// puts, deletes and Txns.
void WriteJson(const History& history, base::TimePoint begin, std::ostream* out);

}  // namespace simulation
