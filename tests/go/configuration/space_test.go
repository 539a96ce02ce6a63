// SPDX-License-Identifier: Apache-2.0

package configuration

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"datum.dev/tests/must"
)

func equalFiles(count, size int) map[string]string {
	files := map[string]string{}
	for i := range count {
		files[fmt.Sprint(i)] = strings.Repeat("v", size)
	}
	return files
}

func TestARuleThatWouldFillTheQuotaIsRefused(t *testing.T) {
	r := newRig(t, 1, "--quota-backend-bytes=5000000")
	r.ctl("apply", folder(t, equalFiles(30, 100_000)), "--prefix=/app/")
	r.compact()
	r.refused("the rule needs", "retention", "set", "/app/", "--versions=3")
	r.ctl("retention", "set", "/app/1", "--versions=3")
	r.ctl("apply", folder(t, equalFiles(8, 100_000)), "--prefix=/other/")
}

func TestAnApplyStaysWithinTheQuotaAndDoesNotStopOthers(t *testing.T) {
	r := newRig(t, 1, "--quota-backend-bytes=2000000")
	r.ctl("retention", "set", "/app/", "--versions=3")
	r.ctl("apply", folder(t, equalFiles(3000, 1)), "--prefix=/app/", "-m", strings.Repeat("m", 1024))
	// These fit once, but not with their copies.
	r.refused("space exceeded", "apply", folder(t, equalFiles(10, 100_000)), "--prefix=/app/large/")
	r.ctl("put", "other", "v")
}

func TestANewLimitCountsTheHistoryOfItsPrefixUntilAPurge(t *testing.T) {
	r := newRig(t, 1)
	r.ctl("retention", "set", "/team/", "--versions=1")
	value := strings.Repeat("v", 993)
	r.write("/team/1", value, "/team/2", value)
	r.ctl("del", "--prefix", "/team/")
	r.ctl("limit", "set", "team", "--prefix=/team/", "--bytes=2500")
	must.Eventually(r, "the limit", func(context.Context) error {
		if limits := r.ctl("limit", "list"); !strings.Contains(limits, "2000 of 2500") {
			return must.NotYet("the leader has not counted the history: %s", limits)
		}
		return nil
	})
	r.refused("with 2000 bytes of retained history", "put", "/team/3", value)
	r.ctl("retention", "purge", "/team/1", "--compact")
	r.ctl("put", "/team/3", value)
}
