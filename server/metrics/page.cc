// SPDX-License-Identifier: Apache-2.0

#include "server/metrics/page.h"

#include <algorithm>
#include <limits>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "base/utf8.h"
#include "glog/logging.h"
#include "prometheus/text_serializer.h"

namespace server {
namespace {

using prometheus::ClientMetric;
using prometheus::MetricFamily;
using prometheus::MetricType;

constexpr size_t kLabelBytesMax = 512;

// Prometheus rejects the whole page if one label is not UTF-8, or if two series are the same. So a
// value that had to be changed ends with a checksum of the original.
std::string LabelValue(const std::string& value) {
  std::string shown = base::Printable(value);
  if (shown == value && value.size() <= kLabelBytesMax) return shown;
  const std::string checksum = absl::StrCat("~", absl::Hex(base::Crc32c(value), absl::kZeroPad8));
  shown.resize(std::min(shown.size(), kLabelBytesMax - checksum.size()));
  while (!base::IsUtf8(shown)) shown.pop_back();
  return shown + checksum;
}

ClientMetric WithLabels(const MetricLabels& labels) {
  ClientMetric metric;
  for (const auto& [name, value] : labels) metric.label.push_back({name, LabelValue(value)});
  // Prometheus' Go library, which etcd uses, sorts them too, and scripts search for such lines.
  std::sort(metric.label.begin(), metric.label.end());
  return metric;
}

const char* TypeName(MetricType type) {
  switch (type) {
    case MetricType::Counter:
      return "counter";
    case MetricType::Gauge:
      return "gauge";
    case MetricType::Histogram:
      return "histogram";
    default:
      return "unknown";
  }
}

MetricFamily* AddFamily(std::vector<MetricFamily>* families, MetricType type,
                        const std::string& name, const std::string& help) {
  MetricFamily& family = families->emplace_back();
  family.name = name;
  family.help = help;
  family.type = type;
  return &family;
}

}  // namespace

MetricsPage::Metric& MetricsPage::Metric::Add(double value, const MetricLabels& labels) {
  CHECK(family_.type != MetricType::Histogram) << family_.name;
  ClientMetric metric = WithLabels(labels);
  if (family_.type == MetricType::Counter) {
    metric.counter.value = value;
  } else {
    metric.gauge.value = value;
  }
  family_.metric.push_back(std::move(metric));
  return *this;
}

MetricsPage::Metric& MetricsPage::Metric::Add(const base::Histogram& histogram, double divisor,
                                              const MetricLabels& labels) {
  CHECK(family_.type == MetricType::Histogram) << family_.name;
  const base::Histogram::Totals totals = histogram.Read();
  ClientMetric metric = WithLabels(labels);
  uint64_t count = 0;
  for (size_t i = 0; i < totals.counts.size(); ++i) {
    count += totals.counts[i];
    const double bound = i < histogram.bounds().size()
                             ? static_cast<double>(histogram.bounds()[i]) / divisor
                             : std::numeric_limits<double>::infinity();
    metric.histogram.bucket.push_back({count, bound});
  }
  metric.histogram.sample_count = count;
  metric.histogram.sample_sum = static_cast<double>(totals.sum) / divisor;
  family_.metric.push_back(std::move(metric));
  return *this;
}

MetricsPage::Metric MetricsPage::Counter(const std::string& name, const std::string& help) {
  return Metric(AddFamily(&families_, MetricType::Counter, name, help));
}

MetricsPage::Metric MetricsPage::Gauge(const std::string& name, const std::string& help) {
  return Metric(AddFamily(&families_, MetricType::Gauge, name, help));
}

MetricsPage::Metric MetricsPage::Histogram(const std::string& name, const std::string& help) {
  return Metric(AddFamily(&families_, MetricType::Histogram, name, help));
}

std::string MetricsPage::Text() const {
  // Metrics without values are left out.
  std::vector<MetricFamily> families;
  for (const MetricFamily& family : families_) {
    if (!family.metric.empty()) families.push_back(family);
  }
  return prometheus::TextSerializer().Serialize(families);
}

std::vector<MetricsPage::Description> MetricsPage::Describe() const {
  std::vector<Description> all;
  for (const MetricFamily& family : families_) {
    all.push_back({family.name, TypeName(family.type), family.help});
  }
  return all;
}

}  // namespace server
