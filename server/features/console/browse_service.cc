// SPDX-License-Identifier: Apache-2.0

#include "server/features/console/browse_service.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>

#include "proto/configuration.pb.h"
#include "proto/console.pb.h"
#include "rpc/typed.h"
#include "server/api/bounded_read.h"
#include "store/auth/auth_view.h"
#include "store/history/folder.h"
#include "store/policy/plans.h"
#include "store/policy/policy_state.h"

namespace server {
namespace {

using datum::console::FolderRequest;
using datum::console::FolderResponse;
using datum::console::SessionRequest;
using datum::console::SessionResponse;
using KeyRanges = google::protobuf::RepeatedPtrField<datum::console::KeyRange>;

constexpr size_t kSeparatorBytesMax = 16;
// A page that has taken this long ends early. A full one usually takes a few milliseconds.
constexpr base::Duration kFolderTimeMax = std::chrono::milliseconds(100);

absl::Status CheckFolder(FolderRequest* request) {
  if (request->separator().size() <= kSeparatorBytesMax) return absl::OkStatus();
  return absl::InvalidArgumentError("datum: a separator has at most 16 bytes");
}

// Writes the ranges so that a request of KV accepts them.
void AddRanges(const store::KeySet& keys, KeyRanges* ranges) {
  const std::string zero(1, '\0');
  for (const store::KeySpan& span : keys.spans()) {
    // No key is empty.
    const std::string& first = std::max(span.begin, zero);
    if (!span.open && span.end <= first) continue;
    datum::console::KeyRange* const range = ranges->Add();
    range->set_key(first);
    if (span.open) {
      range->set_range_end(zero);
    } else if (span.end != first + zero) {
      range->set_range_end(span.end);
    }
  }
}

// Empty unless a role lets the user propose.
store::KeySet EditableKeys(const State& state, const store::Access& access) {
  std::vector<store::KeySpan> spans;
  const auto find = [&](const std::shared_ptr<const store::View>& view) {
    for (const store::Policy& policy : view->policy->policies->all()) {
      if (!HasRoleFor(store::ReviewPart::kPropose, policy, access)) continue;
      const std::string end = store::EndOfPrefix(policy.prefix());
      spans.push_back({policy.prefix(), end, end.empty()});
    }
    return absl::OkStatus();
  };
  if (access.has_all_keys() || !state.WithView(find).ok() || spans.empty()) return {};
  for (const store::KeySpan& span : access.user()->keys->sets().writes.spans())
    spans.push_back(span);
  return store::KeySet(std::move(spans));
}

SessionResponse SessionOf(const State& state, const store::AuthView& users,
                          const absl::StatusOr<store::Caller>& caller, size_t edit_bytes_max) {
  SessionResponse session;
  session.set_auth_enabled(users.enabled);
  const store::Access access(users, caller.value_or(store::Caller()));
  const store::AuthView::User* const user = access.user();
  if (users.enabled) {
    if (user == nullptr || access.token_is_stale()) return session;
    session.set_user(caller->user);
  }
  session.set_is_admin(user == nullptr || user->is_admin);
  const store::KeySet all({store::KeySpan{.open = true}});
  AddRanges(session.is_admin() ? all : user->keys->sets().reads, session.mutable_readable());
  AddRanges(session.is_admin() ? all : user->keys->sets().writes, session.mutable_writable());
  AddRanges(EditableKeys(state, access), session.mutable_editable());
  if (!session.writable().empty() || !session.editable().empty()) {
    session.set_edit_bytes_max(static_cast<int64_t>(edit_bytes_max));
    session.set_apply_bytes_max(datum::config::ApplyRequest::BYTES_MAX);
  }
  return session;
}

constexpr Method kSession = {
    .path = "/datum.console.Console/Session",
    .routes = {"/datum/v1/session"},
    .right = MethodRight::kAnyToken,
    .for_emergencies = true,
    .keys = kNoKeys,
};

constexpr Method kFolder = {
    .path = "/datum.console.Console/Folder",
    .routes = {"/datum/v1/folder"},
    .right = MethodRight::kUser,
    .keys = kPrefixOf<datum::console::FolderRequest>,
    .audited_fields = "prefix separator limit",
};

}  // namespace

void BrowseService::Register(MethodRegistry* registry) const {
  const auto session = [this](const rpc::Call& call, const SessionRequest&, rpc::UnaryDone done) {
    Session(call, std::move(done));
  };
  registry->AddUnary(kSession,
                     BoundedRead(memory_, gate_, rpc::TypedUnary<SessionRequest>(session)));
  const auto folder = [this](const store::View& view, const store::Caller& caller,
                             const FolderRequest& request, FolderResponse* response) {
    std::optional<base::TimePoint> end;
    return store::ReadFolder(view, caller, request, response, [&] {
      // The first seek does not count. If it is slow, each further page would repeat it.
      if (!end) end = gate_->Now() + kFolderTimeMax;
      return gate_->Now() >= *end;
    });
  };
  registry->AddUnary(kFolder, reads_.Handler<FolderRequest, FolderResponse>(CheckFolder, folder));
}

void BrowseService::Session(const rpc::Call& call, rpc::UnaryDone done) const {
  // Not on the event loop, because a user may have very many permissions. `call` is valid until
  // `done` is called.
  ContinueOn(ReadThreads(gate_), gate_, gate_->DeadlineOf(call),
             [this, &call, done = std::move(done)](const absl::Status& ready) {
               if (!ready.ok()) return done(ready, "");
               const absl::StatusOr<store::Caller> caller = gate_->CallerOf(call);
               rpc::Reply(
                   done, ready,
                   SessionOf(*state_, *state_->auth(), caller, gate_->options().max_request_bytes));
             });
}

}  // namespace server
