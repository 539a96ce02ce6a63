// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"context"
	"errors"
	"fmt"
	"time"

	"datum.dev/tests/nacos"
)

var counterConfig = nacos.Named("counter")

// configurations counts up through Nacos's API. Another member must serve each number at once, and
// wake its listener.
func configurations() workload {
	acknowledged, published := "", 0
	publish := func(_ context.Context, via *session) error {
		old, err := via.next.nacos.Get(counterConfig, "")
		if err != nil {
			return err
		}
		if old.Content < acknowledged || old.MD5 != nacos.MD5(old.Content) {
			return wrong("read %+v after %q was acknowledged", old, acknowledged)
		}
		woken := make(chan error, 1)
		go func() {
			changed, err := via.next.nacos.Await(nacos.Known{Config: counterConfig, MD5: old.MD5})
			if err == nil && len(changed) == 0 {
				err = errors.New("the poll has ended without a change")
			}
			woken <- err
		}()
		published++
		content := fmt.Sprintf("%09d", published)
		// Without the condition, a publish that timed out could replace a later one.
		if err := via.nacos.Publish(counterConfig, content, nacos.With{"casMd5": old.MD5}); err != nil {
			return err
		}
		acknowledged = content
		return <-woken
	}
	return workload{name: "Nacos", clients: []step{publish}, pause: 100 * time.Millisecond}
}
