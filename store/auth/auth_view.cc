// SPDX-License-Identifier: Apache-2.0

#include "store/auth/auth_view.h"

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
  return Find(caller.user) == nullptr ? ErrorStatus(Error::kUserNotFound) : absl::OkStatus();
}

absl::Status AuthView::CheckAdmin(const Caller& caller) const {
  const absl::Status known = CheckUser(caller);
  if (!known.ok() || !enabled || caller.is_server) return known;
  return Find(caller.user)->is_admin ? absl::OkStatus() : ErrorStatus(Error::kPermissionDenied);
}

absl::Status AuthView::CheckPasswordChange(const Caller& caller, std::string_view of_user) const {
  const bool is_own = !of_user.empty() && caller.user == of_user && Find(of_user) != nullptr;
  return is_own ? absl::OkStatus() : CheckAdmin(caller);
}

Access::Access(const AuthView& view, const Caller& caller) : has_name_(!caller.user.empty()) {
  if (!view.enabled) {
    has_all_keys_ = true;
    return;
  }
  user_ = view.Find(caller.user);
  has_all_keys_ = caller.is_server || (has_name_ && user_ != nullptr && user_->is_admin);
  token_is_stale_ =
      caller.token_revision != 0 && (user_ == nullptr || user_->since > caller.token_revision);
}

absl::Status Access::CheckKeys(KeySet UserKeys::Sets::*set, std::string_view key,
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

absl::StatusOr<const KeySet*> Access::Readable() const {
  static const auto* const kAll = new KeySet({KeySpan{.open = true}});
  if (token_is_stale_ && user_ != nullptr) return ErrorStatus(Error::kTokenInvalid);
  if (has_all_keys_) return kAll;
  if (!has_name_) return ErrorStatus(Error::kUserEmpty);
  if (user_ == nullptr) return ErrorStatus(Error::kPermissionDenied);
  return &user_->keys->sets().reads;
}

}  // namespace store
