// SPDX-License-Identifier: Apache-2.0

#include "store/auth/auth_table.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "base/canary.h"
#include "base/status.h"
#include "store/auth/auth_change.h"
#include "store/auth/auth_record.h"
#include "store/format/errors.h"
#include "store/format/keys.h"
#include "store/format/read_record.h"

namespace store {
namespace {


template <typename Record>
absl::Status Parse(std::string_view bytes, Record* record) {
  if (record->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return absl::OkStatus();
  return absl::DataLossError("a record of a user or role cannot be read");
}

uint64_t NumberIn(std::string_view bytes) {
  return bytes.size() == 8 ? DecodeFixed64(bytes.data()) : 0;
}

}  // namespace

absl::Status AuthTable::Load(const Reader& state) {
  auto view = std::make_shared<AuthView>();
  const auto get = [&](std::string_view name, OnValue on_value) {
    return state.Get(Family::kAuth, name, on_value).status();
  };
  RETURN_IF_ERROR(get(kAuthEnabledName, [&](std::string_view bytes) {
    view->enabled = !bytes.empty() && bytes[0] != 0;
  }));
  RETURN_IF_ERROR(get(kAuthRevisionName, [&](std::string_view bytes) {
    view->revision = std::max<uint64_t>(NumberIn(bytes), 1);
  }));
  RETURN_IF_ERROR(get(kAuthTokenKeyName, [&](std::string_view bytes) { view->token_key = bytes; }));
  RETURN_IF_ERROR(ForEach(state, Family::kAuth, kAuthRolePrefix,
                          [&](std::string_view name, std::string_view v) {
                            const auto role = std::make_shared<authpb::Role>();
                            view->roles.emplace(name, role);
                            return Parse(v, role.get());
                          }));
  std::map<std::string, AuthView::User, std::less<>> users;
  RETURN_IF_ERROR(ForEach(state, Family::kAuth, kAuthUserPrefix,
                          [&](std::string_view name, std::string_view v) {
                            return Parse(v, &users[std::string(name)].record);
                          }));
  RETURN_IF_ERROR(ForEach(state, Family::kAuth, kAuthSincePrefix,
                          [&](std::string_view name, std::string_view v) {
                            const auto user = users.find(name);
                            if (user != users.end()) user->second.since = NumberIn(v);
                            return absl::OkStatus();
                          }));
  RETURN_IF_ERROR(ForEach(state, Family::kAuth, kAuthTokenUsePrefix,
                          [&](std::string_view id, std::string_view v) {
                            view->token_uses.emplace(id, static_cast<int64_t>(NumberIn(v)));
                            return absl::OkStatus();
                          }));
  if (base::Planted("token-uses-not-loaded")) view->token_uses.clear();
  for (auto& [name, user] : users) PutUser(name, std::move(user), view.get());
  Publish(std::move(view));
  return absl::OkStatus();
}

void AuthTable::OnVisible(const AuthView& view) {
  enabled_.store(view.enabled, std::memory_order_release);
  version_.fetch_add(1, std::memory_order_release);
}

std::shared_ptr<const AuthView> AuthTable::view() const {
  std::lock_guard lock(mutex_);
  return view_;
}

void AuthTable::Publish(std::shared_ptr<const AuthView> view) {
  if (view->enabled) enabled_.store(true, std::memory_order_release);
  // The old view is destroyed after the lock is released.
  std::lock_guard lock(mutex_);
  view_.swap(view);
}

absl::Status AuthTable::Apply(const etcdserverpb::InternalRaftRequest& request,
                              const Caller& caller, PendingWrites* pending) {
  RETURN_IF_ERROR(AuthChange::CheckRight(current(), caller, request));
  AuthChange change(current(), pending);
  RETURN_IF_ERROR(change.Run(request));
  if (change.changed()) Publish(std::make_shared<const AuthView>(std::move(change).Take()));
  return absl::OkStatus();
}

}  // namespace store
