// SPDX-License-Identifier: Apache-2.0

#include "server/start/takeover/etcd_command.h"

#include <algorithm>
#include <vector>

#include "absl/strings/escaping.h"
#include "proto/etcd_log.pb.h"
#include "rpc/typed.h"
#include "server/auth/password.h"
#include "server/start/takeover/etcd_rights.h"
#include "store/auth/auth_change.h"

namespace server {
namespace {

using Request = etcdserverpb::InternalRaftRequest;

bool WritesKeys(const Request& request) {
  return request.has_put() || request.has_delete_range() || request.has_txn() ||
         request.has_lease_revoke();
}

bool HasEffect(const Request& request) {
  return WritesKeys(request) || request.has_compaction() || request.has_lease_grant() ||
         request.has_alarm() ||
         (store::AuthChange::Handles(request) && !request.has_authenticate());
}

// False also for Datum's own fields, which must not come from another program's log.
bool HasOnlyFieldsOfEtcd(const Request& request) {
  std::vector<const google::protobuf::FieldDescriptor*> fields;
  Request::GetReflection()->ListFields(request, &fields);
  return Request::GetReflection()->GetUnknownFields(request).empty() &&
         std::ranges::all_of(fields, [](const auto* field) {
           return field->number() < Request::kInTermFieldNumber;
         });
}

// True if etcd has refused the sender, and Datum might not.
bool IsRefused(const Request& request, const EtcdCommandContext& context) {
  if (WritesKeys(request)) return !EtcdAllowsWrite(context.auth, request, context.keys_of_lease);
  return request.has_auth_user_change_password() &&
         !context.auth.CheckAdmin({request.header().username()}).ok();
}

// Like Go, which requires padding, skips only line breaks, and ignores unused bits.
bool DecodeBase64(std::string text, std::string* bytes) {
  std::erase_if(text, [](char letter) { return letter == '\r' || letter == '\n'; });
  return text.size() % 4 == 0 && text.find_first_of(". \t\v\f") == std::string::npos &&
         absl::Base64Unescape(text, bytes);
}

// Puts the hash of bcrypt into the field for it. False if etcd has refused the password.
template <typename Change>
bool SetHash(const EtcdCommandContext& context, bool no_password, Change* change) {
  std::string hash;
  if (change->hashedpassword().empty() && (context.logs_passwords || !change->password().empty())) {
    // The bcrypt of etcd 3.4 ignores the rest of a longer password.
    constexpr size_t kPasswordBytesMax = 72;
    hash = HashPassword(change->password().substr(0, kPasswordBytesMax), context.bcrypt_cost)
               .value_or("");
  } else if (!DecodeBase64(change->hashedpassword(), &hash) && !no_password) {
    return false;
  }
  change->clear_password();
  change->set_hashedpassword(hash);
  return true;
}

}  // namespace

absl::StatusOr<std::optional<Request>> TranslateEtcdCommand(const std::string& command,
                                                            const EtcdCommandContext& context) {
  // Some commands of API v2 are valid v3 commands too, by accident.
  datum::etcd_log::V2Command old;
  if (old.ParseFromString(command) && !old.method().empty()) return std::nullopt;
  Request request;
  if (!rpc::Parse(command, &request)) return absl::DataLossError("its command cannot be read");
  if (!HasOnlyFieldsOfEtcd(request)) {
    return absl::FailedPreconditionError("its command is that of an unknown version of etcd");
  }
  if (!HasEffect(request) || IsRefused(request, context)) return std::nullopt;
  // etcd keeps the fields that a newer client has sent, and ignores them.
  request.DiscardUnknownFields();
  // IsRefused has already checked this field, and Datum would take it for the age of a token.
  request.mutable_header()->clear_auth_revision();
  // Datum's roles may allow less than etcd's, so it must not judge the write again.
  request.set_by_server(WritesKeys(request));
  if (request.has_lease_grant()) {
    request.mutable_lease_grant()->set_ttl(std::max(request.lease_grant().ttl(), context.ttl_min));
  }
  if (request.has_auth_user_add() &&
      !SetHash(context, request.auth_user_add().options().no_password(),
               request.mutable_auth_user_add())) {
    return std::nullopt;
  }
  if (request.has_auth_user_change_password()) {
    auto* const change = request.mutable_auth_user_change_password();
    const store::AuthView::User* const user = context.auth.Find(change->name());
    if (user == nullptr || !SetHash(context, user->record.options().no_password(), change)) {
      return std::nullopt;
    }
  }
  return request;
}

}  // namespace server
