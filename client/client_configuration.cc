// SPDX-License-Identifier: Apache-2.0

#include <string>

#include "client/client.h"
#include "client/connections.h"

namespace client {

namespace config = datum::config;
using Stub = config::Configuration::Stub;

absl::StatusOr<config::HistoryResponse> Client::History(
    const config::HistoryRequest& request) const {
  return connections_->Ask(Repeat::kFreely, &Endpoint::configuration, &Stub::History, request);
}

absl::StatusOr<config::ReadResponse> Client::Read(const config::ReadRequest& request) const {
  return connections_->Ask(Repeat::kFreely, &Endpoint::configuration, &Stub::Read, request);
}

absl::StatusOr<config::RollbackResponse> Client::PlanRollback(
    const config::RollbackRequest& request) const {
  return connections_->Ask(Repeat::kFreely, &Endpoint::configuration, &Stub::PlanRollback, request);
}

absl::StatusOr<config::SearchResponse> Client::Search(const config::SearchRequest& request) const {
  return connections_->Ask(Repeat::kFreely, &Endpoint::configuration, &Stub::Search, request);
}

absl::StatusOr<config::ApplyResponse> Client::Apply(const config::ApplyRequest& request) const {
  return connections_->Ask(Repeat::kOnlyUnsent, &Endpoint::configuration, &Stub::Apply, request);
}

absl::StatusOr<config::RetentionResponse> Client::RetentionSet(
    const config::RetentionRule& rule) const {
  config::RetentionSetRequest request;
  *request.mutable_rule() = rule;
  return connections_->Ask(Repeat::kFreely, &Endpoint::configuration, &Stub::RetentionSet, request);
}

absl::StatusOr<config::RetentionResponse> Client::RetentionRemove(std::string_view prefix) const {
  config::RetentionRemoveRequest request;
  request.set_prefix(std::string(prefix));
  return connections_->Ask(Repeat::kOnlyUnsent, &Endpoint::configuration, &Stub::RetentionRemove,
                           request);
}

absl::StatusOr<config::RetentionResponse> Client::RetentionPurge(std::string_view key,
                                                                 std::string_view range_end) const {
  config::RetentionPurgeRequest request;
  request.set_key(std::string(key));
  request.set_range_end(std::string(range_end));
  return connections_->Ask(Repeat::kFreely, &Endpoint::configuration, &Stub::RetentionPurge,
                           request);
}

absl::StatusOr<config::RetentionResponse> Client::RetentionList() const {
  return connections_->Ask(Repeat::kFreely, &Endpoint::configuration, &Stub::RetentionList,
                           config::RetentionListRequest());
}

absl::StatusOr<datum::applications::ListResponse> Client::Applications(
    const datum::applications::ListRequest& request) const {
  constexpr auto kList = &datum::applications::Applications::Stub::List;
  auto listing = connections_->Ask(Repeat::kFreely, &Endpoint::applications, kList, request);
  // During an upgrade, another member may have the service.
  for (const std::string& endpoint : endpoints()) {
    if (!absl::IsUnimplemented(listing.status())) break;
    auto other = connections_->AskOn(endpoint, &Endpoint::applications, kList, request);
    if (other.ok()) return other;
  }
  return listing;
}

}  // namespace client
