// SPDX-License-Identifier: Apache-2.0
//
// call_metrics.h: counts and measures the RPCs of clients.
//
// It wraps the handlers of a registry. So it sees the calls of all transports, and those of the
// JSON gateway too. All methods and codes exist from the start, with 0: otherwise rate() would miss
// the first error.
//
// Threads: any, after Measure.

#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "base/metrics.h"
#include "base/time.h"
#include "rpc/handler.h"
#include "server/methods/method_registry.h"
#include "server/metrics/client_versions.h"
#include "server/metrics/page.h"
#include "server/metrics/slow_calls.h"

namespace server {

class CallMetrics {
 public:
  // `clock` and `slow` must outlive this object. With `extensive`, the page also has the histograms
  // of --metrics=extensive.
  CallMetrics(const base::Clock* clock, bool extensive, SlowCalls* slow)
      : clock_(*clock), extensive_(extensive), slow_(*slow) {}

  // Must be called once, after the last handler was added. This object must outlive the transport.
  void Measure(MethodRegistry* registry);

  void WriteTo(MetricsPage* page) const;

  // The durations of the unary calls that read keys, and of those that write keys or leases. Both
  // have the same bounds.
  const base::Histogram& reads() const { return reads_; }
  const base::Histogram& writes() const { return writes_; }

 private:
  class CountedStream;
  class CountedHandler;
  // The counters of a method. That of a code is kHandled + code.
  enum Count { kStarted, kReceived, kSent, kReceivedBytes, kSentBytes, kHandled };
  static constexpr int kCodes = 17;

  struct OwnDurations {
    explicit OwnDurations(const DurationMetric& of)
        : metric(of), succeeded(of.first_bound, of.bounds), failed(of.first_bound, of.bounds) {}
    const DurationMetric metric;
    base::Histogram succeeded;
    base::Histogram failed;
  };

  struct Method {
    std::string service;
    std::string name;
    std::string type;
    // etcd's name for the request: "Put". Empty if etcd does not measure its duration.
    std::string request;
    // "/package.Service/Method" if slow calls are logged. Otherwise empty.
    std::string logged_path;
    base::Counters counts{kHandled + kCodes};
    base::Histogram succeeded{std::chrono::milliseconds(1), 14};
    base::Histogram failed{std::chrono::milliseconds(1), 14};
    // Null unless the metrics are extensive.
    std::unique_ptr<base::Histogram> handling;
    // Null unless etcd has a metric for the durations of this method alone.
    std::unique_ptr<OwnDurations> own;
    // reads_, writes_ or null.
    base::Histogram* load = nullptr;
  };

  static std::vector<uint64_t> LoadBounds();
  static MetricLabels LabelsOf(const Method& method);
  // `count` is a Count, or kHandled + code. Returns 0 if there is no such method.
  double TotalOf(std::string_view service, std::string_view name, int count) const;
  Method* AddMethod(const DeclaredMethod& declared, bool unary);
  rpc::UnaryHandler MeasureUnary(Method* method, rpc::UnaryHandler handler) const;
  rpc::StreamOpener MeasureStream(Method* method, rpc::StreamOpener opener) const;
  // Returns how long the call took.
  base::Duration Ended(Method* method, absl::StatusCode code, base::TimePoint began) const;
  void WriteDurations(MetricsPage* page) const;
  void WritePromotions(MetricsPage* page) const;

  const base::Clock& clock_;
  const bool extensive_;
  SlowCalls& slow_;
  std::vector<std::unique_ptr<Method>> methods_;
  mutable ClientVersions versions_;
  base::Histogram reads_{LoadBounds()};
  base::Histogram writes_{LoadBounds()};
};

}  // namespace server
