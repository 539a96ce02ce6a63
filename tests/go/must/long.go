// SPDX-License-Identifier: Apache-2.0

package must

import (
	"fmt"
	"os"
)

// RunLong reports whether tests run all their repetitions, as in `tools/dev release-check long`.
func RunLong() bool { return os.Getenv("DATUM_LONG") == "1" }

// Repetitions chooses how often or how long a test repeats its scenario. The usual amount must
// reach each check.
func Repetitions[T any](usual, long T) T {
	if RunLong() {
		return long
	}
	return usual
}

// OutsideTheDefaultTier returns an error in a test of the README's command. That command needs no
// root and no programs of other projects, also on a machine that has them.
func OutsideTheDefaultTier(why string) error {
	if os.Getenv("DATUM_TIER") == "default" {
		return fmt.Errorf("this test %s, so it runs only in the target *_further_test; name it in `further` of its go_test", why)
	}
	return nil
}
