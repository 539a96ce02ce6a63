// SPDX-License-Identifier: Apache-2.0
//
// spring_placeholders.h: fills in ${name:default} from the settings of one run.
//
// Threads: an object belongs to one check.

#pragma once

#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/values/spring_settings.h"

namespace values {

class SpringPlaceholders {
 public:
  // The worse outcome is the larger one.
  enum Outcome { kFilled, kFromOutside, kEndless };

  // Later documents win. Both must outlive this.
  SpringPlaceholders(const std::vector<const SpringDocument*>* documents, StepBudget* budget)
      : documents_(*documents), budget_(*budget) {}

  // Appends `text` to `filled`. A placeholder without a value stays.
  Outcome Fill(std::string_view text, std::string* filled, int depth = 0);
  // Whether `text` is one placeholder with the name of a list. Spring knows only the items.
  bool NamesList(const std::string& text);

 private:
  const SpringSetting* Find(const std::string& name);

  const std::vector<const SpringDocument*>& documents_;
  StepBudget& budget_;
  // By the relaxed name. It is filled at the first use.
  std::unordered_map<std::string, std::vector<const SpringSetting*>> settings_;
};

}  // namespace values
