// SPDX-License-Identifier: Apache-2.0

package memory

import (
	"fmt"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func TestAMemberStaysWithinItsMemoryWhileItFillsAndEmpties(t *testing.T) {
	const limit, writers, puts = 256 << 20, 16, 300
	member := launcher.ForTest(t, 1, fmt.Sprint("--memory-bytes=", limit)).Member(0)
	client, err := launcher.Connect(member.Endpoint())
	must.Succeed(t, err)
	defer client.Close()
	ctx := patient(t)
	inParallel(t, writers, func(number int) error {
		for i := range puts {
			if _, err := client.Put(ctx, fmt.Sprint("k", number, "/", i), randomValue(64<<10)); err != nil {
				return err
			}
		}
		return nil
	})
	_, err = client.Compact(ctx, writers*puts, clientv3.WithCompactPhysical())
	must.Succeed(t, err)
	deleted, err := client.Delete(ctx, "k", clientv3.WithPrefix())
	must.Succeed(t, err)
	_, err = client.Compact(ctx, deleted.Header.Revision, clientv3.WithCompactPhysical())
	must.Succeed(t, err)
	peak, err := member.Memory("VmHWM")
	must.Succeed(t, err)
	if deleted.Deleted != writers*puts || peak > limit {
		t.Errorf("%d keys were deleted, and the peak was %d MiB", deleted.Deleted, peak>>20)
	}
}
