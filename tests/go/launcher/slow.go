// SPDX-License-Identifier: Apache-2.0

package launcher

import "time"

// Slowdown says how many times slower than usual the servers are, for example with a sanitizer or
// an emulator. Set it before the first one starts.
var Slowdown = 1

// Stretch adapts a time limit to Slowdown.
func Stretch(limit time.Duration) time.Duration { return limit * time.Duration(Slowdown) }
