// SPDX-License-Identifier: Apache-2.0
//
// password_checker.h: checks and hashes passwords. bcrypt takes tens of milliseconds, so this
// happens on a thread of its own.
//
// Many clients of one user can log in at once: equal checks are done once, and the last right
// password of each user is remembered. The addresses of clients take turns, so that one that
// guesses passwords does not lock out the others.
//
// Threads: any.

#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <unordered_map>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace server {

class PasswordChecker {
 public:
  // Runs a job on a thread that has no other work. Returns false when the server stops.
  using RunLong = std::function<bool(std::function<void()> job)>;
  using Checked = std::function<void(absl::Status)>;
  using Hashed = std::function<void(absl::StatusOr<std::string> hash)>;

  explicit PasswordChecker(RunLong run_long);

  // `client`: the address and port of the client. `hash`: the stored hash of the user's password.
  // Calls `done` at once or on the thread for passwords.
  // Errors: those of etcd for a wrong password; ResourceExhausted if too many passwords, or
  // too many bytes of requests, wait.
  void Check(const std::string& client, const std::string& user, const std::string& password,
             const std::string& hash, Checked done);

  // `request_bytes`: what `done` keeps of the request.
  // Errors: ResourceExhausted as above, and Unknown for a password that is too long (password.h).
  void Hash(const std::string& client, const std::string& password, int bcrypt_cost,
            size_t request_bytes, Hashed done);

 private:
  // `accepted` is false if too many jobs wait. The job then only says so.
  using Job = std::function<void(bool accepted)>;

  // False if too many bytes wait. Requires: mutex_ is held.
  bool Reserve(const std::string& client, size_t bytes);
  void Release(const std::string& client, size_t bytes);
  void Add(const std::string& client, Job job);
  void RunNext();
  void PostNext();
  // The oldest job of the address whose turn it is. Requires: a job waits.
  Job TakeNext();
  // Calls the `done` of all equal checks.
  void Finish(const std::string& proof, const absl::Status& outcome);

  const RunLong run_long_;
  // Random, so that remembered passwords cannot be guessed from a copy of the memory.
  const std::string memory_key_;
  std::mutex mutex_;
  // The fields below are guarded by mutex_. A proof is a keyed hash of a user, a password and the
  // stored hash.
  std::unordered_map<std::string, std::string> proof_of_user_;
  std::unordered_map<std::string, std::vector<Checked>> waiting_;
  // By client address, without the port.
  std::map<std::string, std::deque<Job>> jobs_;
  std::map<std::string, size_t> bytes_of_address_;
  size_t job_count_ = 0;
  size_t bytes_ = 0;
  bool running_ = false;
  std::string last_address_;
};

}  // namespace server
