// SPDX-License-Identifier: Apache-2.0
//
// auth_service.h: etcdserverpb.Auth. Changes are entries of the log, and the state checks who may
// make them (store/auth/auth_change.h).
//
// Passwords are hashed here, on threads of their own, so that only hashes are in the log.

#pragma once

#include <functional>
#include <string>

#include "proto/etcd/raft_internal.pb.h"
#include "rpc/handler.h"
#include "server/auth/authenticator.h"
#include "server/methods/method_registry.h"
#include "server/replica/gate.h"
#include "server/replica/replica.h"

namespace server {

class AuthService {
 public:
  // All must outlive the registry's transport.
  AuthService(const Gate* gate, const State* state, const Authenticator* authenticator)
      : gate_(gate), state_(state), authenticator_(authenticator) {}

  void Register(MethodRegistry* registry) const;

 private:
  void AddChanges(MethodRegistry* registry) const;
  void AddReads(MethodRegistry* registry) const;
  void AddUser(const rpc::Call& call, etcdserverpb::AuthUserAddRequest request,
               rpc::UnaryDone done) const;
  void ChangePassword(const rpc::Call& call, etcdserverpb::AuthUserChangePasswordRequest request,
                      rpc::UnaryDone done) const;
  // Hashes the password, and then publishes the command that `make` returns for the hash.
  void PublishWithHash(
      const rpc::Call& call, const std::string& password, rpc::UnaryDone done,
      std::function<etcdserverpb::InternalRaftRequest(std::string hash)> make) const;
  void Authenticate(const rpc::Call& call, const etcdserverpb::AuthenticateRequest& request,
                    rpc::UnaryDone done) const;
  // True if there is no leader, and this member can check a password by itself.
  bool LogsInAlone(const rpc::Call& call) const;
  void LogInAlone(const rpc::Call& call, const etcdserverpb::AuthenticateRequest& request,
                  const rpc::UnaryDone& done) const;
  // Calls `without_quorum` with the error if the state cannot be confirmed.
  void LogInWithQuorum(const rpc::Call& call, const etcdserverpb::AuthenticateRequest& request,
                       const rpc::UnaryDone& done,
                       const std::function<void(const absl::Status&)>& without_quorum) const;
  void GiveToken(const rpc::Call& call, const etcdserverpb::AuthenticateRequest& request,
                 bool provisional, rpc::UnaryDone done) const;

  const Gate* const gate_;
  const State* const state_;
  const Authenticator* const authenticator_;
};

}  // namespace server
