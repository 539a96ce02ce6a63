// SPDX-License-Identifier: Apache-2.0

package backups

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"datum.dev/tests/must"
)

// A desk is a folder with the key pairs a and b of the real age, in which a user types commands.
type desk struct {
	*scene
	folder   string
	revision int64
}

func newDesk(t *testing.T) *desk {
	t.Parallel()
	d := &desk{scene: newScene(t, 1), folder: t.TempDir()}
	// More than 256 chunks, so that their counter needs a second byte.
	for range 18 {
		d.revision = d.put(d.Member(0), "key", strings.Repeat("top secret", 100_000))
	}
	d.runs(`mkdir tmp; for k in a b; do age-keygen -o $k.key; age-keygen -y $k.key >$k.pub; done`)
	return d
}

func (d *desk) shell(script string) (string, error) {
	command := exec.Command("bash", "-euo", "pipefail", "-c",
		`snapshot() { "$CTL" --endpoints="$URL" snapshot "$@"; }; `+script)
	command.Dir = d.folder
	command.Env = append(os.Environ(), "CTL="+d.build.Datumctl, "URL="+d.Member(0).ClientURL,
		"DATA="+d.Member(0).DataDir(), "PEER="+d.Member(0).PeerURL, "NAME="+d.Member(0).Name,
		"TMPDIR="+filepath.Join(d.folder, "tmp"))
	output, err := command.CombinedOutput()
	return string(output), err
}

func (d *desk) runs(script string) {
	d.Helper()
	if output, err := d.shell(script); err != nil {
		d.Fatalf("%s: %v\n%s", script, err, output)
	}
}

func (d *desk) fails(script, cause string) {
	d.Helper()
	if output, err := d.shell(script); err == nil || !strings.Contains(output, cause) {
		d.Errorf("%s must fail with %q: %v\n%s", script, cause, err, output)
	}
}

func TestDatumAndAgeReadEachOthersFiles(t *testing.T) {
	d := newDesk(t)
	d.runs(`snapshot save plain; snapshot save - | cmp - plain`)
	d.runs(`snapshot save ours --recipients-file <(cat a.pub b.pub)`)
	d.runs(`for k in a b; do age -d -i $k.key ours | cmp - plain; done`)
	d.runs(`snapshot save - --recipients-file a.pub | age -d -i a.key | cmp - plain`)
	d.runs(`age -R a.pub -R b.pub -o theirs plain; snapshot status plain >status`)
	d.runs(`snapshot status theirs --identity-file b.key | cmp - status`)
	must.Succeed(t, d.Member(0).Stop())
	must.Succeed(t, d.Member(0).Wipe())
	d.runs(`snapshot restore theirs --identity-file b.key --data-dir "$DATA" --name "$NAME" \
		--initial-advertise-peer-urls "$PEER"; rmdir tmp`)
	must.Succeed(t, d.Member(0).Restart())
	d.has(d.Member(0), "key", d.revision)
}

func TestAFailedDecryptionSaysWhyAndLeavesNothing(t *testing.T) {
	d := newDesk(t)
	d.fails(`snapshot save good --recipients-file a.key`, "line 3: this is a secret key")
	d.fails(`snapshot save good --recipients-file ""`, "must not be empty")
	d.runs(`snapshot save good --recipients-file a.pub; head -c -1 good >cut`)
	d.runs(`head -c 65537 good | age -R a.pub -o other; age -a -R a.pub -o armored other`)
	for _, verb := range []string{"snapshot status ", "snapshot restore --data-dir tmp/new "} {
		d.fails(verb+"good", "good is encrypted; name its key with --identity-file")
		d.fails(verb+"good --identity-file b.key", "for other keys")
		d.fails(verb+"cut --identity-file a.key", "changed or cut")
		d.fails(verb+"other --identity-file a.key", "other has no SHA-256")
		d.fails(verb+"armored --identity-file a.key", "not in the binary age format")
	}
	d.runs(`rmdir tmp`)
}

func TestAStoppedMemberIsSavedIntoAPipe(t *testing.T) {
	d := newDesk(t)
	d.fails(`snapshot save - >/dev/full`, "No space left")
	must.Succeed(t, d.Member(0).Stop())
	d.fails(`snapshot save --data-dir "$DATA" - | true`, "Broken pipe")
	d.runs(`snapshot save --data-dir "$DATA" --recipients-file a.pub - | age -d -i a.key >plain`)
	d.runs(`rmdir tmp`)
	d.restore(filepath.Join(d.folder, "plain"))
	d.has(d.Member(0), "key", d.revision)
}

func TestScheduledBackupsFollowTheRecipientsFile(t *testing.T) {
	d := newDesk(t)
	member := d.Member(0)
	flags := []string{"--backup-dir=" + d.folder + "/all", "--backup-interval=1s", "--backup-keep=1"}
	must.Succeed(t, member.Restart(flags...))
	member.AwaitLog(d, "backup written")
	flags = append(flags, "--backup-recipients-file="+d.folder+"/current")
	if member.Restart(flags...) == nil {
		t.Fatal("the member starts without its recipients")
	}
	member.AwaitLog(d, "--backup-recipients-file: open")
	d.runs(`cp a.pub current`)
	must.Succeed(t, member.Restart(flags...))
	for _, key := range []string{"a", "b"} {
		d.runs(`cp ` + key + `.pub current`)
		must.Happen(t, "the only backup is for key "+key, func() bool {
			_, err := d.shell(`! ls all/*.db && age -d -i ` + key + `.key all/*.db.age >plain`)
			return err == nil
		})
	}
	d.runs(`: >current`)
	member.AwaitLog(d, "current has no key")
	d.rises(member, failures)
	must.Succeed(t, member.Stop())
	d.runs(`grep -q "top secret" plain; ! grep -r "top secret" all`)
	d.restore(filepath.Join(d.folder, "plain"))
	d.has(member, "key", d.revision)
}
