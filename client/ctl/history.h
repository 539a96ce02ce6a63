// SPDX-License-Identifier: Apache-2.0
//
// history.h: reads the earlier versions of a key from a server without the method History: etcd,
// or an older Datum.
//
// Threads: any.
// Errors:  as in client/client.h.

#pragma once

#include "absl/status/statusor.h"
#include "client/client.h"
#include "client/ctl/arguments.h"

namespace client {

// Returns the versions of a key, newest first, up to the one that created it or to the last
// compaction. `more` is set if the limit has left out some.
absl::StatusOr<etcdserverpb::RangeResponse> ReadHistory(const Client& client,
                                                        const HistoryArguments& wanted);

}  // namespace client
