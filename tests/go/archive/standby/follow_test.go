// SPDX-License-Identifier: Apache-2.0

package standby

import (
	"crypto/rand"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func TestAStandbyHasThePrimarysRightsAndRefusesWithTheReason(t *testing.T) {
	primary, standby := startSites(t, 1)
	primary.put("1")
	must.Succeed(t, primary.TurnOnAuthentication(t.Context()))
	standby.awaits("user name is empty", "get", "key", "--consistency=s")
	app, root := "--user=app:"+launcher.Password, "--user=root:"+launcher.Password
	standby.says("key\n1", app, "get", "key", "--consistency=s")
	standby.refuses("permission denied", app, "standby", "promote", "--force")
	for _, line := range []string{"put a b", "del key", "get key", "lease grant 9", "compaction 2",
		"role add r", "member add m --peer-urls=http://127.0.0.1:1", "limit set l --keys=9",
		"sync " + t.TempDir() + " --prefix=app/ --once"} {
		standby.refuses("this server is a standby", strings.Fields(root+" "+line)...)
	}
	standby.says("OK", app, "--endpoints="+primary.Member(0).Endpoint(), "put", "key", "2")
	standby.says("Snapshot saved", root, "snapshot", "save", filepath.Join(t.TempDir(), "b.db"))
}

func TestANewStandbyServesOnlyWhenItHasCaughtUp(t *testing.T) {
	primary, first := startSites(t, 1, "--archive-interval=10ms")
	for range 300 {
		primary.put("old")
		time.Sleep(10 * time.Millisecond)
	}
	primary.put("new")
	first.awaitsValue("new")
	primary.newStandby().says("key\nnew", "get", "key", "--consistency=s")
}

func TestADirectoryDoesNotChangeItsRoleByAFlag(t *testing.T) {
	primary, standby := startSites(t, 1)
	for member, wrong := range map[*launcher.Member][2]string{
		primary.Member(0): {"--standby-of=" + primary.url(), "is that of a member"},
		standby.Member(0): {"--standby-of=", "is that of a standby"},
	} {
		must.Succeed(t, member.Stop())
		err := launcher.Program("wrong", member.Binary(), t.TempDir(), []string{wrong[0],
			"--name=" + member.Name, "--data-dir=" + member.DataDir(),
			"--listen-client-urls=" + member.ClientURL, "--advertise-client-urls=" + member.ClientURL,
			"--listen-peer-urls=" + member.PeerURL}, nil).Restart()
		if err == nil || !strings.Contains(err.Error(), wrong[1]) {
			t.Fatalf("%s: %v", wrong[0], err)
		}
		must.Succeed(t, member.Restart())
	}
}

func TestTheLogWaitsForTheArchiveUpToItsLimit(t *testing.T) {
	primary, standby := startSites(t, 1, "--log-reserve-bytes=0", "--snapshot-catchup-entries=1",
		"--memory-bytes=268435456", "--archive-backlog-bytes=200000000")
	member := primary.Member(0)
	value := make([]byte, 1<<20)
	writeWithoutArchive := func(mebibytes int) {
		primary.unmount()
		for range mebibytes {
			rand.Read(value)
			must.Return[any](t)(primary.client.Put(t.Context(), "large", string(value)))
		}
	}

	writeWithoutArchive(140)
	primary.put("kept")
	primary.awaits("Last error", "archive", "status")
	primary.mount()
	standby.awaitsValue("kept")
	if strings.Contains(member.Log(), "has a gap") {
		t.Fatal("the log was not kept")
	}

	segments := must.Return[[]string](t)(filepath.Glob(member.DataDir() + "/log/[0-9]*"))
	writeWithoutArchive(270)
	must.Happen(t, "the log is released", func() bool {
		_, err := os.Stat(segments[len(segments)-1])
		return os.IsNotExist(err)
	})
	primary.put("after the gap")
	primary.mount()
	standby.awaitsValue("after the gap")
	primary.says("Gaps: 1", "archive", "status")
}

func TestAStandbyFollowsAnArchiveThatWasPutBackFromAnOlderCopy(t *testing.T) {
	primary, standby := startSites(t, 1)
	for value := range strings.FieldsSeq("1 2 3 4 5 6 7 8 9") {
		primary.put(value)
		standby.awaitsValue(value)
	}
	must.Succeed(t, primary.Member(0).Stop())
	objects := must.Return[[]string](t)(filepath.Glob(primary.folder + "/archive/log/*/*"))
	for _, path := range objects[len(objects)-8:] {
		must.Succeed(t, os.Remove(path))
	}
	must.Succeed(t, primary.Member(0).Restart())
	primary.says("OK", "put", "key", "last")
	primary.says("Handed over", "archive", "hand-over")
	standby.says("Nothing is lost", "standby", "promote")
	standby.says("last", "get", "key")
}

func TestAnOperatorsSlipsCostNoData(t *testing.T) {
	primary, _ := startSites(t, 1)
	primary.put("1")
	primary.says("begins", "archive", "back-up")
	primary.awaits("full backup at revision 2", "archive", "list", primary.url())
	key := filepath.Join(t.TempDir(), "key")
	must.Succeed(t, exec.Command("age-keygen", "-o", key).Run())
	primary.refuses("replace the keys", "archive", "restore", primary.url(), "--identity-file="+key, "--output="+key)
	must.Succeed(t, primary.Member(0).Kill9())
	// It has formed before it knew of this archive.
	empty := startSite(t, t.TempDir(), 1, "--archive-url")
	must.Succeed(t, empty.Member(0).Kill9())
	must.Succeed(t, empty.Member(0).Restart("--archive-url="+primary.url()))
	empty.refuses("but the archive has revision 2", "archive", "claim")
}

func TestAStandbyReplacesWhatItHasLost(t *testing.T) {
	primary, standby := startSites(t, 1)
	for _, name := range []string{"state-1/CURRENT", "log", "meta", "member"} {
		must.Succeed(t, standby.Member(0).Kill9())
		must.Succeed(t, os.RemoveAll(filepath.Join(standby.Member(0).DataDir(), name)))
		primary.put(name)
		must.Succeed(t, standby.Member(0).Restart())
		standby.awaitsValue(name)
	}
}

func TestAStandbyKeepsItsStateWhenAnEmptyClusterReplacesTheArchive(t *testing.T) {
	primary, standby := startSites(t, 1)
	primary.put("the last copy")
	standby.awaitsValue("the last copy")
	must.Succeed(t, primary.Member(0).Kill9())
	must.Succeed(t, os.RemoveAll(filepath.Join(primary.folder, "archive")))
	empty := startSite(t, primary.folder, 1, "--archive-url")
	empty.awaits("Recoverable from: revision", "archive", "status")
	standby.awaits("another archive has replaced", "archive", "status")
	standby.says("Promoted", "standby", "promote", "--force")
	standby.says("the last copy", "get", "key")
}
