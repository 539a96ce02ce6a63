// SPDX-License-Identifier: Apache-2.0

package standby

import (
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func TestStagingDoesNotReplaceAProductionThatIsCutOff(t *testing.T) {
	production, standby := startSites(t, 3)
	old := production.put("old")
	production.put("new")
	standby.awaitsValue("new")
	production.unmount()
	staging := production.beside(production.fromArchive(fmt.Sprint("--to=", old)))
	staging.putArchived("staging")
	standby.awaits("keeps its data", "archive", "status")
	staging.says("provisional", "archive", "status")

	production.mount()
	staging.awaits("belongs to another cluster", "archive", "status")
	production.put("later")
	standby.awaitsValue("later")
	if strings.Contains(standby.Member(0).Log(), " timeline=2 ") {
		t.Fatal("the standby has loaded the data of staging")
	}
}

func TestStagingWithProductionsHostNamesDoesNotFenceIt(t *testing.T) {
	production, standby := startSites(t, 1)
	production.putArchived("production")
	production.unmount()
	// Only the member list gets production's address, so one network is enough.
	staging := production.beside(func(_ *launcher.Cluster, m *launcher.Member) error {
		peer := production.Member(0).PeerURL
		production.says("Restored", "archive", "restore", standby.url(), "--name="+m.Name, "--data-dir="+m.DataDir(),
			"--initial-cluster="+m.Name+"="+peer, "--initial-advertise-peer-urls="+peer)
		return nil
	})
	staging.putArchived("staging")
	standby.awaitsValue("staging")

	production.mount()
	staging.awaits("belongs to another cluster", "archive", "status")
	production.put("later")
	standby.awaitsValue("later")
}

func TestTheAdviceForADiskThatHasGoneBackLeadsToTheArchivedData(t *testing.T) {
	primary, standby := startSites(t, 1)
	primary.putArchived("old")
	member, old := primary.Member(0), filepath.Join(t.TempDir(), "old")
	must.Succeed(t, member.Pause())
	must.Succeed(t, copyDirectory(member.DataDir(), old))
	must.Succeed(t, member.Resume())
	primary.putArchived("newest")
	primary.lose()
	must.Succeed(t, copyDirectory(old+"/.", member.DataDir()))
	must.Succeed(t, member.Restart())
	primary.awaits("OK", "put", "key", "forked")
	primary.awaits("archive restore --timeline=1", "archive", "status")
	primary.refuses("gone back", "archive", "claim")

	primary.lose()
	must.Succeed(t, primary.fromArchive("--timeline=1", bump, compacted)(primary.Cluster, member))
	must.Succeed(t, member.Restart())
	primary.says("key\nnewest", "get", "key")
	primary.says("OK", "put", "key", "restored")
	standby.awaitsValue("restored")
}

func TestAReplacedPrimaryOnAnEmptyMountPointIsFencedWhenTheShareIsBack(t *testing.T) {
	primary, standby := startSites(t, 1)
	primary.putArchived("1")
	must.Succeed(t, primary.Member(0).Kill9())
	standby.says("Promoted", "standby", "promote")
	primary.unmount()
	must.Succeed(t, os.Mkdir(primary.link, 0o700))
	must.Succeed(t, primary.Member(0).Restart())
	primary.awaits("a standby may have taken over", "archive", "status")
	primary.unmount()
	primary.mount()
	primary.awaits("is fenced", "put", "key", "late")
}

func TestAClaimMakesARestoreElsewhereThePrimary(t *testing.T) {
	old, standby := startSites(t, 1)
	old.unmount()
	restored := old.beside(old.fromArchive())
	restored.putArchived("restored")
	restored.says("in timeline 2", "archive", "claim")
	standby.awaitsValue("restored")
	old.mount()
	old.awaits("is fenced", "put", "key", "late")
}

func TestAClonedDiskDoesNotFeedTheStandby(t *testing.T) {
	production, standby := startSites(t, 1)
	production.putArchived("production")
	original := production.Member(0)
	clone := production.beside(func(_ *launcher.Cluster, m *launcher.Member) error {
		must.Succeed(t, original.Pause())
		must.Succeed(t, copyDirectory(original.DataDir(), m.DataDir()))
		return original.Resume()
	})
	clone.put("clone")
	clone.awaits("copied disks", "archive", "status")
	standby.says("key\nproduction", "get", "key", "--consistency=s")

	clone.says("takes writes in timeline", "archive", "claim", "--force")
	standby.awaitsValue("clone")
	production.says("takes writes in timeline", "archive", "claim", "--force")
	standby.awaitsValue("production")
}

func TestAnEmptyMountPointGetsAnArchiveOnlyByAClaim(t *testing.T) {
	t.Parallel()
	primary := startSite(t, t.TempDir(), 3, "--archive-url")
	primary.putArchived("1")
	for _, member := range primary.Members {
		must.Succeed(t, member.Kill9())
	}
	primary.unmount()
	must.Succeed(t, os.Mkdir(primary.link, 0o700))
	must.Succeed(t, primary.RestartAll())
	primary.awaits("but this cluster had one", "archive", "status")
	if _, err := os.Stat(primary.link + "/archive"); !os.IsNotExist(err) {
		t.Fatalf("the mount point has an archive: %v", err)
	}
	primary.says("in timeline 1", "archive", "claim")
	primary.putArchived("2")
}

func TestAPromotionWarnsOfACopiedArchive(t *testing.T) {
	primary, standby := startSites(t, 1)
	primary.putArchived("1")
	must.Succeed(t, primary.Member(0).Kill9())
	mirror := t.TempDir()
	must.Succeed(t, os.CopyFS(mirror, os.DirFS(primary.folder)))
	startSite(t, mirror, 1, "--standby-of").says("If this archive is a copy", "standby", "promote")
	// This one has the same folder at another path.
	if output, err := standby.try("standby", "promote"); err != nil || strings.Contains(output, "Warning") {
		t.Fatalf("%v: %s", err, output)
	}
}

func TestAHandOverThatWasTakenBackByForceDoesNotCount(t *testing.T) {
	primary, standby := startSites(t, 3)
	primary.says("Handed over", "archive", "hand-over")
	primary.unmount()
	primary.says("takes writes", "archive", "claim", "--force")
	primary.says("OK", "put", "key", "lost")
	standby.says("Promoted with all writes up to revision 1.", "standby", "promote")
	if standby.put("new") <= 2 {
		t.Fatal("a revision is used twice")
	}
}

func TestAnArchiveLearnsOfARestoreBeforeItsTime(t *testing.T) {
	t.Parallel()
	s := startSite(t, t.TempDir(), 1, "--archive-url")
	member, seed, folder := s.Member(0), filepath.Join(t.TempDir(), "seed.db"), t.TempDir()
	s.says("Snapshot saved", "snapshot", "save", seed)
	s.lose()
	member.AddFlags("--restore-id=move-in", "--restore-from="+seed)
	must.Succeed(t, member.Restart("--archive-url="))
	member.AddFlags("--archive-url=file://" + folder)
	must.Succeed(t, member.Restart())
	s.putArchived("newer than the seed")
	must.Return[any](t)(os.Stat(folder + "/restores/" + hex.EncodeToString([]byte("move-in"))))
	s.lose()
	must.Succeed(t, member.Launch())
	member.AwaitLog(t, "done before")
}
