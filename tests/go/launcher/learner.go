// SPDX-License-Identifier: Apache-2.0

package launcher

import (
	"context"
	"errors"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

// AddLearner adds a learner through the first member. The caller launches it.
func (c *Cluster) AddLearner(ctx context.Context, place Place) (*Member, error) {
	client, err := c.connectAsNeeded(c.Member(0).Endpoint())
	if err != nil {
		return nil, err
	}
	defer client.Close()
	learner, err := c.Extend(place)
	if err != nil {
		return nil, err
	}
	for {
		// The voters must have been connected for five seconds.
		_, err := client.MemberAddAsLearner(ctx, []string{learner.PeerURL})
		if !errors.Is(err, rpctypes.ErrUnhealthy) {
			return learner, err
		}
		time.Sleep(200 * time.Millisecond)
	}
}

// AddFlags gives these flags to the member's next processes.
func (m *Member) AddFlags(flags ...string) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.flags = append(m.flags, flags...)
}
