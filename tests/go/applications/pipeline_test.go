// SPDX-License-Identifier: Apache-2.0

package applications

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"datum.dev/tests/applications/projects"
	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/launcher"
)

// The test runs the page's commands as they stand there, apart from the bake time.
func TestThePipelineOfTheManualRollsACommitOut(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/prod/shop/limits.json", "1")
	r.BecomeRootBesideAnn("read")
	live := t.TempDir() + "/live"
	rig.Start(t, r.Command("sync", live, "--prefix=/prod/shop"))
	r.AwaitTriers("/prod/", 1)
	checkout := rig.Folder(t, rig.Files{"config/limits.json": "2"})
	rig.Shell(t, checkout, "git init -q; git add .; git -c user.name=test -c user.email=test@example.com commit -qm 'a higher limit'")
	user, values := "root:root", []string{}
	for _, block := range projects.Blocks(t, "docs/pipeline.md") {
		if block.Language != "sh" {
			continue
		}
		rig.Shell(t, checkout, strings.Replace(block.Code, "--bake 5m", "--bake 1ms", 1), "ETCDCTL_USER="+user, "CI_PASSWORD=secret", "DATUMCTL_STRICT=1",
			"ETCDCTL_ENDPOINTS="+r.Member(0).Endpoint(), "ETCDCTL_COMMAND_TIMEOUT=60s", "ETCDCTL_DIAL_TIMEOUT=30s",
			"PATH="+filepath.Dir(launcher.DatumctlBinary())+":"+os.Getenv("PATH"))
		user, values = "ci:secret", append(values, r.Ctl("get", "/prod/shop/limits.json", "--print-value-only"))
	}
	r.Has(strings.Join(values, ""), "1\n1\n2\n")
	r.Has(r.Ctl("history", "/prod/shop/limits.json"), "ci", "a higher limit", "stages 1 then 25%")
	r.FolderHolds(live, rig.Files{"limits.json": "2"})
}
