// SPDX-License-Identifier: Apache-2.0

#include "server/archive/writer/log_archiver.h"

#include <algorithm>
#include <chrono>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "base/log_values.h"
#include "base/status.h"
#include "glog/logging.h"
#include "server/archive/layout/catalog.h"
#include "server/archive/layout/entries.h"
#include "store/ancestry/trail.h"

namespace server::archive {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// How long a follower waits for the leader to append, before it appends itself. kLongPatience is
// for slow work.
constexpr base::Duration kFollowerPatience = seconds(1);
constexpr base::Duration kLongPatience = seconds(10);
// Another member may still have the entries that this one lacks.
constexpr base::Duration kGapPatience = seconds(3);
constexpr uint64_t kSetUpObjects = 4;
// A poll that is almost due must not wait for one more step.
constexpr base::Duration kTickSlack = milliseconds(20);

// The mark of an applied entry's term. 0 if the state has none.
uint64_t MarkOf(const store::KvMachine& machine, uint64_t index) {
  uint64_t mark = 0;
  const auto read = [&](const std::shared_ptr<const store::View>& view) {
    ASSIGN_OR_RETURN(const store::Trail trail, store::ReadTrail(*view->reader));
    mark = store::MarkAt(trail, index).value_or(0);
    return absl::OkStatus();
  };
  return machine.WithView(read).ok() ? mark : 0;
}

uint32_t CrcOf(const raft::Entry& entry) {
  return base::Crc32c(entry.command, static_cast<uint32_t>(entry.term.value()));
}

bool Leads(const raft::NodeStatus& node) { return node.leader == node.self; }

}  // namespace

Relation LogArchiver::relation() const { return RelationOf(head(), source_.ReadFacts().cluster); }

absl::Status LogArchiver::CheckOwner() const { return CheckOwnership(head(), GatherFacts()); }

std::optional<uint32_t> LogArchiver::OwnCrc(raft::Index index) const {
  if (own_entry_.first == index) return own_entry_.second;
  source_.await_log();
  const auto own = source_.log->Read(index, 0);
  if (!own.ok()) return std::nullopt;
  // Right after a snapshot, the log can still have entries that were never committed.
  const raft::LogPosition applied = source_.machine->applied();
  if (index == applied.index && own->front()->term != applied.term) return std::nullopt;
  return CrcOf(*own->front());
}

LogArchiver::LogEnd LogArchiver::EndOf(Relation relation) const {
  if (relation == Relation::kOwner) {
    return {head().timeline(), head().end(),
            head().has_entry_crc() ? std::optional(head().entry_crc()) : std::nullopt};
  }
  const auto& unasked = head().unasked();
  return {unasked.silent_timeline(), unasked.silent_end(),
          unasked.has_silent_crc() ? std::optional(unasked.silent_crc()) : std::nullopt};
}

bool LogArchiver::LacksEntryAt(const LogEnd& end, bool is_current) const {
  const auto& [timeline, point, crc] = end;
  const raft::Index index(point.index());
  // A leader has all entries that were committed up to its term.
  const raft::NodeStatus node = source_.status();
  if (Leads(node) && index > node.last_index &&
      (point.term() < node.term.value() || HasWaited(kGapPatience)))
    return true;
  if (index > source_.machine->applied().index) return is_current;
  // Unlike the entry, its mark stays when the log is released.
  const uint64_t mark = MarkOf(*source_.machine, point.index());
  if (mark != 0 && point.mark() != 0 && mark != point.mark()) return true;
  if (!crc.has_value()) return false;
  const std::optional<uint32_t> own = OwnCrc(index);
  if (own == crc) own_entry_ = {index, *crc};
  return own.has_value() ? own != crc : records_.HasFork(head(), timeline);
}

Facts LogArchiver::GatherFacts(bool is_current) const {
  Facts facts = source_.ReadFacts();
  facts.had_archive = records_.HadArchive(facts.ancestry);
  facts.has_seen_archive = owned_.number() != 0;
  if (owned_in_.second == source_.status().term) facts.timeline_of_term = owned_in_.first;
  const Relation found = RelationOf(head(), facts.cluster);
  if (found == Relation::kOwner || found == Relation::kSilentOwner) {
    facts.has_forked = LacksEntryAt(EndOf(found), is_current);
  } else if (found == Relation::kCopy) {
    facts.asker += facts.cluster.seat(0);
  } else if (head().has_unasked()) {
    // A timeline without consent keeps the refusals of earlier ones. A repeated restore must still
    // be allowed to ask, so it gets a new id.
    facts.asker += head().timeline_id();
  }
  return facts;
}

absl::Status LogArchiver::Poll() {
  RETURN_IF_ERROR(chain_.Refresh());
  // Errors are ignored: unreadable manifests must not hold up the log, and until the window is
  // known nothing expires.
  notes_.See(head()).IgnoreError();
  return absl::OkStatus();
}

base::Duration LogArchiver::IdlePollInterval() const {
  return std::max(kIdlePollInterval, interval_ / 3);
}

bool LogArchiver::MaySkipStep() {
  const raft::NodeStatus node = source_.status();
  // A cluster in AskOwner waits only as long as the head announces, so poll within that time.
  base::Duration pause =
      std::min(IdlePollInterval(), kIdlePollInterval + milliseconds(head().upload_ms()) * 3 / 2);
  if (Leads(node) && pause <= kIdlePollInterval) pause /= 2;
  const base::TimePoint now = source_.clock->Now();
  const absl::StatusOr<Point> applied = source_.Applied();
  // After a write, a cluster must learn at once that it is replaced.
  const bool may_skip = now < polled_at_ + (pause - kTickSlack) && node.leader == leader_ &&
                        !head().is_question() && !source_.machine->fenced() &&
                        damaged_run_ != head().run_id() && applied.ok() &&
                        applied->revision() == head().end().revision() &&
                        !IsObjectDue(node, *applied, Urgency::kWhenDue);
  if (may_skip) due_since_ = now;
  return may_skip;
}

absl::StatusOr<bool> LogArchiver::Step(Urgency urgency) {
  const base::TimePoint began = source_.clock->Now();
  polled_at_ = base::TimePoint::min();
  leader_ = source_.status().leader;
  const uint64_t known = owned_.number();
  const raft::LogPosition applied = source_.machine->applied();
  RETURN_IF_ERROR(Poll());
  if (std::exchange(seen_, head().number()) != head().number())
    seen_at_ = due_since_ = source_.clock->Now();
  const uint64_t found = seen_;
  const absl::Status advanced = Advance(urgency);
  // The interval counts from the next step, even if that step is skipped.
  if (std::exchange(seen_, head().number()) != head().number()) {
    seen_at_ = began + (interval_ > kPollInterval ? kPollInterval : base::Duration::zero());
    due_since_ = source_.clock->Now();
    notes_.See(head()).IgnoreError();
  }
  const Facts facts = GatherFacts();
  const bool owns = CheckOwnership(head(), facts).ok();
  if (head().number() != 0) owned_ = owns ? head() : Link();
  if (owns) owned_in_ = {head().timeline(), applied.term};
  if (facts.has_forked) {
    // A deposed leader also lacks entries, so only a different entry is proof.
    const LogEnd end = EndOf(RelationOf(head(), facts.cluster));
    if (applied.index.value() >= end.point.index())
      RETURN_IF_ERROR(records_.NoteFork(head(), end.timeline));
  }
  if (absl::IsAborted(advanced)) return true;
  RETURN_IF_ERROR(advanced);
  // A drain must add no entries.
  if (owns && urgency == Urgency::kWhenDue)
    RETURN_IF_ERROR(records_.Update(head(), facts, Leads(source_.status())));
  if (found != 0 && found < known) {
    return absl::DataLossError(absl::StrCat("the archive has lost its newest objects, ",
                                            LinkName(found + 1), " to ", LinkName(known)));
  }
  if (owns) polled_at_ = began;
  return head().number() != found && !head().end().has_live_bytes();
}

absl::Status LogArchiver::Advance(Urgency urgency) {
  const raft::LogPosition applied = source_.machine->applied();
  if (source_.machine->lost() || applied.index == raft::Index{}) return absl::OkStatus();
  const raft::NodeStatus node = source_.status();
  const Facts facts = GatherFacts();
  const Relation found = RelationOf(head(), facts.cluster);
  // A stale state may not know the incarnation, or the directories of the other members.
  if (found != Relation::kOwner && found != Relation::kFormerOwner &&
      (node.leader == raft::kNobody || applied.term != node.term)) {
    due_since_ = source_.clock->Now();
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const Move move, Decide(head(), facts, Order::kNone));
  if (move == Move::kReplace && !chain_.is_broken()) {
    Link link = chain_.Next();
    ReplaceSilentOwner(HasConsentOf(link.unasked().silent(), facts), &link);
    RETURN_IF_ERROR(chain_.Append(std::move(link)));
  }
  if (found == Relation::kOwner) return Continue(node, urgency);
  if (!Leads(node) && !HasWaited(found == Relation::kEmpty ? kFollowerPatience : kLongPatience))
    return absl::OkStatus();
  // Only a member that has reached the end of its old timeline can tell a fork.
  if (found == Relation::kSilentOwner && applied.index.value() < EndOf(found).point.index())
    return absl::OkStatus();
  if (found == Relation::kUnrelated && move == Move::kTakeBack) {
    // A member that was paused may not know yet that its quorum is gone.
    RETURN_IF_ERROR(source_.mark_log());
    if (source_.machine->applied().term != node.term) return absl::OkStatus();
  }
  return Begin(move, facts, Order::kNone);
}

absl::Status LogArchiver::Claim(bool force) {
  RETURN_IF_ERROR(Poll());
  // Without a random entry, a copy of this cluster that is merely ahead would take the new timeline
  // for its own.
  RETURN_IF_ERROR(source_.mark_log());
  const Facts facts = GatherFacts(/*is_current=*/true);
  const Order order = force ? Order::kForcedClaim : Order::kClaim;
  ASSIGN_OR_RETURN(const Move move, Decide(head(), facts, order));
  if (move != Move::kConfirm) return Begin(move, facts, order);
  Link link = chain_.Next();
  ConfirmTimeline(&link);
  link.clear_handed_over();
  return chain_.Append(std::move(link));
}

absl::Status LogArchiver::Begin(Move move, const Facts& facts, Order order) {
  const uint64_t decided_on = head().timeline_id();
  Catalog catalog(store_);
  if (head().number() == 0) {
    RETURN_IF_ERROR(catalog.Refresh());
    RETURN_IF_ERROR(Poll());
  }
  ASSIGN_OR_RETURN(const auto recipients,
                   source_.RecipientsFor(move == Move::kRecreate ? owned_ : head()));
  if (move == Move::kAskAndTake || move == Move::kAskAndTakeProvisionally)
    RETURN_IF_ERROR(AskOwner(&chain_, facts.asker, source_.wait).status());
  if (head().timeline_id() != decided_on)
    return absl::AbortedError("another writer has begun a timeline");
  ASSIGN_OR_RETURN(const Point applied, source_.Applied());
  Link link = move == Move::kRecreate ? NextOf({.link = owned_}) : chain_.Next();
  // The log was lost. New backups must sort after those that are left.
  for (const Manifest& left : catalog.backups()) {
    link.set_number(std::max(link.number(), left.last_link() + 1));
    link.set_timeline(std::max(link.timeline(), left.timeline()));
  }
  link.set_highest_revision(catalog.HighestRevision(link));
  if (move == Move::kRecreate)
    return AppendGap(std::move(link), applied, absl::DataLossError("the archive is empty"));
  if (move == Move::kAskAndTakeProvisionally) {
    BeginProvisionalTimeline(facts.cluster, applied, &link);
    if (const Owner& silent = link.unasked().silent(); Replaces(facts, silent))
      ReplaceSilentOwner(HasConsentOf(silent, facts), &link);
  } else if (move == Move::kTakeBack) {
    const bool is_silent = RelationOf(head(), facts.cluster) == Relation::kSilentOwner;
    TakeTimelineBack(facts.cluster,
                     is_silent ? link.unasked().silent_timeline() : facts.timeline_of_term, applied,
                     &link);
  } else {
    BeginTimeline(facts.cluster, applied, &link);
  }
  if (order != Order::kNone) ConfirmTimeline(&link);
  FillWriterFields(&link);
  link.set_encrypted(!recipients.empty());
  RETURN_IF_ERROR(chain_.Append(std::move(link)));
  LOG(INFO) << "archive timeline begun timeline=" << head().timeline()
            << " revision=" << applied.revision()
            << (IsProvisional(head()) ? " provisional=true" : "");
  return absl::OkStatus();
}

void LogArchiver::FillWriterFields(Link* link) {
  Owner cluster = source_.ReadFacts().cluster;
  // A learner does not know the flags of the voter.
  if (cluster.seat().empty() && cluster.sole_voter() == link->owner().sole_voter())
    *cluster.mutable_seat() = link->owner().seat();
  *link->mutable_owner() = std::move(cluster);
  link->set_writer(source_.member_id);
  link->set_place(chain_.location_id());
  notes_.Fill(link);
  link->set_look_ms(static_cast<uint32_t>(IdlePollInterval() / milliseconds(1)));
  // AskOwner waits for twice this time, in all releases.
  link->set_upload_ms(static_cast<uint32_t>(
      (upload_time_ + (IdlePollInterval() - kIdlePollInterval) * 2 / 3) / milliseconds(1)));
  if (link->run_start() != link->number()) return;
  link->mutable_end()->set_mark(MarkOf(*source_.machine, link->end().index()));
  if (const auto crc = OwnCrc(raft::Index(link->end().index()))) link->set_entry_crc(*crc);
}

// The answer carries no entries, because their upload could outlast the asker's timeout.
absl::Status LogArchiver::AnswerQuestion(const raft::NodeStatus& node, const Point& applied) {
  // A cluster without a quorum must not block the promotion of its standby.
  if (node.leader == raft::kNobody) return absl::OkStatus();
  Link answer = chain_.Next();
  if (head().handed_over()) {
    // Another member may not have heard yet that the fence was lifted.
    if (!Leads(node) || applied.term() != node.term.value() ||
        applied.index() < head().end().index())
      return absl::OkStatus();
    answer.set_handed_over(source_.machine->fenced() &&
                           applied.revision() == head().end().revision());
  }
  return chain_.Append(std::move(answer));
}

bool LogArchiver::IsObjectDue(const raft::NodeStatus& node, const Point& applied,
                              Urgency urgency) const {
  const base::TimePoint now = source_.clock->Now();
  const Point& end = head().end();
  // The first full backup waits for the log, and a new owner writes records of its own.
  const bool is_setting_up =
      head().number() < head().run_start() + kSetUpObjects && applied.revision() == end.revision();
  const bool entries_are_due = applied.index() > end.index() &&
                               (urgency == Urgency::kAtOnce || !end.has_live_bytes() ||
                                is_setting_up || seen_at_ + interval_ <= now + kPollInterval);
  const bool heartbeat_is_due =
      node.leader != raft::kNobody &&
      (chain_.is_broken() || notes_.has_pending_report() || seen_at_ + kHeartbeatInterval <= now);
  return entries_are_due || heartbeat_is_due;
}

absl::Status LogArchiver::Continue(const raft::NodeStatus& node, Urgency urgency) {
  const bool has_leader = node.leader != raft::kNobody;
  ASSIGN_OR_RETURN(const Point applied, source_.Applied());
  if (head().is_question() && !chain_.is_broken()) {
    RETURN_IF_ERROR(AnswerQuestion(node, applied));
    // Append nothing else, because the asker would take any object for the answer.
    if (head().is_question() && head().handed_over() && source_.machine->fenced())
      return absl::OkStatus();
  }
  const Point& end = head().end();
  if (applied.index() < end.index()) return absl::OkStatus();
  // The member may have applied the archive's last index only after the decision.
  if (LacksEntryAt(EndOf(Relation::kOwner), /*is_current=*/false)) return CheckOwner();
  if (damaged_run_ == head().run_id())
    return AppendGap(chain_.Next(), applied, absl::DataLossError("the archive has lost an object"));
  const base::TimePoint now = source_.clock->Now();
  const bool has_backlog = !end.has_live_bytes();
  if (!IsObjectDue(node, applied, urgency)) {
    due_since_ = now;
    return absl::OkStatus();
  }
  const bool is_on_duty = urgency == Urgency::kAtOnce || Leads(node) || !has_leader ||
                          head().writer() == source_.member_id || notes_.has_pending_report();
  if (!is_on_duty && !HasWaited(has_backlog ? kLongPatience : kFollowerPatience))
    return absl::OkStatus();

  if (chain_.is_broken())
    return AppendGap(chain_.Next(), applied, absl::DataLossError("the newest object is damaged"));
  const auto entries = ReadEntries(applied);
  if (entries.ok()) return Append(applied, *entries);
  const base::Duration patience =
      Leads(node) && !has_backlog ? kGapPatience : kGapPatience + kLongPatience;
  if (has_leader && HasWaited(patience)) return AppendGap(chain_.Next(), applied, entries.status());
  return absl::OkStatus();
}

absl::StatusOr<std::vector<raft::EntryRef>> LogArchiver::ReadEntries(const Point& applied) const {
  std::vector<raft::EntryRef> entries;
  const raft::Index last(applied.index());
  raft::Index next(head().end().index() + 1);
  if (next > last) return entries;
  source_.await_log();
  // Right after a snapshot, the log can still have entries that were never committed.
  ASSIGN_OR_RETURN(const auto newest, source_.log->Read(last, 0));
  if (newest.front()->term.value() != applied.term())
    return absl::OutOfRangeError("a snapshot has replaced the log");
  for (size_t bytes = 0; next <= last && bytes < kBodyBytes;) {
    ASSIGN_OR_RETURN(auto read, source_.log->Read(next, kBodyBytes / 4));
    for (raft::EntryRef& entry : read) {
      if (next > last || bytes >= kBodyBytes) break;
      bytes += kEntryHeaderBytes + entry->command.size();
      next = next + 1;
      entries.push_back(std::move(entry));
    }
  }
  return entries;
}

absl::Status LogArchiver::Append(const Point& applied, std::span<const raft::EntryRef> entries) {
  ASSIGN_OR_RETURN(const auto recipients, source_.RecipientsFor(head()));
  Link link = chain_.Next();
  FillWriterFields(&link);
  link.set_encrypted(!recipients.empty());
  link.set_handed_over(head().handed_over() && source_.machine->fenced());
  link.set_entries(entries.size());
  Point* const end = link.mutable_end();
  if (end->index() + entries.size() == applied.index()) {
    *end = applied;
  } else {
    end->set_index(entries.back()->index.value());
    end->set_term(entries.back()->term.value());
    end->clear_live_bytes();
    link.set_highest_revision(std::max(link.highest_revision(), applied.revision()));
  }
  end->set_mark(MarkOf(*source_.machine, end->index()));
  if (entries.empty()) return chain_.Append(std::move(link));
  // Only the leader knows that nothing else was committed until now.
  if (!end->has_live_bytes() || !Leads(source_.status())) end->clear_time_ms();
  link.set_entry_crc(CrcOf(*entries.back()));
  const base::TimePoint began = source_.clock->Now();
  RETURN_IF_ERROR(chain_.Append(link, entries, recipients));
  upload_time_ = source_.clock->Now() - began;
  own_entry_ = {entries.back()->index, link.entry_crc()};
  return absl::OkStatus();
}

absl::Status LogArchiver::AppendGap(Link link, const Point& applied, const absl::Status& cause) {
  const int64_t after_revision = link.end().revision();
  BeginRun(applied, &link);
  FillWriterFields(&link);
  link.set_gaps(link.gaps() + 1);
  RETURN_IF_ERROR(chain_.Append(std::move(link)));
  LOG(ERROR) << "archive has a gap after_revision=" << after_revision
             << " to_revision=" << applied.revision() << " cause=" << base::Quoted(cause.message())
             << " action=\"writes a full backup\"";
  return absl::OkStatus();
}

absl::Status LogArchiver::NoteHandOver() {
  Link link = chain_.Next();
  link.set_handed_over(true);
  return chain_.Append(std::move(link));
}

}  // namespace server::archive
