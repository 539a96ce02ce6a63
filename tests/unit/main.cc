// SPDX-License-Identifier: Apache-2.0

#include "gtest/gtest.h"
#include "tests/unit/run_tests.h"

int main(int argc, char** argv) {
  testing::InitGoogleTest(&argc, argv);
  return tests::RunTests();
}
