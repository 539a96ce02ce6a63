// SPDX-License-Identifier: Apache-2.0
//
// Prints the thread's CPU time for the check of a document of 100 KB. The schema constrains each of
// its values. The exit code is 1 if a median is above 10 ms.

#include <algorithm>
#include <cstdio>
#include <ctime>
#include <string>
#include <vector>

#include "absl/strings/substitute.h"
#include "base/values/check.h"
#include "glog/logging.h"

namespace {

using values::Language;
using values::Schema;

constexpr char kSchema[] = R"(
required: [routes]
properties:
  routes: {type: array, uniqueItems: true, items: {$ref: '#/definitions/route'}}
definitions:
  route:
    type: object
    required: [name, host, port]
    additionalProperties: false
    properties:
      name: {type: string, pattern: '^[a-z][-a-z0-9]*$', maxLength: 40}
      host: {type: string, format: hostname}
      port: {anyOf: [{const: auto}, {type: integer, minimum: 1, maximum: 65535}]}
      tls: {type: boolean}
      level: {enum: [debug, info, warn]}
)";

std::string Routes(const char* route, const char* separator = "") {
  std::string text;
  for (int i = 0; text.size() < 100'000; ++i) {
    if (i > 0) text += separator;
    absl::SubstituteAndAppend(&text, route, i);
  }
  return text;
}

double ThreadMilliseconds() {
  timespec now;
  CHECK_EQ(clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now), 0);
  return static_cast<double>(now.tv_sec) * 1e3 + static_cast<double>(now.tv_nsec) / 1e6;
}

double MedianMilliseconds(const auto& check) {
  std::vector<double> times(101);
  for (double& time : times) {
    const double began = ThreadMilliseconds();
    CHECK(!check().has_value());
    time = ThreadMilliseconds() - began;
  }
  std::ranges::sort(times);
  return times[times.size() / 2];
}

bool Measure(const char* name, Language language, const std::string& value) {
  const auto schema = Schema::Compile(kSchema).value();
  const double syntax = MedianMilliseconds([&] { return CheckValue(value, language, nullptr); });
  const double plain =
      MedianMilliseconds([&] { return CheckValue(value, language, schema.get()); });
  const double spring =
      MedianMilliseconds([&] { return CheckAsSpring({{value, language}}, "", *schema); });
  std::printf("%-10s  syntax %.1f ms, with the schema %.1f ms, as Spring %.1f ms\n", name, syntax,
              plain, spring);
  return std::max(plain, spring) <= 10;
}

}  // namespace

int main() {
  const std::string json = Routes(
      R"({"name":"route-$0","host":"h$0.example.com","port":80,"tls":true,"level":"info"})", ",\n");
  const std::string yaml =
      Routes("- name: route-$0\n  host: h$0.example.com\n  port: 80\n  tls: true\n  level: info\n");
  const std::string properties = Routes(
      "routes[$0].name=route-$0\nroutes[$0].host=h$0.example.com\nroutes[$0].port=80\n"
      "routes[$0].tls=true\nroutes[$0].level=info\n");
  bool is_fast = Measure("JSON", Language::kJson, R"({"routes":[)" + json + "]}");
  is_fast &= Measure("YAML", Language::kYaml, "routes:\n" + yaml);
  is_fast &= Measure("properties", Language::kProperties, properties);
  return is_fast ? 0 : 1;
}
