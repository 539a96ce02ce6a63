// SPDX-License-Identifier: Apache-2.0

package config

import (
	"strings"
	"testing"
)

func TestAReaderThatPanicsRefusesTheView(t *testing.T) {
	c := newConfig(Options{OnError: func(error) {}})
	c.view.Store(&View{revision: 1, values: map[string]string{"a": "good"}})
	binding, err := Bind(c, func(view *View) (string, error) {
		if value, found := view.Get("a"); found {
			return value, nil
		}
		panic("a is missing")
	}, nil)
	c.publish(&View{revision: 2}, []string{"a"})
	report := c.reporter.report
	if err != nil || binding.Get() != "good" || report.RefusedRevision != 2 || !strings.Contains(report.Refusal, "a is missing") {
		t.Fatalf("%v, %q, %v", err, binding.Get(), report)
	}
}
