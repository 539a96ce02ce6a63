// SPDX-License-Identifier: Apache-2.0

package applications

import (
	"encoding/base64"
	"os"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/must"
)

func awaitCached(t testing.TB, value string, paths ...string) {
	t.Helper()
	for _, path := range paths {
		must.Happen(t, path+" has "+value, func() bool {
			content, _ := os.ReadFile(path)
			return strings.Contains(string(content), base64.StdEncoding.EncodeToString([]byte(value)))
		})
	}
}

func TestLibrariesRestartOnTheLastGoodValue(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	home := t.TempDir()
	var apps []*rig.Program
	restart := func(mode string) {
		for _, app := range apps {
			app.Kill()
		}
		apps = startApps(r, mode, home)
	}
	r.Write("/app/a.yaml", "port: 5")
	restart("follow")
	awaitCached(t, "port: 5", home+"/go", home+"/java")
	r.Write("/app/a.yaml", "port: five")

	// Until it binds, the library cannot know that the value is bad.
	began := time.Now()
	restart("late")
	awaitCached(t, "port: five", home+"/go", home+"/java")
	r.AwaitApplications("/app/", 2)
	output, err := r.Command("apply", rig.Folder(t, rig.Files{"a.yaml": "port: five"}), "--prefix=/app", "--wait", "--wait-timeout=100ms").CombinedOutput()
	// The libraries wait for a binding only so long, and a busy machine may need more to get here.
	if time.Since(began) < 15*time.Second && (err == nil || !strings.Contains(string(output), "No answer from")) {
		t.Fatalf("%v: %s", err, output)
	}
	rig.Shell(t, home, "touch bind")
	rig.AwaitAll(apps, "port 5\n")
	awaitCached(t, "port: 5", home+"/go", home+"/java")
	must.Happen(t, "both report the refusal", func() bool { return strings.Count(r.Ctl("applications"), "/app/, -, 3, ") == 2 })
	r.KillAll()
	restart("follow")
	rig.AwaitAll(apps, "port 5\n")
}
