// SPDX-License-Identifier: Apache-2.0

package lease

import (
	"os"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// The checker must find bugs that are planted in the server of DATUM_SERVER_WITH_CANARIES.
func TestPlantedBugsAreFound(t *testing.T) {
	binary := os.Getenv("DATUM_SERVER_WITH_CANARIES")
	if binary == "" {
		t.Fatal("DATUM_SERVER_WITH_CANARIES is not set: it must name the server with planted bugs")
	}
	for _, bug := range []string{
		"lease-renewal-ignored", "lease-renewals-not-noted", "lease-end-not-proposed",
	} {
		t.Run(bug, func(t *testing.T) {
			t.Parallel()
			place := launcher.Place{Environment: []string{"DATUM_PLANTED=" + bug}}
			cluster, err := launcher.StartWith(launcher.Options{Members: 3, Binary: binary,
				Places: []launcher.Place{place, place, place}})
			if err != nil {
				t.Fatal(err)
			}
			defer cluster.End(t)
			// Not every kill shows a bug: after a slow election, all leases get more time.
			c := check(t, cluster, must.Patience)
			if len(c.offences) == 0 {
				t.Fatal("not found")
			}
			t.Logf("found: %s", c.offences[0])
		})
	}
}
