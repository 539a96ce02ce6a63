// SPDX-License-Identifier: Apache-2.0

package start

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// On a cloud disk, each sync adds milliseconds to the start.
func TestAFirstStartNeedsFewSyncs(t *testing.T) {
	t.Parallel()
	must.BeAbleToTrace(t, 1)
	path := filepath.Join(t.TempDir(), "trace")
	strace := []string{"strace", "-D", "-f", "-y", "-s", "100000", "-o", path, "-e", "trace=fsync,fdatasync,write,writev"}
	launcher.ForTestWith(t, launcher.Options{Members: 1, Places: []launcher.Place{{Prefix: strace}}})
	var before string
	must.Happen(t, "the trace has the whole start", func() (found bool) {
		before, _, found = strings.Cut(string(must.Return[[]byte](t)(os.ReadFile(path))), "ready to serve")
		return found
	})
	syncs := strings.Count(before, "sync(")
	if t.Logf("%d syncs", syncs); syncs < 10 || syncs > 100 {
		t.Fatal(regexp.MustCompile(`\w*sync\(.*\n`).FindAllString(before, -1))
	}
}
