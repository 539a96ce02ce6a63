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

void AnswerWithNeeds(const AskForNeeds& list, const std::string& bytes,
                     const rpc::UnaryDone& done) {
  NeededKeysQuestion question;
  if (!rpc::Parse(bytes, &question))
    return done(absl::InvalidArgumentError("the question is damaged"), "");
  list({question.leases().begin(), question.leases().end()}, [done](const auto& needs) {
    if (!needs.ok()) return done(needs.status(), "");
    NeededKeysAnswer answer;
    answer.mutable_leases()->Add(needs->leases.begin(), needs->leases.end());
    answer.mutable_keys()->Add(needs->keys.begin(), needs->keys.end());
    done(absl::OkStatus(), answer.SerializeAsString());
  });
}

}  // namespace

NeededKeys::NeededKeys(Survey::Parts parts, AskForNeeds list_own)
    : survey_(std::move(parts), "needed keys", "/datum.Peer/NeededKeys",
              std::bind_front(AnswerWithNeeds, std::move(list_own))) {}

void NeededKeys::Gather(const std::vector<int64_t>& leases, const Client::Done<Needs>& done) {
  NeededKeysQuestion question;
  question.mutable_leases()->Add(leases.begin(), leases.end());
  survey_.Ask(question.SerializeAsString(), JoinNeededKeys,
              [done](const absl::Status& status, const std::string& bytes) {
                NeededKeysAnswer all;
                if (!status.ok() || !rpc::Parse(bytes, &all) || all.is_partial())
                  return done(absl::UnavailableError("a member has not answered"));
                done(Needs{{all.leases().begin(), all.leases().end()},
                           {all.keys().begin(), all.keys().end()}});
              });
}

}  // namespace server::nacos
