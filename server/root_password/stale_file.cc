// SPDX-License-Identifier: Apache-2.0

#include "server/root_password/stale_file.h"

#include <algorithm>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "base/sha1.h"
#include "base/status.h"
#include "server/auth/password.h"
#include "store/auth/former_passwords.h"

namespace server {

StaleFile::StaleFile(const State* state, const PeerPoll::Parts& peers)
    : state_(state),
      self_(peers.peers->identity().self),
      poll_(peers, "/datum.Peer/FormerPassword", [this](uint64_t) { return mark(); }) {}

absl::StatusOr<bool> StaleFile::Check(const std::string& password) {
  std::string present;
  std::vector<std::string> former;
  RETURN_IF_ERROR(state_->WithView([&](const std::shared_ptr<const store::View>& view) {
    const store::AuthView::User* const root = view->auth->Find(store::kRootName);
    if (root != nullptr) present = root->record.password();
    ASSIGN_OR_RETURN(former, store::ReadFormerPasswords(*view->reader));
    return absl::OkStatus();
  }));
  if (password == password_ && present == present_hash_) return !mark().empty();
  password_ = password;
  present_hash_ = present;
  set_mark("");
  if (present.empty() || former.empty() || IsPassword(password, present)) return false;
  const auto found = std::ranges::find_if(
      former, [&](const std::string& hash) { return IsPassword(password, hash); });
  if (found == former.end()) return false;
  const auto digest = base::Sha1(present + *found);
  set_mark({digest.begin(), digest.end()});
  return true;
}

bool StaleFile::AllVotersAgree(bool may_decide_alone) {
  std::set<uint64_t> others;
  for (const auto& [id, member] : state_->membership().members) {
    if (id != self_ && (!member.is_learner || member.is_catching_up())) others.insert(id);
  }
  if (others.empty()) return may_decide_alone;
  return std::ranges::all_of(poll_.Ask(others), [this](const auto& answer) {
    return answer.second.ok() && *answer.second == mark();
  });
}

std::string StaleFile::mark() const {
  const std::lock_guard lock(mutex_);
  return mark_;
}

void StaleFile::set_mark(std::string mark) {
  const std::lock_guard lock(mutex_);
  mark_ = std::move(mark);
}

}  // namespace server
