// SPDX-License-Identifier: Apache-2.0

#include "server/archive/writer/log_archiver.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "base/log_values.h"
#include "base/status.h"
#include "glog/logging.h"
#include "server/archive/layout/catalog.h"
#include "server/archive/layout/entries.h"
#include "store/backup/new_cluster.h"

namespace server::archive {
namespace {

using std::chrono::seconds;

// How long other members leave the archive to the leader. The second is for slow work.
constexpr base::Duration kFollowerPatience = seconds(1);
constexpr base::Duration kLongPatience = seconds(10);
// Another member may still have the entries that this one lacks.
constexpr base::Duration kGapPatience = seconds(3);

uint32_t CrcOf(const raft::Entry& entry) {
  return base::Crc32c(entry.command, static_cast<uint32_t>(entry.term.value()));
}

bool Leads(const raft::NodeStatus& node) { return node.leader == node.self; }

absl::Status Forked() {
  return absl::FailedPreconditionError(
      "the archive has entries that this cluster lacks, as if one of them came from copied disks. "
      "Use another --archive-url");
}

}  // namespace

LogArchiver::Standing LogArchiver::standing() const {
  if (head().number() == 0) return Standing::kEmpty;
  const Owner cluster = source_.Cluster();
  if (IsSameCluster(head().owner(), cluster)) return Standing::kOwner;
  return WasOwner(head(), cluster) ? Standing::kFormerOwner : Standing::kStranger;
}

absl::Status LogArchiver::CheckOwner() const {
  const std::string owner = base::Hex(head().owner().cluster_id());
  switch (standing()) {
    case Standing::kEmpty:
      return absl::FailedPreconditionError("the archive is empty");
    case Standing::kFormerOwner:
      return absl::FailedPreconditionError(absl::StrCat("cluster ", owner, " has begun timeline ",
                                                        head().timeline(),
                                                        ", so this one takes no writes"));
    case Standing::kStranger:
      return absl::FailedPreconditionError(
          absl::StrCat("the archive belongs to another cluster (", owner,
                       ") with other data directories. If the archive has the right data, restore "
                       "it, or promote a standby. If this cluster has, run `datumctl archive "
                       "claim`. If both must go on, use another --archive-url"));
    case Standing::kOwner:
      break;
  }
  const raft::Index end(head().end().index());
  // A leader has all entries that were committed up to its term.
  const raft::NodeStatus node = source_.status();
  if (Leads(node) && end > node.last_index &&
      (head().end().term() < node.term.value() || HasWaited(kGapPatience)))
    return Forked();
  if (!head().has_entry_crc() || end > source_.machine->applied().index) return absl::OkStatus();
  if (own_entry_ == std::pair(end, head().entry_crc())) return absl::OkStatus();
  const auto own = source_.log->Read(end, 0);
  if (!own.ok()) return absl::OkStatus();
  own_entry_ = {end, CrcOf(*own->front())};
  return own_entry_.second == head().entry_crc() ? absl::OkStatus() : Forked();
}

absl::StatusOr<bool> LogArchiver::Step(Turn turn) {
  RETURN_IF_ERROR(Look());
  if (std::exchange(seen_, head().number()) != head().number())
    seen_at_ = due_since_ = source_.clock->Now();
  const absl::Status advanced = Advance(turn);
  if (absl::IsAborted(advanced)) return true;
  RETURN_IF_ERROR(advanced);
  return head().number() != seen_ && !head().end().has_live_bytes();
}

absl::Status LogArchiver::Advance(Turn turn) {
  if (source_.machine->lost() || source_.machine->applied().index == raft::Index{})
    return absl::OkStatus();
  const raft::NodeStatus node = source_.status();
  const Standing found = standing();
  if (found == Standing::kOwner || found == Standing::kFormerOwner) {
    RETURN_IF_ERROR(CheckOwner());
    return Continue(node, turn);
  }
  // An older state may not know the directories of the other members.
  if (node.leader == raft::kNobody || source_.machine->applied().term != node.term) {
    due_since_ = source_.clock->Now();
    return absl::OkStatus();
  }
  if (found == Standing::kStranger) return Succeed(node);
  return Leads(node) || HasWaited(kFollowerPatience) ? TakeArchive(/*force=*/true)
                                                     : absl::OkStatus();
}

// A cluster that was restored from this archive asks for it once. If it asked again and again, a
// trial restore would take over at the first hiccup of the real cluster.
absl::Status LogArchiver::Succeed(const raft::NodeStatus& node) {
  datum::archive::Lineage lineage;
  RETURN_IF_ERROR(source_.machine->WithView([&](const std::shared_ptr<const store::View>& view) {
    const absl::StatusOr<std::string> record = store::ReadLineage(*view->reader);
    if (record.ok() && !lineage.ParseFromString(*record)) lineage.Clear();
    return record.status();
  }));
  if (lineage.timeline_id() != head().timeline_id() || WasRefused(head(), asker()))
    return CheckOwner();
  return Leads(node) || HasWaited(kLongPatience) ? TakeArchive(lineage.forced()) : absl::OkStatus();
}

absl::Status LogArchiver::TakeArchive(bool force) {
  // The other copy would take the new timeline for its own.
  if (standing() == Standing::kOwner) return Forked();
  Catalog catalog(store_);
  if (standing() == Standing::kEmpty) {
    RETURN_IF_ERROR(catalog.Refresh());
    RETURN_IF_ERROR(Look());
    if (standing() != Standing::kEmpty)
      return absl::AbortedError("another writer has begun the archive");
  }
  ASSIGN_OR_RETURN(const auto recipients, source_.RecipientsFor(head()));
  if (!force) RETURN_IF_ERROR(CheckOwnerIsGone(&chain_, asker(), source_.wait));
  ASSIGN_OR_RETURN(const Point applied, source_.Applied());
  Link link = chain_.Next();
  // The log was lost. New backups must sort after those that are left.
  for (const Manifest& left : catalog.backups()) {
    link.set_number(std::max(link.number(), left.last_link() + 1));
    link.set_timeline(left.timeline());
    link.set_highest_revision(std::max(link.highest_revision(), left.point().revision()));
  }
  BeginTimeline(source_.Cluster(), applied, &link);
  link.set_writer(source_.member_id);
  link.set_encrypted(!recipients.empty());
  RETURN_IF_ERROR(chain_.Append(std::move(link)));
  LOG(INFO) << "archive timeline begun timeline=" << head().timeline()
            << " revision=" << applied.revision();
  return absl::OkStatus();
}

absl::Status LogArchiver::Continue(const raft::NodeStatus& node, Turn turn) {
  const bool has_leader = node.leader != raft::kNobody;
  // The answer has no entries, which could take too long. A cluster without a quorum gives none,
  // because it must not keep its standby from taking over.
  if (has_leader && head().is_question() && !chain_.is_broken())
    RETURN_IF_ERROR(chain_.Append(chain_.Next()));
  ASSIGN_OR_RETURN(const Point applied, source_.Applied());
  const Point& end = head().end();
  if (applied.index() < end.index()) return absl::OkStatus();
  if (damaged_run_ == head().run_id())
    return AppendGap(applied, absl::DataLossError("the archive has lost an object"));
  const base::TimePoint now = source_.clock->Now();
  const bool has_backlog = !end.has_live_bytes();
  const bool entries_are_due =
      applied.index() > end.index() &&
      (turn == Turn::kTake || has_backlog || seen_at_ + interval_ <= now + kLookInterval);
  const bool sign_is_due =
      has_leader && (chain_.is_broken() || seen_at_ + kHeartbeatInterval <= now);
  if (!entries_are_due && !sign_is_due) {
    due_since_ = now;
    return absl::OkStatus();
  }
  const bool is_on_duty =
      turn == Turn::kTake || Leads(node) || !has_leader || head().writer() == source_.member_id;
  if (!is_on_duty && !HasWaited(has_backlog ? kLongPatience : kFollowerPatience))
    return absl::OkStatus();

  if (chain_.is_broken())
    return AppendGap(applied, absl::DataLossError("the newest object is damaged"));
  const auto entries = ReadEntries(applied);
  if (entries.ok()) return Append(applied, *entries);
  const base::Duration patience =
      Leads(node) && !has_backlog ? kGapPatience : kGapPatience + kLongPatience;
  if (has_leader && HasWaited(patience)) return AppendGap(applied, entries.status());
  return absl::OkStatus();
}

absl::StatusOr<std::vector<raft::EntryRef>> LogArchiver::ReadEntries(const Point& applied) const {
  std::vector<raft::EntryRef> entries;
  const raft::Index last(applied.index());
  raft::Index next(head().end().index() + 1);
  if (next > last) return entries;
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
  *link.mutable_owner() = source_.Cluster();
  link.set_writer(source_.member_id);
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
  }
  if (entries.empty()) return chain_.Append(std::move(link));
  // Only the leader knows that nothing else was committed until now.
  if (!end->has_live_bytes() || !Leads(source_.status())) {
    end->set_time_ms(std::max(TimeOf(*entries.back()), head().end().time_ms()));
  }
  link.set_upload_ms(static_cast<uint32_t>(upload_time_ / std::chrono::milliseconds(1)));
  link.set_entry_crc(CrcOf(*entries.back()));
  const base::TimePoint began = source_.clock->Now();
  RETURN_IF_ERROR(chain_.Append(
      link, [&](std::string* object) { return EncodeEntries(link, entries, recipients, object); }));
  upload_time_ = source_.clock->Now() - began;
  own_entry_ = {entries.back()->index, link.entry_crc()};
  return absl::OkStatus();
}

absl::Status LogArchiver::AppendGap(const Point& applied, const absl::Status& cause) {
  const int64_t after_revision = head().end().revision();
  Link link = chain_.Next();
  BeginRun(applied, &link);
  *link.mutable_owner() = source_.Cluster();
  link.set_writer(source_.member_id);
  link.set_gaps(link.gaps() + 1);
  RETURN_IF_ERROR(chain_.Append(std::move(link)));
  LOG(ERROR) << "archive has a gap after_revision=" << after_revision
             << " to_revision=" << applied.revision() << " cause=" << base::Quoted(cause.message())
             << " action=\"writes a full backup\"";
  return absl::OkStatus();
}

absl::Status LogArchiver::NoteHandOver(bool handed_over) {
  Link link = chain_.Next();
  link.set_handed_over(handed_over);
  return chain_.Append(std::move(link));
}

}  // namespace server::archive
