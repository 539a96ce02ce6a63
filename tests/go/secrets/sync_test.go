// SPDX-License-Identifier: Apache-2.0

package secrets

import (
	"os"
	"strings"
	"testing"

	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/must"
)

func TestSyncOpensSecretsAndKeepsTheGoodOnes(t *testing.T) {
	r, keys := sealing(t)
	home, others := t.TempDir(), rig.Identities(t, "own", "spare")
	live := home + "/live"
	r.Piping(first, 0, "seal", key)
	r.Refused("--identity-file is needed", "sync", live+"2", "--prefix=/p", "--once")
	sync := rig.Start(t, r.Command("sync", live, "--prefix=/p", "--identity-file="+keys+"own",
		"--check", `! grep bad "$DATUM_DIR/secrets/db"`, "--reload", "echo >>"+home+"/reloads"))
	r.AwaitApplications("/p/", 1)
	sync.Await("Switched")
	if mode := must.Return[os.FileInfo](t)(os.Stat(home + "/.live.datum")).Mode().Perm(); mode != 0o700 {
		t.Errorf("the folder has the mode %o", mode)
	}
	r.Ctl("reseal", "/p/", "--identity-file="+keys+"spare", "--wait")
	if reloads := must.Return[[]byte](t)(os.ReadFile(home + "/reloads")); len(reloads) != 1 {
		t.Errorf("%d reloads", len(reloads))
	}

	output := r.Piping(second+"bad", 1, "seal", key, "--wait")
	r.Has(output, "--check has failed")
	rig.HasNoSecret(t, "the report", output+r.Ctl("applications", "/p/"))
	r.Has(sync.Printed(), second+"bad")
	refuses := func(value, reason string) {
		r.Has(r.Says(1, "apply", rig.Folder(t, rig.Files{"secrets/db": value}), "--prefix=/p", "--wait"), reason)
		r.FolderHolds(live, rig.Files{"secrets/db": first})
	}
	refuses(rig.Aged(t, second, keys+"all")+"x", "is damaged")
	must.Succeed(t, os.Rename(keys+"own", keys+"away"))
	refuses(rig.Aged(t, second, keys+"all"), "there is no identity")
	must.Succeed(t, os.Link(keys+"away", keys+"own"))
	sync.Await("Switched")
	r.Piping(first, 0, "seal", key, "--wait")
	refuses(rig.Aged(t, second, others+"all"), "for other identities")
	must.Succeed(t, os.Rename(others+"own", keys+"own"))
	must.Happen(t, "the new identity opens the secret", func() bool { return strings.Count(sync.Printed(), "Switched") == 4 })
	r.FolderHolds(live, rig.Files{"secrets/db": second})
	r.Has(rig.Shell(t, home, "grep -r "+first+" . || echo none"), "none")
}

func TestSyncWritesAnAgeFileOutsideAPolicyAsItIs(t *testing.T) {
	r, keys := sealing(t)
	files, live := rig.Files{"own.age": rig.Aged(t, first, keys+"own")}, t.TempDir()+"/live"
	r.Write("/p/own.age", files["own.age"])
	r.Ctl("sync", live, "--prefix=/p", "--once")
	r.FolderHolds(live, files)
}
