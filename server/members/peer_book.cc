// SPDX-License-Identifier: Apache-2.0

#include "server/members/peer_book.h"

#include <algorithm>
#include <utility>

#include "proto/membership_change.pb.h"
#include "raft/core/configuration.h"

namespace server {
namespace {

// The maximum number of unknown members that get answers. A member that has missed changes must
// answer members that it does not know yet, but anyone can claim a new id.
constexpr size_t kStrangersMax = 64;

PeerPlace AddressOf(const datum::membership::Member& member) {
  return {member.name(), {member.peer_urls().begin(), member.peer_urls().end()}};
}

std::map<uint64_t, PeerPlace> PeerAddressesOf(const raft::Entry& entry) {
  std::map<uint64_t, PeerPlace> addresses;
  const auto command = raft::DecodeConfigurationCommand(entry.command);
  datum::membership::MembershipChange change;
  if (!command || !change.ParseFromString(std::string(command->payload))) return addresses;
  for (const auto& member : change.bootstrap().members()) {
    addresses[member.id()] = AddressOf(member);
  }
  if (change.has_add()) addresses[change.add().id()] = AddressOf(change.add());
  if (change.has_replace())
    addresses[change.replace().by().id()] = AddressOf(change.replace().by());
  if (change.has_update_peer_urls()) {
    const auto& update = change.update_peer_urls();
    addresses[update.id()].peer_urls = {update.peer_urls().begin(), update.peer_urls().end()};
  }
  return addresses;
}

}  // namespace

PeerBook::PeerBook(uint64_t self, std::map<uint64_t, PeerPlace> first)
    : self_(self), strangers_(std::move(first)) {}

void PeerBook::SetApplied(const Membership& membership) {
  std::lock_guard lock(mutex_);
  if (membership.index == raft::Index{}) return;
  known_.clear();
  for (const auto& [id, member] : membership.members) {
    known_[id] = {member.name, member.peer_urls};
    strangers_.erase(id);
  }
  removed_ = membership.removed;
  if (membership.index >= newest_) {
    newest_ = membership.index;
    foreseen_.clear();
  }
  appended_.erase(appended_.begin(), appended_.upper_bound(membership.index));
}

bool PeerBook::Append(std::span<const raft::EntryRef> entries) {
  if (entries.empty()) return false;
  bool news = false;
  std::lock_guard lock(mutex_);
  // The new entries replace these in the log.
  appended_.erase(appended_.lower_bound(entries.front()->index), appended_.end());
  for (const raft::EntryRef& entry : entries) {
    if (entry->kind != raft::EntryKind::kConfiguration) continue;
    appended_[entry->index] = PeerAddressesOf(*entry);
    news = true;
  }
  return news;
}

bool PeerBook::Learn(uint64_t id, const PeerPlace& address) {
  std::lock_guard lock(mutex_);
  if (id == self_ || known_.count(id) > 0 || removed_.count(id) > 0) return false;
  const auto found = strangers_.find(id);
  if (found != strangers_.end() && found->second.peer_urls == address.peer_urls) return false;
  if (found == strangers_.end() && strangers_.size() >= kStrangersMax) return false;
  strangers_[id] = address;
  return true;
}

bool PeerBook::Foresee(raft::Index index, std::map<uint64_t, PeerPlace> addresses) {
  std::lock_guard lock(mutex_);
  if (index <= newest_) return false;
  newest_ = index;
  foreseen_ = std::move(addresses);
  return true;
}

bool PeerBook::SetMoves(std::map<uint64_t, std::vector<std::string>> moves) {
  std::lock_guard lock(mutex_);
  moves_.swap(moves);
  return moves_ != moves;
}

std::map<uint64_t, PeerPlace> PeerBook::Peers() const {
  std::lock_guard lock(mutex_);
  std::map<uint64_t, PeerPlace> peers = strangers_;
  for (const auto& [id, address] : known_) peers[id] = address;
  for (const auto& [index, addresses] : appended_) {
    for (const auto& [id, address] : addresses) {
      PeerPlace& peer = peers[id];
      if (!address.name.empty()) peer.name = address.name;
      if (!address.peer_urls.empty()) peer.peer_urls = address.peer_urls;
    }
  }
  for (auto& [id, peer] : peers) {
    if (!foreseen_.contains(id)) continue;
    // The log may have still newer ones, so both are tried.
    for (const std::string& url : foreseen_.at(id).peer_urls) {
      if (std::ranges::count(peer.peer_urls, url) == 0) peer.peer_urls.push_back(url);
    }
  }
  for (const auto& [id, urls] : moves_) peers[id].peer_urls = urls;
  peers.erase(self_);
  for (uint64_t id : removed_) peers.erase(id);
  std::erase_if(peers, [](const auto& peer) { return peer.second.peer_urls.empty(); });
  return peers;
}

}  // namespace server
