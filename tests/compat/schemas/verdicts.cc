// SPDX-License-Identifier: Apache-2.0
//
// Gives verdicts to the tests that compare them with another program's. Each line of the input is
// {"schema": PATH, "places": {ADDRESS: PATH}, "values": [JSON TEXT]}. Each line of the output is
// the schema's error, or a list with the mistake of each value, which is empty for a good one.

#include <iostream>
#include <string>

#include "base/status.h"
#include "base/values/bundle.h"
#include "base/values/check.h"
#include "nlohmann/json.hpp"

namespace {

using nlohmann::json;

absl::StatusOr<json> VerdictsOn(const json& job) {
  ASSIGN_OR_RETURN(const std::string text, values::BundleSchema(job["schema"], job["places"]));
  ASSIGN_OR_RETURN(const auto schema, values::Schema::Compile(text));
  json verdicts = json::array();
  for (const json& value : job["values"]) {
    const auto mistake =
        CheckValue(value.get<std::string>(), values::Language::kJson, schema.get());
    verdicts.push_back(mistake ? mistake->path + ": " + mistake->reason : "");
  }
  return verdicts;
}

}  // namespace

int main() {  // NOLINT(bugprone-exception-escape): bad input shall end it
  for (std::string line; std::getline(std::cin, line);) {
    const absl::StatusOr<json> verdicts = VerdictsOn(json::parse(line));
    std::cout << verdicts.value_or(std::string(verdicts.status().message())) << '\n';
  }
}
