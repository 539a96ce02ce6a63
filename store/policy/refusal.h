// SPDX-License-Identifier: Apache-2.0
//
// refusal.h: when a verdict counts against its change.

#pragma once

#include <cstdint>
#include <string>

#include "proto/rollout.pb.h"

namespace store {

// The change may have killed those who are gone. If others live on, a deployment is as likely.
inline bool IsRefusal(const datum::policy::Verdict& verdict) {
  return verdict.refused().count() > 0 ||
         (verdict.gone().count() > 0 && verdict.accepted() == verdict.canaries().count() &&
          !verdict.is_late());
}

inline constexpr char kUndoMessageStart[] = "Undo revision ";

inline std::string MessageOfUndo(int64_t revision) {
  return kUndoMessageStart + std::to_string(revision) + ", which was refused";
}

}  // namespace store
