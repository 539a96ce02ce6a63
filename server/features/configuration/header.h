// SPDX-License-Identifier: Apache-2.0
//
// header.h: the header of the responses of datum.config.Configuration.

#pragma once

#include <cstdint>

#include "proto/configuration.pb.h"
#include "server/replica/gate.h"

namespace server {

inline void FillHeader(const Gate& gate, int64_t revision, datum::config::Header* header) {
  header->set_cluster_id(gate.options().cluster_id);
  header->set_member_id(gate.options().member_id);
  header->set_revision(revision);
  header->set_raft_term(gate.Term());
}

}  // namespace server
