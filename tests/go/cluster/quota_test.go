// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"errors"
	"strings"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

func TestTheQuotaWarnsFirstAndItsAlarmClearsAfterARestart(t *testing.T) {
	t.Parallel()
	member := launcher.ForTest(t, 1, "--quota-backend-bytes=1000000").Member(0)
	value := strings.Repeat("v", 90_000)
	for range 9 {
		member.Put(t, "key", value)
	}
	member.AwaitMatch(t, "quota nearly used percent=81 .*`datumctl compaction 10`")
	if said := member.Datumctl().Exits(t, 0, "endpoint", "status"); !strings.Contains(said, "81% of the quota") {
		t.Errorf("endpoint status: %s", said)
	}
	member.Put(t, "key", value)
	member.Put(t, "key", value)
	member.Datumctl().Refuses(t, "The quota is used up", "put", "key", value)
	member.AwaitLog(t, "NOSPACE alarm raised")
	must.Succeed(t, member.Restart())
	member.Datumctl().Output(t, "compaction", "12")
	client := member.ClientFor(t)
	must.Eventually(t, "the alarm clears", func(ctx context.Context) error {
		_, err := client.Put(ctx, "key", "value")
		if errors.Is(err, rpctypes.ErrNoSpace) {
			return must.ErrNotYet
		}
		return err
	})
}
