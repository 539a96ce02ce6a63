// SPDX-License-Identifier: Apache-2.0
//
// refusal.h: decides whether the applications have refused a write, and names the undo.

#pragma once

#include <cstdint>
#include <string>

#include "proto/rollout.pb.h"

namespace store {

// Applications that are gone count as a refusal, because the change may have killed them. But if
// others have accepted the stored keys, a deployment is as likely a cause.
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
