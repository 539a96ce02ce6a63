// SPDX-License-Identifier: Apache-2.0

#include "server/archive/layout/times.h"

#include <algorithm>

#include "google/protobuf/io/coded_stream.h"
#include "google/protobuf/wire_format_lite.h"
#include "proto/etcd/raft_internal.pb.h"

namespace server::archive {
namespace {

struct Timing {
  int64_t time_ms = 0;
  datum::retention::Command retention;
};

// The writer reads each entry, so this skips all other fields.
Timing TimingOf(const raft::Entry& entry) {
  using Request = etcdserverpb::InternalRaftRequest;
  using google::protobuf::internal::WireFormatLite;
  Timing timing;
  if (entry.kind != raft::EntryKind::kCommand) return timing;
  google::protobuf::io::CodedInputStream fields(
      reinterpret_cast<const uint8_t*>(entry.command.data()),
      static_cast<int>(entry.command.size()));
  for (uint32_t tag = fields.ReadTag(); tag != 0; tag = fields.ReadTag()) {
    const int field = WireFormatLite::GetTagFieldNumber(tag);
    if (uint64_t time_ms = 0;
        field == Request::kTimeMsFieldNumber && fields.ReadVarint64(&time_ms)) {
      timing.time_ms = static_cast<int64_t>(time_ms);
    } else if (field == Request::kRetentionFieldNumber
                   ? !WireFormatLite::ReadMessage(&fields, &timing.retention)
                   : !WireFormatLite::SkipField(&fields, tag)) {
      break;
    }
  }
  return timing;
}

}  // namespace

int64_t TimeOf(const raft::Entry& entry) { return TimingOf(entry).time_ms; }

int64_t FindSteps(const Link& previous, std::span<const raft::EntryRef> entries, const Link& link,
                  store::ClockSteps* steps) {
  store::Stamp last = store::StampOf(PositionOf(previous), previous.end().time_ms(), link.number());
  const auto go_to = [&](uint64_t index, int64_t time_ms, bool is_measured) {
    const int64_t position = PositionOf(link.timeline(), index);
    const bool is_step = is_measured || (time_ms != 0 && store::GoesBack(last.time_ms(), time_ms));
    if (is_step)
      store::AddStep(last, store::StampOf(position, time_ms, link.number()), is_measured, steps);
    last.set_position(position);
    last.set_time_ms(is_step ? time_ms : std::max(time_ms, last.time_ms()));
  };
  for (const raft::EntryRef& entry : entries) {
    const Timing timing = TimingOf(*entry);
    const datum::clock::Tick& tick = timing.retention.tick();
    if (tick.has_step_from()) {
      last.set_position(PositionOf(link.timeline(), tick.step_from_index()));
      last.set_time_ms(tick.step_from().time_ms());
    }
    go_to(entry->index.value(), timing.time_ms, tick.has_step_from());
  }
  go_to(link.end().index(), link.end().time_ms(), /*is_measured=*/false);
  return last.time_ms();
}

}  // namespace server::archive
