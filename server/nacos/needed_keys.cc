// SPDX-License-Identifier: Apache-2.0

#include "server/nacos/needed_keys.h"

#include <utility>
#include <vector>

#include "proto/nacos.pb.h"
#include "rpc/typed.h"

namespace server::nacos {
namespace {

using datum::nacos::NeededKeysAnswer;
using datum::nacos::NeededKeysQuestion;

std::string JoinNeededKeys(const std::vector<Survey::Reply>& replies) {
  NeededKeysAnswer all;
  for (const Survey::Reply& reply : replies) {
    // The clients of a member that is down or cut off go to the others.
    if (absl::IsUnavailable(reply.answer.status()) || absl::IsUnimplemented(reply.answer.status()))
      continue;
    if (!reply.answer.ok() || !all.MergeFromString(*reply.answer)) all.set_is_partial(true);
  }
  return all.SerializeAsString();
}

}  // namespace

NeededKeys::NeededKeys(Survey::Parts parts, std::function<void(int64_t, const Done&)> list_own)
    : survey_(std::move(parts), "needed keys", "/datum.Peer/NeededKeys",
              [list = std::move(list_own)](const std::string& bytes, const rpc::UnaryDone& done) {
                NeededKeysQuestion question;
                if (!rpc::Parse(bytes, &question))
                  return done(absl::InvalidArgumentError("the question is damaged"), "");
                list(question.lease(), [done](const auto& keys) {
                  NeededKeysAnswer answer;
                  if (keys.ok()) answer.mutable_keys()->Add(keys->begin(), keys->end());
                  done(keys.status(), answer.SerializeAsString());
                });
              }) {}

void NeededKeys::Gather(int64_t lease, const Done& done) {
  NeededKeysQuestion question;
  question.set_lease(lease);
  survey_.Ask(question.SerializeAsString(), JoinNeededKeys,
              [done](const absl::Status& status, const std::string& bytes) {
                NeededKeysAnswer all;
                if (!status.ok() || !rpc::Parse(bytes, &all) || all.is_partial())
                  return done(absl::UnavailableError("a member has not answered"));
                done(std::set<std::string>(all.keys().begin(), all.keys().end()));
              });
}

}  // namespace server::nacos
