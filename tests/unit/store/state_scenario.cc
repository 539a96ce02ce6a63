// SPDX-License-Identifier: Apache-2.0

#include "tests/unit/store/state_scenario.h"

#include <algorithm>
#include <filesystem>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "store/engine/rocks_engine.h"
#include "store/format/errors.h"
#include "store/format/state_format.h"
#include "store/history/retention_pass.h"
#include "store/policy/policy_state.h"
#include "tests/unit/store/file_damage.h"
#include "tests/unit/store/forwarding_engine.h"
#include "tests/unit/store/restored_state.h"

namespace store {
namespace {

using etcdserverpb::InternalRaftRequest;

constexpr uint64_t kTerm = 3;
constexpr uint64_t kShortHistory = 30;

RandomRequests::Sizes RandomSizes(base::Random* random) {
  const uint64_t lag = random->Chance(0.4) ? kShortHistory : 2000;
  return {.keys_per_letter = random->Chance(0.2) ? 1U : 10U,
          .value_bytes = random->Chance(0.5) ? 9U : 200U,
          .compaction_lag = lag,
          .read_lag = lag / 2};
}

// Large values and retained history.
absl::StatusOr<uint64_t> ValueBytesInFiles(const KvMachine& machine) {
  uint64_t bytes = 0;
  RETURN_IF_ERROR(machine.WithView([&](const auto& view) {
    for (const Family family : {Family::kValue, Family::kRetained}) {
      ASSIGN_OR_RETURN(const std::vector<Extent> extents, view->backing->engine->Extents(family));
      for (const Extent& extent : extents) bytes += extent.value_bytes;
    }
    return absl::OkStatus();
  }));
  return bytes;
}

const std::map<std::optional<Error>, std::string> kRefusals = {
    {Error::kPermissionDenied, "refusal by rights"},
    {Error::kLimitReached, "refusal by a limit"},
    {Error::kNoSpace, "refusal by an alarm"},
    {Error::kReviewNeeded, "refusal for a review"},
    {Error::kValuesNotChecked, "refusal by a newer policy"},
    {Error::kUndecodable, "refusal of a text"},
};

// The model does not know the details in the errors of policies.
std::string RefusalOf(const absl::Status& result) {
  const std::optional<Error> error = ErrorOf(result);
  return std::string(
      (error && *error >= Error::kPolicyNotFound ? ErrorStatus(*error) : result).message());
}

}  // namespace

StateScenario::StateScenario(uint64_t seed, std::string directory, Happened* happened)
    : random_(seed),
      root_(std::move(directory)),
      happened_(*happened),
      // With flipped bits, a false report of damage could go unnoticed.
      flips_bits_(seed % 3 != 0),
      retains_(seed % 2 == 0),
      sizes_(RandomSizes(&random_)),
      requests_(&random_, &model_, sizes_) {
  std::filesystem::create_directories(root_ + "/last-snapshot");
  state_ = NewStatePath();
  if (retains_) AppendFormat(kFormatOfHistory);
  if (seed % 3 == 2) AppendFormat(kFormatOfPolicies);
  for (const InternalRaftRequest& command : guards_.FirstCommands()) Append(command);
}

StateScenario::~StateScenario() {
  machine_.reset();
  std::filesystem::remove_all(root_);
}

absl::Status StateScenario::Run(int steps) {
  for (int step = 0; step < steps; ++step) {
    absl::Status status = Judge(step == 0 ? Restart() : Step());
    if (status.ok() && machine_->lost()) {
      ++happened_["damage reported"];
      status = Judge(absl::DataLossError("the state is lost"));
      // A restart may find a state that seems whole.
      if (status.ok() && random_.Chance(0.3)) status = Judge(Restart());
      if (status.ok() && machine_->lost()) status = Repair();
    }
    if (!status.ok()) {
      return absl::InternalError(absl::StrCat("step ", step, ": ", status.ToString()));
    }
  }
  return absl::OkStatus();
}

absl::Status StateScenario::RunReviews(int steps) {
  AppendFormat(base::kNewestFormat);
  RETURN_IF_ERROR(Restart());
  for (int step = 0; step < steps; ++step)
    RETURN_IF_ERROR(random_.Chance(0.6) ? Review() : Write());
  return absl::OkStatus();
}

absl::Status StateScenario::Judge(const absl::Status& result) {
  for (const absl::Status& status : {std::exchange(interrupted_, absl::OkStatus()), result}) {
    if (status.ok()) continue;
    if (!absl::IsDataLoss(status) && !absl::IsUnavailable(status)) return status;
    if (flipped_ && machine_->lost()) continue;
    return absl::InternalError(absl::StrCat(
        flipped_ ? "damage, but the state is not lost: " : "damage without a flipped bit: ",
        status.message()));
  }
  return absl::OkStatus();
}

absl::Status StateScenario::Step() {
  const uint64_t what = random_.Below(200);
  if (what < 80) return On(Thread::kApply, [&] { return Write(); });
  if (what < 120) return On(Thread::kUpkeep, [&] { return Upkeep(); });
  if (what < 124) return CompactWhileIdle();
  if (what < 128) return On(Thread::kUpkeep, [&] { return FinishCompaction(); });
  if (what < 132) return SetLimit();
  if (what < 135) return Restart();
  if (what < 137) return MoveToSnapshot();
  if (what < 143 && flips_bits_) {
    FlipRandomBit();
    // Scans come first, because other reads are more likely to notice the damage.
    RETURN_IF_ERROR(Reads().CheckWholeStore());
  }
  if (what == 143 || what == 144) return MoveToBackup();
  if (what == 145 || what == 146) return CheckSpace();
  if (has_policies_ && what >= 147 && what < 159)
    return On(Thread::kApply, [&] { return Review(); });
  if (retains_ && what >= 190) return Retain();
  if (retains_ && what >= 175) {
    RETURN_IF_ERROR(retention_.CheckHistory(*machine_));
    for (int i = 0; i < 4; ++i) RETURN_IF_ERROR(retention_.CheckMoment(*machine_));
  }
  for (int i = 0; i < 8 && !machine_->lost(); ++i) {
    RETURN_IF_ERROR(On(Thread::kRead, [&] { return Read(); }));
  }
  return absl::OkStatus();
}

absl::Status StateScenario::On(Thread thread, absl::FunctionRef<absl::Status()> work) {
  const Thread before = std::exchange(running_, thread);
  absl::Status status = work();
  running_ = before;
  return status;
}

void StateScenario::Interrupt(double probability) {
  if (running_ == Thread::kNone || machine_->lost() || !random_.Chance(probability)) return;
  ++happened_["interruption"];
  const Thread waiting = running_;
  interrupted_.Update(On(Thread::kNone, [&] {
    if (waiting != Thread::kApply) RETURN_IF_ERROR(Write());
    if (waiting == Thread::kUpkeep) return absl::OkStatus();
    if (random_.Chance(0.7)) return Upkeep();
    if (waiting == Thread::kRead && sizes_.compaction_lag == kShortHistory) {
      // This compaction overtakes the view that is being read.
      AppendCompaction(model_.revision());
      RETURN_IF_ERROR(CatchUp());
    }
    return FinishCompaction();
  }));
}

void StateScenario::Append(const InternalRaftRequest& request) {
  auto entry = std::make_shared<raft::Entry>();
  entry->index = raft::Index(log_.size() + 1);
  entry->term = raft::Term(kTerm);
  InternalRaftRequest timed = request;
  if (retains_) timed.set_time_ms(static_cast<uint64_t>(NowMs()));
  timed.set_by_server(!request.has_header());
  entry->command = timed.SerializeAsString();
  Logged& logged = log_.emplace_back(Logged{entry, request});
  const int64_t before = model_.revision();
  logged.answer = guards_.Apply(timed, &logged.refusal);
  if (request.policy().has_judge() && model_.revision() > before) logged.undone_as = before + 1;
  retention_.NoteTime(static_cast<int64_t>(timed.time_ms()));
  if (request.retention().has_purge()) ++happened_["purge"];
}

void StateScenario::AppendFormat(base::Format format) {
  auto entry = std::make_shared<raft::Entry>();
  entry->index = raft::Index(log_.size() + 1);
  entry->term = raft::Term(kTerm);
  entry->kind = raft::EntryKind::kFormat;
  entry->command = EncodeFormat(format);
  log_.push_back({entry});
  has_policies_ |= format >= kFormatOfPolicies;
}

void StateScenario::AppendCompaction(int64_t revision) {
  InternalRaftRequest request;
  request.mutable_compaction()->set_revision(revision);
  Append(request);
}

void StateScenario::AppendReadOfOldest() {
  InternalRaftRequest request;
  // The oldest revision needs the versions that the background work copies.
  auto* const range = request.mutable_txn()->add_success()->mutable_request_range();
  range->set_key("a");
  range->set_range_end("z");
  range->set_revision(std::max<int64_t>(model_.compact_revision(), 1));
  request.mutable_txn()->add_success()->mutable_request_put()->set_key(requests_.Key());
  if (has_policies_) {
    request.set_checked_edition(INT64_MAX);
    request.set_bypass_reason("no policy may refuse this put");
  }
  Append(request);
}

absl::Status StateScenario::Write() {
  const uint64_t what = random_.Below(100);
  InternalRaftRequest request;
  if (what < 12) {
    // These changes are stored in packs.
    for (int i = 0; i < 40; ++i) {
      request.mutable_put()->set_key(requests_.Key());
      request.mutable_put()->set_value(absl::StrCat(random_.Next()));
      Append(request);
    }
  } else if (what >= 88) {
    for (const InternalRaftRequest& command : guards_.NextCommands(requests_.Next()))
      Append(command);
  } else if (what < 16) {
    // From the first of these on, large values are stored apart.
    AppendFormat(random_.Between(kFormatOfValuesApart, base::kNewestFormat));
  } else if (what < 24) {
    AppendReadOfOldest();
  } else {
    for (uint64_t i = random_.Between(1, 6); i > 0; --i) {
      Append(guards_.FromClient(requests_.Next(), retains_));
    }
  }
  return CatchUp();
}

absl::Status StateScenario::SetLimit() {
  const Limit limit = guards_.NextLimit(requests_.Key().substr(0, random_.Below(2)), !retains_);
  InternalRaftRequest request;
  const absl::Status counted = On(Thread::kRead, [&] {
    ASSIGN_OR_RETURN(*request.mutable_limit_set(), machine_->CountFor(limit));
    Interrupt(0.7);
    return absl::OkStatus();
  });
  if (ErrorOf(counted) == Error::kCountOutdated) return absl::OkStatus();
  RETURN_IF_ERROR(counted);
  ++happened_["limit"];
  Append(request);
  return On(Thread::kApply, [&] { return CatchUp(); });
}

absl::Status StateScenario::Review() {
  for (int i = 0; i < 10; ++i) {
    const int64_t before = model_.revision();
    Append(guards_.NextPolicyCommand(&requests_));
    const datum::policy::Command& command = log_.back().request.policy();
    const char* const write = command.has_step()    ? "write of a rollout"
                              : command.has_judge() ? "undo"
                                                    : "approved write";
    if (model_.revision() > before) ++happened_[write];
    if (random_.Chance(0.3)) Append(guards_.FromClient(requests_.Next(), retains_));
    if (random_.Chance(0.3)) Append(guards_.FromOutside(requests_.Next(), retains_));
  }
  RETURN_IF_ERROR(CatchUp());
  return guards_.policies().CheckState(*machine_);
}

absl::Status StateScenario::Retain() {
  InternalRaftRequest request;
  if (retention_.is_finished() && random_.Chance(0.6)) {
    *request.mutable_retention() = retention_.NextCommand();
    Append(request);
    RETURN_IF_ERROR(random_.Chance(0.5) ? Write() : CatchUp());
  }
  return Pass(/*is_quiet=*/false);
}

absl::Status StateScenario::Pass(bool is_quiet) {
  InternalRaftRequest request;
  std::optional<RetentionPass> pass;
  RETURN_IF_ERROR(machine_->WithView([&](const std::shared_ptr<const View>& view) {
    pass.emplace(view, NowMs(), static_cast<int>(random_.Between(2, 40)));
    return absl::OkStatus();
  }));
  const RetentionModel::Counts dropped = retention_.BeginPass(NowMs());
  while (!pass->done()) {
    // The leader has changed.
    if (!is_quiet && random_.Chance(0.01)) return absl::OkStatus();
    if (!is_quiet && random_.Chance(0.1)) RETURN_IF_ERROR(Write());
    bool is_refused = false;
    RETURN_IF_ERROR(machine_->WithView([&](const auto& /*view*/) {
      ASSIGN_OR_RETURN(const auto step, pass->Next());
      if (!step.has_value()) return absl::OkStatus();
      *request.mutable_retention()->mutable_step() = *step;
      Append(request);
      is_refused = !log_.back().refusal.empty();
      happened_["recount"] += step->recounts_size();
      if (step->ends_purges()) retention_.NotePurged();
      happened_["retained copy"] += step->adds_size();
      happened_["retained drop"] += step->drops_size();
      // The log has the step, so it is applied even if this state is lost before that.
      if (step->has_finishes()) retention_.NoteFinished();
      return absl::OkStatus();
    }));
    RETURN_IF_ERROR(CatchUp());
    if (is_refused) return absl::OkStatus();
  }
  return retention_.CheckDropped(*machine_, dropped);
}

absl::Status StateScenario::CheckSpace() {
  Append(GuardModel::Alarm(etcdserverpb::NOSPACE, false));
  // The values at the compact revision stay, so that one gets a small put.
  AppendReadOfOldest();
  AppendCompaction(model_.revision());
  RETURN_IF_ERROR(CatchUp());
  // The second pass counts what the first has copied.
  for (int i = 0; retains_ && i < 2; ++i) RETURN_IF_ERROR(Pass(/*is_quiet=*/true));
  if (retains_) RETURN_IF_ERROR(retention_.CheckOwners(*machine_));
  const uint64_t live = model_.live_bytes();
  const uint64_t retained = machine_->retained_bytes();
  uint64_t policy_bytes = 0;
  RETURN_IF_ERROR(machine_->WithView([&](const auto& view) {
    return ForEachPolicyRecord(*view->reader, kPolicyRecords, [&](auto, std::string_view bytes) {
      policy_bytes += bytes.size();
      return absl::OkStatus();
    });
  }));
  RETURN_IF_ERROR(SameAnswer("the size for the quota", absl::StrCat(machine_->size_bytes()),
                             absl::StrCat(live + retained + policy_bytes)));
  RETURN_IF_ERROR(FinishCompaction());
  uint64_t stored = 0;
  // RocksDB compacts on its own threads.
  for (int steps = 0; steps < 20'000; ++steps, std::this_thread::yield()) {
    RETURN_IF_ERROR(machine_->ReclaimStep({.dead_share = 0.005}).status());
    ASSIGN_OR_RETURN(stored, ValueBytesInFiles(*machine_));
    // The quota does not count the summary of a retained change.
    if (stored > live + live / 10 + retained + retained / 2) continue;
    ++happened_["space"];
    return absl::OkStatus();
  }
  return absl::InternalError(absl::StrCat("the files have ", stored, " bytes of values for ", live,
                                          " live and ", retained, " retained ones"));
}

absl::Status StateScenario::CatchUp() {
  while (machine_->applied().index.value() < log_.size()) {
    const size_t first = machine_->applied().index.value();
    const size_t end = std::min<size_t>(log_.size(), first + (random_.Chance(0.3) ? 2 : 64));
    std::vector<raft::ApplyItem> items;
    for (size_t at = first; at < end; ++at) items.push_back({log_[at].entry, true});
    std::vector<raft::ApplyResult> results;
    machine_->Apply(items, &results);
    for (size_t at = first; at < end; ++at) {
      const Logged& logged = log_[at];
      const raft::ApplyResult& result = results.at(at - first);
      if (absl::IsUnavailable(result.status)) return result.status;
      const auto refusal = kRefusals.find(ErrorOf(result.status));
      if (refusal != kRefusals.end()) ++happened_[refusal->second];
      const bool compared = result.status.ok() && logged.answer.has_value();
      const std::string got =
          compared ? WithoutTerm(logged.request, result.response, kTerm) : RefusalOf(result.status);
      const std::string expected = logged.refusal + logged.answer.value_or("");
      if (got != expected) return SameAnswer(logged.request.ShortDebugString(), got, expected);
      if (datum::policy::Outcome outcome;
          logged.request.policy().has_judge() && outcome.ParseFromString(result.response))
        RETURN_IF_ERROR(SameAnswer("the undo in " + outcome.ShortDebugString(),
                                   absl::StrCat(outcome.undone_as()),
                                   absl::StrCat(logged.undone_as)));
    }
    const uint64_t known = std::exchange(log_[end - 1].state_hash, machine_->state_hash());
    if (known != 0 && known != machine_->state_hash()) {
      return absl::InternalError("a replay leads to another state hash");
    }
  }
  return absl::OkStatus();
}

absl::Status StateScenario::Upkeep() {
  // An interruption could wait for a lock that this work holds.
  if (random_.Chance(0.3)) return On(Thread::kNone, [&] { return Reclaim(); });
  const uint64_t what = random_.Below(20);
  if (what < 7) return machine_->CompactStep(random_.Between(1, 30)).status();
  if (what < 11) machine_->SettleIfDue();
  if (what < 16) {
    for (int i = 0; i < 10 && machine_->CountStep();) ++i;
    return absl::OkStatus();
  }
  if (what < 17) return machine_->ScrubStep(random_.Between(1, 50'000)).status();
  machine_->Flush();
  return machine_->CheckFiles();
}

absl::Status StateScenario::Reclaim() {
  const ReclaimLimits limits = {.dead_share = random_.Chance(0.5) ? 0.01 : 0.7,
                                .room_bytes = random_.Chance(0.3) ? 4000 : UINT64_MAX};
  bool more = true;
  for (uint64_t steps = random_.Between(1, 12); more && steps > 0; --steps) {
    ASSIGN_OR_RETURN(more, machine_->ReclaimStep(limits));
  }
  if (machine_->format() >= kFormatOfValuesApart) ++happened_["reclaim"];
  return absl::OkStatus();
}

absl::Status StateScenario::FinishCompaction() {
  const int64_t dropped_to = machine_->dropped_to();
  for (bool more = true; more;) {
    ASSIGN_OR_RETURN(more, machine_->CompactStep(100));
  }
  if (machine_->dropped_to() > dropped_to) ++happened_["compaction"];
  return absl::OkStatus();
}

absl::Status StateScenario::CompactWhileIdle() {
  const int64_t lag = (model_.revision() - model_.compact_revision()) * 3 / 4;
  AppendCompaction(model_.revision() - lag);
  RETURN_IF_ERROR(CatchUp());
  RETURN_IF_ERROR(FinishCompaction());
  if (random_.Chance(0.5)) AppendReadOfOldest();
  return Write();
}

ModelReads StateScenario::Reads() {
  return {*machine_, model_, random_, requests_, [this] { Interrupt(0.1); }};
}

absl::Status StateScenario::Read() {
  const ModelReads reads = Reads();
  RETURN_IF_ERROR(reads.CheckNumbers());
  ++happened_["read"];
  const uint64_t what = random_.Below(40);
  if (what < 22) return reads.CheckRange();
  if (what < 25) return reads.CheckPages();
  if (what < 34) return reads.CheckChanges();
  if (what < 37) return reads.CheckLeases();
  if (what < 39) return CheckHash();
  ++happened_["backup"];
  return reads.CheckBackup(root_ + "/backup");
}

absl::Status StateScenario::CheckHash() {
  const int64_t revision = std::max<int64_t>(model_.compact_revision(), 1);
  const absl::StatusOr<KvMachine::Hash> hash = machine_->HashKv(revision);
  if (revision < model_.compact_revision() && ErrorOf(hash.status()) == Error::kCompacted) {
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(hash.status());
  const uint32_t known = kv_hashes_.emplace(revision, hash->hash).first->second;
  return SameAnswer("HashKV", absl::StrCat(hash->hash), absl::StrCat(known));
}

void StateScenario::FlipRandomBit() {
  // The same numbers are drawn whatever files there are.
  const uint64_t kind = random_.Below(20);
  const uint64_t which = random_.Next();
  const uint64_t place = random_.Next();
  const int bit = static_cast<int>(random_.Below(8));
  const std::vector<std::string> paths = FilesNamed(state_, kind == 0 ? "MANIFEST" : ".sst");
  if (paths.empty()) return;
  const std::string& path = paths[which % paths.size()];
  std::error_code deleted;
  const uint64_t bytes = std::filesystem::file_size(path, deleted);
  if (deleted || bytes < 64) return;
  // The first block and the footer are small, and RocksDB treats them specially.
  const uint64_t offset = kind >= 10  ? place % 32
                          : kind >= 8 ? bytes - 1 - place % 64
                                      : place % bytes;
  if (!FlipBit(path, offset, bit)) return;
  flipped_ = true;
  ++happened_["flipped bit"];
}

absl::StatusOr<std::unique_ptr<Engine>> StateScenario::OpenEngine(const std::string& directory) {
  RocksOptions options;
  options.directory = directory;
  options.block_cache_bytes = random_.Chance(0.7) ? 0 : 1 << 20;
  options.family_write_buffer_bytes = 64 << 10;
  options.block_bytes = 256;
  options.file_bytes = 512;
  options.direct_bytes = 4 << 10;
  ASSIGN_OR_RETURN(std::unique_ptr<Engine> engine, RocksEngine::Open(options));
  engine->NoteValuesCached(log_.size() % 2 == 0);
  return std::make_unique<InterruptedEngine>(std::move(engine), [this] { Interrupt(0.004); });
}

// RocksDB has no WAL here. So a close without a flush is a crash.
absl::Status StateScenario::Restart() {
  raft::Index persisted;
  if (machine_ != nullptr) {
    const bool clean = random_.Chance(0.3);
    if (clean) machine_->Flush();
    ++happened_[clean ? "clean restart" : "crash"];
    persisted = machine_->persisted_applied().value_or(raft::LogPosition()).index;
    machine_.reset();
  }
  KvMachineOptions options;
  options.index.cache_bytes = random_.Chance(0.5) ? 0 : 1 << 20;
  options.index.value_cache_bytes = random_.Chance(0.7) ? 0 : 1 << 20;
  // A disk without room for the temporary file makes jobs look their values up.
  options.spool_path = root_ + (log_.size() % 3 == 0 ? "/missing/spool" : "/spool");
  options.apart_bytes_min = sizes_.value_bytes / 2;
  options.index.recent_bytes = random_.Chance(0.3) ? 20 << 10 : 100 << 10;
  options.index.counted_block_keys = static_cast<int64_t>(random_.Between(1, 8));
  if (random_.Chance(0.4)) options.part_bytes = 100;
  auto engine = OpenEngine(state_);
  auto opened = engine.ok() ? KvMachine::Open(*std::move(engine), options) : engine.status();
  if (!opened.ok()) {
    machine_ = KvMachine::OpenLost(options);
    return opened.status();
  }
  machine_ = *std::move(opened);
  // A damaged MANIFEST can look like one that ends earlier. The log then has the rest.
  if (machine_->applied().index < persisted && !flipped_) {
    return absl::InternalError("a restart has lost flushed entries");
  }
  return On(Thread::kApply, [&] { return CatchUp(); });
}

absl::Status StateScenario::MoveToSnapshot() {
  const std::string outgoing = root_ + "/outgoing";
  std::filesystem::remove_all(outgoing);
  RETURN_IF_ERROR(machine_->Checkpoint(outgoing));
  const bool rots = flips_bits_ && random_.Chance(0.2);
  const std::vector<std::string> tables = FilesNamed(outgoing, ".sst");
  const std::string incoming = NewStatePath();
  int pieces = 0;
  const auto is_cut = [&] { return ++pieces == 6; };
  if (rots && !tables.empty() && FlipBit(tables.back(), 10)) {
    // The file is a hard link to one of the state.
    flipped_ = true;
    if (absl::IsDataLoss(Transfer(outgoing, incoming, state_, is_cut))) return absl::OkStatus();
    return absl::InternalError("a file that was damaged after the checkpoint was accepted");
  }
  const absl::Status sent = Transfer(outgoing, incoming, root_ + "/last-snapshot", is_cut);
  if (absl::IsDataLoss(sent)) machine_->DeclareLost(sent);
  RETURN_IF_ERROR(sent);
  ++happened_["snapshot"];
  return KeepAndInstall(incoming);
}

absl::Status StateScenario::MoveToBackup() {
  // A new cluster has no alarms.
  Append(GuardModel::Alarm(etcdserverpb::NOSPACE, false));
  RETURN_IF_ERROR(CatchUp());
  ASSIGN_OR_RETURN(const std::string saved, RecordsToRestore(*machine_));
  const std::string incoming = NewStatePath();
  ASSIGN_OR_RETURN(std::unique_ptr<Engine> engine, OpenEngine(incoming));
  RETURN_IF_ERROR(RestoreInto(*machine_, root_ + "/backup",
                              {.apart_bytes_min = sizes_.value_bytes / 2}, engine.get()));
  engine.reset();
  RETURN_IF_ERROR(KeepAndInstall(incoming));
  ++happened_["restore"];
  ASSIGN_OR_RETURN(const std::string restored, RecordsToRestore(*machine_));
  return SameAnswer("the restored records", restored, saved);
}

absl::Status StateScenario::KeepAndInstall(const std::string& directory) {
  std::filesystem::remove_all(root_ + "/last-snapshot");
  std::filesystem::copy(directory, root_ + "/last-snapshot");
  return Install(directory);
}

absl::Status StateScenario::Repair() {
  const std::string incoming = NewStatePath();
  std::filesystem::copy(root_ + "/last-snapshot", incoming);
  return Install(incoming);
}

absl::Status StateScenario::Install(const std::string& directory) {
  // A snapshot never carries damage.
  flipped_ = false;
  ASSIGN_OR_RETURN(std::unique_ptr<Engine> engine, OpenEngine(directory));
  RETURN_IF_ERROR(machine_->Install(std::move(engine)));
  std::filesystem::remove_all(std::exchange(state_, directory));
  for (bool ends_pass = false; !ends_pass;) {
    ASSIGN_OR_RETURN(const Scrubbed done, machine_->ScrubStep(1 << 20));
    ends_pass = done.ends_pass;
  }
  return CatchUp();
}

}  // namespace store
