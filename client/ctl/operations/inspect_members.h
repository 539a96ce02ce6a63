// SPDX-License-Identifier: Apache-2.0
//
// inspect_members.h: `inspect` without a directory.

#pragma once

#include "client/ctl/command.h"

namespace client {

Exit InspectMembers(Command* command);

}  // namespace client
