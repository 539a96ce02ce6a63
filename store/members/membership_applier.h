// SPDX-License-Identifier: Apache-2.0
//
// membership_applier.h: applies a committed membership change to the list of members, and builds
// the response of etcd's Cluster service.
//
// The configuration itself has been in force since the entry was appended (raft/core). A change
// that does not fit the present members fails with an error and changes nothing. Threads: the apply
// thread only.

#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "proto/etcd/membership.pb.h"
#include "proto/membership_change.pb.h"
#include "raft/core/types.h"
#include "store/members/cluster_record.h"
#include "store/versions/pending_writes.h"

namespace store {

class MembershipApplier {
 public:
  // The parts of a response header that do not change.
  struct Identity {
    uint64_t cluster_id = 0;
    uint64_t member_id = 0;
  };

  // Both must outlive this.
  MembershipApplier(const Identity& identity, PendingWrites* pending, ClusterRecord* cluster)
      : identity_(identity), pending_(pending), cluster_(cluster) {}

  // Encodes etcd's response into `response`, unless that is null. For a bootstrap, a binding and a
  // replacement the response is empty, because the API has no such requests.
  // Errors: kMemberExists, kPeerUrlExists, kMemberNotFound, kMemberNotLearner, kMemberBound,
  //         kUndecodable; base::NewerDataError for an unknown change.
  absl::Status Apply(const raft::Entry& entry, std::string* response);

  // A member has published its name and client URLs. Errors: kMemberNotFound.
  absl::Status Publish(const membershippb::ClusterMemberAttrSetRequest& request);

 private:
  absl::Status ApplyInSteps(const raft::Entry& entry, std::string* response);
  absl::Status Change(const datum::membership::MembershipChange& change);
  absl::Status Bootstrap(const datum::membership::Bootstrap& bootstrap);
  absl::Status Add(const Member& member);
  absl::Status Remove(uint64_t id);
  absl::Status UpdatePeerUrls(const datum::membership::UpdatePeerUrls& update);
  absl::Status Promote(uint64_t id);
  absl::Status Bind(const datum::membership::Bind& bind);
  absl::Status Replace(const datum::membership::Replace& replace);
  absl::Status KeepOnly(uint64_t id);
  // True if a member other than `but` has one of the peer URLs of `member`.
  template <typename HasPeerUrls>
  bool PeerUrlTaken(const HasPeerUrls& member, uint64_t but) const;
  void Answer(const datum::membership::MembershipChange& change, raft::Term term,
              std::string* response) const;
  // Fills in the header and the members, and encodes the message.
  template <typename Message>
  void Encode(Message message, raft::Term term, std::string* response) const;

  const Identity identity_;
  PendingWrites* const pending_;
  ClusterRecord* const cluster_;
  // The current entry is the first configuration of the cluster.
  bool is_first_ = false;
};

}  // namespace store
