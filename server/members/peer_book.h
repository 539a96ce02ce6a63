// SPDX-License-Identifier: Apache-2.0
//
// peer_book.h: the addresses of the other members.
//
// A configuration is in force as soon as it is appended. So a new member must be reachable before
// its entry is applied. Besides the applied membership, the book holds the newer memberships in the
// log, and members that have connected but are in no known entry yet.
//
// Threads: any.

#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <span>
#include <string>
#include <vector>

#include "raft/core/types.h"
#include "raft/node/ports.h"
#include "server/replica/membership.h"

namespace server {

struct PeerPlace {
  std::string name;
  std::vector<std::string> peer_urls;
  friend bool operator==(const PeerPlace&, const PeerPlace&) = default;
};

class PeerBook {
 public:
  // `first`: the members from the flags or from the introduction. Each address is used until the
  // applied membership contains the member, or shows that it was removed. This is necessary for a
  // member that joins: it applies old memberships first, and these may not contain the leader.
  PeerBook(uint64_t self, std::map<uint64_t, PeerPlace> first);

  void SetApplied(const Membership& membership);
  // True if the address of a member changed.
  bool Append(std::span<const raft::EntryRef> entries);
  // Adds a member that has connected but is in no known membership. Returns true if its address is
  // new.
  bool Learn(uint64_t id, const PeerPlace& address);

  // The addresses that another member has applied at `index`. A member that has missed the move of
  // its leader needs them to get that entry. Returns true if they are the newest.
  bool Foresee(raft::Index index, std::map<uint64_t, PeerPlace> addresses);

  // These URLs replace all others of their members (server/start/moves.h). True if they are new.
  bool SetMoves(std::map<uint64_t, std::vector<std::string>> moves);

  // All members except this one and the removed ones.
  std::map<uint64_t, PeerPlace> Peers() const;

 private:
  const uint64_t self_;
  mutable std::mutex mutex_;
  // The applied membership.
  std::map<uint64_t, PeerPlace> known_;
  std::set<uint64_t> removed_;
  // The addresses in configuration entries that are not applied yet, by index.
  std::map<raft::Index, std::map<uint64_t, PeerPlace>> appended_;
  // The newest membership that is applied, here or elsewhere. The addresses are empty if it is
  // here.
  raft::Index newest_;
  std::map<uint64_t, PeerPlace> foreseen_;
  std::map<uint64_t, std::vector<std::string>> moves_;
  // Members that are not in the applied membership.
  std::map<uint64_t, PeerPlace> strangers_;
};

// Passes all calls to the log. It shows appended entries to a function first, which books what they
// announce.
class BookedLog final : public raft::LogStore {
 public:
  // Called on the log thread.
  using Book = std::function<void(std::span<const raft::EntryRef> entries)>;

  BookedLog(raft::LogStore* log, Book book) : log_(log), book_(std::move(book)) {}

  void Append(std::span<const raft::EntryRef> entries) override {
    book_(entries);
    log_->Append(entries);
  }
  void Sync() override { log_->Sync(); }
  absl::StatusOr<std::vector<raft::EntryRef>> Read(raft::Index from, size_t bytes_max) override {
    return log_->Read(from, bytes_max);
  }
  void Restart(raft::LogPosition base) override { log_->Restart(base); }
  raft::LogPosition Release(raft::Index through) override { return log_->Release(through); }

 private:
  raft::LogStore* const log_;
  const Book book_;
};

}  // namespace server
