// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"datum.dev/tests/environment/slow"
)

// Only Cause knows these. The rig needs Options.SlowDisks, and a local one also Options.SlowLinks.
var slowFaults = []fault{
	{"slow-disks", false, 6 * time.Second, beginSlowDisks},
	{"slow-links", false, 6 * time.Second, beginSlowLinks},
}

// beginSlowDisks slows one disk or all, because a hand-over helps only in the first case.
func beginSlowDisks(ctx context.Context, rig *Rig, random *rand.Rand) (string, mending, error) {
	delay := time.Duration(100+random.IntN(901)) * time.Millisecond
	mend := func(context.Context, *Rig) error {
		rig.DelayDisks(0)
		return nil
	}
	if random.IntN(2) == 0 {
		rig.DelayDisks(delay)
		return fmt.Sprintf("fsyncs of %v on all", delay), mend, nil
	}
	i, err := victim(ctx, rig, random)
	if err != nil {
		return "", nil, err
	}
	rig.Member(i).Disk.Delay(delay)
	return fmt.Sprintf("fsyncs of %v on %s", delay, rig.Member(i).Name), mend, nil
}

func beginSlowLinks(_ context.Context, rig *Rig, random *rand.Rand) (string, mending, error) {
	mbit := 2 << random.IntN(6)
	link := slow.Link{RoundTrip: time.Duration(30+random.IntN(471)) * time.Millisecond,
		BytesPerSecond: mbit * slow.Mbit}
	words := fmt.Sprintf("links of %v, %d Mbit/s", link.RoundTrip, mbit)
	if rig.network == nil {
		rig.Links.Set(link)
		return words, func(context.Context, *Rig) error {
			rig.Links.Set(slow.Link{})
			return nil
		}, nil
	}
	// The routes end with the fault, because they would bypass a partition.
	links := &slow.Links{}
	links.Set(link)
	if err := rig.network.RouteThrough(links); err != nil {
		links.Close()
		return "", nil, err
	}
	return words, func(context.Context, *Rig) error {
		links.Close()
		if links.Delivered() == 0 {
			return errors.New("no packet has taken the slow links")
		}
		return nil
	}, nil
}
