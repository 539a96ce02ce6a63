// SPDX-License-Identifier: Apache-2.0

package must

import "os"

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
