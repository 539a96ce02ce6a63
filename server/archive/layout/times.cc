// SPDX-License-Identifier: Apache-2.0

#include "server/archive/layout/times.h"

#include <algorithm>
#include <utility>
#include <vector>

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
  // Each position, with the newest time up to it.
  std::vector<std::pair<int64_t, int64_t>> times = {
      {PositionOf(previous), previous.end().time_ms()}};
  const auto stamp = [&](int64_t position, int64_t time_ms) {
    return store::StampOf(position, time_ms, link.number());
  };
  const auto go_to = [&](uint64_t index, int64_t time_ms, const datum::clock::Tick& tick) {
    const int64_t position = PositionOf(link.timeline(), index);
    const auto [last, last_ms] = times.back();
    if (tick.has_step_from()) {
      const int64_t from = PositionOf(link.timeline(), tick.step_from_index());
      const auto after = std::ranges::upper_bound(times, std::pair(from, INT64_MAX));
      // The last object may have been dated between the step and its tick.
      const bool is_dated_before =
          after - times.begin() >
          (std::abs(time_ms - times[0].second) > store::kDisorderMsMax ? 0 : 1);
      store::AddMeasuredStep(is_dated_before ? after[-1].second : 0,
                             stamp(from, tick.step_from().time_ms()), stamp(position, time_ms),
                             steps);
    } else if (time_ms != 0 && store::GoesBack(last_ms, time_ms)) {
      store::AddStepBack(stamp(last, last_ms), stamp(position, time_ms), steps);
    } else {
      time_ms = std::max(time_ms, last_ms);
    }
    times.emplace_back(position, time_ms);
  };
  for (const raft::EntryRef& entry : entries) {
    const Timing timing = TimingOf(*entry);
    go_to(entry->index.value(), timing.time_ms, timing.retention.tick());
  }
  go_to(link.end().index(), link.end().time_ms(), {});
  return times.back().second;
}

}  // namespace server::archive
