// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/naming/writes.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "rpc/client_memory.h"
#include "server/replica/errors.h"
#include "store/format/errors.h"
#include "store/format/state_format.h"

namespace nacos {

absl::Status CheckFormat(const server::Gate& gate, base::Format format, const char* what) {
  if (gate.options().format() >= format) return absl::OkStatus();
  // Clients repeat a call after this code, and stay with the member.
  return absl::FailedPreconditionError(absl::StrCat(
      "datum: ", what, " need format ", format,
      ". A new cluster has it once all members have started. Otherwise upgrade all members, then "
      "run `datumctl cluster upgrade`"));
}

absl::Status CheckEphemeralFormat(const server::Gate& gate) {
  return CheckFormat(gate, store::kFormatOfFence, "ephemeral instances");
}

void GrantLease(const Client& client, std::chrono::seconds ttl, const Client::Done<int64_t>& done) {
  etcdserverpb::LeaseGrantRequest request;
  request.set_ttl(ttl.count());
  client.Call<etcdserverpb::LeaseGrantResponse>(
      "/etcdserverpb.Lease/LeaseGrant", request,
      [done](const auto& granted) {
        if (!granted.ok()) return done(granted.status());
        done(granted->id());
      },
      Room::kUncounted);
}

bool IsLeaseGone(const absl::Status& status) {
  return status == server::ErrorStatus(server::WireError::kLeaseNotFound);
}

bool IsInDoubt(const absl::Status& failure) {
  return absl::IsUnavailable(failure) || absl::IsDeadlineExceeded(failure);
}

bool IsLastingRefusal(const absl::Status& failure) {
  const std::string text(failure.message());
  if (text.starts_with("datum: limit ")) return !text.ends_with(" a second");
  return failure == server::ErrorStatus(server::WireError::kNoSpace) ||
         text.starts_with(
             std::string(store::ErrorStatus(store::Error::kLeaseUnderReview).message()));
}

bool HasRoomForHealth(const NamingParts& parts) {
  const int64_t quota = parts.quota_bytes;
  return quota <= 0 || parts.state->size_bytes() - quota <= std::max<int64_t>(quota / 4, 1 << 20);
}

etcdserverpb::TxnRequest CheckOfWriteRights(const std::vector<std::string>& keys) {
  std::vector<etcdserverpb::RequestOp> deletes;
  deletes.reserve(keys.size());
  for (const std::string& key : keys) deletes.push_back(DeleteOp(key));
  etcdserverpb::TxnRequest txn = TxnOf(std::move(deletes));
  // Without compares, this branch never runs.
  txn.mutable_failure()->Swap(txn.mutable_success());
  return txn;
}

void PublishAsServer(const server::Gate& gate, etcdserverpb::InternalRaftRequest command,
                     const StatusDone& done) {
  command.set_by_server(true);
  command.set_time_ms(static_cast<uint64_t>(gate.CalendarMs()));
  gate.replica().Publish(command.SerializeAsString(), gate.Now() + gate.options().request_timeout,
                         [done](const raft::PublishOutcome& outcome) {
                           const bool is_applied =
                               outcome.kind == raft::PublishOutcome::Kind::kApplied;
                           done(is_applied ? server::FromStore(outcome.result.status)
                                           : server::FromPublish(outcome.kind, false));
                         });
}

void RevokeAsServer(const server::Gate& gate, int64_t lease, const StatusDone& done) {
  etcdserverpb::InternalRaftRequest command;
  command.mutable_lease_revoke()->set_id(lease);
  PublishAsServer(gate, std::move(command), done);
}

void KeepAsServer(const server::Gate& gate, etcdserverpb::InternalRaftRequest command,
                  const StatusDone& done) {
  command.set_uses_margin(true);
  command.set_checked_edition(std::numeric_limits<int64_t>::max());
  PublishAsServer(gate, std::move(command), done);
}

etcdserverpb::RequestOp PutOp(const std::string& key, const std::string& value, int64_t lease) {
  etcdserverpb::RequestOp operation;
  operation.mutable_request_put()->set_key(key);
  operation.mutable_request_put()->set_value(value);
  operation.mutable_request_put()->set_lease(lease);
  return operation;
}

etcdserverpb::RequestOp DeleteOp(const std::string& key) {
  etcdserverpb::RequestOp operation;
  operation.mutable_request_delete_range()->set_key(key);
  return operation;
}

etcdserverpb::RequestOp DeleteIfOn(int64_t lease, const std::string& key) {
  etcdserverpb::RequestOp operation;
  etcdserverpb::Compare* const compare = operation.mutable_request_txn()->add_compare();
  compare->set_key(key);
  compare->set_target(etcdserverpb::Compare::LEASE);
  compare->set_lease(lease);
  *operation.mutable_request_txn()->add_success() = DeleteOp(key);
  return operation;
}

std::string SessionKeyOf(const std::string& key) {
  return key.substr(0, key.rfind('+')) + kSessionSuffix;
}

etcdserverpb::TxnRequest TxnOf(std::vector<etcdserverpb::RequestOp> operations) {
  constexpr size_t kGroup = 48;
  etcdserverpb::TxnRequest txn;
  etcdserverpb::TxnRequest* group = &txn;
  for (size_t i = 0; i < operations.size(); ++i) {
    if (operations.size() > kGroup && i % kGroup == 0)
      group = txn.add_success()->mutable_request_txn();
    *group->add_success() = std::move(operations[i]);
  }
  return txn;
}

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
