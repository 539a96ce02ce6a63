// SPDX-License-Identifier: Apache-2.0

#include "server/nacos/naming/persistent.h"

#include <string>

#include "absl/status/statusor.h"

namespace server::nacos {

void ChangePersistent(const Client& client, const ServiceId& service, const Instance& instance,
                      bool registers, const StatusDone& done) {
  const auto finish = [done](const auto& response) { done(response.status()); };
  const std::string key = instance.Key(service);
  if (!registers)
    return client.Call<etcdserverpb::DeleteRangeResponse>(
        kDeleteMethod, DeleteOp(key).request_delete_range(), finish);
  const absl::StatusOr<std::string> value = WithinLimit(instance.Encode(service));
  if (!value.ok()) return done(value.status());
  client.Call<etcdserverpb::PutResponse>(kPutMethod, PutOp(key, *value).request_put(), finish);
}

}  // namespace server::nacos
