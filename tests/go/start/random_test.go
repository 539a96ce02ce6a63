// SPDX-License-Identifier: Apache-2.0

package start

import (
	"fmt"
	"testing"
	"time"

	"datum.dev/tests/must"
	"datum.dev/tests/start/statefulset"
)

// Members are killed while they join and while they restore.
func TestRandomJobsWithKillsLoseNoWrite(t *testing.T) {
	random := must.Random(t)
	s := statefulset.StartNew(t, 3, statefulset.Auto, statefulset.Backups)
	killSome := func() {
		for range 4 {
			time.Sleep(time.Duration(random.IntN(700)) * time.Millisecond)
			i := random.IntN(s.Size)
			must.Succeed(t, s.Pods[i].Kill9())
			s.Start(i)
		}
	}
	underWrites(s, func() {
		for step := range must.Repetitions(3, 6) {
			switch step % 3 {
			case 0:
				s.Order(fmt.Sprint(step), "members")
				s.Roll()
			case 1:
				s.Scale(3 + random.IntN(3))
			case 2:
				i := random.IntN(s.Size)
				s.Lose(i)
				s.Start(i)
			}
			killSome()
			s.Whole()
		}
	})
}
