// SPDX-License-Identifier: Apache-2.0

#include "server/auth/password_checker.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/random.h"
#include "base/sha256.h"
#include "server/auth/password.h"
#include "server/replica/errors.h"

namespace server {
namespace {

// More users than this log in again with bcrypt.
constexpr size_t kRememberedMax = 100'000;
// With bcrypt's usual cost, these take about a minute. Clients do not wait longer.
constexpr size_t kJobsOfOneAddressMax = 1000;
constexpr size_t kJobsMax = 10'000;
// For all requests that wait, also those that share a job. Each counts with its name and password.
constexpr size_t kBytesOfOneAddressMax = 4 << 20;
constexpr size_t kBytesMax = 16 << 20;
constexpr size_t kRequestOverheadBytes = 256;

std::string AddressOf(const std::string& client) { return client.substr(0, client.rfind(':')); }

}  // namespace

PasswordChecker::PasswordChecker(RunLong run_long)
    : run_long_(std::move(run_long)),
      memory_key_(absl::StrCat(base::EntropySeed(), base::EntropySeed())) {}

void PasswordChecker::Check(const std::string& client, const std::string& user,
                            const std::string& password, const std::string& hash, Checked done) {
  // The sizes come first, so that no other user and password have the same text.
  const std::string proof = base::HmacSha256(
      memory_key_, absl::StrCat(user.size(), ".", hash.size(), ".", user, hash, password));
  {
    std::unique_lock lock(mutex_);
    const auto remembered = proof_of_user_.find(user);
    if (remembered != proof_of_user_.end() && remembered->second == proof) {
      lock.unlock();
      return done(absl::OkStatus());
    }
    const size_t bytes = user.size() + password.size() + kRequestOverheadBytes;
    if (!Reserve(client, bytes)) {
      lock.unlock();
      return done(ErrorStatus(WireError::kTooManyRequests));
    }
    std::vector<Checked>& waiting = waiting_[proof];
    waiting.push_back([this, client, bytes, done = std::move(done)](const absl::Status& outcome) {
      Release(client, bytes);
      done(outcome);
    });
    if (waiting.size() > 1) return;
  }
  Add(client, [this, user, password, hash, proof](bool accepted) {
    if (!accepted) return Finish(proof, ErrorStatus(WireError::kTooManyRequests));
    if (!IsPassword(password, hash)) return Finish(proof, ErrorStatus(WireError::kAuthFailed));
    {
      std::lock_guard lock(mutex_);
      if (proof_of_user_.size() >= kRememberedMax) proof_of_user_.clear();
      proof_of_user_[user] = proof;
    }
    Finish(proof, absl::OkStatus());
  });
}

void PasswordChecker::Hash(const std::string& client, const std::string& password, int bcrypt_cost,
                           size_t request_bytes, Hashed done) {
  const size_t bytes = request_bytes + password.size() + kRequestOverheadBytes;
  if (std::unique_lock lock(mutex_); !Reserve(client, bytes)) {
    lock.unlock();
    return done(ErrorStatus(WireError::kTooManyRequests));
  }
  Add(client, [this, client, bytes, password, bcrypt_cost, done = std::move(done)](bool accepted) {
    Release(client, bytes);
    if (!accepted) return done(ErrorStatus(WireError::kTooManyRequests));
    done(HashPassword(password, bcrypt_cost));
  });
}

bool PasswordChecker::Reserve(const std::string& client, size_t bytes) {
  const std::string address = AddressOf(client);
  const auto known = bytes_of_address_.find(address);
  const size_t own_bytes = known == bytes_of_address_.end() ? 0 : known->second;
  if (bytes_ + bytes > kBytesMax || own_bytes + bytes > kBytesOfOneAddressMax) return false;
  bytes_ += bytes;
  bytes_of_address_[address] += bytes;
  return true;
}

void PasswordChecker::Release(const std::string& client, size_t bytes) {
  std::lock_guard lock(mutex_);
  bytes_ -= bytes;
  const auto own = bytes_of_address_.find(AddressOf(client));
  own->second -= bytes;
  if (own->second == 0) bytes_of_address_.erase(own);
}

void PasswordChecker::Add(const std::string& client, Job job) {
  {
    std::unique_lock lock(mutex_);
    const std::string address = AddressOf(client);
    const auto known = jobs_.find(address);
    const size_t own_jobs = known == jobs_.end() ? 0 : known->second.size();
    if (job_count_ >= kJobsMax || own_jobs >= kJobsOfOneAddressMax) {
      lock.unlock();
      return job(/*accepted=*/false);
    }
    jobs_[address].push_back(std::move(job));
    ++job_count_;
    if (std::exchange(running_, true)) return;
  }
  PostNext();
}

void PasswordChecker::PostNext() {
  if (run_long_([this] { RunNext(); })) return;
  // The server stops.
  std::unique_lock lock(mutex_);
  while (job_count_ > 0) {
    lock.unlock();
    TakeNext()(/*accepted=*/false);
    lock.lock();
  }
  running_ = false;
}

void PasswordChecker::RunNext() {
  TakeNext()(/*accepted=*/true);
  {
    std::lock_guard lock(mutex_);
    running_ = job_count_ > 0;
    if (!running_) return;
  }
  PostNext();
}

PasswordChecker::Job PasswordChecker::TakeNext() {
  std::lock_guard lock(mutex_);
  auto next = jobs_.upper_bound(last_address_);
  if (next == jobs_.end()) next = jobs_.begin();
  last_address_ = next->first;
  Job job = std::move(next->second.front());
  next->second.pop_front();
  if (next->second.empty()) jobs_.erase(next);
  --job_count_;
  return job;
}

void PasswordChecker::Finish(const std::string& proof, const absl::Status& outcome) {
  std::vector<Checked> waiting;
  {
    std::lock_guard lock(mutex_);
    const auto found = waiting_.find(proof);
    waiting = std::move(found->second);
    waiting_.erase(found);
  }
  for (const Checked& done : waiting) done(outcome);
}

}  // namespace server
