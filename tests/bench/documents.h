// SPDX-License-Identifier: Apache-2.0
//
// documents.h: the load of a store for configuration. Services have documents in YAML and JSON,
// and each instance of a service watches them. Writes begin on a fixed schedule, also if earlier
// ones have not ended, so a pause of the server counts for each write that it delays.

#pragma once

#include <string>

#include "tests/bench/report.h"

namespace bench {

struct DocumentOptions {
  std::string endpoints;
  double writes_per_second = 0;
  double warmup_seconds = 0;
  double seconds = 0;
  double compact_seconds = 0;
};

// Both reports have the times from the scheduled start of a write: to its answer, and to each of
// its events. A missing answer or event counts as failed. Returns false if a connection broke.
bool LoadDocuments(const DocumentOptions& options, Report* answers, Report* events);

}  // namespace bench
