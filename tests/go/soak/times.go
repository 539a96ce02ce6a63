// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"time"

	"datum.dev/tests/launcher"
)

// patience limits each wait without a fault. It is long, because the machine may be busy.
func patience() time.Duration { return launcher.Stretch(time.Minute) }

func stepPatience() time.Duration { return launcher.Stretch(5 * time.Second) }

// With less, a busy machine causes elections during the checks. A run waits for this time again and
// again, so it grows less than the limits do.
func electionTimeout() time.Duration { return min(launcher.Stretch(2*time.Second), 6*time.Second) }

// A loss of the quorum lasts longer than this.
func leaseTTL() time.Duration { return 5 * electionTimeout() }
