// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/naming/registrar.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "absl/status/status.h"
#include "base/status.h"
#include "server/replica/errors.h"
#include "store/kv/view.h"

namespace nacos {
namespace {

constexpr base::Duration kTickPause = std::chrono::milliseconds(100);
// A longer delay of this thread counts as a stall. It is below the timeout of clients.
constexpr base::Duration kStall = std::chrono::seconds(2);
// A client may close its old connection so long after it has given up on this member.
constexpr base::Duration kAfterTrouble = std::chrono::seconds(10);
// Idle clients send a health check every 5 to 10 s.
constexpr base::Duration kProbeAfter = std::chrono::seconds(12);
constexpr base::Duration kProbePause = std::chrono::seconds(5);
constexpr base::Duration kDeadAfter = std::chrono::seconds(27);
// Longer than two of Python's health checks.
constexpr base::Duration kSecondReconnect = std::chrono::seconds(15);
// Java's client registers again by a timer of 3 s.
constexpr base::Duration kTimeToRegister = std::chrono::seconds(7);

// When the instances of a closed connection end. A client may reconnect twice for one failure, and
// close the connection to which its keys have just moved. Python's registers again after 30 s.
base::TimePoint EndOfClosed(const Registrant& registrant, base::TimePoint now) {
  const Session& session = registrant.session();
  if (!registrant.has_displaced_another() || now >= session.opened_at() + kSecondReconnect)
    return std::max(now, registrant.stays_until());
  const bool is_python = session.identity().user_agent.starts_with("Nacos-Python-Client");
  return now + (is_python ? kSessionTtl : kTimeToRegister);
}

}  // namespace

Registrar::Registrar(const NamingParts* parts)
    : parts_(*parts),
      tick_at_(parts->gate->Now()),
      troubled_at_(tick_at_),
      loop_({std::bind_front(&Registrar::OnChanges, this), [this] { return Step(); }}) {}

void Registrar::Change(const std::shared_ptr<Session>& session, Registration registration) {
  const StatusDone done = registration.done;
  session->Hear();
  const bool posted = loop_.Post([this, session, registration = std::move(registration)]() mutable {
    if (session->is_closed() || session->was_ended_by_server())
      return registration.done(absl::UnavailableError("datum: the stream has ended"));
    // The thread has slept, which is no stall.
    if (connections_.empty()) tick_at_ = parts_.gate->Now();
    std::shared_ptr<Registrant>& registrant = connections_[session.get()].registrant;
    if (registrant == nullptr)
      registrant = std::make_shared<Registrant>(&parts_, &loop_, &owners_, &earlier_, session);
    registrant->Change(std::move(registration));
  });
  if (!posted) done(server::ErrorStatus(server::WireError::kStopped));
}

void Registrar::Drop(const std::shared_ptr<Session>& session) {
  loop_.Post([this, session] {
    const auto connection = connections_.extract(session.get());
    if (!connection) return;
    const int64_t lease = connection.mapped().registrant->End();
    NoteTrouble();
    const base::TimePoint now = parts_.gate->Now();
    const bool may_have_failed_over =
        session->opened_at() < troubled_at_ && now < troubled_at_ + kAfterTrouble;
    if (!session->was_ended_by_server() && !may_have_failed_over)
      Revoke(lease, EndOfClosed(*connection.mapped().registrant, now));
  });
}

void Registrar::ListNeeds(const std::vector<int64_t>& leases, const Client::Done<Needs>& done) {
  const bool posted = loop_.Post([=, this] {
    Needs needs;
    for (const int64_t lease : leases) {
      if (owners_.by_lease.contains(lease)) needs.leases.insert(lease);
      if (const auto found = earlier_.needed().find(lease); found != earlier_.needed().end())
        needs.keys.insert(found->second.begin(), found->second.end());
    }
    done(std::move(needs));
  });
  if (!posted) done(server::ErrorStatus(server::WireError::kStopped));
}

void Registrar::Stop() {
  loop_.Stop();
  for (const auto& [session, connection] : std::exchange(connections_, {}))
    connection.registrant->End();
}

void Registrar::Revoke(int64_t lease, base::TimePoint from) {
  if (lease == 0 || parts_.gate->Now() > from + kSessionTtl) return;
  if (parts_.gate->Now() < from) {
    unrevoked_[lease] = from;
    return;
  }
  RevokeAsServer(*parts_.gate, lease, [this, lease, from](const absl::Status& revoked) {
    if (!revoked.ok() && !IsLeaseGone(revoked) && parts_.gate->CheckInCharge().ok())
      loop_.Post([=, this] { unrevoked_[lease] = from; });
  });
}

absl::Status Registrar::Check(const store::View& view, const std::string& key) {
  int64_t lease = 0;
  const auto compare = [&](const store::Datum& datum) {
    lease = datum.lease;
    if (const auto owner = owners_.by_lease.find(lease); owner != owners_.by_lease.end())
      owner->second->Compare(key, datum.value);
  };
  RETURN_IF_ERROR(view.keys().Get(key, store::kNewest, compare).status());
  // Older members would not list a spare key.
  if (lease != 0 && view.format < store::kFormatOfWiderRegistry) return absl::OkStatus();
  for (auto owner = owners_.by_key.lower_bound({key, nullptr});
       owner != owners_.by_key.end() && owner->first == key; ++owner) {
    if (lease == 0 || lease != owner->second->lease()) owner->second->OnLost(key);
  }
  return absl::OkStatus();
}

void Registrar::OnChanges(const std::vector<std::string>& keys) {
  const auto check_all = [&](const std::shared_ptr<const store::View>& view) {
    for (const std::string& key : keys) RETURN_IF_ERROR(Check(*view, key));
    if (!keys.empty()) return absl::OkStatus();
    for (const auto& [key, owner] : owners_.by_key) RETURN_IF_ERROR(Check(*view, std::string(key)));
    return absl::OkStatus();
  };
  // A member that has lost its state ends all streams.
  if (!connections_.empty()) parts_.state->WithView(check_all).IgnoreError();
}

void Registrar::NoteTrouble() {
  const base::TimePoint now = parts_.gate->Now();
  if (now > tick_at_ + kStall || !parts_.backend->check_serving().ok()) troubled_at_ = now;
}

bool Registrar::Watch(Connection* connection) const {
  Session& session = connection->registrant->session();
  const base::TimePoint now = parts_.gate->Now();
  const base::TimePoint heard_at = std::max(session.heard_at(), troubled_at_);
  if (now > heard_at + kProbeAfter && now > connection->probed_at + kProbePause) {
    connection->probed_at = now;
    session.Probe();
  }
  return now < heard_at + kDeadAfter;
}

base::TimePoint Registrar::Step() {
  if (connections_.empty() && unrevoked_.empty() && earlier_.is_idle()) return base::kForever;
  const base::TimePoint now = parts_.gate->Now();
  if (now < tick_at_) return tick_at_;
  NoteTrouble();
  for (const auto& [lease, from] : std::exchange(unrevoked_, {})) Revoke(lease, from);
  for (auto next = connections_.begin(); next != connections_.end();) {
    const auto one = next++;
    Registrant& registrant = *one->second.registrant;
    const bool was_ended_by_server = registrant.session().was_ended_by_server();
    if (!was_ended_by_server && Watch(&one->second)) {
      registrant.Tick();
      continue;
    }
    const int64_t lease = registrant.End();
    if (!was_ended_by_server) Revoke(lease, now);
    registrant.session().OnEnd(absl::UnavailableError("datum: the client has not answered"));
    connections_.erase(one);
  }
  if (earlier_.IsDue()) {
    KeysByLease needed;
    for (const auto& [session, one] : connections_) one.registrant->AddEarlierKeys(&needed);
    // After a restore, clients log in again only by their timers.
    const auto log_in_time =
        parts_.state->auth_enabled() ? parts_.token_ttl : std::chrono::seconds();
    earlier_.Keep(needed, troubled_at_ + log_in_time);
  }
  return tick_at_ = now + kTickPause;
}

}  // namespace nacos
