// SPDX-License-Identifier: Apache-2.0
//
// commit.h: the commit that this program was built from.
//
// Only main functions use kCommit, because each new commit relinks all code that uses it.

#pragma once

namespace base {

// "-modified" follows if files differed from the commit. "unknown" outside a git checkout.
extern const char* const kCommit;

}  // namespace base
