// SPDX-License-Identifier: Apache-2.0
//
// spring_files.h: finds the files of the same folder that a given file overrides in Spring Boot.
//
// Threads: one. Errors: those of the view's reads.

#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/values/check.h"
#include "proto/etcd/rpc.pb.h"
#include "store/kv/view.h"

namespace server::policy {

struct SpringStack {
  // Later files override earlier ones.
  std::vector<values::SpringFile> files;
  std::string profile;
};

class SpringFiles {
 public:
  // All must outlive this. A violation could reveal a file's content, so files that `access` may
  // not read are left out.
  SpringFiles(const store::View* view, const store::Access* access,
              const etcdserverpb::TxnRequest& txn);

  absl::StatusOr<SpringStack> Below(std::string_view key) const;

 private:
  // Adds the files with this stem, but none from `key` on.
  absl::Status Add(const std::string& stem, std::string_view key, SpringStack* stack) const;

  const store::View* const view_;
  const store::Access* const access_;
  // What the same request writes. A delete has an empty value.
  std::map<std::string_view, std::string_view> written_;
};

}  // namespace server::policy
