// SPDX-License-Identifier: Apache-2.0

package launcher

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
)

// Metric returns the value of a metric of a member without TLS.
func (m *Member) Metric(name string) (float64, error) {
	answer, err := http.Get(m.ClientURL + "/metrics")
	if err != nil {
		return 0, err
	}
	defer answer.Body.Close()
	page, err := io.ReadAll(answer.Body)
	if err != nil {
		return 0, err
	}
	found := regexp.MustCompile(`(?m)^` + name + ` (.*)$`).FindSubmatch(page)
	if found == nil {
		return 0, fmt.Errorf("%s has no metric %s", m.Name, name)
	}
	return strconv.ParseFloat(string(found[1]), 64)
}
