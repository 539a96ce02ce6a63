// SPDX-License-Identifier: Apache-2.0
//
// chain.h: the log objects of an archive, as one chain through all its timelines.
//
// A log object is a header, the Link, followed by Raft entries. Objects are numbered, and each has
// the hash of the one before. The store creates a name only once. So an append is a compare-and-set
// on the whole archive. The newest Link is the "head".
//
// Threads: one at a time for a Chain.
// Errors:  those of the store and of Unseal.

#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/archive/layout/entries.h"
#include "server/archive/layout/sealed.h"

namespace server::archive {

inline constexpr char kLogFolder[] = "log/";

std::string LinkName(uint64_t number);
// 0 for the name of another object.
uint64_t LinkNumber(const std::string& name);

struct HashedLink {
  Link link;
  std::string hash;
};

// Returns the link after `head`, without entries and with the same owner and position.
Link NextOf(const HashedLink& head);

// Removes the header from the front of `object`.
absl::StatusOr<HashedLink> TakeLink(uint64_t number, std::string_view* object);
absl::StatusOr<HashedLink> ReadLink(ObjectStore* store, uint64_t number);

// The highest number of an object, or `after` if none is higher.
absl::StatusOr<uint64_t> LastLinkNumber(ObjectStore* store, uint64_t after);

// Lists the objects from `first` to `last`. Errors: also DataLoss for the first that is missing.
absl::Status CheckLinksExist(ObjectStore* store, uint64_t first, uint64_t last);

class Chain {
 public:
  // Both must outlive this object.
  Chain(ObjectStore* store, const base::Clock* clock) : store_(store), clock_(clock) {}

  // Finds the newest object.
  absl::Status Refresh();
  // Like Refresh, but lists the objects, and so notices at once that the archive has lost its end.
  absl::Status Search();

  // As of the last Refresh or Append. Its number is 0 in an empty archive.
  const Link& head() const { return head_.link; }

  // True if the newest object, or the one before a question (see AskOwner), cannot be read. head()
  // then has the newest number, and the other fields of an earlier object.
  bool is_broken() const {
    return head().number() != 0 &&
           (head_.hash.empty() || (head().is_question() && head().previous_hash().empty()));
  }

  // ObjectStore::LocationId, as of the last Refresh.
  uint64_t location_id() const { return location_id_; }

  Link Next() const { return NextOf(head_); }

  // `link` is made from Next. Errors: also Aborted if somebody else was first.
  absl::Status Append(Link link, std::span<const raft::EntryRef> entries = {},
                      const std::vector<age::Recipient>& recipients = {});

 private:
  // False if that object is gone, or has been replaced.
  absl::StatusOr<bool> StillHas(const HashedLink& known) const;
  void NoteCheck(base::TimePoint began);

  ObjectStore* const store_;
  const base::Clock* const clock_;
  HashedLink head_;
  uint64_t location_id_ = 0;
  base::TimePoint search_due_ = base::TimePoint::min();
  // The head at the last check, and the time of the next one.
  HashedLink checked_;
  base::TimePoint check_due_;
};

// Repeats `append` while another writer comes first.
absl::Status UntilNotAborted(absl::FunctionRef<absl::Status()> append);

}  // namespace server::archive
