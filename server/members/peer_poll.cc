// SPDX-License-Identifier: Apache-2.0

#include "server/members/peer_poll.h"

#include <chrono>
#include <future>
#include <memory>
#include <utility>

#include "base/status.h"
#include "google/protobuf/wrappers.pb.h"
#include "rpc/typed.h"

namespace server {
namespace {

using google::protobuf::BytesValue;
using google::protobuf::UInt64Value;

absl::StatusOr<std::string> Unwrapped(const absl::StatusOr<std::string>& response) {
  RETURN_IF_ERROR(response.status());
  ASSIGN_OR_RETURN(const BytesValue text, rpc::Decode<BytesValue>(*response));
  return text.value();
}

}  // namespace

PeerPoll::PeerPoll(const Parts& parts, std::string method, Answer answer)
    : peers_(parts.peers), method_(std::move(method)), clients_(parts.dialer) {
  const auto respond = [answer = std::move(answer)](const rpc::Call&, const UInt64Value& asker,
                                                    const rpc::UnaryDone& done) {
    BytesValue text;
    text.set_value(answer(asker.value()));
    rpc::Reply(done, absl::OkStatus(), text);
  };
  parts.registry->AddUnary(method_, peers_->ForMembers(rpc::TypedUnary<UInt64Value>(respond)));
}

std::map<uint64_t, absl::StatusOr<std::string>> PeerPoll::Ask(const std::set<uint64_t>& members) {
  UInt64Value self;
  self.set_value(peers_->identity().self);
  std::map<uint64_t, std::future<absl::StatusOr<std::string>>> calls;
  for (const uint64_t id : members) {
    const auto promise = std::make_shared<std::promise<absl::StatusOr<std::string>>>();
    calls[id] = promise->get_future();
    const std::string address = peers_->AddressOf(id);
    if (address.empty()) {
      promise->set_value(absl::UnavailableError("that member's address is not known"));
      continue;
    }
    clients_.Call(address, method_, peers_->MetadataFor(id), self.SerializeAsString(),
                  std::chrono::seconds(1),
                  [promise](const auto& response) { promise->set_value(Unwrapped(response)); });
  }
  std::map<uint64_t, absl::StatusOr<std::string>> answers;
  for (auto& [id, call] : calls) answers[id] = call.get();
  return answers;
}

}  // namespace server
