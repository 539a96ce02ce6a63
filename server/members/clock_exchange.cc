// SPDX-License-Identifier: Apache-2.0

#include "server/members/clock_exchange.h"

#include <string>
#include <utility>

#include "base/calendar.h"
#include "google/protobuf/timestamp.pb.h"
#include "rpc/typed.h"

namespace server {
namespace {

constexpr char kMethod[] = "/datum.Peer/Clock";
// Also the timeout: a later answer would show a time that is too old.
constexpr base::Duration kInterval = std::chrono::seconds(1);

void TellTime(const rpc::Call&, const std::string&, const rpc::UnaryDone& done) {
  const timespec now = absl::ToTimespec(absl::FromUnixMillis(base::CalendarMs()));
  google::protobuf::Timestamp time;
  time.set_seconds(now.tv_sec);
  time.set_nanos(static_cast<int32_t>(now.tv_nsec));
  rpc::Reply(done, absl::OkStatus(), time);
}

}  // namespace

ClockExchange::ClockExchange(const PeerTransport* peers, rpc::Dialer* dialer,
                             rpc::Registry* peer_registry, OnTime on_time)
    : peers_(peers), on_time_(std::move(on_time)), clients_(dialer) {
  peer_registry->AddUnary(kMethod, peers->ForMembers(TellTime));
}

void ClockExchange::AskIfDue(base::TimePoint now) {
  for (const auto& [member, traffic] : peers_->traffic()) {
    if (!peers_->ConnectedSince(member) || now < due_[member]) continue;
    due_[member] = now + kInterval;
    clients_.Call(
        peers_->AddressOf(member), kMethod, peers_->MetadataFor(member), "", kInterval,
        [this, member = member](const absl::StatusOr<std::string>& answer) {
          google::protobuf::Timestamp time;
          if (!answer.ok() || !rpc::Parse(*answer, &time)) return;
          on_time_(member, absl::FromUnixSeconds(time.seconds()) + absl::Nanoseconds(time.nanos()));
        });
  }
}

}  // namespace server
