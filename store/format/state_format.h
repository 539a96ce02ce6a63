// SPDX-License-Identifier: Apache-2.0
//
// state_format.h: the format of the cluster, as the state and the log record it.
//
// The record "format" in the family `applied`, and the command of an entry of kind kFormat, are
// both the number in 4 bytes, big endian. A state without the record has format 1.

#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/version.h"
#include "raft/core/types.h"
#include "store/engine/engine.h"

namespace store {

inline constexpr std::string_view kFormatName = "format";
// From this format on, large values are stored apart from their datums.
inline constexpr base::Format kFormatOfValuesApart = 3;
// From this format on, each revision has an origin and may have a message, and history is retained.
inline constexpr base::Format kFormatOfHistory = 4;
// From this format on, retained history counts towards limits, and has a long note only once.
inline constexpr base::Format kFormatOfCountedHistory = 5;
// From this format on, a state may have a batch that is written in parts.
inline constexpr base::Format kFormatOfParts = 5;
// From this format on, a new datum has the checksum of a value that is stored apart.
inline constexpr base::Format kFormatOfValueChecksums = 6;

// From this format on, a cluster can be fenced.
inline constexpr base::Format kFormatOfFence = 6;
// From this format on, the sender of a command can be an outside user.
inline constexpr base::Format kFormatOfOutsideUsers = 6;
// From this format on, there are policies and proposals.
inline constexpr base::Format kFormatOfPolicies = 6;
// From this format on, the state records the cluster's incarnation and its ancestry.
inline constexpr base::Format kFormatOfAncestry = 7;
// From this format on, the state remembers root's former passwords.
inline constexpr base::Format kFormatOfFormerPasswords = 7;
// From this format on, the state records the steps of the calendar, and the elapsed time.
inline constexpr base::Format kFormatOfClock = 7;
// From this format on, the sender of a command names a person, and reviews have records.
inline constexpr base::Format kFormatOfReviews = 7;
// From this format on, a policy may have roles, Spring's rules and any draft of a schema.
inline constexpr base::Format kFormatOfWiderPolicies = 7;
// From this format on, a Nacos ticket depends on a secret of the member that has made it.
inline constexpr base::Format kFormatOfTicketSecrets = 7;
// From this format on, a range of keys can be compacted alone.
inline constexpr base::Format kFormatOfTrims = 7;
// From this format on, Nacos's connections can share an address, and instances can be probed.
inline constexpr base::Format kFormatOfWiderRegistry = 7;
// From this format on, there are rollouts, and the cluster waits for applications.
inline constexpr base::Format kFormatOfRollouts = 7;
// From this format on, the seats of a stage change hands, and a rollout's record has checksums.
inline constexpr base::Format kFormatOfSeats = 8;
// From this format on, a policy may have recipients.
inline constexpr base::Format kFormatOfSecrets = 8;

std::string EncodeFormat(base::Format format);

// The format to which `entry` raises the cluster. Requires: its kind is kFormat.
// Errors: base::NewerDataError.
absl::StatusOr<base::Format> FormatOfEntry(const raft::Entry& entry);

// Errors: base::NewerDataError; those of the engine's reads.
absl::StatusOr<base::Format> ReadFormat(const Reader& state);

}  // namespace store
