// SPDX-License-Identifier: Apache-2.0

package applications

import (
	"regexp"
	"strings"
	"testing"

	"datum.dev/tests/applications/projects"
	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/must"
)

// The first endpoint is dead, and the project has a proto/ of its own, as many have.
func TestThePageOnStubsPrintsWhatItPromises(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 3)
	r.Faulty = true
	must.Succeed(t, r.Member(0).Kill9())
	r.Write("leader", "elected")
	environment := []string{"ETCDCTL_ENDPOINTS=" + strings.Join(r.Endpoints(), ","), "DATUM_URL=" + projects.Repository(t)}
	project := rig.Folder(t, rig.Files{"proto/__init__.py": ""})
	times := regexp.MustCompile(`20\S+Z`)
	output, promised := "", ""
	for _, block := range projects.Blocks(t, "docs/stubs.md") {
		if block.Language == "text" {
			promised = times.ReplaceAllString(block.Code, "TIME")
		} else if !block.SaveIn(t, project, nil) {
			output += times.ReplaceAllString(projects.Build(t, project, block.Code, environment...), "TIME")
		}
	}
	if promised == "" || strings.Count(output, promised) != 2 || !strings.HasSuffix(output, "hello, timestamp 1\n") {
		t.Errorf("Go, Java and Python have printed:\n%s", output)
	}
	projects.Build(t, project, "go build ./datumapi/...")
}

func TestAllGoPackagesWorkTogetherAndBesideEtcdsClient(t *testing.T) {
	t.Parallel()
	project, r := goProject(t), rig.New(t, 1)
	projects.AddGo(t, project, "together", "alone")
	r.Has(rig.Shell(t, project, "./together "+r.Member(0).Endpoint()), `"value": written by 1 put, with a time`)
	r.Has(rig.Shell(t, project, "./alone"), "etcdserverpb.PutRequest")
}
