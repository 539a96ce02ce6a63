// SPDX-License-Identifier: Apache-2.0

#include "server/start/takeover/conversion.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/progress.h"
#include "base/random.h"
#include "base/status.h"
#include "glog/logging.h"
#include "server/api/lease_service.h"
#include "server/disk/state_options.h"
#include "server/start/takeover/etcd_command.h"
#include "server/start/takeover/etcd_rights.h"
#include "store/auth/auth_change.h"
#include "store/auth/auth_record.h"
#include "store/backup/first_state.h"
#include "store/backup/snapshot_import.h"
#include "store/kv_machine.h"

namespace server {
namespace {

using datum::etcd_log::Entry;

constexpr size_t kBatchEntries = 10'000;
constexpr size_t kBatchBytes = 4 << 20;

absl::StatusOr<store::ImportOptions> ImportOptionsOf(const EtcdData& etcd) {
  store::ImportOptions options;
  std::vector<raft::NodeId> voters;
  std::vector<raft::NodeId> learners;
  for (const auto& [id, member] : etcd.members.members) {
    options.members.push_back(member);
    (member.is_learner() ? learners : voters).emplace_back(id);
  }
  options.configuration = raft::Configuration(std::move(voters), std::move(learners));
  options.removed = etcd.members.removed;
  // The first entry of a cluster only names a member.
  options.position = {raft::Term(etcd.term()), raft::Index(std::max<uint64_t>(etcd.applied, 1))};
  RETURN_IF_ERROR(etcd.database->ForEach("alarm", [&](std::string_view key, std::string_view) {
    etcdserverpb::AlarmMember alarm;
    if (!alarm.ParseFromArray(key.data(), static_cast<int>(key.size()))) {
      return absl::DataLossError("etcd's database has an alarm that cannot be read");
    }
    if (alarm.alarm() == etcdserverpb::NOSPACE || alarm.alarm() == etcdserverpb::CORRUPT) {
      options.alarms.push_back({alarm.memberid(), static_cast<store::AlarmKind>(alarm.alarm())});
    }
    return absl::OkStatus();
  }));
  return options;
}

// Applies etcd's entries to the state, each at its own index.
class Replay {
 public:
  Replay(const EtcdData& etcd, const Config& config, store::KvMachine* machine,
         const Proceed& proceed)
      : etcd_(etcd),
        config_(config),
        machine_(*machine),
        proceed_(proceed),
        auth_(*machine->auth()),
        last_(machine->applied()) {}

  absl::Status Run() {
    RETURN_IF_ERROR(etcd_.log.ForEachAfter(last_.index.value(),
                                           [this](const Entry& entry) { return Take(entry); }));
    Add(raft::EntryKind::kFormat, store::EncodeFormat(kFormatOfTakeover));
    return ApplyBatch();
  }

  // etcd's users and roles.
  const store::AuthView& auth() const { return auth_; }

 private:
  absl::Status Take(const Entry& entry) {
    absl::Status applied;
    const auto keys_of_lease = [&](int64_t lease) {
      applied.Update(ApplyBatch());
      auto keys = machine_.KeysOfLease(lease);
      applied.Update(keys.status());
      return keys;
    };
    const auto request = TranslateEtcdCommand(
        entry.type() == Entry::COMMAND ? entry.data() : "",
        {auth_, keys_of_lease, etcd_.minor_version == 4, static_cast<int>(config_.bcrypt_cost),
         LeaseTtlMin(config_.election_timeout)});
    RETURN_IF_ERROR(applied);
    if (!request.ok()) {
      return {
          request.status().code(),
          absl::StrCat("entry ", entry.index(), " of etcd's log: ", request.status().message())};
    }
    if (request->has_value()) {
      Add(raft::EntryKind::kCommand, (*request)->SerializeAsString());
    } else {
      Add(raft::EntryKind::kLeaderStart, "");
    }
    if (request->has_value() && store::AuthChange::Handles(**request)) {
      // The next translation needs the new users.
      RETURN_IF_ERROR(ApplyBatch());
      if (results_.back().status.ok()) auth_ = EtcdAuthAfter(auth_, **request, *machine_.auth());
    }
    const bool is_full = batch_.size() >= kBatchEntries || batch_bytes_ >= kBatchBytes;
    return is_full ? ApplyBatch() : absl::OkStatus();
  }

  void Add(raft::EntryKind kind, std::string command) {
    last_.index = last_.index + 1;
    batch_bytes_ += command.size();
    batch_.push_back({std::make_shared<raft::Entry>(raft::Entry{
        .term = last_.term, .index = last_.index, .kind = kind, .command = std::move(command)})});
  }

  absl::Status ApplyBatch() {
    // Refused commands are no error here. etcd has refused them too, and told the client.
    machine_.Apply(batch_, &results_);
    if (machine_.lost()) return absl::DataLossError("the new state is damaged; check the disk");
    machine_.SettleIfDue();
    batch_.clear();
    batch_bytes_ = 0;
    log_.Note(base::ShareOf(last_.index.value() - first_,
                            std::max(etcd_.log.last().index, first_) - first_));
    return proceed_();
  }

  const EtcdData& etcd_;
  const Config& config_;
  store::KvMachine& machine_;
  const Proceed& proceed_;
  store::AuthView auth_;
  // The position of the last entry in batch_, or of the state.
  raft::LogPosition last_;
  const uint64_t first_ = last_.index.value();
  base::ProgressLog log_{"takeover converts part=log"};
  std::vector<raft::ApplyItem> batch_;
  size_t batch_bytes_ = 0;
  // The results of the last batch.
  std::vector<raft::ApplyResult> results_;
};

// etcd can give a role the same range twice, and no command of Datum does. So the roles are written
// directly into the state.
void StoreRoles(const store::AuthView& auth, store::Engine* engine) {
  for (const auto& [name, role] : auth.roles) {
    const std::string key = std::string(store::kAuthRolePrefix) + name;
    const std::string value = role->SerializeAsString();
    const store::WriteOperation put = {.family = store::Family::kAuth, .key = key, .value = value};
    engine->Write({&put, 1});
  }
}

}  // namespace

absl::StatusOr<Converted> ConvertEtcdData(const EtcdData& etcd, const Config& config,
                                          const std::string& directory, const Proceed& proceed) {
  ASSIGN_OR_RETURN(store::ImportOptions options, ImportOptionsOf(etcd));
  options.spool_path = directory + "/spool";
  options.first_state = etcd.backup_hash != 0
                            ? etcd.backup_hash
                            : std::max(base::EntropySeed(), store::kEmptyFirstState + 1);
  options.format = kFormatOfTakeover;
  base::ProgressLog log("takeover converts part=database");
  options.on_progress = [&](double done) {
    log.Note(done);
    return proceed();
  };
  ASSIGN_OR_RETURN(auto engine, OpenStateEngine(config, directory));
  RETURN_IF_ERROR(store::ImportSnapshot(*etcd.database, options, engine.get()).status());
  store::Engine* const state = engine.get();
  ASSIGN_OR_RETURN(const auto machine,
                   store::KvMachine::Open(std::move(engine), MachineOptionsOf(config)));
  Replay replay(etcd, config, machine.get(), proceed);
  RETURN_IF_ERROR(replay.Run());
  StoreRoles(replay.auth(), state);
  // The data does not show the patch level of etcd.
  LOG_IF(WARNING, replay.auth().enabled && etcd.minor_version <= 6 && !config.public_member_list)
      << "member list needs a login cause=\"etcd before 3.4.42, 3.5.28 and 3.6.9 needed none\" "
         "help=\"older clients such as Patroni 3 need --public-member-list on all members\"";
  machine->Flush();
  ASSIGN_OR_RETURN(const raft::LogPosition durable, machine->persisted_applied());
  if (durable != machine->applied()) return absl::DataLossError("the new state was not written");
  return Converted{durable, machine->revision(), options.position.index, options.configuration};
}

}  // namespace server
