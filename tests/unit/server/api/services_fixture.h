// SPDX-License-Identifier: Apache-2.0
//
// services_fixture.h: the services with a fake replica and a fake state, which the test controls.

#pragma once
//

#include <functional>
#include <set>

#include "gtest/gtest.h"
#include "rpc/handler.h"
#include "server/api/cluster_service.h"
#include "server/api/kv_service.h"
#include "server/api/maintenance_service.h"
#include "server/replica/errors.h"
#include "store/format/errors.h"

namespace server {

using etcdserverpb::TxnRequest;
using raft::PublishOutcome;

class FakeClock : public base::Clock {
 public:
  base::TimePoint Now() const override { return now; }
  base::TimePoint now = base::TimePoint(std::chrono::hours(1));
};

class FakeReplica : public Replica {
 public:
  void Publish(std::string command, base::TimePoint deadline, raft::PublishDone done) override {
    commands.push_back(command);
    last_deadline = deadline;
    done(outcome);
  }
  void ChangeConfiguration(std::string command, raft::Index based_on, base::TimePoint,
                           raft::PublishDone done) override {
    changes.push_back({command, based_on});
    const PublishOutcome now = change_outcomes.empty() ? outcome : change_outcomes.front();
    if (!change_outcomes.empty()) change_outcomes.erase(change_outcomes.begin());
    done(now);
  }
  void TransferLeadership(raft::NodeId to) override { transferred_to = to; }
  void LocalRead(raft::ReadDone done) override {
    ++local_reads;
    done(raft::ReadOutcome::kReady);
  }
  void ReadIndex(base::TimePoint, raft::ReadDone done) override {
    ++reads;
    if (on_read_index) on_read_index();
    done(read_outcome);
  }
  raft::NodeStatus status() const override { return node; }

  std::vector<std::string> commands;
  std::vector<std::pair<std::string, raft::Index>> changes;
  std::vector<PublishOutcome> change_outcomes;
  raft::NodeId transferred_to;
  base::TimePoint last_deadline;
  PublishOutcome outcome;
  raft::ReadOutcome read_outcome = raft::ReadOutcome::kReady;
  int reads = 0;
  int local_reads = 0;
  std::function<void()> on_read_index;
  raft::NodeStatus node;
};

class FakeState : public State {
 public:
  absl::Status Range(const store::Caller&, const etcdserverpb::RangeRequest& request,
                     uint64_t raft_term, etcdserverpb::RangeResponse* response) const override {
    if (request.revision() > newest) return store::ErrorStatus(store::Error::kFutureRevision);
    response->mutable_header()->set_raft_term(raft_term);
    response->set_count(7);
    return absl::OkStatus();
  }
  absl::StatusOr<bool> EncodeRange(const store::Caller& caller,
                                   const etcdserverpb::RangeRequest& request, uint64_t raft_term,
                                   store::Grows grows, store::Pieces* pieces) const override {
    if (!grows(large_answer)) return false;
    etcdserverpb::RangeResponse response;
    const absl::Status read = Range(caller, request, raft_term, &response);
    if (!read.ok()) return read;
    pieces->push_back(response.SerializeAsString());
    return true;
  }
  absl::StatusOr<bool> EncodeCached(const store::Caller& caller,
                                    const etcdserverpb::RangeRequest& request, uint64_t raft_term,
                                    store::Pieces* pieces) const override {
    if (!in_memory) return false;
    return EncodeRange(
        caller, request, raft_term, [](uint64_t) { return true; }, pieces);
  }
  absl::StatusOr<std::unique_ptr<store::RangePages>> OpenPages(
      const store::Caller&, const etcdserverpb::RangeRequest&) const override {
    return absl::UnimplementedError("not here");
  }
  absl::StatusOr<bool> NextPage(store::RangePages*, int64_t, uint64_t,
                                etcdserverpb::RangeResponse*) const override {
    return absl::UnimplementedError("not here");
  }
  absl::StatusOr<bool> EncodeTxn(const store::Caller&, const etcdserverpb::TxnRequest& request,
                                 uint64_t, store::Grows grows,
                                 store::Pieces* pieces) const override {
    for (const auto& operation : request.success()) {
      if (operation.request_range().revision() <= newest) continue;
      return store::ErrorStatus(store::Error::kFutureRevision);
    }
    etcdserverpb::TxnResponse response;
    response.set_succeeded(true);
    if (txn_value_bytes > 0) {
      if (!grows(txn_value_bytes)) return false;
      response.add_responses()->mutable_response_range()->add_kvs()->set_value(
          std::string(txn_value_bytes, 'v'));
    }
    pieces->push_back(response.SerializeAsString());
    return true;
  }
  absl::StatusOr<std::unique_ptr<store::EtcdSnapshot>> PlanBackup(
      const std::string&, const base::OnProgress&) const override {
    return absl::UnimplementedError("not here");
  }
  absl::Status WithView(ReadView) const override { return absl::UnimplementedError("not here"); }
  absl::Status HashKv(int64_t revision, etcdserverpb::HashKVResponse* response) const override {
    if (revision > newest) return store::ErrorStatus(store::Error::kFutureRevision);
    response->set_hash(77);
    response->set_hash_revision(revision);
    return absl::OkStatus();
  }
  uint64_t state_hash() const override { return 0x500000003; }
  int64_t revision() const override { return newest; }
  absl::StatusOr<std::vector<int64_t>> Leases() const override { return std::vector<int64_t>(); }
  absl::StatusOr<std::vector<std::string>> KeysOfLease(int64_t) const override {
    return std::vector<std::string>();
  }
  raft::Term applied_term() const override { return node_term; }
  raft::Index applied_index() const override { return raft::Index(9); }
  std::shared_ptr<const store::AuthView> auth() const override {
    return std::make_shared<const store::AuthView>();
  }
  bool auth_enabled() const override { return false; }
  uint64_t auth_version() const override { return 0; }
  Membership membership() const override { return known; }
  std::vector<etcdserverpb::AlarmMember> alarms() const override { return raised; }
  bool no_space() const override {
    return std::any_of(raised.begin(), raised.end(), [](const etcdserverpb::AlarmMember& alarm) {
      return alarm.alarm() == etcdserverpb::NOSPACE;
    });
  }
  std::vector<store::LimitState> limits() const override { return {}; }
  std::shared_ptr<const std::vector<store::Limit>> request_limits() const override {
    return nullptr;
  }
  absl::StatusOr<datum::limits::LimitSetRequest> CountFor(const store::Limit&) const override {
    return absl::UnimplementedError("not here");
  }
  int64_t size_bytes() const override { return size; }
  int64_t size_in_use_bytes() const override { return 40; }

  int64_t newest = 5;
  Membership known;
  raft::Term node_term;
  std::vector<etcdserverpb::AlarmMember> raised;
  int64_t size = 100;
  uint64_t large_answer = 10;
  bool in_memory = false;
  size_t txn_value_bytes = 0;
};

class FakeCall : public rpc::Call {
 public:
  std::optional<std::string_view> Metadata(std::string_view name) const override {
    if (name == "hasleader" && hasleader) return "true";
    return std::nullopt;
  }
  base::TimePoint deadline() const override { return until; }
  std::string peer() const override { return "test"; }
  bool cancelled() const override { return gone; }

  bool gone = false;
  bool hasleader = false;
  base::TimePoint until = base::kForever;
};

class ServicesTest : public testing::Test {
 protected:
  ServicesTest()
      : gate_(GateOptions{.cluster_id = 11, .member_id = 22, .max_request_bytes = 1000}, &replica_,
              &clock_),
        quota_(&state_, 1 << 20),
        space_(&gate_, &state_, &quota_),
        kv_(&gate_, &space_, &state_, &memory_, &compactions_, 4, RunNow),
        maintenance_(&gate_, &state_, &transfers_, RunNow, 1 << 20),
        changer_(&replica_, &state_, &clock_),
        cluster_(&gate_, &state_, &changer_,
                 {.strict_reconfig_check = true,
                  .connections = {.self = 22,
                                  .steady = [](uint64_t) { return true; },
                                  .connected = [](uint64_t) { return true; }},
                  .salt = [] { return uint64_t{1}; }}) {
    AddMember(22, "a", "http://h:1");
    AddMember(33, "b", "http://h:2");
    AddMember(44, "c", "http://h:3");
    state_.known.index = raft::Index(6);
    replica_.node.self = raft::NodeId(22);
    replica_.node.leader = raft::NodeId(22);
    replica_.node.term = raft::Term(3);
    kv_.Register(&registry_);
    maintenance_.Register(&registry_);
    cluster_.Register(&registry_);
  }

  static bool RunNow(const std::function<void()>& job) {
    job();
    return true;
  }

  void AddMember(uint64_t id, const std::string& name, const std::string& url) {
    Member& member = state_.known.members[id];
    member.id = id;
    member.name = name;
    member.peer_urls = {url};
  }

  // Runs a method to its end, and checks that it ends exactly once.
  template <typename Response, typename Request>
  absl::StatusOr<Response> Ask(const std::string& path, const Request& request) {
    const auto* handler = std::get_if<rpc::UnaryHandler>(registry_.Find("/etcdserverpb." + path));
    if (handler == nullptr) return absl::UnimplementedError(path);
    int ended = 0;
    absl::Status status;
    Response response;
    (*handler)(call_, request.SerializeAsString(), [&](absl::Status result, std::string bytes) {
      ++ended;
      status = result;
      EXPECT_TRUE(response.ParseFromString(bytes));
    });
    EXPECT_EQ(ended, 1);
    if (!status.ok()) return status;
    return response;
  }

  FakeClock clock_;
  FakeReplica replica_;
  FakeState state_;
  FakeCall call_;
  Gate gate_;
  Quota quota_;
  SpaceGate space_;
  AnswerMemory memory_{1000, 1};
  CompactionWaiters compactions_;
  KvService kv_;
  Transfers transfers_;
  MaintenanceService maintenance_;
  ConfigurationChanger changer_;
  ClusterService cluster_;
  MethodRegistry registry_;
};

inline etcdserverpb::PutRequest PutOf(const std::string& key) {
  etcdserverpb::PutRequest put;
  put.set_key(key);
  return put;
}

}  // namespace server
