// SPDX-License-Identifier: Apache-2.0

#include "tests/simulation/starts/world.h"

#include <algorithm>
#include <chrono>
#include <iostream>

#include "absl/strings/str_cat.h"

namespace server::start::simulation {

bool HasWritesOf(const Log& log, const Log& part) {
  if (part == nullptr || part->last_write == 0) return true;
  for (const Entry* entry = log.get(); entry != nullptr; entry = entry->parent.get()) {
    if (entry->last_write == part->last_write) return true;
  }
  return false;
}

store::Trail TrailOf(const Log& log) {
  if (log == nullptr) return {};
  store::Trail trail = *log->terms;
  trail.set_term(log->term);
  trail.set_index(log->index);
  trail.set_revision(log->revision);
  return trail;
}

Machine* World::At(const std::string& url) {
  const auto found = std::ranges::find(machines, url, &Machine::url);
  return found == machines.end() ? &nowhere_ : &*found;
}

void World::Note(const std::string& kind, const Machine* machine, const std::string& more) {
  ++changes;
  ++counts[kind];
  if (!prints_ || !violation.empty()) return;
  std::cout << now.time_since_epoch() / std::chrono::seconds(1) << "\t"
            << (machine == nullptr ? "" : absl::StrCat("h", machine - machines.data())) << "\t"
            << kind << " " << more << "\n";
}

void World::Require(bool holds, const char* rule, const Machine& machine) {
  if (holds || !violation.empty()) return;
  Note("VIOLATION", &machine, rule);
  violation = rule;
}

}  // namespace server::start::simulation
