// SPDX-License-Identifier: Apache-2.0

#include "server/metrics/received_snapshots.h"

#include <utility>

#include <variant>
#include "absl/strings/numbers.h"
#include "base/log_values.h"

namespace server {
namespace {

// The id of the member that makes a call.
// A number has many spellings, and each one would be another label.
std::string SenderOf(const rpc::Call& call) {
  uint64_t id = 0;
  const std::string text(call.Metadata("datum-from").value_or(""));
  return base::Hex(absl::SimpleHexAtoi(text, &id) ? id : 0);
}

}  // namespace

void ReceivedSnapshots::Measure(rpc::Registry* registry) {
  registry->Wrap([this](const std::string& path, rpc::Registry::Method method) {
    auto* const handler = std::get_if<rpc::UnaryHandler>(&method);
    if (handler == nullptr) return method;
    if (path.starts_with("/datum.Peer/SnapshotBegin")) method = MeasureBegin(std::move(*handler));
    if (path == "/datum.Peer/SnapshotPiece") method = MeasurePart(std::move(*handler), false);
    if (path == "/datum.Peer/SnapshotEnd") method = MeasurePart(std::move(*handler), true);
    return method;
  });
}

rpc::UnaryHandler ReceivedSnapshots::MeasureBegin(rpc::UnaryHandler handler) {
  return [this, handler = std::move(handler)](const rpc::Call& call, std::string request,
                                              rpc::UnaryDone done) {
    handler(call, std::move(request),
            [this, from = SenderOf(call), done = std::move(done)](const absl::Status& status,
                                                                  rpc::Answer answer) {
              // Strangers are refused. So they cannot add senders.
              if (status.ok()) {
                std::lock_guard lock(mutex_);
                // The receiver accepts only one transfer at a time, and abandons the others.
                for (auto& [id, other] : senders_) {
                  if (std::exchange(other.began, std::nullopt)) ++other.failed;
                }
                senders_[from].began = clock_.Now();
              }
              done(status, std::move(answer));
            });
  };
}

rpc::UnaryHandler ReceivedSnapshots::MeasurePart(rpc::UnaryHandler handler, bool is_last) {
  return [this, is_last, handler = std::move(handler)](const rpc::Call& call, std::string request,
                                                       rpc::UnaryDone done) {
    handler(call, std::move(request),
            [this, is_last, from = SenderOf(call), done = std::move(done)](
                const absl::Status& status, rpc::Answer answer) {
              if (is_last || !status.ok()) {
                std::lock_guard lock(mutex_);
                const auto found = senders_.find(from);
                if (found != senders_.end() && found->second.began) {
                  Sender& sender = found->second;
                  const base::TimePoint began = *std::exchange(sender.began, std::nullopt);
                  ++(status.ok() ? sender.received : sender.failed);
                  if (status.ok()) sender.duration.Add(clock_.Now() - began);
                }
              }
              done(status, std::move(answer));
            });
  };
}

void ReceivedSnapshots::WriteTo(MetricsPage* page) const {
  std::lock_guard lock(mutex_);
  const auto write = [&](MetricsPage::Metric metric, auto value) {
    for (const auto& [id, sender] : senders_) {
      metric.Add(static_cast<double>(value(sender)), {{"From", id}});
    }
  };
  write(page->Counter("etcd_network_snapshot_receive_success",
                      "Snapshots that were received completely from the member."),
        [](const Sender& sender) { return sender.received; });
  write(page->Counter("etcd_network_snapshot_receive_failures",
                      "Snapshots that were not received completely from the member."),
        [](const Sender& sender) { return sender.failed; });
  write(page->Gauge("etcd_network_snapshot_receive_inflights_total",
                    "Snapshots that are being received from the member."),
        [](const Sender& sender) { return sender.began.has_value(); });
  MetricsPage::Metric durations =
      page->Histogram("etcd_network_snapshot_receive_total_duration_seconds",
                      "How long it took to receive a snapshot from the member.");
  for (const auto& [id, sender] : senders_) {
    durations.Add(sender.duration, kNanosecondsPerSecond, {{"From", id}});
  }
}

}  // namespace server
