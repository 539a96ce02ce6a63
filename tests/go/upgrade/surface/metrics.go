// SPDX-License-Identifier: Apache-2.0

package surface

import (
	"io"
	"os"
	"path/filepath"
	"regexp"
)

var (
	metricType   = regexp.MustCompile(`(?m)^# TYPE (\w+ \w+)$`)
	metricSample = regexp.MustCompile(`(?m)^(\w+)\{(.*)\} `)
	label        = regexp.MustCompile(`(\w+)="[^"]*"`)
	metricRow    = regexp.MustCompile("(?m)^\\| `(\\w+)` \\| (\\w+) \\|")
)

// metricsAt lists the names, types and labels on a member's page.
func metricsAt(url string) ([]string, error) {
	response, err := web.Get(url + "/metrics")
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	var items []string
	for _, found := range metricType.FindAllStringSubmatch(string(page), -1) {
		items = append(items, "metric "+found[1])
	}
	for _, sample := range metricSample.FindAllStringSubmatch(string(page), -1) {
		for _, found := range label.FindAllStringSubmatch(sample[2], -1) {
			items = append(items, "label "+sample[1]+" "+found[1])
		}
	}
	return items, err
}

// documentedMetrics also has the metrics that appear only after an event, such as a failed
// snapshot. The unit test DocsListExactlyTheseMetrics keeps this table equal to the code.
func documentedMetrics(source string) ([]string, error) {
	page, err := os.ReadFile(filepath.Join(source, "docs/operations/metrics.md"))
	var items []string
	for _, found := range metricRow.FindAllStringSubmatch(string(page), -1) {
		items = append(items, "documented-metric "+found[1]+" "+found[2])
	}
	return items, err
}
