// SPDX-License-Identifier: Apache-2.0
//
// expectations.h: what a schema expects at each place of a document. Readers of flat names ask it
// where a name divides, and which type a text has.
//
// Threads: an object belongs to one check. Errors: answers are incomplete if the budget is spent.

#pragma once

#include <deque>
#include <map>
#include <string_view>
#include <vector>

#include "base/values/bounds.h"
#include "base/values/subschema.h"

namespace values {

// The union of all subschemas that may apply at one place of a document.
struct Expectation {
  std::vector<const Subschema*> subschemas;
  // The rest is filled in at the first use, since a schema may be recursive.
  bool is_known = false;
  bool is_described = false;
  bool has_parts = false;
  bool has_items = false;
  // The JsonType bits that `type`, `enum` and `const` name.
  unsigned types = 0;
  std::vector<const Rule*> choices;
  std::map<std::string_view, Expectation*> named;
  Expectation* others = nullptr;
};

class Expectations {
 public:
  Expectations(const Subschema& root, StepBudget* budget)
      : budget_(budget), places_{{.subschemas = {&root}}} {}

  Expectation* root() { return &places_[0]; }
  const Expectation& Known(Expectation* place);

 private:
  void Add(const Subschema& subschema, Expectation* place);

  StepBudget* const budget_;
  std::deque<Expectation> places_;
};

}  // namespace values
