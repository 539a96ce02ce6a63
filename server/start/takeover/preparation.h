// SPDX-License-Identifier: Apache-2.0
//
// preparation.h: finds etcd's files in the data directory, and makes room for their takeover
// (server/disk/member_folder.h).
//
// Threads: one.
// Errors:  those of takeover.h; FailedPrecondition if it is unclear which data the operator wants.

#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "server/config/config.h"
#include "server/disk/member_folder.h"
#include "server/start/takeover/takeover.h"

namespace server {

// --data-dir. Without that flag it is NAME.datum, or etcd's NAME.etcd if only that is in use.
std::string ChooseDataDirectory(const Config& config);

// Runs the takeover. The result is a lock on etcd's database, which keeps an etcd from starting on
// it. It should live as long as the member.
absl::StatusOr<std::shared_ptr<void>> TakeOverDirectory(const TakeoverContext& context,
                                                        const MemberFolder& folder);

// Gives the directory its placeholder. A failure is only logged. Requires: the directory is locked,
// and has a member.
void KeepEtcdOut(const std::string& data_dir);

}  // namespace server
