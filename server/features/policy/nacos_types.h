// SPDX-License-Identifier: Apache-2.0
//
// nacos_types.h: finds the language of a Nacos configuration whose name has no ending.
//
// Its type is in a second key, which the same request may change.
//
// Threads: one. Errors: those of the view's reads.

#pragma once

#include <map>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/values/language.h"
#include "proto/etcd/rpc.pb.h"
#include "store/kv/view.h"

namespace server::policy {

class NacosTypes {
 public:
  // Both must outlive this.
  NacosTypes(const store::View* view, const etcdserverpb::TxnRequest& txn);

  // Returns kNone for a key that is no Nacos configuration.
  absl::StatusOr<values::Language> Of(std::string_view content_key) const;

 private:
  const store::View* const view_;
  // The metadata that exist if the Txn succeeds, as far as it names them.
  std::map<std::string_view, std::string_view> named_;
};

}  // namespace server::policy
