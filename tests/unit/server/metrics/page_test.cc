// SPDX-License-Identifier: Apache-2.0

#include "server/metrics/page.h"

#include <set>

#include "absl/strings/str_split.h"
#include "base/utf8.h"
#include "gtest/gtest.h"

namespace server {
namespace {

TEST(MetricsPageTest, WritesPrometheusText) {
  base::Histogram histogram(std::chrono::milliseconds(500), 2);
  histogram.Add(std::chrono::milliseconds(250));
  histogram.Add(std::chrono::seconds(4));
  MetricsPage page;
  page.Counter("calls_total", "Calls.").Add(3, {{"To", "a\"b"}}).Add(4);
  page.Gauge("nothing", "It has no value yet.");
  page.Histogram("wait_seconds", "Waits.").Add(histogram);
  EXPECT_EQ(page.Text(),
            "# HELP calls_total Calls.\n"
            "# TYPE calls_total counter\n"
            "calls_total{To=\"a\\\"b\"} 3\n"
            "calls_total 4\n"
            "# HELP wait_seconds Waits.\n"
            "# TYPE wait_seconds histogram\n"
            "wait_seconds_count 2\n"
            "wait_seconds_sum 4.25\n"
            "wait_seconds_bucket{le=\"0.5\"} 1\n"
            "wait_seconds_bucket{le=\"1\"} 1\n"
            "wait_seconds_bucket{le=\"+Inf\"} 2\n");
  EXPECT_EQ(page.Describe().at(1).name, "nothing");
  EXPECT_EQ(page.Describe().at(2).type, "histogram");
}

TEST(MetricsPageTest, LabelsAreShortTextAndStayDifferent) {
  std::string long_text;
  for (int i = 0; i < 1000; ++i) long_text += "ä";
  MetricsPage page;
  MetricsPage::Metric metric = page.Gauge("a", "A.");
  const std::set<std::string> labels = {"\xff", "\\xff", "\x1b[2J\r", long_text, long_text + "b"};
  for (const std::string& label : labels) metric.Add(1, {{"l", label}});
  const std::set<std::string> lines = absl::StrSplit(page.Text(), '\n', absl::SkipEmpty());
  EXPECT_EQ(lines.size(), 2 + labels.size());
  for (const std::string& line : lines) {
    EXPECT_EQ(base::Printable(line), line);
    EXPECT_LT(line.size(), 530u);
  }
}

}  // namespace
}  // namespace server
