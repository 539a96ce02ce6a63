// SPDX-License-Identifier: Apache-2.0

#include "server/start/host/local_host.h"

#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "base/random.h"
#include "base/status.h"
#include "server/archive/standby/standby_directory.h"
#include "server/backups/plain_backup.h"
#include "server/disk/directory_swap.h"
#include "server/disk/etcd_directory.h"
#include "server/disk/forced_cluster.h"
#include "server/disk/lost_promises.h"
#include "server/disk/space_watch.h"
#include "server/members/discovery.h"
#include "server/start/host/inspection.h"
#include "server/start/restoring/first_member.h"
#include "server/start/restoring/source.h"
#include "server/start/restoring/traces.h"
#include "server/start/takeover/preparation.h"

namespace server::start {
namespace {

uint64_t BytesOfFilesIn(const std::string& directory) {
  uint64_t bytes = 0;
  for (const std::string& name : NamesIn(directory)) {
    std::error_code error;
    const uint64_t size = std::filesystem::file_size(absl::StrCat(directory, "/", name), error);
    if (!error) bytes += size;
  }
  return bytes;
}

}  // namespace

LocalHost::~LocalHost() {
  if (directory_ != nullptr) RemoveWorkDirectory(config_.data_dir);
}

absl::Status LocalHost::Lock() {
  if (directory_ != nullptr || is_read_only()) return absl::OkStatus();
  auto opened = DataDir::Open(config_.data_dir);
  // An interrupted restore may have filled the disk.
  if (absl::IsResourceExhausted(opened.status())) {
    RemoveWorkDirectory(config_.data_dir);
    opened = DataDir::Open(config_.data_dir);
  }
  ASSIGN_OR_RETURN(directory_, std::move(opened));
  return absl::OkStatus();
}

absl::StatusOr<Directory> LocalHost::Inspect() {
  // The lock creates a file, so a directory without Datum's data is not locked. It may be refused,
  // and must then stay as it is.
  if (!OwnData(config_.data_dir).empty()) RETURN_IF_ERROR(Lock());
  ASSIGN_OR_RETURN(Directory found, InspectDirectory(config_.data_dir));
  // A waiting member shows its revision, so that a restore can begin above it. Before format 7, no
  // trail has that revision, so it is read from the data.
  const std::string& id = config_.restore.id;
  const bool waits = found.notes.has_rival() ||
                     (!id.empty() && !store::HasRestore(found.notes.roster().ancestry(), id));
  if (waits && found.has_member() && found.trail.index() == 0 && !found.has_unfinished_swap) {
    if (const auto work = Scratch(); work.ok())
      found.trail.set_revision(HighestKnownRevision(config_, {}, **work));
  }
  if (found.has_member() || found.has_unfinished_swap || directory_ == nullptr ||
      !Exists(directory_->meta()))
    return found;
  // meta-copy may be damaged or outdated. Opening the promises repairs it from meta/.
  const absl::Status repaired = OpenPromises(&files_, *directory_).status();
  if (!absl::IsDataLoss(repaired)) RETURN_IF_ERROR(repaired);
  return InspectDirectory(config_.data_dir);
}

std::optional<uint64_t> LocalHost::FreeBytes() {
  const absl::StatusOr<DiskSpace> space = ReadDiskSpace(config_.data_dir);
  return space.ok() ? std::optional(space->free_bytes) : std::nullopt;
}

absl::StatusOr<UnnotedEntries> LocalHost::ReadLog() { return InspectLog(config_.data_dir); }

Contents LocalHost::ReadContents() {
  const Copy copy = CopyIn(config_.data_dir);
  Contents contents;
  users_ = copy.read.ok() ? copy.users : nullptr;
  if (users_ == nullptr) return contents;
  contents.set_revision(copy.revision);
  contents.set_last_write_ms(copy.time_ms);
  contents.set_term(copy.term);
  contents.set_index(copy.index);
  contents.set_has_authentication(copy.has_authentication);
  return contents;
}

Traces LocalHost::ReadBackups() { return TracesInBackups(config_); }

Traces LocalHost::ReadArchive() { return TracesInArchive(config_, around_.archive); }

absl::StatusOr<FirstStart> LocalHost::PlanFirstStart(const Identity& identity) {
  RETURN_IF_ERROR(CheckNoEtcdData(config_));
  RETURN_IF_ERROR(Lock());
  Config first = ConfigOfFirstStart(config_, identity);
  if (first.initial_cluster.empty() && !config_.discovery.endpoints.empty()) {
    if (config_.dry_run)
      return absl::UnimplementedError("a dry run cannot register at --discovery-endpoints");
    ASSIGN_OR_RETURN(first.initial_cluster,
                     DiscoverMembers(config_, around_.clock, around_.stop_asked));
    first.initial_cluster_token = config_.discovery.token;
  }
  auto cluster = ComputeInitialCluster(first, PatientResolver(around_.stop_asked));
  if (around_.stop_asked()) return absl::CancelledError("ended before the first start");
  RETURN_IF_ERROR(cluster.status());
  return FirstStart{*std::move(cluster), first.initial_cluster_state == "existing",
                    TokenHash(first), DataDir::NewUuid()};
}

absl::StatusOr<std::shared_ptr<const std::string>> LocalHost::Scratch() {
  if (config_.dry_run) return MakeScratchDirectory();
  ASSIGN_OR_RETURN(const std::string work, ClearWorkDirectory(*directory_));
  return std::shared_ptr<const std::string>(new std::string(work), [this](const std::string* path) {
    Unstage();
    delete path;
  });
}

absl::StatusOr<Source> LocalHost::FindSource(const Identity& identity) {
  // A bad list or identity file must fail at the first member that restarts, while the old cluster
  // still has its quorum.
  RETURN_IF_ERROR(ComputeInitialCluster(config_, PatientResolver(around_.stop_asked)).status());
  const absl::Status keys = age::ReadIdentities(config_.restore.identity_file).status();
  if (!keys.ok())
    return absl::InvalidArgumentError(absl::StrCat("--restore-identity-file: ", keys.message()));
  ASSIGN_OR_RETURN(const BackupTraces traces, ReadBackupTraces(config_));
  ASSIGN_OR_RETURN(const auto work, Scratch());
  if (!highest_revision_) highest_revision_ = HighestKnownRevision(config_, traces, *work);
  ASSIGN_OR_RETURN(const RestoreSource source, FindRestoreSource(config_, identity, traces, *work));
  return Source{source.rank,     source.text,    *highest_revision_,
                source.ancestry, source.members, source.rank_aside};
}

absl::Status LocalHost::Show(EarlyAnswers answers) {
  RETURN_IF_ERROR(Lock());
  {
    const std::lock_guard lock(mutex_);
    answers_ = std::move(answers);
  }
  if (port_ != nullptr || config_.dry_run) return absl::OkStatus();
  port_ = std::make_unique<WaitingPort>();
  return port_->Open(config_, around_.tls, around_.clock, [this](const IntroduceRequest& request) {
    prober_.NoteCaller(request);
    const std::lock_guard lock(mutex_);
    return answers_.To(request);
  });
}

Answers LocalHost::Look(const Facts& facts, bool for_leader) {
  return prober_.Look(facts, for_leader);
}

Answers LocalHost::Introduce(const std::map<std::string, IntroduceRequest>& requests) {
  // A dry run sends no request to join, because the leader would register this directory.
  return config_.dry_run ? Answers() : prober_.Introduce(requests);
}

absl::StatusOr<Staged> LocalHost::Stage(const Identity& identity, const RestorePlan& plan) {
  absl::Cleanup unstage = [this] { Unstage(); };
  ASSIGN_OR_RETURN(const BackupTraces traces, ReadBackupTraces(config_));
  ASSIGN_OR_RETURN(const std::string work, ClearWorkDirectory(*directory_));
  ASSIGN_OR_RETURN(const RestoreSource source, FindRestoreSource(config_, identity, traces, work));
  if (source.rank.empty()) return absl::NotFoundError(source.text);
  const std::string staged = StagedDirectory(*directory_);
  ASSIGN_OR_RETURN(
      const int64_t revision,
      MakeFirstMember({config_, around_.archive, around_.stop_asked}, source, plan, staged));
  std::move(unstage).Cancel();
  DataDir::RemoveAll(work + kSourceFile);
  return Staged{plan, base::EntropySeed() | 1U, revision, BytesOfFilesIn(staged + "/state-1")};
}

void LocalHost::Unstage() { RemoveWorkDirectory(config_.data_dir); }

absl::Status LocalHost::Record(const Decision& decision) {
  if (is_read_only()) return absl::OkStatus();
  RETURN_IF_ERROR(Lock());
  if (promises_ == nullptr) {
    auto opened = OpenPromises(&files_, *directory_);
    // The damaged promises name no member, so they can go aside. A restore must record its consent
    // here.
    if (absl::IsDataLoss(opened.status())) {
      RETURN_IF_ERROR(directory_->SetAside({"meta", "meta-copy"}, directory_->NextSetAside()));
      opened = OpenPromises(&files_, *directory_);
    }
    ASSIGN_OR_RETURN(promises_, std::move(opened));
  }
  promises_->SaveStart(
      decision.identity, decision.notes.SerializeAsString(),
      decision.action == Action::kRecord ? promises_->hard_state() : decision.hard_state);
  // meta/ must be durable before log/ and state-N/ exist. Otherwise, after a crash, it would seem
  // that the promises were lost.
  return files_.SyncDirectory(config_.data_dir);
}

absl::Status LocalHost::Swap(const Decision& decision) {
  if (decision.action == Action::kSetAside)
    RETURN_IF_ERROR(ClearWorkDirectory(*directory_).status());
  RETURN_IF_ERROR(SwapDirectory(directory_.get(), decision.identity, decision.label));
  const auto& ids = decision.identity.restore_ids();
  NoteRestores(config_, {ids.begin(), ids.end()}, decision.identity.restored_revision());
  if (decision.action == Action::kCommit) NoteRestore(config_.restore.id, around_.archive);
  return absl::OkStatus();
}

absl::Status LocalHost::Change(const Decision& decision, const Directory& directory) {
  promises_ = nullptr;
  if (decision.action == Action::kSetAside || decision.action == Action::kCommit)
    return Swap(decision);
  // The other changes take the lock themselves, or move it.
  directory_ = nullptr;
  switch (decision.action) {
    case Action::kFinishSwap:
      RETURN_IF_ERROR(Lock());
      RETURN_IF_ERROR(FinishSwap(std::exchange(directory_, nullptr).get()));
      if (!HasUnfinishedSwap(config_.data_dir)) return absl::OkStatus();
      return absl::FailedPreconditionError(config_.data_dir + "/restoring cannot be removed");
    case Action::kRecoverPromises:
      RETURN_IF_ERROR(Lock());
      return OpenOrRecoverPromises(&files_, *directory_, config_.initial_cluster_token).status();
    case Action::kFinishPromotion:
      return archive::CompletePromotion(config_);
    case Action::kWipe:
      return SwapForNothing(config_.data_dir, directory.folder.mark, decision.why.c_str());
    case Action::kAdopt:
      return SwapForRestored(config_.data_dir);
    case Action::kForce:
      return ForceNewCluster(config_);
    case Action::kMove:
      return MoveOnlyMember(config_);
    case Action::kTakeOver: {
      port_ = nullptr;
      ASSIGN_OR_RETURN(etcd_lock_, TakeOverDirectory({config_, around_.tls, around_.clock,
                                                      around_.stop_asked, around_.takes_over},
                                                     directory.folder));
      return absl::OkStatus();
    }
    default:
      return absl::InternalError("this action changes no directory");
  }
}

}  // namespace server::start
