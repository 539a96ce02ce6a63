// SPDX-License-Identifier: Apache-2.0

package upgrade

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"datum.dev/tests/upgrade/release"
)

const retainedPrefix = "retained/"

// retain changes keys that have a rule and a limit, if the cluster's format has rules. The load
// compacts, so each leader also drops what members of the other build have written.
func (r *rolling) retain(through *launcher.Member) {
	r.Helper()
	if r.format < release.FormatOfHistory {
		return
	}
	_, err := r.new.Run("root", through, "limit", "set", "retained", "--prefix", retainedPrefix,
		"--bytes=1000000")
	must.Succeed(r, err)
	text := strings.Repeat(fmt.Sprint("version ", len(r.tenants.all)), 10)
	must.Succeed(r, r.new.Apply("root", through, retainedPrefix, text,
		map[string]string{"small": text, "large": strings.Repeat(text, 20), through.Name: ""}))
	_, err = r.new.Run("root", through, "retention", "set", retainedPrefix, "--versions=2")
	must.Succeed(r, err)
	// A drop may come between two of these reads.
	must.Recover(r, "all members have the history", func(ctx context.Context) error {
		var histories []string
		for _, member := range r.Members {
			changes, err := release.History(ctx, r.root[member], retainedPrefix)
			if err != nil {
				return err
			}
			histories = append(histories, fmt.Sprint(changes))
		}
		if len(slices.Compact(histories)) > 1 || !strings.Contains(histories[0], "9:"+text) {
			return fmt.Errorf("they have %q", histories)
		}
		return nil
	})
}
