// SPDX-License-Identifier: Apache-2.0

#include "tests/simulation/full_disk.h"

#include <chrono>
#include <string>

namespace simulation {

void FillOneDisk(World* world, Checker* checker, const std::vector<std::unique_ptr<SimNode>>* nodes,
                 size_t voters) {
  using std::chrono::seconds;
  const size_t place = world->random()->Below(voters);
  SimNode* const full = (*nodes)[place].get();
  // For ten seconds from `begin`.
  const auto expect = [=](seconds begin, bool is_needed) {
    const auto fail = [=](const std::string& what) {
      checker->Fail("full disk: " + what +
                    (is_needed ? " while the quorum needs " : " while the quorum can spare ") +
                    full->name());
    };
    world->After(begin, [=] {
      const raft::Index last = full->disk().last_index();
      const uint64_t acknowledged = checker->acknowledged_operations();
      world->After(seconds(10), [=] {
        if (checker->acknowledged_operations() == acknowledged) fail("no write succeeds");
        if (full->core()->quorum_lacks_room() != is_needed) fail("the alarm is wrong");
        if (!is_needed && full->disk().last_index() != last) fail("the disk fills further");
      });
    });
  };
  world->After(seconds(4), [=] { full->ReportRoom(raft::DiskRoom::kFull); });
  expect(seconds(10), /*is_needed=*/false);
  world->After(seconds(21), [=] {
    for (size_t i = 1; i <= (voters - 1) / 2; ++i) (*nodes)[(place + i) % voters]->Kill();
  });
  expect(seconds(35), /*is_needed=*/true);
}

}  // namespace simulation
