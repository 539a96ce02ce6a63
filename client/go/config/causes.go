// SPDX-License-Identifier: Apache-2.0

package config

import (
	"fmt"
	"regexp"
)

const causesMax = 100

// Ports and times differ with each attempt.
var numbers = regexp.MustCompile(`[\d.]+`)

// The causes of failure that the application has been told of.
type causes map[string]bool

func (c causes) isNew(endpoint string, err error) bool {
	cause := endpoint + numbers.ReplaceAllString(err.Error(), "")
	if c[cause] {
		return false
	}
	if len(c) == causesMax {
		clear(c)
	}
	c[cause] = true
	return true
}

// reportOnce returns the error with its endpoint.
func (c causes) reportOnce(config *Config, endpoint string, err error) error {
	err = fmt.Errorf("config: %s: %w", endpoint, err)
	if c.isNew(endpoint, err) {
		config.report(err)
	}
	return err
}
