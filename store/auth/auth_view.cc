// SPDX-License-Identifier: Apache-2.0

#include "store/auth/auth_view.h"

#include <utility>

#include "store/format/errors.h"

namespace store {

const Caller& Caller::Server() {
  static const auto* const kServer = new Caller{.is_server = true};
  return *kServer;
}

const AuthView::User* AuthView::Find(std::string_view name) const {
  const auto found = users.find(name);
  return found == users.end() ? nullptr : found->second.get();
}

void AuthView::ResolveRoles(User* user) const {
  std::vector<std::shared_ptr<const authpb::Role>> existing;
  user->is_admin = false;
  for (const std::string& role : user->record.roles()) {
    user->is_admin |= role == kRootName;
    const auto found = roles.find(role);
    if (found != roles.end()) existing.push_back(found->second);
  }
  user->keys = std::make_shared<const UserKeys>(std::move(existing));
}

AuthView::OutsideUsers& AuthView::OutsideUsers::operator=(const OutsideUsers& other) {
  if (this != &other) by_roles_.clear();
  return *this;
}

std::shared_ptr<const AuthView::User> AuthView::OutsideUsers::With(
    const std::vector<std::string>& roles, const AuthView& view) const {
  constexpr size_t kCombinationsMax = 1024;
  std::lock_guard lock(mutex_);
  if (const auto found = by_roles_.find(roles); found != by_roles_.end()) return found->second;
  if (by_roles_.size() >= kCombinationsMax) by_roles_.clear();
  auto user = std::make_shared<User>();
  user->record.mutable_roles()->Assign(roles.begin(), roles.end());
  view.ResolveRoles(user.get());
  return by_roles_[roles] = std::move(user);
}

absl::Status AuthView::CheckRead(const Caller& caller, std::string_view key,
                                 std::string_view range_end) const {
  return Access(*this, caller).CheckRead(key, range_end);
}

absl::Status AuthView::CheckWrite(const Caller& caller, std::string_view key,
                                  std::string_view range_end) const {
  return Access(*this, caller).CheckWrite(key, range_end);
}

absl::Status AuthView::CheckUser(const Caller& caller) const {
  if (!enabled || caller.is_server) return absl::OkStatus();
  if (caller.user.empty()) return ErrorStatus(Error::kUserEmpty);
  const Access access(*this, caller);
  return access.user() == nullptr ? ErrorStatus(Error::kUserNotFound) : absl::OkStatus();
}

absl::Status AuthView::CheckAdmin(const Caller& caller) const {
  const absl::Status known = CheckUser(caller);
  if (!known.ok() || !enabled || caller.is_server) return known;
  return Access(*this, caller).has_all_keys() ? absl::OkStatus()
                                              : ErrorStatus(Error::kPermissionDenied);
}

absl::Status AuthView::CheckPasswordChange(const Caller& caller, std::string_view of_user) const {
  const bool is_own = !caller.is_outside() && !of_user.empty() && caller.user == of_user &&
                      Find(of_user) != nullptr;
  return is_own ? absl::OkStatus() : CheckAdmin(caller);
}

Access::Access(const AuthView& view, const Caller& caller) : has_name_(!caller.user.empty()) {
  if (!view.enabled) {
    has_all_keys_ = true;
    return;
  }
  user_ = view.Find(caller.user);
  if (caller.is_outside()) {
    if (user_ == nullptr) outside_user_ = view.outside_users.With(caller.outside_roles, view);
    user_ = outside_user_.get();
  }
  has_all_keys_ = caller.is_server || (has_name_ && user_ != nullptr && user_->is_admin);
  token_is_stale_ =
      caller.token_revision != 0 && (user_ == nullptr || user_->since > caller.token_revision);
}

absl::Status Access::CheckKeys(KeySet UserKeys::Sets::* set, std::string_view key,
                               std::string_view range_end) const {
  if (token_is_stale_ && user_ != nullptr) return ErrorStatus(Error::kTokenInvalid);
  if (has_all_keys_) return absl::OkStatus();
  if (!has_name_) return ErrorStatus(Error::kUserEmpty);
  if (user_ == nullptr) return ErrorStatus(Error::kPermissionDenied);
  const KeySet& keys = user_->keys->sets().*set;
  const bool has_right =
      range_end.empty() ? keys.Covers(key) : keys.Covers(KeySpan::Of(key, range_end));
  return has_right ? absl::OkStatus() : ErrorStatus(Error::kPermissionDenied);
}

absl::StatusOr<const KeySet*> Access::Readable() const& {
  static const auto* const kAll = new KeySet({KeySpan{.open = true}});
  if (token_is_stale_ && user_ != nullptr) return ErrorStatus(Error::kTokenInvalid);
  if (has_all_keys_) return kAll;
  if (!has_name_) return ErrorStatus(Error::kUserEmpty);
  if (user_ == nullptr) return ErrorStatus(Error::kPermissionDenied);
  return &user_->keys->sets().reads;
}

}  // namespace store
