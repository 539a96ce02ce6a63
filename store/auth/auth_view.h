// SPDX-License-Identifier: Apache-2.0
//
// auth_view.h: users, roles and their rights at one point of the log.
//
// Each view of the state has one. So a read is judged by the rights of the state that it reads, and
// a write by those of the state that it changes.
//
// Threads: any. A view does not change.

#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/etcd/auth.pb.h"
#include "store/auth/key_set.h"
#include "store/auth/user_keys.h"

namespace store {

// Who sends a request.
struct Caller {
  // Empty: a client without a token or certificate.
  std::string user;
  // The server itself. It may do everything.
  bool is_server = false;
  // AuthView::revision when the client's token was issued. 0 for a client without a token.
  uint64_t token_revision = 0;
  // An outside user logs in at an identity provider, and has no record here. These are the roles of
  // that user, sorted. Other callers have none.
  std::vector<std::string> outside_roles;
  // Stays the same when an outside user gets another name. Empty if it is not known.
  std::string outside_person;

  bool is_outside() const { return !outside_roles.empty(); }

  static const Caller& Server();
};

// A user with this role is an administrator. The role need not exist.
inline constexpr std::string_view kRootName = "root";

// The size limit of AuthView::token_uses. Each change of users or roles copies them.
inline constexpr size_t kTokenUsesMax = 10'000;

struct AuthView {
  struct User {
    authpb::User record;
    // The revision at which the user was added, or got the present password. Older tokens are not
    // valid.
    uint64_t since = 0;
    // Never null in a view.
    std::shared_ptr<const UserKeys> keys;
    bool is_admin = false;
  };

  // Keeps what was merged for the roles of outside users. A copy is empty, because a view is copied
  // in order to change it.
  class OutsideUsers {
   public:
    OutsideUsers() = default;
    OutsideUsers(const OutsideUsers&) {}
    OutsideUsers& operator=(const OutsideUsers&);

    std::shared_ptr<const User> With(const std::vector<std::string>& roles,
                                     const AuthView& view) const;

   private:
    mutable std::mutex mutex_;
    mutable std::map<std::vector<std::string>, std::shared_ptr<const User>> by_roles_;
  };

  bool enabled = false;
  // Rises with each change of users and roles.
  uint64_t revision = 1;
  // A view shares those that did not change with the view before it.
  std::map<std::string, std::shared_ptr<const User>, std::less<>> users;
  std::map<std::string, std::shared_ptr<const authpb::Role>, std::less<>> roles;
  // Signs tokens. Empty: none was chosen yet.
  std::string token_key;
  // The last reported use of simple tokens, by their ids, in Unix seconds. Only tokens that are
  // used long after their login are reported.
  std::map<std::string, int64_t> token_uses;
  OutsideUsers outside_users;

  // Errors: kUserEmpty for a client without a name; kTokenInvalid if the password has changed since
  // the login; kPermissionDenied.
  absl::Status CheckRead(const Caller& caller, std::string_view key,
                         std::string_view range_end) const;
  absl::Status CheckWrite(const Caller& caller, std::string_view key,
                          std::string_view range_end) const;
  // Errors: kUserEmpty, kUserNotFound, kPermissionDenied.
  absl::Status CheckAdmin(const Caller& caller) const;
  // Errors: kUserEmpty, kUserNotFound.
  absl::Status CheckUser(const Caller& caller) const;
  // A user may change his own password, which etcd reserves to administrators. Errors: those of
  // CheckAdmin.
  absl::Status CheckPasswordChange(const Caller& caller, std::string_view of_user) const;

  // Finds only local users. For a caller, ask Access::user.
  const User* Find(std::string_view name) const;
  // Sets `keys` and `is_admin` from the roles in the record.
  void ResolveRoles(User* user) const;
};

// The keys that one caller may use. It looks the user up once, for any number of checks.
class Access {
 public:
  // `view` must outlive this object.
  Access(const AuthView& view, const Caller& caller);

  // Null for an unknown user, and while authentication is off. An outside user is unknown while a
  // local one has the same name, so that a name never stands for two people.
  const AuthView::User* user() const& { return user_; }
  const AuthView::User* user() const&& = delete;
  // True for administrators and the server, and while authentication is off.
  bool has_all_keys() const { return has_all_keys_; }
  // True if the user was deleted, or got another password, after the caller's token was issued.
  bool token_is_stale() const { return token_is_stale_; }

  // Errors: those of AuthView::CheckRead.
  absl::Status CheckRead(std::string_view key, std::string_view range_end) const {
    return CheckKeys(&UserKeys::Sets::reads, key, range_end);
  }
  absl::Status CheckWrite(std::string_view key, std::string_view range_end) const {
    return CheckKeys(&UserKeys::Sets::writes, key, range_end);
  }
  // The keys that the caller may read. Errors: those of AuthView::CheckRead.
  absl::StatusOr<const KeySet*> Readable() const&;
  absl::StatusOr<const KeySet*> Readable() const&& = delete;

 private:
  absl::Status CheckKeys(KeySet UserKeys::Sets::* set, std::string_view key,
                         std::string_view range_end) const;

  const AuthView::User* user_ = nullptr;
  // Owns `user_` if the view does not.
  std::shared_ptr<const AuthView::User> outside_user_;
  bool has_name_;
  bool has_all_keys_ = false;
  bool token_is_stale_ = false;
};

}  // namespace store
