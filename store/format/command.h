// SPDX-License-Identifier: Apache-2.0
//
// command.h: limits on the commands in the log.

#pragma once

namespace store {

// The maximum nesting depth of messages in a command. A deeper command is refused as undecodable
// when it is applied, so it must be rejected before it is proposed. All members must use the same
// limit: it is part of the log's format.
inline constexpr int kCommandNestingMax = 1002;

}  // namespace store
