// SPDX-License-Identifier: Apache-2.0

#include "server/parts/local_member.h"

#include <algorithm>
#include <filesystem>
#include <future>
#include <optional>
#include <string_view>
#include <utility>

#include "base/calendar.h"
#include "base/end_process.h"
#include "base/job_pace.h"
#include "base/log_values.h"
#include "base/status.h"
#include "glog/logging.h"
#include "server/app_options.h"
#include "server/disk/snapshot_room.h"
#include "server/members/auto_members.h"
#include "server/replica/errors.h"

namespace server {
namespace {

constexpr char kOlderCopy[] =
    "the data directory is an older copy: this member has acknowledged entries that are not in it. "
    "Start the member again. It abstains from voting until it has these entries";

SnapshotReceiver::OldState OldStateOf(Storage* storage) {
  return {.directory = [storage] { return storage->state_path(); },
          .make_room = std::bind_front(MakeRoomForSnapshot, storage),
          .applied = [storage] { return storage->machine->applied().index; }};
}

SnapshotOrigin OriginOf(Storage* storage, const Config& config, base::JobPace* pace) {
  const auto on_damage = [storage](const std::filesystem::path& file, const absl::Status& damage) {
    // The state may have been repaired since the checkpoint.
    std::error_code gone;
    if (std::filesystem::equivalent(file, storage->state_path() / file.filename(), gone)) {
      storage->machine->DeclareLost(damage);
    }
  };
  return {.pace = pace,
          .on_damage = on_damage,
          .first_in_log = [storage] { return storage->log->first_index(); },
          .is_short_of_space =
              std::bind_front(IsShortOfSpace, storage->directory->path(), config.min_free_bytes)};
}

// A standby shows itself as the only member.
std::optional<Membership> ShownMembership(const Config& config, const Storage& storage) {
  if (!config.IsStandby()) return std::nullopt;
  const uint64_t self = storage.identity().member_id();
  Membership membership;
  membership.members[self] = {self, config.name, storage.peer_urls, config.advertise_client_urls};
  return membership;
}

std::unique_ptr<StandbyReplica> StandbyReplicaOf(const Config& config, const Storage& storage) {
  if (!config.IsStandby()) return nullptr;
  return std::make_unique<StandbyReplica>(raft::NodeId(storage.identity().member_id()),
                                          storage.machine.get(), config.read_threads);
}

}  // namespace

LocalMember::LocalMember(Config settings, std::unique_ptr<Storage> opened, TlsContexts contexts,
                         std::function<void()> end)
    : config(std::move(settings)),
      storage(std::move(opened)),
      tls(std::move(contexts)),
      metrics({.member_id = storage->identity().member_id(),
               .extensive = config.metrics == "extensive",
               .slow_request = config.warning_unary_request_duration},
              &clock),
      state(storage->machine.get(), ShownMembership(config, *storage)),
      standby_replica(StandbyReplicaOf(config, *storage)),
      node_replica(&node, &state),
      replica(config.IsStandby() ? static_cast<Replica&>(*standby_replica) : node_replica),
      book(storage->identity().member_id(), storage->known),
      log(storage->log.get(), [this](auto entries) { BookEntries(entries); }),
      dialer("raft", &clock, tls.to_peers),
      peers(IdentityOf(*storage), &clock, &dialer, TransportHooks()),
      snapshots_in(
          storage->directory->path() + "/incoming", &clock,
          [this](const rpc::Call& call) { return peers.CheckSender(call); },
          [this](base::Format format) { return AcceptSnapshot(format); },
          [this](const std::string& directory) { return storage->Inspect(directory); },
          [this](raft::SnapshotArrived arrived) { node.Report(arrived); },
          OldStateOf(storage.get())),
      snapshots_out(
          {storage->directory->path(), config.snapshot_rate_bytes,
           OriginOf(storage.get(), config, metrics.node().pace())},
          &dialer, [this](const std::string& directory) { return storage->Checkpoint(directory); },
          [this](raft::NodeId peer) { return FindPeer(peer); },
          [this](uint64_t staged) { snapshots_in.Discard(staged); }),
      watch_hub(WatchHubOptionsOf(config, *storage), storage->machine.get(),
                [this] { return replica.status().term.value(); }),
      lease_file(&storage->files, storage->directory->path()),
      leases({&replica, &state, &peers, &clock, config.election_timeout, &lease_file, &dialer,
              CalendarMs()}),
      node(NodeOptionsOf(config, *storage),
           config.IsStandby() ? raft::NodeStart{.boot_count = 1} : storage->start,
           metrics.node().Measure({&clock, &log, storage->promises.get(), storage->machine.get(),
                                   &peers, &snapshots_out, &raft_runner, nullptr,
                                   &storage->log_barrier, storage->shown.get()}),
           [this](const raft::NodeStatus& status) { OnStatus(status); }),
      changer(&replica, &state, &clock),
      keeper(config.name, KeeperParts()),
      quota(&state, config.quota_backend_bytes),
      space(WatchedSpace(config, *storage)),
      alarm({storage->identity().member_id(), config.RequestTimeout(),
             storage->directory->log() + "/own-alarm", !space.has_reserve(),
             std::bind_front(&LocalMember::IsAbsent, this)},
            &replica, &state, &quota),
      upkeep(config, storage.get(), &node, &space, &alarm, &compactions),
      introductions(
          &replica, &state, &changer, &peers, &clock, &dialer,
          {config.replace_wiped_members, storage->founders,
           AnswerAbout(config, storage->identity()), config.auto_members, config.max_learners,
           storage->began_cluster, ListedIn(config).value_or(UrlsByName())}),
      end_(std::move(end)) {
  starts_abstaining_ = storage->start.hard_state.abstaining;
  FollowState();
  if (config.IsStandby()) return;
  book.Append(storage->start.tail);
  peers.Register(&peer_registry, [this](std::string_view bytes) { node.Receive(bytes); });
  introductions.Register(&peer_registry);
  leases.Register(&peer_registry);
  snapshots_in.set_window_bytes(config.PeerWindowBytes());
  snapshots_in.Register(&peer_registry);
  metrics.received_snapshots().Measure(&peer_registry);
}

void LocalMember::FollowState() {
  storage->machine->set_on_damage([this](const absl::Status& damage) {
    LOG(ERROR) << "state damaged member=" << config.name
               << " error=" << base::Quoted(damage.message());
    node.Report(raft::StateLost{});
    watch_hub.EndAll(ErrorStatus(WireError::kStateLost));
  });
  storage->machine->set_observer(&watch_hub);
  storage->machine->set_take_staged(
      [this](uint64_t staged) -> absl::StatusOr<std::unique_ptr<store::Engine>> {
        ASSIGN_OR_RETURN(const std::string directory, snapshots_in.Take(staged));
        return storage->TakeStaged(directory);
      });
  storage->machine->set_keep_staged(
      [this](raft::LogPosition position) { storage->KeepTaken(position); });
  storage->machine->set_on_commit(
      [this](std::span<const store::WriteOperation> batch, const store::AppliedRecord& numbers) {
        if (trail.Follow(numbers.applied, numbers.revision)) keeper.OnNews();
        if (!config.IsStandby()) trail.SaveIfFirstWrite(numbers.revision);
        metrics.OnCommit(batch, numbers);
        leases.OnCommit(batch, numbers);
        KeepAwake();
        for (const Observer& observer : observers_) observer.on_commit(batch);
      });
  storage->machine->set_on_installed([this] {
    storage->RemoveOtherStates();
    if (trail.Follow(storage->machine->applied(), storage->machine->revision())) keeper.OnNews();
    leases.Load(storage->machine->Leases().value_or(store::LeaseTtls()),
                storage->machine->applied());
    KeepAwake();
    for (const Observer& observer : observers_) observer.on_installed();
  });
  // The lease file of an abstaining member is removed, because acknowledged renewals may be missing
  // in it.
  if (storage->promises->hard_state().abstaining) {
    const absl::Status removed = lease_file.Remove();
    if (!removed.ok())
      LOG(FATAL) << "outdated lease renewals not removed error=" << base::Quoted(removed.message());
  }
  // The keeper ignores a lease file that is older than the loaded state. After a kill, that would
  // hold for the replayed state, and each lease would get its whole TTL again.
  const OpenedLeases opened = std::move(storage->opened_leases);
  leases.Load(opened.ttls, opened.applied);
  leases.Apply(opened.replayed, storage->machine->applied());
  metrics.Measure(storage->machine.get());
}

void LocalMember::ReportCommitted(uint64_t peer, const store::Trail& theirs, bool is_learner) {
  node.Report(raft::HasCommitted{raft::NodeId(peers.identity().self), EndOf(trail.Get())});
  // No election waits for a learner's entries, because a learner cannot lead. Only the peer knows
  // whether it is one.
  if (!is_learner) node.Report(raft::HasCommitted{raft::NodeId(peer), EndOf(theirs)});
}

// Called after each change of role, term or leader.
void LocalMember::OnStatus(const raft::NodeStatus& status) {
  LOG(INFO) << "role changed member=" << config.name << " role=" << raft::RoleName(status.role)
            << " term=" << status.term << " leader="
            << (status.leader == raft::kNobody ? std::string("none")
                                               : base::Hex(status.leader.value()));
  metrics.node().OnStatus(status);
  if (status.has_later_boot) EndBecause(kOlderCopy);
  transfers.EndFinished(status, clock.Now());
  leases.Wake();
}

void LocalMember::KeepAwake() {
  keeper.KeepAwake();
  upkeep.KeepAwake();
}

void LocalMember::BookEntries(std::span<const raft::EntryRef> entries) {
  directory_guard.EndIfMoved();
  const base::Format before = storage->directory->format();
  const absl::Status raised = storage->RaiseFormatFor(entries);
  if (!raised.ok()) base::EndProcess(std::string(raised.message()));
  // After a change of the format, the streams of older members must end.
  if (book.Append(entries) || storage->directory->format() != before) keeper.OnNews();
}

absl::Status LocalMember::AcceptSnapshot(base::Format format) {
  absl::Status known = base::CheckFormatKnown("the leader's snapshot", format);
  if (known.ok()) return storage->directory->RaiseFormat(format);
  EndBecause(std::string(known.message()));
  return known;
}

bool LocalMember::IsAbsent(uint64_t member) const {
  const Membership membership = state.membership();
  if (membership.Find(member) == nullptr) return membership.removed.contains(member);
  return !peers.ConnectedSince(member) ||
         std::ranges::contains(node.details().stepped_back, raft::NodeId(member));
}

absl::StatusOr<PeerAddress> LocalMember::FindPeer(raft::NodeId peer) const {
  const std::string address = peers.AddressOf(peer.value());
  if (address.empty()) return absl::NotFoundError("that member's address is not known");
  // A checkpoint needs a flush, so it is not made for a member that is down.
  if (!peers.Reaches(peer)) return absl::UnavailableError("that member is not connected");
  return PeerAddress{address, peers.MetadataFor(peer.value()), state.StaysLearner(peer.value())};
}

PeerTransport::Hooks LocalMember::TransportHooks() {
  return {.check =
              [this](uint64_t from, const std::string& uuid) {
                return CheckPeer(state.membership(), from, uuid);
              },
          .uuid_of =
              [this](uint64_t peer) {
                const Membership membership = state.membership();
                const Member* member = membership.Find(peer);
                return member == nullptr ? std::string() : member->data_dir_uuid;
              },
          .learn =
              [this](uint64_t from, const PeerPlace& place) {
                if (book.Learn(from, place)) keeper.OnNews();
              },
          .lost = [this](uint64_t peer) { node.Report(raft::PeerLost{raft::NodeId(peer)}); },
          .refused = [this](uint64_t, const std::string& why) { keeper.OnRefused(why); },
          .any_certificate = config.peer_tls.skip_client_san_verification,
          .format = [this] { return storage->directory->format(); },
          .first_state = [this] { return storage->FirstState(); },
          .trail = [this] { return trail.Get(); },
          .may_have_forked = std::bind_front(&OwnTrail::MayHaveForkedFrom, &trail),
          .is_learner = [this] { return node.status().is_learner; },
          .accepted = std::bind_front(&LocalMember::ReportCommitted, this),
          .clock_read =
              [this](uint64_t from, int64_t time_ms) {
                cluster_time.Note(from, absl::FromUnixMillis(time_ms));
              }};
}

MemberKeeper::Parts LocalMember::KeeperParts() {
  return {.replica = &replica,
          .state = &state,
          .changer = &changer,
          .book = &book,
          .transfers = &transfers,
          .clock = &clock,
          .identity = peers.identity(),
          .set_peers = [this](const auto& places) { peers.SetPeers(places); },
          .connected = [this](uint64_t id) { return peers.ConnectedSince(id).has_value(); },
          .connected_uuid = [this](uint64_t id) { return peers.IncomingUuid(id); },
          .on_configuration =
              [this](const Membership& now) {
                storage->promises->SaveConfiguration(now.index, now.configuration());
              },
          .on_removed = [this](const std::string& why) { EndBecause(why); }};
}

void LocalMember::EndBecause(const std::string& why) {
  LOG(ERROR) << "member ends member=" << config.name << " cause=" << base::Quoted(why);
  {
    std::lock_guard lock(mutex_);
    why_ended_ = why;
  }
  if (end_) end_();
}

std::string LocalMember::why_ended() const {
  std::lock_guard lock(mutex_);
  return why_ended_;
}

void LocalMember::Start() {
  if (!config.IsStandby()) {
    peers.SetPeers(book.Peers());
    node.Start();
    snapshots_in.Start();
    keeper.Start(starts_abstaining_);
  }
  upkeep.Start(&clock);
  leases.Start();
  watch_hub.Start(&clock);
}

void LocalMember::HandOver() {
  const raft::NodeStatus status = node.status();
  if (status.leader != status.self || state.membership().configuration().voters().size() < 2) {
    return;
  }
  auto handed_over = std::make_shared<std::promise<void>>();
  auto done = handed_over->get_future();
  // The new leader needs this member's vote, which takes two more syncs. The limit keeps the stop
  // within a service manager's timeout.
  const base::Duration patience = std::max<base::Duration>(
      config.election_timeout,
      std::min<base::Duration>(2 * status.transfer_timeout - status.election_timeout,
                               std::chrono::seconds(8)));
  const base::TimePoint deadline = clock.Now() + patience;
  transfers.Add(raft::kNobody, status, deadline,
                [handed_over](const absl::Status&) { handed_over->set_value(); });
  node.TransferLeadership(raft::kNobody);
  done.wait_for(patience);
}

void LocalMember::BeginStop() {
  if (!config.IsStandby()) directory_guard.EndIfMoved();
  upkeep.Stop();
  keeper.Stop();
  watch_hub.EndAll(ErrorStatus(WireError::kStopped));
  compactions.Stop();
  transfers.Stop();
  leases.Stop();
}

void LocalMember::StopNode(const std::function<void()>& close_peer_port) {
  snapshots_out.Stop();
  snapshots_in.Stop();
  introductions.Disconnect();
  close_peer_port();
  snapshots_out.Join();
  node.Stop();
  if (config.IsStandby()) standby_replica->Stop();
}

void LocalMember::FinishStop() {
  watch_hub.Stop();
  upkeep.Join();
  keeper.Join();
  leases.Join();
  // Callbacks of pending calls use services, which are destroyed before this object.
  leases.Disconnect();
  peers.Disconnect();
  leases.FileLast();
  // After this, the next boot need not apply any entry again.
  if (space.room() != raft::DiskRoom::kFull) storage->machine->Flush();
}

Survey::Parts LocalMember::SurveyParts() {
  const PeerIdentity& identity = peers.identity();
  return {.state = &state,
          .book = &book,
          .peers = &peers,
          .dialer = &dialer,
          .peer_registry = &peer_registry,
          .clock = &clock,
          .self = {.id = identity.self,
                   .name = config.name,
                   .peer_urls = identity.peer_urls,
                   .client_urls = config.advertise_client_urls}};
}

std::function<int64_t()> LocalMember::CalendarMs() const {
  return [this] { return cluster_time.TimeOfChange(base::CalendarMs()); };
}

}  // namespace server
