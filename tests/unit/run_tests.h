// SPDX-License-Identifier: Apache-2.0
//
// run_tests.h: runs the tests of a binary, in place of RUN_ALL_TESTS.

#pragma once

namespace tests {

// Returns the exit code. It is also a failure if no test ran, or if one is skipped or disabled.
// Requires: testing::InitGoogleTest was called.
int RunTests();

}  // namespace tests
