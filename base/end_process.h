// SPDX-License-Identifier: Apache-2.0
//
// end_process.h: ends the process when it is unsafe to continue, such as after a disk error.
//
// In the simulator, many members run in one process. There, EndProcess ends only one member.
//
// Threads: EndProcess from any. SetEndProcess before other threads exist.

#pragma once

#include <functional>
#include <string>

namespace base {

// Logs the reason and ends the process. Never returns.
[[noreturn]] void EndProcess(const std::string& why);

// Replaces the function that ends the process. `end` must not return; it may throw.
void SetEndProcess(std::function<void(const std::string& why)> end);

}  // namespace base
