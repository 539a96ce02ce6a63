// SPDX-License-Identifier: Apache-2.0
//
// Checks a random value against a random schema, in each language. The byte 01 divides the two.

#include <cstdint>
#include <string>
#include <string_view>

#include "base/utf8.h"
#include "base/values/check.h"
#include "glog/logging.h"

namespace values {
namespace {

void CheckMessage(const std::string& message) {
  CHECK(!message.empty() && message.size() < 1000 && base::IsUtf8(message)) << message;
}

void CheckInEachLanguage(std::string_view schema_text, std::string_view value) {
  const auto schema = Schema::Compile(schema_text);
  if (!schema.ok()) CheckMessage(std::string(schema.status().message()));
  for (const Language language : {Language::kJson, Language::kYaml, Language::kProperties}) {
    const std::optional<Mistake> of_syntax = CheckValue(value, language, nullptr);
    const auto mistake = schema.ok() ? CheckValue(value, language, schema->get()) : of_syntax;
    CHECK(mistake.has_value() || !of_syntax.has_value()) << "a schema hides broken syntax";
    if (mistake.has_value()) CheckMessage(mistake->path + mistake->reason);
    if (!schema.ok()) continue;
    const auto as_spring = CheckAsSpring({{std::string(value), language}}, "", **schema);
    CHECK(as_spring.has_value() || !of_syntax.has_value()) << "Spring's rules hide broken syntax";
    if (as_spring.has_value()) CheckMessage(as_spring->path + as_spring->reason);
  }
}

}  // namespace
}  // namespace values

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* bytes, size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(bytes), size);
  const size_t divider = input.find('\1');
  values::CheckInEachLanguage(input.substr(0, divider), input.substr(divider + 1));
  return 0;
}
