// SPDX-License-Identifier: Apache-2.0
//
// beats.h: ephemeral instances of HTTP clients, which live by their beats.
//
// Each has two leases: when the shorter one ends it is unhealthy, and with the longer one it is
// gone. So a beat only renews leases, any member can take it, and no member keeps anything for it.
//
// Threads: any.

#pragma once

#include <cstdint>

#include "absl/status/statusor.h"
#include "common/nacos/instance.h"
#include "server/features/nacos/client.h"

namespace nacos {

struct Naming;

struct BeatTimes {
  // Reads the times from an instance's metadata. Errors: InvalidArgument.
  static absl::StatusOr<BeatTimes> Of(const Metadata& metadata);

  int64_t interval_ms = 5000;
  int64_t unhealthy_ms = 15'000;
  int64_t delete_ms = 30'000;
};

enum class BeatKind {
  // Replaces what is stored.
  kRegister,
  // Registers the instance if it is unknown.
  kFull,
  // Has only the address.
  kLight,
};

struct BeatRequest {
  ServiceId service;
  Instance instance;
  BeatKind kind = BeatKind::kRegister;
  // If false, the beat counts for the newest registration of its address.
  bool names_cluster = true;
  bool is_of_mirror = false;
};

// Errors: NotFound for a light beat of an unknown instance; those of the calls.
void Beat(Naming* naming, const Client& client, BeatRequest request, Client::Done<BeatTimes> done);

}  // namespace nacos
