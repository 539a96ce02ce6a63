// SPDX-License-Identifier: Apache-2.0

#include "raft/wire/codec.h"

#include <algorithm>
#include <cstring>
#include <limits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "base/status.h"
#include "google/protobuf/io/coded_stream.h"
#include "google/protobuf/wire_format_lite.h"
#include "proto/raft_wire.pb.h"
#include "raft/core/configuration.h"

namespace raft {
namespace {

namespace wire = ::datum::raft;

constexpr size_t kChecksumBytes = 4;
// To copy a smaller command costs less than to share it.
constexpr size_t kSharedBytesMin = 2 << 10;
constexpr base::Duration kClockMax = std::chrono::hours(24 * 365 * 100);

void Put(LogPosition position, wire::LogPosition* out) {
  out->set_term(position.term.value());
  out->set_index(position.index.value());
}

LogPosition Position(const wire::LogPosition& in) { return {Term(in.term()), Index(in.index())}; }

void Put(StateDigest digest, wire::StateDigest* out) {
  out->set_index(digest.index.value());
  out->set_hash(digest.hash);
}

StateDigest Digest(const wire::StateDigest& in) { return {Index(in.index()), in.hash()}; }

// A wrong measurement must not overflow.
base::Duration Measured(int64_t ns) { return std::clamp(base::Duration(ns), {}, kClockMax); }

struct Encoder {
  wire::Envelope* out;

  void operator()(const RequestVote& m) {
    auto* to = out->mutable_request_vote();
    to->set_pre_vote(m.pre_vote);
    to->set_for_term(m.for_term.value());
    Put(m.last_log, to->mutable_last_log());
    to->set_transfer(m.transfer);
    to->set_round_trip_ns(m.round_trip.count());
  }
  void operator()(const RequestVoteReply& m) {
    auto* to = out->mutable_request_vote_reply();
    to->set_pre_vote(m.pre_vote);
    to->set_for_term(m.for_term.value());
    to->set_granted(m.granted);
    to->set_asked_at_ns(m.asked_at.time_since_epoch().count());
  }
  void operator()(const AppendEntries& m) {
    auto* to = out->mutable_append_entries();
    Put(m.prev_log, to->mutable_prev_log());
    to->set_leader_commit(m.leader_commit.value());
  }
  void operator()(const AppendEntriesReply& m) {
    auto* to = out->mutable_append_entries_reply();
    to->set_success(m.success);
    to->set_match_index(m.match_index.value());
    to->set_rejected_index(m.rejected_index.value());
    Put(m.conflict, to->mutable_conflict());
  }
  void operator()(const Heartbeat& m) {
    auto* to = out->mutable_heartbeat();
    to->set_leader_commit(m.leader_commit.value());
    to->set_round(m.round.value());
    Put(m.agreed, to->mutable_agreed());
    to->set_heard_boot(m.heard_boot.value());
    Put(m.acknowledged, to->mutable_acknowledged());
    to->set_acknowledged_in(m.acknowledged_in.value());
    to->set_round_trip_ns(m.round_trip.count());
    to->set_needs_receiver(m.needs_receiver);
    to->set_spares_receiver(m.spares_receiver);
  }
  void operator()(const HeartbeatReply& m) {
    auto* to = out->mutable_heartbeat_reply();
    to->set_round(m.round.value());
    Put(m.digest, to->mutable_digest());
    to->set_needs_snapshot(m.needs_snapshot);
    to->set_avoids_leadership(m.avoids_leadership);
    to->set_asked_at_ns(m.asked_at.time_since_epoch().count());
    to->set_sync_ns(m.sync.count());
    to->set_room(static_cast<uint32_t>(m.room));
  }
  void operator()(const PublishForward&) { out->mutable_publish_forward(); }
  void operator()(const PublishRefusal& m) {
    auto* to = out->mutable_publish_refusal();
    to->set_reason(static_cast<uint32_t>(m.reason));
    for (PublishId id : m.ids) to->add_ids(id.value());
  }
  void operator()(const ReadIndexRequest& m) {
    out->mutable_read_index_request()->set_id(m.id.value());
  }
  void operator()(const ReadIndexReply& m) {
    out->mutable_read_index_reply()->set_id(m.id.value());
    out->mutable_read_index_reply()->set_read_index(m.read_index.value());
  }
  void operator()(const TimeoutNow&) { out->mutable_timeout_now(); }
};

using google::protobuf::internal::WireFormatLite;
using google::protobuf::io::CodedOutputStream;

size_t Tagged(size_t length) { return 1 + CodedOutputStream::VarintSize64(length) + length; }

// The fields of an item without its command.
wire::Entry HeadOf(const EntryRef& entry) {
  wire::Entry head;
  head.set_term(entry->term.value());
  head.set_kind(static_cast<uint32_t>(entry->kind));
  head.set_origin(entry->origin.value());
  head.set_publish_id(entry->publish_id.value());
  return head;
}

wire::Proposal HeadOf(const Proposal& proposal) {
  wire::Proposal head;
  head.set_id(proposal.id.value());
  head.set_kind(static_cast<uint32_t>(proposal.kind));
  head.set_based_on(proposal.based_on.value());
  if (proposal.deadline != base::kForever) {
    head.set_deadline_ns(proposal.deadline.time_since_epoch().count());
  }
  return head;
}

const std::string& CommandOf(const EntryRef& entry) { return entry->command; }
const std::string& CommandOf(const Proposal& proposal) { return proposal.command; }

absl::Cord TakeCommand(EntryRef* entry) {
  return absl::MakeCordFromExternal((*entry)->command, [kept = *entry] {});
}
absl::Cord TakeCommand(Proposal* proposal) { return absl::Cord(std::move(proposal->command)); }

uint8_t* WriteTag(int field, size_t length, uint8_t* out) {
  out = WireFormatLite::WriteTagToArray(field, WireFormatLite::WIRETYPE_LENGTH_DELIMITED, out);
  return CodedOutputStream::WriteVarint64ToArray(length, out);
}

// Adds the items to the message of an encoded Envelope. A parser merges a message that occurs
// twice.
template <typename Item>
void AppendItems(int message_field, int item_field, std::vector<Item> items, absl::Cord* bytes) {
  if (items.empty()) return;
  size_t all_bytes = 0;
  size_t shared_bytes = 0;
  for (const Item& item : items) {
    const size_t size = CommandOf(item).size();
    all_bytes += Tagged(HeadOf(item).ByteSizeLong() + Tagged(size));
    if (size >= kSharedBytesMin) shared_bytes += size;
  }
  std::string copied;
  copied.reserve(Tagged(all_bytes) - shared_bytes);
  // Six fields with at most 11 bytes each.
  uint8_t front[66];
  const auto append_front = [&](const uint8_t* end) {
    copied.append(reinterpret_cast<const char*>(front), static_cast<size_t>(end - front));
  };
  append_front(WriteTag(message_field, all_bytes, front));
  for (Item& item : items) {
    const auto head = HeadOf(item);
    const std::string& command = CommandOf(item);
    uint8_t* at = WriteTag(item_field, head.ByteSizeLong() + Tagged(command.size()), front);
    at = head.SerializeWithCachedSizesToArray(at);
    append_front(WriteTag(decltype(head)::kCommandFieldNumber, command.size(), at));
    if (command.size() < kSharedBytesMin) {
      copied += command;
    } else {
      bytes->Append(absl::Cord(copied));
      bytes->Append(TakeCommand(&item));
      copied.clear();
    }
  }
  bytes->Append(std::move(copied));
}

absl::Status Impossible(const char* what) {
  return absl::InvalidArgumentError(absl::StrCat("peer message: ", what));
}

// Checks that the entries follow prev_log, and that their terms do not fall and are not higher than
// the sender's.
absl::StatusOr<Message> DecodeAppend(wire::AppendEntries* in, Term sender_term) {
  AppendEntries append;
  append.prev_log = Position(in->prev_log());
  append.leader_commit = Index(in->leader_commit());
  if (append.prev_log.index.value() > std::numeric_limits<uint64_t>::max() / 2) {
    return Impossible("an index beyond every log");
  }
  Term term = append.prev_log.term;
  Index index = append.prev_log.index;
  append.entries.reserve(static_cast<size_t>(in->entries_size()));
  for (auto& e : *in->mutable_entries()) {
    auto entry = std::make_shared<Entry>();
    index = index + 1;
    entry->term = Term(e.term());
    entry->index = index;
    if (entry->term < term || entry->term > sender_term || entry->term == Term{}) {
      return Impossible("entries whose terms do not ascend");
    }
    term = entry->term;
    if (e.kind() > static_cast<uint32_t>(kLastEntryKind)) {
      return Impossible("an entry of an unknown kind");
    }
    entry->kind = static_cast<EntryKind>(e.kind());
    entry->origin = NodeId(e.origin());
    entry->publish_id = PublishId(e.publish_id());
    entry->command = std::move(*e.mutable_command());
    if (entry->kind == EntryKind::kConfiguration && !DecodeConfigurationCommand(entry->command)) {
      return Impossible("a configuration entry without a configuration");
    }
    append.entries.push_back(std::move(entry));
  }
  return append;
}

// Only a leader makes the entry that begins its term.
absl::StatusOr<Message> DecodeForward(wire::PublishForward* in) {
  PublishForward forward;
  for (auto& p : *in->mutable_proposals()) {
    const auto kind = static_cast<EntryKind>(p.kind());
    if (p.kind() > static_cast<uint32_t>(kLastEntryKind) || kind == EntryKind::kLeaderStart) {
      return Impossible("a publish of an unknown kind");
    }
    const base::TimePoint deadline =
        p.deadline_ns() == 0 ? base::kForever : base::TimePoint(base::Duration(p.deadline_ns()));
    forward.proposals.push_back(
        {PublishId(p.id()), std::move(*p.mutable_command()), kind, Index(p.based_on()), deadline});
  }
  return forward;
}

absl::StatusOr<Message> DecodeRefusal(const wire::PublishRefusal& in) {
  if (in.reason() > static_cast<uint32_t>(RefusalReason::kBadConfiguration)) {
    return Impossible("a refusal of an unknown kind");
  }
  PublishRefusal refusal;
  refusal.reason = static_cast<RefusalReason>(in.reason());
  for (uint64_t id : in.ids()) refusal.ids.push_back(PublishId(id));
  return refusal;
}

absl::StatusOr<Message> DecodeMessage(wire::Envelope* in) {
  switch (in->message_case()) {
    case wire::Envelope::kRequestVote: {
      const auto& m = in->request_vote();
      return RequestVote{m.pre_vote(), Term(m.for_term()), Position(m.last_log()), m.transfer(),
                         Measured(m.round_trip_ns())};
    }
    case wire::Envelope::kRequestVoteReply: {
      const auto& m = in->request_vote_reply();
      return RequestVoteReply{m.pre_vote(), Term(m.for_term()), m.granted(),
                              base::TimePoint(Measured(m.asked_at_ns()))};
    }
    case wire::Envelope::kAppendEntries:
      return DecodeAppend(in->mutable_append_entries(), Term(in->term()));
    case wire::Envelope::kAppendEntriesReply: {
      const auto& m = in->append_entries_reply();
      return AppendEntriesReply{m.success(), Index(m.match_index()), Index(m.rejected_index()),
                                Position(m.conflict())};
    }
    case wire::Envelope::kHeartbeat: {
      const auto& m = in->heartbeat();
      return Heartbeat{
          Index(m.leader_commit()),    ReadRound(m.round()),       Digest(m.agreed()),
          Boot(m.heard_boot()),        Position(m.acknowledged()), Boot(m.acknowledged_in()),
          Measured(m.round_trip_ns()), m.needs_receiver(),         m.spares_receiver()};
    }
    case wire::Envelope::kHeartbeatReply: {
      const auto& m = in->heartbeat_reply();
      return HeartbeatReply{
          ReadRound(m.round()),
          Digest(m.digest()),
          m.needs_snapshot(),
          m.avoids_leadership(),
          base::TimePoint(Measured(m.asked_at_ns())),
          Measured(m.sync_ns()),
          static_cast<DiskRoom>(std::min(m.room(), static_cast<uint32_t>(DiskRoom::kFull)))};
    }
    case wire::Envelope::kPublishForward:
      return DecodeForward(in->mutable_publish_forward());
    case wire::Envelope::kPublishRefusal:
      return DecodeRefusal(in->publish_refusal());
    case wire::Envelope::kReadIndexRequest:
      return ReadIndexRequest{ReadId(in->read_index_request().id())};
    case wire::Envelope::kReadIndexReply:
      return ReadIndexReply{ReadId(in->read_index_reply().id()),
                            Index(in->read_index_reply().read_index())};
    case wire::Envelope::kTimeoutNow:
      return TimeoutNow{};
    case wire::Envelope::MESSAGE_NOT_SET:
      break;
  }
  return Impossible("no message in the envelope");
}

}  // namespace

absl::Cord EncodeEnvelope(Envelope envelope) {
  wire::Envelope out;
  out.set_from(envelope.from.value());
  out.set_to(envelope.to.value());
  out.set_term(envelope.term.value());
  out.set_boot(envelope.boot.value());
  out.set_sent_at_ns(envelope.sent_at.time_since_epoch().count());
  std::visit(Encoder{&out}, envelope.message);
  absl::Cord bytes(out.SerializeAsString());
  if (auto* append = std::get_if<AppendEntries>(&envelope.message)) {
    AppendItems(wire::Envelope::kAppendEntriesFieldNumber, wire::AppendEntries::kEntriesFieldNumber,
                std::move(append->entries), &bytes);
  } else if (auto* forward = std::get_if<PublishForward>(&envelope.message)) {
    AppendItems(wire::Envelope::kPublishForwardFieldNumber,
                wire::PublishForward::kProposalsFieldNumber, std::move(forward->proposals), &bytes);
  }
  uint32_t crc = 0;
  for (const auto chunk : bytes.Chunks()) crc = base::Crc32c({chunk.data(), chunk.size()}, crc);
  bytes.Prepend(absl::string_view(reinterpret_cast<const char*>(&crc), kChecksumBytes));
  return bytes;
}

absl::StatusOr<Envelope> DecodeEnvelope(std::string_view bytes) {
  if (bytes.size() < kChecksumBytes) return Impossible("shorter than its checksum");
  uint32_t crc;
  std::memcpy(&crc, bytes.data(), kChecksumBytes);
  bytes.remove_prefix(kChecksumBytes);
  if (base::Crc32c(bytes) != crc) return absl::DataLossError("peer message: wrong checksum");
  wire::Envelope in;
  if (bytes.size() > std::numeric_limits<int>::max() ||
      !in.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return Impossible("not an Envelope");
  }
  if (in.from() == 0 || in.to() == 0) return Impossible("no sender or no receiver");
  // Within these limits, the difference of two clocks cannot overflow.
  if (in.sent_at_ns() < 0 || in.sent_at_ns() > kClockMax.count()) {
    return Impossible("a clock that shows more than a century");
  }
  ASSIGN_OR_RETURN(Message message, DecodeMessage(&in));
  return Envelope{NodeId(in.from()),  NodeId(in.to()),
                  Term(in.term()),    Boot(in.boot()),
                  std::move(message), base::TimePoint(base::Duration(in.sent_at_ns()))};
}

}  // namespace raft
