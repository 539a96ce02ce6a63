// SPDX-License-Identifier: Apache-2.0

package configuration

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"datum.dev/tests/configuration/rig"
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
	r := rig.New(t, 1, "--quota-backend-bytes=5000000")
	r.Ctl("apply", rig.Folder(t, equalFiles(30, 100_000)), "--prefix=/app/")
	r.Compact()
	r.Refused("the rule needs", "retention", "set", "/app/", "--versions=3")
	r.Ctl("retention", "set", "/app/1", "--versions=3")
	r.Ctl("apply", rig.Folder(t, equalFiles(8, 100_000)), "--prefix=/other/")
}

func TestAnApplyStaysWithinTheQuotaAndDoesNotStopOthers(t *testing.T) {
	r := rig.New(t, 1, "--quota-backend-bytes=2000000")
	r.Ctl("retention", "set", "/app/", "--versions=3")
	r.Ctl("apply", rig.Folder(t, equalFiles(3000, 1)), "--prefix=/app/", "-m", strings.Repeat("m", 1024))
	// These fit once, but not with their copies.
	r.Refused("space exceeded", "apply", rig.Folder(t, equalFiles(10, 100_000)), "--prefix=/app/large/")
	r.Ctl("put", "other", "v")
}

func TestANewLimitCountsTheHistoryOfItsPrefixUntilAPurge(t *testing.T) {
	r := rig.New(t, 1)
	r.Ctl("retention", "set", "/team/", "--versions=1")
	value := strings.Repeat("v", 993)
	r.Write("/team/1", value, "/team/2", value)
	r.Ctl("del", "--prefix", "/team/")
	r.Ctl("limit", "set", "team", "--prefix=/team/", "--bytes=2500")
	must.Eventually(r, "the limit", func(context.Context) error {
		if limits := r.Ctl("limit", "list"); !strings.Contains(limits, "2000 of 2500") {
			return must.NotYet("the leader has not counted the history: %s", limits)
		}
		return nil
	})
	r.Refused("with 2000 bytes of retained history", "put", "/team/3", value)
	r.Ctl("retention", "purge", "/team/1", "--compact")
	r.Ctl("put", "/team/3", value)
}
