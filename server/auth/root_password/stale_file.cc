// SPDX-License-Identifier: Apache-2.0

#include "server/auth/root_password/stale_file.h"

#include <algorithm>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "base/status.h"
#include "server/auth/password.h"
#include "store/auth/former_passwords.h"

namespace server {

StaleFile::StaleFile(const State* state, const PeerPoll::Parts& peers)
    : state_(state),
      peers_(peers.peers),
      poll_(peers, "/datum.Peer/FormerPassword", [this](uint64_t) { return hash(); }) {}

void StaleFile::Set(const std::string& password, int bcrypt_cost) {
  password_ = password;
  kind_.reset();
  others_.clear();
  std::string hashed = HashPassword(password, bcrypt_cost).value_or("");
  const std::lock_guard lock(mutex_);
  hash_ = std::move(hashed);
}

absl::StatusOr<StaleFile::Password> StaleFile::Classify() {
  std::string present;
  std::vector<std::string> former;
  RETURN_IF_ERROR(state_->WithView([&](const std::shared_ptr<const store::View>& view) {
    const store::AuthView::User* const root = view->auth->Find(store::kRootName);
    if (root != nullptr) present = root->record.password();
    ASSIGN_OR_RETURN(former, store::ReadFormerPasswords(*view->reader));
    return absl::OkStatus();
  }));
  if (kind_.has_value() && present == present_hash_) return *kind_;
  present_hash_ = present;
  const auto matches = [this](const std::string& one) { return IsPassword(password_, one); };
  if (present.empty() || matches(present)) return kind_.emplace(Password::kPresent);
  return kind_.emplace(std::ranges::any_of(former, matches) ? Password::kFormer
                                                            : Password::kUnknown);
}

absl::StatusOr<bool> StaleFile::MayApply(bool was_edited) {
  ASSIGN_OR_RETURN(const Password kind, Classify());
  if (kind == Password::kPresent || (kind == Password::kUnknown && was_edited)) return true;
  const Tally tally = AskVoters();
  if (kind == Password::kFormer) return tally.asked == 0 ? was_edited : tally.same == tally.asked;
  if (!tally.has_quorum) return absl::UnavailableError("too few voters answer");
  return 1 + tally.same > tally.different;
}

StaleFile::Tally StaleFile::AskVoters() {
  const Membership membership = state_->membership();
  std::set<uint64_t> asked;
  for (const auto& [id, member] : membership.members) {
    if (id != peers_->identity().self && (!member.is_learner || member.is_catching_up()))
      asked.insert(id);
  }
  std::erase_if(others_, [&](const auto& other) { return !asked.contains(other.first); });
  Tally tally;
  size_t silent = 0;
  for (const auto& [id, answer] : poll_.Ask(asked)) {
    ++tally.asked;
    if (answer.ok() && !answer->empty()) {
      OtherFile& file = others_[id];
      if (file.hash != *answer) file = {*answer, IsPassword(password_, *answer)};
      tally.same += file.is_same ? 1 : 0;
      continue;
    }
    // A member that has not opened its data gives the same error, but is not connected.
    const bool has_no_file =
        absl::IsUnimplemented(answer.status()) && peers_->ConnectedSince(id).has_value();
    if (has_no_file) others_.erase(id);
    if (!has_no_file && !membership.Find(id)->is_learner) ++silent;
  }
  for (const auto& [id, file] : others_) tally.different += file.is_same ? 0 : 1;
  tally.has_quorum = 2 * silent < membership.configuration().voters().size();
  return tally;
}

std::string StaleFile::hash() const {
  const std::lock_guard lock(mutex_);
  return hash_;
}

}  // namespace server
