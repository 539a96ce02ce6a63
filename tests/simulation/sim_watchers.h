// SPDX-License-Identifier: Apache-2.0
//
// sim_watchers.h: clients that watch the simulated cluster, through the production hub of each
// member.
//
// They watch on any running member, and read at random times. If that member crashes, loses its
// state or is found to differ, they continue on another one after the last event that they have
// got. All events that they get are compared with what the members have applied (tests/watch). A
// watch without a revision must begin after each change that any member has shown.

#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/time.h"
#include "store/kv_machine.h"
#include "store/watch/watch_hub.h"
#include "tests/simulation/checker.h"
#include "tests/watch/watch_checker.h"

namespace simulation {

class SimWatchers {
 public:
  SimWatchers(uint64_t seed, Checker* checker);

  // Calls its argument with true when a read is linearizable.
  using ReadIndex = std::function<void(std::function<void(bool)>)>;

  // The hub of one member, while its process runs.
  class Station final : public store::ChangeObserver {
   public:
    Station(SimWatchers* all, store::KvMachine* machine);
    ~Station() override;

    bool wanted() const override { return true; }
    void OnChanges(store::ChangeBatch batch) override;
    void OnInstall(int64_t revision_before, int64_t revision) override;

    void set_read(ReadIndex read) { read_ = std::move(read); }
    // The state of the member is lost or wrong, so clients must leave.
    void Distrust();
    // Does the work of the watch thread and of the clients on this member.
    void Turn(base::TimePoint now);

    int64_t revision() const { return machine_->revision(); }
    bool trusted() const { return trusted_; }

   private:
    friend class SimWatchers;
    // True if there is more to do.
    bool TurnHub(base::TimePoint now);

    SimWatchers* const all_;
    store::KvMachine* const machine_;
    store::WatchHub hub_;
    ReadIndex read_;
    bool trusted_ = true;
    // The highest compact revision that the hub has had.
    int64_t compacted_ = 0;
  };

  // Must be called at the end, when there are no faults. All clients read everything, and the
  // events are compared with the history.
  void Finish(base::TimePoint now);

 private:
  class Sink;
  struct Client {
    etcdserverpb::WatchCreateRequest request;
    std::unique_ptr<watch_check::WatchChecker> checker;
    Station* at = nullptr;
    std::shared_ptr<Sink> sink;
    std::shared_ptr<store::WatchStream> stream;
    // The watch must not begin before this revision.
    int64_t floor = 0;
  };

  etcdserverpb::WatchCreateRequest SomeRequest();
  void Record(int64_t revision, std::vector<mvccpb::Event> events);
  void Sit(Client* client, Station* station);
  void Leave(Client* client);
  // Reads at most `responses_max` responses.
  void Read(Client* client, size_t responses_max);

  Checker* const checker_;
  base::Random random_;
  std::vector<Client> clients_;
  std::vector<Station*> stations_;
  // The watches that clients have left. They are checked at the end too.
  std::vector<std::unique_ptr<watch_check::WatchChecker>> left_;
  watch_check::History history_;
  // Changes whose revision is higher than next_revision_.
  std::map<int64_t, std::vector<mvccpb::Event>> early_;
  std::map<int64_t, std::string> recorded_;
  std::map<std::string, mvccpb::KeyValue> newest_;
  int64_t next_revision_ = 2;
};

}  // namespace simulation
