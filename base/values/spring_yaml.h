// SPDX-License-Identifier: Apache-2.0
//
// spring_yaml.h: finds YAML that libyaml reads, and that Spring's SnakeYAML refuses.
//
// Threads: any.

#pragma once

#include <optional>
#include <string_view>

#include "base/values/mistake.h"

namespace values {

// ReadYamlTree must have taken `text`, which bounds its depth.
std::optional<Mistake> CheckYamlAsSpring(std::string_view text);

}  // namespace values
