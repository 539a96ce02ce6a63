// SPDX-License-Identifier: Apache-2.0

#include "server/nacos/naming/registrant.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/nacos/naming/earlier_leases.h"
#include "server/nacos/naming/instance.h"
#include "store/kv/view.h"

namespace server::nacos {
namespace {

constexpr base::Duration kRenewPause = std::chrono::seconds(5);
// Long enough for an election, and shorter than the timeout of clients.
constexpr base::Duration kAnswerPatience = std::chrono::seconds(2);
constexpr base::Duration kRetryPause = std::chrono::seconds(2);
// The time in which a living connection answers a probe and writes its spare key.
constexpr base::Duration kSpareTime = std::chrono::seconds(1);
// A client that comes back asks for its next service within this time, even by Python's timer.
constexpr base::Duration kComebackPause = std::chrono::seconds(30);

size_t BytesOfValues(const std::map<std::string, std::string>& values) {
  size_t bytes = 0;
  for (const auto& [key, value] : values) bytes += 384 + 2 * key.size() + value.size();
  return bytes;
}

// A spare key has passed the limits, so its delete must not make room for a further instance.
void StayOnSpareKeys(const std::map<std::string, std::string>& held,
                     std::map<std::string, std::string>* wanted) {
  for (const auto& [key, value] : held) {
    if (key.ends_with(kSessionSuffix)) continue;
    if (auto one = wanted->extract(SessionKeyOf(key))) (*wanted)[key] = std::move(one.mapped());
  }
}

struct StoredKey {
  int64_t lease = 0;
  int64_t version = 0;
  std::string value;
};

// Empty if the key is missing. The state reports its own damage.
StoredKey ReadKey(const State& state, const std::string& key) {
  StoredKey stored;
  const auto take = [&](const store::Datum& datum) {
    stored = {datum.lease, datum.timestamp, std::string(datum.value)};
  };
  state
      .WithView(
          [&](const auto& view) { return view->keys().Get(key, store::kNewest, take).status(); })
      .IgnoreError();
  return stored;
}

}  // namespace

Registrant::Registrant(const NamingParts* parts, ChangeLoop* loop, Owners* owners,
                       std::shared_ptr<Session> session)
    : parts_(*parts),
      loop_(loop),
      owners_(owners),
      session_(std::move(session)),
      memory_(session_->identity().account) {}

template <typename Result>
auto Registrant::OnLoop(void (Registrant::*method)(const Result&)) {
  return [weak = weak_from_this(), loop = loop_, method](Result result) {
    loop->Post([weak, method, result = std::move(result)] {
      const std::shared_ptr<Registrant> self = weak.lock();
      if (self == nullptr) return;
      (self.get()->*method)(result);
      self->Advance();
    });
  };
}

void Registrant::Change(Registration registration) {
  const absl::Status claimed = memory_.TrySet(bytes_ + BytesOfValues(registration.values));
  if (!claimed.ok()) return registration.done(claimed);
  // It replaces what has failed before, and goes ahead of the other failures.
  std::list<Waiting> failed;
  for (auto next = std::next(waiting_.begin(), calls_ ? 1 : 0); next != waiting_.end();) {
    const auto one = next++;
    if (one->registration.done) continue;
    if (one->registration.prefix != registration.prefix) {
      failed.splice(failed.end(), waiting_, one);
      continue;
    }
    bytes_ -= one->bytes;
    waiting_.erase(one);
  }
  Enqueue(std::move(registration));
  waiting_.splice(waiting_.end(), failed);
  retry_at_ = base::TimePoint::min();
  Advance();
}

void Registrant::Enqueue(Registration registration) {
  const size_t bytes = 512 + 2 * registration.prefix.size() + BytesOfValues(registration.values);
  memory_.Set(bytes_ += bytes);
  waiting_.push_back({std::move(registration), parts_.gate->Now() + kAnswerPatience, bytes});
}

bool Registrant::Awaits(std::string_view prefix) const {
  return std::ranges::any_of(waiting_, [&](const Waiting& one) {
    return !one.yields && one.registration.prefix == prefix;
  });
}

void Registrant::EnqueueLost() {
  if (session_->heard_at() <= lost_at_) return;
  // The values of a prefix are not known before its waiting writes have ended.
  const auto lost = std::ranges::find_if_not(lost_, std::bind_front(&Registrant::Awaits, this));
  if (lost == lost_.end()) return;
  const auto held = held_.find(lost_.extract(lost).value());
  if (held == held_.end()) return;
  Registration again = {.prefix = held->first, .client = client_};
  const bool may_share = parts_.gate->options().format() >= store::kFormatOfWiderRegistry;
  for (const auto& [key, value] : held->second.values) {
    const int64_t lease = ReadKey(*parts_.state, key).lease;
    const bool is_taken =
        may_share && lease != 0 && lease_ != 0 && lease != lease_ && key.ends_with(kSessionSuffix);
    again.values[is_taken ? absl::StrCat(key, ".", absl::Hex(lease_)) : key] = value;
    again.makes_spares |= is_taken;
  }
  Enqueue(std::move(again));
  // Ahead of the writes that keep failing, but only once for each of their tries.
  waiting_.splice(waiting_.begin(), waiting_, std::prev(waiting_.end()));
  for (Waiting& one : waiting_) one.yields &= one.registration.prefix != held->first;
  retry_at_ = base::TimePoint::min();
}

void Registrant::SetLease(int64_t lease) {
  owners_->by_lease.erase(std::exchange(lease_, lease));
  if (lease != 0) owners_->by_lease[lease] = this;
}

void Registrant::OnNoRoom(const absl::Status& failure) {
  const Registration& first = waiting_.front().registration;
  std::vector<std::string> unchecked;
  for (const auto& [key, value] : first.values) {
    std::string address = SessionKeyOf(key);
    if (!kept_.contains(address) && !LeasesOfAddress(*parts_.state, address).empty())
      unchecked.push_back(std::move(address));
  }
  if (!unchecked.empty()) {
    calls_ = true;
    return first.client->Call<etcdserverpb::TxnResponse>(
        kTxnMethod, CheckOfWriteRights(unchecked),
        [unchecked, done = OnLoop(&Registrant::OnRightsChecked)](const auto& checked) {
          checked.ok() ? done(unchecked) : done(checked.status());
        });
  }
  KeepEarlierInstances();
  Postpone(failure);
}

void Registrant::OnRightsChecked(const absl::StatusOr<std::vector<std::string>>& keys) {
  calls_ = false;
  if (absl::IsResourceExhausted(keys.status())) return Postpone(keys.status());
  if (!keys.ok()) return OnFailure(keys.status());
  kept_.insert(keys->begin(), keys->end());
  asked_at_ = parts_.gate->Now();
}

void Registrant::KeepEarlierInstances() {
  const base::TimePoint now = parts_.gate->Now();
  if (kept_.empty() || now < earlier_renewed_at_ + kRenewPause) return;
  Comeback comeback = {.own_lease = lease_, .is_complete = now >= asked_at_ + kComebackPause};
  for (const Waiting& one : waiting_) {
    for (const auto& [key, value] : one.registration.values)
      comeback.wanted.insert(kept_.extract(SessionKeyOf(key)));
  }
  if (KeepEarlierLeases(parts_, comeback)) earlier_renewed_at_ = now;
  kept_ = std::move(comeback.wanted);
}

void Registrant::Advance() {
  while (!calls_) {
    EnqueueLost();
    if (waiting_.empty() || parts_.gate->Now() < retry_at_) return;
    Registration& next = waiting_.front().registration;
    if (parts_.gate->Now() < stays_until_ && Ends(next)) return;
    if (const absl::Status format = CheckEphemeralFormat(*parts_.gate); !format.ok()) {
      OnFailure(format);
      continue;
    }
    if (lease_ == 0 && !next.values.empty()) {
      calls_ = true;
      return GrantLease(*next.client, kTtl, OnLoop(&Registrant::OnGranted));
    }
    if (const auto held = held_.find(next.prefix); held != held_.end())
      StayOnSpareKeys(held->second.values, &next.values);
    const etcdserverpb::TxnRequest txn = Plan(next);
    calls_ = true;
    if (txn.success().empty()) {
      OnWritten(etcdserverpb::TxnResponse());
    } else {
      Write(txn);
    }
  }
}

void Registrant::Write(const etcdserverpb::TxnRequest& txn) {
  const auto done = OnLoop(&Registrant::OnWritten);
  if (!waiting_.front().is_by_server)
    return waiting_.front().registration.client->Call<etcdserverpb::TxnResponse>(
        kTxnMethod, txn, done, Room::kWithMargin);
  etcdserverpb::InternalRaftRequest command;
  *command.mutable_txn() = txn;
  // The margin has admitted the takeover that this spare key answers.
  command.set_uses_margin(true);
  PublishAsServer(*parts_.gate, std::move(command), [done](const absl::Status& written) {
    written.ok() ? done(etcdserverpb::TxnResponse()) : done(written);
  });
}

bool Registrant::Ends(const Registration& registration) const {
  const auto held = held_.find(registration.prefix);
  return !registration.makes_spares && held != held_.end() &&
         std::ranges::any_of(held->second.values, [&](const auto& own) {
           return !registration.values.contains(SessionKeyOf(own.first));
         });
}

void Registrant::NoteTakeovers(const Registration& written) {
  const Held& held = held_.at(written.prefix);
  for (const auto& [key, value] : written.values) {
    if (!held.values.contains(key) && ReadKey(*parts_.state, key).version > 1)
      stays_until_ = parts_.gate->Now() + kSpareTime;
  }
}

etcdserverpb::TxnRequest Registrant::Plan(const Registration& registration) {
  std::vector<etcdserverpb::RequestOp> operations;
  const auto [entry, is_new] = held_.try_emplace(registration.prefix);
  Held& held = entry->second;
  std::set<std::string> unwanted = held.doubtful;
  for (const auto& [key, value] : held.values) unwanted.insert(key);
  // Later, the lease of an earlier connection has ended, and the key is another client's.
  if (unwanted.empty() && !registration.left_key.empty() &&
      !left_.contains(std::hash<std::string>()(registration.prefix)) &&
      parts_.gate->Now() < std::max(session_->opened_at(), earlier_renewed_at_) + kTtl) {
    // In a full store, another client with this address could not write the key again.
    if (!parts_.state->no_space() ||
        LeasesOfAddress(*parts_.state, registration.left_key).size() < 2)
      operations.push_back(DeleteOp(registration.left_key));
  }
  for (const auto& [key, value] : registration.values) {
    unwanted.erase(key);
    if (!is_new && !held.doubtful.contains(key)) {
      const StoredKey stored = ReadKey(*parts_.state, key);
      if (stored.lease == lease_ && stored.value == value) continue;
    }
    operations.push_back(PutOp(key, value, lease_));
  }
  for (const std::string& key : unwanted) operations.push_back(DeleteIfOn(lease_, key));
  return TxnOf(std::move(operations));
}

void Registrant::OnGranted(const absl::StatusOr<int64_t>& lease) {
  calls_ = false;
  if (!lease.ok()) return OnFailure(lease.status());
  SetLease(*lease);
  renew_at_ = parts_.gate->Now() + kRenewPause;
}

void Registrant::OnWritten(const absl::StatusOr<etcdserverpb::TxnResponse>& written) {
  calls_ = false;
  Registration& registration = waiting_.front().registration;
  if (written.ok()) {
    client_ = registration.client;
    NoteTakeovers(registration);
    if (registration.values.empty() && left_.size() < kBatchMax)
      left_.insert(std::hash<std::string>()(registration.prefix));
    std::vector<std::string> keys;
    keys.reserve(registration.values.size());
    for (const auto& [key, value] : registration.values) keys.push_back(key);
    Hold(registration.prefix, std::move(registration.values));
    // Somebody may have deleted them before they had an owner here.
    loop_->Tell(std::move(keys));
    return FinishFirst(absl::OkStatus());
  }
  Held& held = held_.at(registration.prefix);
  if (absl::IsUnavailable(written.status()) || absl::IsDeadlineExceeded(written.status())) {
    for (const auto& [key, value] : registration.values) held.doubtful.insert(key);
    for (const auto& [key, value] : held.values) held.doubtful.insert(key);
    if (held.doubtful.size() > 2 * kBatchMax) session_->OnEnd(written.status());
  }
  // A repair must not undo an earlier try whose answer was lost.
  const auto was_changed = [&](const std::string& key) {
    const StoredKey stored = ReadKey(*parts_.state, key);
    const auto own = held.values.find(key);
    return stored.lease == lease_ && (own == held.values.end() || own->second != stored.value);
  };
  waiting_.front().yields = absl::IsResourceExhausted(written.status()) &&
                            std::ranges::none_of(held.doubtful, was_changed);
  if (held.values.empty() && held.doubtful.empty()) held_.erase(registration.prefix);
  if (!IsLeaseGone(written.status())) return OnFailure(written.status());
  SetLease(0);
}

void Registrant::OnFailure(const absl::Status& failure) {
  Waiting& first = waiting_.front();
  const bool has_old_token = IsRefusal(failure) && !absl::IsPermissionDenied(failure);
  if (first.registration.makes_spares && (has_old_token || absl::IsResourceExhausted(failure)) &&
      !std::exchange(first.is_by_server, true))
    return;
  if (IsRefusal(failure) || absl::IsInvalidArgument(failure) || first.is_by_server) {
    // The token may have ended. On its next connection the client registers all with a new one.
    if (!first.registration.done) session_->OnEnd(absl::UnavailableError(failure.message()));
    return FinishFirst(failure);
  }
  absl::IsResourceExhausted(failure) ? OnNoRoom(failure) : Postpone(failure);
}

void Registrant::Postpone(const absl::Status& failure) {
  Waiting& first = waiting_.front();
  const auto is_same = [&](const Waiting& one) {
    return one.registration.prefix == first.registration.prefix;
  };
  const auto is_awaited = [](const Waiting& one) { return one.registration.done != nullptr; };
  if (std::any_of(std::next(waiting_.begin()), waiting_.end(), is_same)) {
    // This may be a repair, and the later write may fail too.
    if (!first.registration.done) lost_.insert(first.registration.prefix);
    FinishFirst(failure);
  } else {
    // Quick tries of a hopeless write would use up the user's limit of requests.
    if (first.registration.done && (IsLasting(failure) || parts_.gate->Now() >= first.answer_by))
      std::exchange(first.registration.done, nullptr)(failure);
    // One service that is at its limit must neither hold up the others, nor take their requests.
    const auto place =
        is_awaited(first) ? std::ranges::find_if_not(waiting_, is_awaited) : waiting_.end();
    waiting_.splice(place, waiting_, waiting_.begin());
  }
  const bool hurries = std::ranges::any_of(waiting_, is_awaited);
  retry_at_ = parts_.gate->Now() + (hurries ? kRetryPause / 40 : kRetryPause);
}

void Registrant::Hold(const std::string& prefix, std::map<std::string, std::string> values) {
  Held& held = held_.at(prefix);
  for (const auto& [key, value] : held.values) owners_->by_key.erase({key, this});
  bytes_ += BytesOfValues(values) - BytesOfValues(held.values);
  held = {std::move(values)};
  for (const auto& [key, value] : held.values) owners_->by_key.emplace(key, this);
  if (held.values.empty()) held_.erase(prefix);
}

void Registrant::FinishFirst(const absl::Status& outcome) {
  if (const StatusDone& done = waiting_.front().registration.done) done(outcome);
  memory_.Set(bytes_ -= waiting_.front().bytes);
  waiting_.pop_front();
  if (waiting_.empty()) kept_.clear();
}

void Registrant::OnLost(std::string_view key) {
  const std::string prefix(InstanceKey::Of(key).prefix);
  // Its own write may be the cause.
  if (calls_ && waiting_.front().registration.prefix == prefix &&
      !waiting_.front().registration.values.contains(std::string(key)))
    return;
  // The client may have given this connection up, and deregistered on another one.
  if (lost_.empty()) {
    lost_at_ = parts_.gate->Now();
    session_->Probe();
  }
  lost_.insert(prefix);
}

void Registrant::Compare(const std::string& key, std::string_view value) {
  const std::string prefix(InstanceKey::Of(key).prefix);
  if (client_ == nullptr || Awaits(prefix)) return;
  Held& held = held_[prefix];
  if (const auto own = held.values.find(key); own != held.values.end() && own->second == value)
    return;
  if (held.doubtful.size() < kBatchMax) held.doubtful.insert(key);
  OnLost(key);
}

void Registrant::Tick() {
  Advance();
  const base::TimePoint now = parts_.gate->Now();
  if (lease_ == 0 || now < renew_at_) return;
  renew_at_ = now + kRenewPause;
  // If the lease is gone, so are its keys, and OnLost is called for them.
  parts_.leases->KeepAlive(lease_, renew_at_, [](const auto&) {});
}

int64_t Registrant::End() {
  while (!waiting_.empty()) FinishFirst(absl::UnavailableError("datum: the stream has ended"));
  while (!held_.empty()) Hold(std::string(held_.begin()->first), {});
  owners_->by_lease.erase(lease_);
  return lease_;
}

}  // namespace server::nacos
