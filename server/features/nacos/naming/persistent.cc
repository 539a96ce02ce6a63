// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/naming/persistent.h"

#include <memory>
#include <string>

#include "absl/status/statusor.h"

namespace nacos {

void RegisterPersistent(const Client& client, const ServiceId& service, const Instance& instance,
                        const StatusDone& done) {
  const absl::StatusOr<std::string> value = WithinLimit(instance.Encode(service));
  if (!value.ok()) return done(value.status());
  client.Call<etcdserverpb::PutResponse>(kPutMethod,
                                         PutOp(instance.Key(service), *value).request_put(),
                                         [done](const auto& response) { done(response.status()); });
}

void Deregister(const Client& client, const ServiceId& service,
                const std::vector<Instance>& instances, const StatusDone& done) {
  // A short request can name an address in many clusters. Each has two keys, in several copies.
  const auto memory = std::make_shared<rpc::MemoryClaim>(client.account());
  const absl::Status claimed =
      memory->TrySet(instances.size() * 8 * (256 + service.Prefix().size()));
  if (!claimed.ok()) return done(claimed);
  std::vector<etcdserverpb::RequestOp> deletes;
  for (const Instance& one : instances) {
    deletes.push_back(DeleteOp(one.Key(service) + (one.ephemeral ? kBeatSuffix : "")));
    if (one.ephemeral) deletes.push_back(DeleteOp(one.Key(service) + kHealthySuffix));
  }
  const auto finish = [done, memory](const auto& response) { done(response.status()); };
  // A single delete uses DeleteRange, which says more in the audit log than Txn.
  if (deletes.size() == 1)
    return client.Call<etcdserverpb::DeleteRangeResponse>(
        kDeleteMethod, deletes[0].request_delete_range(), finish);
  client.Call<etcdserverpb::TxnResponse>(kTxnMethod, TxnOf(std::move(deletes)), finish);
}

}  // namespace nacos
