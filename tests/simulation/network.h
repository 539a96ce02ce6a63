// SPDX-License-Identifier: Apache-2.0
//
// network.h: carries bytes between hosts. Messages can be delayed, lost, repeated, reordered or
// damaged. Links can be cut in one direction.
//
// Hosts are numbered from 1. A host is an address, and its member may change.

#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/simulation/timeline.h"
#include "tests/simulation/world.h"

namespace simulation {

struct NetworkSettings {
  double loss = 0;
  double duplication = 0;
  // The chance that a message of the last ten seconds is delivered again.
  double replay = 0;
  double bit_flip = 0;
  base::Duration delay_max = std::chrono::milliseconds(4);
  // The maximum delay of one message in twenty.
  base::Duration slow_max = std::chrono::milliseconds(8);
  // Every message takes this much longer. It is no fault, so Heal does not end it.
  base::Duration latency{};
};

// A message between two members, with the metadata of its stream. Only `bytes` can be damaged.
struct Packet {
  uint64_t from_member = 0;
  // The data directory of the sender.
  uint64_t from_uuid = 0;
  std::string bytes;
  bool urgent = false;
};

class Network {
 public:
  // `flipped`: one bit of the message is wrong, so the receiver must refuse it.
  using Deliver = std::function<void(size_t to, const Packet& packet, bool flipped)>;

  Network(World* world, Timeline* timeline, size_t hosts, const NetworkSettings& settings,
          Deliver deliver)
      : world_(world),
        timeline_(timeline),
        hosts_(hosts),
        settings_(settings),
        deliver_(std::move(deliver)),
        cuts_((hosts + 1) * (hosts + 1)),
        delays_((hosts + 1) * (hosts + 1)) {}

  void Send(size_t from, size_t to, Packet packet);

  using Link = std::pair<size_t, size_t>;
  // Cuts these links for this time. MendCuts and Heal end it earlier.
  void Cut(const std::vector<Link>& links, base::Duration length);
  // Delays everything on these links by `by`.
  void Slow(const std::vector<Link>& links, base::Duration by, base::Duration length);

  // From now on until Heal, the link has two connections that keep their order and lose nothing.
  // Only data waits for the rate.
  void Shape(const Link& link, base::Duration latency, int64_t bytes_per_second) {
    shapes_[link] = {latency, bytes_per_second};
  }
  bool IsCut(size_t from, size_t to) const { return cuts_[Place({from, to})] > 0; }

  // From now on the network has no faults.
  void Heal();
  void MendCuts();

 private:
  struct Sent {
    base::TimePoint at;
    size_t to;
    std::shared_ptr<const Packet> packet;
  };
  struct Shaped {
    base::Duration latency;
    int64_t bytes_per_second;
    base::TimePoint free_at;
  };

  size_t Place(const Link& link) const { return link.first * (hosts_ + 1) + link.second; }
  void After(base::Duration delay, size_t to, std::shared_ptr<const Packet> packet);
  void Remember(size_t to, const std::shared_ptr<const Packet>& packet);

  World* const world_;
  Timeline* const timeline_;
  const size_t hosts_;
  NetworkSettings settings_;
  const Deliver deliver_;
  // The number of cuts on each link.
  std::vector<int> cuts_;
  std::vector<base::Duration> delays_;
  // Counts calls of MendCuts, so that the end of an older cut changes nothing.
  uint64_t generation_ = 0;
  std::deque<Sent> recent_;
  std::map<Link, Shaped> shapes_;
};

}  // namespace simulation
