// SPDX-License-Identifier: Apache-2.0

package lifecycle

import (
	"fmt"
	"math/rand"
	"os"
	"strconv"
	"testing"
	"time"

	"datum.dev/tests/must"
)

func numberIn(variable string, usual int) int {
	if number, err := strconv.Atoi(os.Getenv(variable)); err == nil {
		return number
	}
	return usual
}

// Members are killed while they join and while they restore. DATUM_SEED and DATUM_STEPS vary it.
func TestRandomJobsWithKillsLoseNoWrite(t *testing.T) {
	random := rand.New(rand.NewSource(int64(numberIn("DATUM_SEED", 1))))
	s := startSet(t, 3, auto, backups)
	killSome := func() {
		for range 4 {
			time.Sleep(time.Duration(random.Intn(700)) * time.Millisecond)
			i := random.Intn(s.size)
			must.Succeed(t, s.pods[i].Kill9())
			s.start(i)
		}
	}
	s.underWrites(func() {
		for step := range numberIn("DATUM_STEPS", must.Repetitions(3, 6)) {
			switch step % 3 {
			case 0:
				s.order(fmt.Sprint(step), "members")
				s.roll()
			case 1:
				s.scale(3 + random.Intn(3))
			case 2:
				i := random.Intn(s.size)
				s.lose(i)
				s.start(i)
			}
			killSome()
			s.whole()
		}
	})
}
