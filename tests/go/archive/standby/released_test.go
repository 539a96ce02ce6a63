// SPDX-License-Identifier: Apache-2.0

package standby

import (
	"bytes"
	_ "embed"
	"os"
	"os/exec"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// The folders archive and n1.datum of a stopped member of 98211c68. It has put "one" and "two".
//
//go:embed testdata/98211c6.tar.xz
var released []byte

func TestAReleasedArchiveIsRestoredFollowedAndContinued(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	unpack := exec.Command("tar", "-xJ", "--no-same-owner", "-C", folder)
	unpack.Stdin = bytes.NewReader(released)
	must.Succeed(t, unpack.Run())
	standby := startSite(t, folder, 1, "--standby-of")
	standby.awaitsValue("two")
	startPrepared(t, t.TempDir(), 1, standby.fromArchive("--to=2"), "--archive-url").says("key\none", "get", "key")

	primary := standby.beside(func(_ *launcher.Cluster, m *launcher.Member) error {
		return os.Rename(folder+"/n1.datum", m.DataDir())
	})
	primary.putArchived("in the old format")
	primary.says("format", "cluster", "upgrade", "--yes")
	primary.putArchived("in the new format")
	primary.says("All objects are whole", "archive", "verify", primary.url())
	primary.says("Handed over", "archive", "hand-over")
	standby.says("in timeline 2. Nothing is lost", "standby", "promote")
	standby.says("in the new format", "get", "key")
}
