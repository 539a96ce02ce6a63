// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/naming/registrant.h"

#include <algorithm>
#include <limits>
#include <vector>

#include "common/nacos/instance.h"
#include "store/format/state_format.h"

namespace nacos {
namespace {

// The time in which a living connection answers a probe and writes its spare key.
constexpr base::Duration kSpareTime = std::chrono::seconds(1);
// Bounds the repairs under way, because one delete of a prefix makes all connections repair.
constexpr size_t kRepairBytesMax = 4 << 20;
constexpr size_t kNotedPrefixBytes = 48;
// A delete of keys on this lease only checks the right. The server grants positive ids.
constexpr int64_t kNoSuchLease = std::numeric_limits<int64_t>::min();

size_t HashOf(const std::string& prefix) { return std::hash<std::string>()(prefix); }

}  // namespace

Registrant::Registrant(const NamingParts* parts, ChangeLoop* loop, Owners* owners,
                       EarlierLeases* earlier, std::shared_ptr<Session> session)
    : parts_(*parts),
      loop_(loop),
      owners_(owners),
      earlier_(earlier),
      session_(std::move(session)),
      came_back_at_(session_->opened_at()),
      queue_(session_->identity().account),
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
  queue_.Add(std::move(registration), parts_.gate->Now());
  Advance();
}

void Registrant::Advance() {
  EnqueueLost();
  while (queue_.current() == nullptr) {
    const base::TimePoint now = parts_.gate->Now();
    const WriteQueue::Write* const next = queue_.Next(now);
    if (next == nullptr) return;
    if (next->is_repair ? owners_->repair_bytes > kRepairBytesMax
                        : now < stays_until_ && Ends(next->registration))
      return;
    queue_.Begin();
    Try();
  }
}

void Registrant::EnqueueLost() {
  if (session_->heard_at() <= lost_at_) return;
  for (const std::string& prefix : std::exchange(lost_, {})) queue_.AddRepair(prefix);
}

bool Registrant::Ends(const Registration& registration) const {
  const auto held = held_.find(registration.prefix);
  return held != held_.end() && std::ranges::any_of(held->second.values, [&](const auto& own) {
           return !registration.values.contains(SessionKeyOf(own.first));
         });
}

const Client& Registrant::ClientOfWrite() {
  return queue_.current()->is_repair ? *client_ : *queue_.current()->registration.client;
}

std::vector<std::string> Registrant::KeysOnEarlierLeases() {
  std::vector<std::string> keys;
  for (const auto& [key, value] : queue_.current()->registration.values) {
    if (!permitted_.contains(key) && !EarlierKeysOf(*parts_.state, key, lease_).empty())
      keys.push_back(key);
  }
  return keys;
}

Room Registrant::RoomOfWrite() {
  const std::string& prefix = queue_.current()->registration.prefix;
  const auto held = held_.find(prefix);
  const bool moves_keys = (held == held_.end() || held->second.values.empty()) &&
                          denied_.size() < kBatchMax && !denied_.contains(HashOf(prefix)) &&
                          !KeysOnEarlierLeases().empty();
  return moves_keys ? Room::kUncounted : Room::kWithMargin;
}

void Registrant::Try() {
  const WriteQueue::Write& write = *queue_.current();
  if (const absl::Status format = CheckEphemeralFormat(*parts_.gate); !format.ok())
    return OnFailure(format);
  if (!write.unchecked_refusal.ok()) return CheckRights();
  const auto held = held_.find(write.registration.prefix);
  if (write.is_repair && held == held_.end()) return queue_.Finish(absl::OkStatus());
  if (lease_ == 0 && !(write.is_repair ? held->second.values : write.registration.values).empty())
    return GrantLease(ClientOfWrite(), kSessionTtl, OnLoop(&Registrant::OnGranted));
  attempt_ = {Plan(write)};
  if (write.is_repair) attempt_->repair_bytes = BytesOf(attempt_->plan.values);
  owners_->repair_bytes += attempt_->repair_bytes;
  attempt_->plan.operations.empty() ? OnWritten(absl::OkStatus()) : Send();
}

WritePlan Registrant::Plan(const WriteQueue::Write& write) {
  const Registration& registration = write.registration;
  const WritePlanner planner(parts_.state, &held_[registration.prefix], lease_,
                             /*has_room=*/!write.is_refused);
  if (write.is_repair)
    return planner.Repair(queue_.WaitingIn(registration.prefix),
                          parts_.gate->options().format() >= store::kFormatOfWiderRegistry);
  WritePlan plan = planner.Register(registration.values);
  // A deregistration also deletes the key that the client's earlier connection may have left. After
  // kSessionTtl that connection's lease has ended, so the key must be another client's.
  const bool may_have_left_key = held_.at(registration.prefix).values.empty() &&
                                 !registration.left_key.empty() &&
                                 !left_.contains(HashOf(registration.prefix)) &&
                                 parts_.gate->Now() < came_back_at_ + kSessionTtl;
  if (!may_have_left_key) return plan;
  const std::string& key = registration.left_key;
  // The key may be that of another client with this address, which must be able to write it again.
  const bool may_delete = !permitted_.contains(key) && FitsAgain(*parts_.state, key);
  plan.operations.push_back(may_delete ? DeleteOp(key) : DeleteIfOn(kNoSuchLease, key));
  return plan;
}

void Registrant::Send() {
  const auto done = OnLoop(&Registrant::OnWritten);
  etcdserverpb::InternalRaftRequest command;
  *command.mutable_txn() = TxnOf(attempt_->plan.operations);
  if (!attempt_->is_by_server)
    return ClientOfWrite().Call<etcdserverpb::TxnResponse>(
        kTxnMethod, command.txn(), [done](const auto& written) { done(written.status()); },
        RoomOfWrite());
  // The spare key may exceed the quota, as did the write by which another connection took our key.
  KeepAsServer(*parts_.gate, std::move(command), done);
}

void Registrant::OnGranted(const absl::StatusOr<int64_t>& lease) {
  if (!lease.ok()) return OnFailure(lease.status());
  client_ = ClientOfWrite().shared_from_this();
  SetLease(*lease);
  renew_at_ = parts_.gate->Now() + kLeaseRenewPause;
  queue_.Repeat();
}

void Registrant::OnWritten(const absl::Status& outcome) {
  // If a spare key is refused for an old token, lack of space or a newer schema, the server writes
  // it in its own name. Otherwise a registered instance could vanish.
  const bool may_pass = IsRefusalOfToken(outcome) || absl::IsResourceExhausted(outcome) ||
                        absl::IsInvalidArgument(outcome);
  if (attempt_->plan.makes_spares && may_pass && !std::exchange(attempt_->is_by_server, true))
    return Send();
  Attempt attempt = *std::exchange(attempt_, std::nullopt);
  owners_->repair_bytes -= attempt.repair_bytes;
  WritePlan& plan = attempt.plan;
  const std::string& prefix = queue_.current()->registration.prefix;
  HeldKeys& held = held_.at(prefix);
  if (outcome.ok()) {
    client_ = ClientOfWrite().shared_from_this();
    if (HasDisplacedAnother(*parts_.state, plan)) stays_until_ = parts_.gate->Now() + kSpareTime;
    if (plan.values.empty() && !queue_.current()->is_repair) Note(prefix, &left_);
    for (const std::string& key : plan.touched) held.doubtful.erase(key);
    for (const auto& [key, value] : plan.values) held.doubtful.erase(key);
    // Check the acquired keys again: they may have been deleted before Hold records their owner.
    for (const auto& [key, version] : plan.acquired) attempt.changed.insert(key);
    Hold(prefix, std::move(plan.values));
  } else if (IsInDoubt(outcome)) {
    held.doubtful.merge(plan.touched);
    if (held.doubtful.size() > 2 * kBatchMax) session_->OnEnd(outcome);
  }
  if (held.values.empty() && held.doubtful.empty()) held_.erase(prefix);
  loop_->Tell({attempt.changed.begin(), attempt.changed.end()});
  if (outcome.ok()) return queue_.Finish(outcome);
  if (!IsLeaseGone(outcome)) return OnFailure(outcome);
  SetLease(0);
  queue_.Repeat();
}

void Registrant::OnFailure(const absl::Status& failure) {
  if (IsRefusal(failure) || absl::IsInvalidArgument(failure)) {
    if (!IsRefusalOfToken(failure)) Note(queue_.current()->registration.prefix, &denied_);
    // The token may have ended. On its next connection the client registers all with a new one.
    if (!queue_.current()->registration.done)
      session_->OnEnd(absl::UnavailableError(failure.message()));
    return queue_.Finish(failure);
  }
  if (!IsLastingRefusal(failure)) return queue_.Postpone(failure, parts_.gate->Now());
  queue_.current()->unchecked_refusal = failure;
  CheckRights();
}

void Registrant::CheckRights() {
  const std::vector<std::string> keys = KeysOnEarlierLeases();
  if (keys.empty()) return OnRightsChecked(keys);
  ClientOfWrite().Call<etcdserverpb::TxnResponse>(
      kTxnMethod, CheckOfWriteRights(keys),
      [keys, done = OnLoop(&Registrant::OnRightsChecked)](const auto& checked) {
        checked.ok() ? done(keys) : done(checked.status());
      },
      RoomOfWrite());
}

void Registrant::OnRightsChecked(const absl::StatusOr<std::vector<std::string>>& keys) {
  if (!keys.ok() && !IsLastingRefusal(keys.status())) return OnFailure(keys.status());
  KeysByLease needed;
  for (const std::string& key : keys.value_or(std::vector<std::string>())) {
    if (AddNeededKeys(*parts_.state, key, queue_.current()->registration.values.at(key), lease_,
                      &needed))
      permitted_.insert(key);
  }
  earlier_->Add(needed);
  queue_.Postpone(std::exchange(queue_.current()->unchecked_refusal, {}), parts_.gate->Now());
}

void Registrant::AddEarlierKeys(KeysByLease* needed) {
  if (permitted_.empty()) return;
  const auto wanted = queue_.Wanted();
  std::erase_if(permitted_, [&](const std::string& key) {
    return !wanted.contains(key) ||
           !AddNeededKeys(*parts_.state, key, wanted.at(key), lease_, needed);
  });
  if (!permitted_.empty()) came_back_at_ = parts_.gate->Now();
}

void Registrant::Note(const std::string& prefix, SomePrefixes* prefixes) {
  if (prefixes->size() < kBatchMax && prefixes->insert(HashOf(prefix)).second)
    memory_.Set(bytes_ += kNotedPrefixBytes);
}

void Registrant::SetLease(int64_t lease) {
  owners_->by_lease.erase(std::exchange(lease_, lease));
  if (lease != 0) owners_->by_lease[lease] = this;
}

void Registrant::Hold(const std::string& prefix, SessionValues values) {
  SessionValues& held = held_.at(prefix).values;
  for (const auto& [key, value] : held) owners_->by_key.erase({key, this});
  memory_.Set(bytes_ += BytesOf(values) - BytesOf(held));
  held = std::move(values);
  for (const auto& [key, value] : held) owners_->by_key.emplace(key, this);
}

bool Registrant::Defers(const std::string& key) {
  if (!attempt_ || !attempt_->plan.touched.contains(key)) return false;
  attempt_->changed.insert(key);
  return true;
}

void Registrant::OnLost(const std::string& key) {
  if (Defers(key)) return;
  EnqueueLost();
  // Probe first: the client may have given this connection up, and deregistered on another one.
  if (lost_.empty()) {
    lost_at_ = parts_.gate->Now();
    session_->Probe();
  }
  lost_.emplace(InstanceKey::Of(key).prefix);
}

void Registrant::Compare(const std::string& key, std::string_view value) {
  if (Defers(key)) return;
  HeldKeys& held = held_[std::string(InstanceKey::Of(key).prefix)];
  if (const auto own = held.values.find(key); own != held.values.end() && own->second == value)
    return;
  if (held.doubtful.size() < kBatchMax) held.doubtful.insert(key);
  OnLost(key);
}

void Registrant::Tick() {
  Advance();
  const base::TimePoint now = parts_.gate->Now();
  if (lease_ == 0 || now < renew_at_) return;
  renew_at_ = now + kLeaseRenewPause;
  // If the lease is gone, so are its keys, and OnLost is called for them.
  parts_.leases->KeepAlive(lease_, renew_at_, [](const auto&) {});
}

int64_t Registrant::End() {
  // The write that is under way may take a key from another connection.
  if (attempt_ && !attempt_->plan.acquired.empty()) stays_until_ = parts_.gate->Now() + kSpareTime;
  if (attempt_) owners_->repair_bytes -= attempt_->repair_bytes;
  queue_.FailAll(absl::UnavailableError("datum: the stream has ended"));
  for (const auto& [prefix, held_keys] : held_) Hold(prefix, {});
  owners_->by_lease.erase(lease_);
  return lease_;
}

}  // namespace nacos
