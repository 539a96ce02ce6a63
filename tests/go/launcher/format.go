// SPDX-License-Identifier: Apache-2.0

package launcher

import (
	"os"
	"regexp"
	"slices"
	"time"
)

var newestFormat = regexp.MustCompile(`newest_format=(\d+)`)

// raisesItsFormat says whether the members, which have not started yet, will form a new cluster of
// one release. A single member has the newest format when it is ready.
func (c *Cluster) raisesItsFormat() bool {
	return len(c.Members) > 1 && !slices.ContainsFunc(c.Members, func(m *Member) bool {
		_, err := os.Stat(m.DataDir())
		return err == nil || m.Running() || m.Binary() != c.binary
	})
}

// A quorum is ready before the last member comes. The raise follows, and until a member has applied
// it, that member refuses the requests that need a newer format.
func (c *Cluster) awaitNewestFormat() error {
	for _, member := range c.Members {
		// etcd and Datum 0.1 have no format.
		found := newestFormat.FindStringSubmatch(member.LogOfThisProcess())
		if found == nil {
			continue
		}
		line := "cluster format in use format=" + found[1]
		if err := member.waitForLine(line, "in the newest format", Stretch(60*time.Second)); err != nil {
			return err
		}
	}
	return nil
}
