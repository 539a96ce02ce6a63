// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/needed_keys.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "proto/nacos.pb.h"
#include "rpc/typed.h"
#include "store/format/state_format.h"

namespace nacos {

using datum::nacos::NeededKeysAnswer;
using datum::nacos::NeededKeysQuestion;

NeededKeys::NeededKeys(const server::Survey::Parts& parts, AskForNeeds list_own)
    : parts_(parts),
      list_own_(std::move(list_own)),
      survey_(parts, "needed keys", "/datum.Peer/NeededKeys",
              std::bind_front(&NeededKeys::Answer, this)) {}

void NeededKeys::Answer(const std::string& bytes, const rpc::UnaryDone& done) const {
  NeededKeysQuestion question;
  if (!rpc::Parse(bytes, &question))
    return done(absl::InvalidArgumentError("the question is damaged"), "");
  list_own_({question.leases().begin(), question.leases().end()}, [this, done](const auto& needs) {
    if (!needs.ok()) return done(needs.status(), "");
    NeededKeysAnswer answer;
    answer.mutable_leases()->Add(needs->leases.begin(), needs->leases.end());
    answer.mutable_keys()->Add(needs->keys.begin(), needs->keys.end());
    for (const auto& [id, peer] : parts_.book->Peers()) {
      if (parts_.peers->ConnectedSince(id)) answer.add_connected_members(id);
    }
    done(absl::OkStatus(), answer.SerializeAsString());
  });
}

std::string NeededKeys::Join(const std::vector<server::Survey::Reply>& replies) const {
  NeededKeysAnswer all;
  for (const server::Survey::Reply& reply : replies) {
    if (reply.answer.ok() && !all.MergeFromString(*reply.answer)) all.set_is_partial(true);
  }
  const auto has_no_clients = [&](const server::Survey::Reply& reply) {
    // A member without this method has Nacos's clients only if it runs an older release.
    if (absl::IsUnimplemented(reply.answer.status())) {
      const auto build = parts_.peers->BuildOf(reply.member.id);
      return build && build->newest_format >= store::kFormatOfWiderRegistry;
    }
    return !std::ranges::contains(all.connected_members(), reply.member.id);
  };
  for (const server::Survey::Reply& reply : replies) {
    if (!reply.answer.ok() && !has_no_clients(reply)) all.set_is_partial(true);
  }
  return all.SerializeAsString();
}

void NeededKeys::Gather(const std::vector<int64_t>& leases, const Client::Done<Needs>& done) {
  NeededKeysQuestion question;
  question.mutable_leases()->Add(leases.begin(), leases.end());
  survey_.Ask(question.SerializeAsString(), std::bind_front(&NeededKeys::Join, this),
              [done](const absl::Status& status, const std::string& bytes) {
                NeededKeysAnswer all;
                if (!status.ok() || !rpc::Parse(bytes, &all) || all.is_partial())
                  return done(absl::UnavailableError("a member has not answered"));
                done(Needs{{all.leases().begin(), all.leases().end()},
                           {all.keys().begin(), all.keys().end()}});
              });
}

}  // namespace nacos
