// SPDX-License-Identifier: Apache-2.0

package must

import (
	"cmp"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
)

// Seed returns the seed for a test's random choices, and prints it. The seed is the same
// in each run, so that no commit fails for an input that its author has never seen. A long
// run chooses a new seed, and DATUM_SEED repeats it.
func Seed(t testing.TB) uint64 {
	t.Helper()
	usual := Repetitions(1, rand.Uint64N(1_000_000))
	seed := Return[uint64](t)(strconv.ParseUint(cmp.Or(os.Getenv("DATUM_SEED"), strconv.FormatUint(usual, 10)), 10, 64))
	t.Logf("--test_env=DATUM_SEED=%d repeats the random choices", seed)
	return seed
}

// Random returns a generator that begins at Seed.
func Random(t testing.TB) *rand.Rand {
	t.Helper()
	return rand.New(rand.NewPCG(Seed(t), 0))
}
