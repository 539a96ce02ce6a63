// SPDX-License-Identifier: Apache-2.0

#include "tests/unit/run_tests.h"

#include <iostream>

#include "gtest/gtest.h"

namespace tests {

int RunTests() {
  const int code = RUN_ALL_TESTS();
  if (code != 0 || GTEST_FLAG_GET(list_tests)) return code;
  const testing::UnitTest& all = *testing::UnitTest::GetInstance();
  const int left_out = all.skipped_test_count() + all.disabled_test_count();
  if (all.test_to_run_count() > 0 && left_out == 0) return 0;
  std::cerr << "FAILED: " << all.test_to_run_count() << " tests were selected, and " << left_out
            << " are skipped or disabled\n";
  return 1;
}

}  // namespace tests
