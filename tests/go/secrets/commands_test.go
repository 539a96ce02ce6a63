// SPDX-License-Identifier: Apache-2.0

// Package secrets tests the policy, the commands and sync. The libraries' tests are in ../spring.
package secrets

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"datum.dev/tests/applications/projects"
	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

const (
	first, second = rig.Marker + "first", rig.Marker + "second"
	key           = "/p/secrets/db"
)

// sealing returns a member whose policy has the recipients own and spare, and the identities' folder.
func sealing(t *testing.T, flags ...string) (*rig.Rig, string) {
	t.Parallel()
	r, keys := rig.New(t, 1), rig.Identities(t, "own", "spare")
	r.Ctl(append([]string{"--strict", "policy", "set", "/p/secrets/", "--recipients-file=" + keys + "all.pub"}, flags...)...)
	return r, keys
}

func opens(r *rig.Rig, name, identity, want string) {
	r.Helper()
	if got := r.Ctl("unseal", name, "--identity-file="+identity); got != want {
		r.Fatalf("%s has %.100q, want %.100q", name, got, want)
	}
}

func TestTheCommandsOfThePageWork(t *testing.T) {
	t.Parallel()
	r, home := rig.New(t, 1), t.TempDir()
	for _, block := range projects.Blocks(t, "docs/secrets.md") {
		rig.Shell(t, home, block.Code, "PASSWORD="+first, "DATUMCTL_STRICT=1", "ETCDCTL_ENDPOINTS="+r.Member(0).Endpoint(),
			"ETCDCTL_COMMAND_TIMEOUT=60s", "ETCDCTL_DIAL_TIMEOUT=30s", "PATH="+filepath.Dir(launcher.DatumctlBinary())+":"+os.Getenv("PATH"))
	}
	opens(r, "/shop/secrets/db-password", home+"/new.key", first)
	opens(r, "/shop/secrets/db-password", home+"/spare.key", first)
	r.Has(r.Ctl("apply", home+"/config", "--prefix=/shop/"), "Nothing was written")
}

func TestAgeOpensOurValuesAndWeOpenItsValues(t *testing.T) {
	r, keys := sealing(t)
	for _, plain := range []string{"${a}'\"\\", "line\n", "\x00\xff\r\n\n", strings.Repeat("x", 64<<10), rig.RandomBytes(must.Random(t), 1<<20)} {
		r.Piping(plain, 0, "seal", key)
		stored, _ := r.State(key)
		folder := rig.Folder(t, rig.Files{"sealed": stored[""], "plain": plain})
		rig.Shell(t, folder, "age -d -i "+keys+"spare sealed | cmp - plain")
		for _, value := range []string{rig.Aged(t, plain, keys+"all"), strings.ReplaceAll(rig.Aged(t, plain, keys+"all", "-a"), "\n", "\r\n")} {
			r.Write(key, value)
			opens(r, key, keys+"own", plain)
		}
	}
	r.Has(r.Piping("line\n", 1, "--strict", "seal", key), "line end becomes a part")
	r.Has(r.Piping("\ufeffa", 1, "--strict", "seal", key), "byte order mark")
	r.Refused("byte order mark", "put", key, "\ufeff"+rig.Aged(t, first, keys+"all", "-a"))
	r.Has(r.Piping(first, 2, "seal", key, "--recipients-file="+keys+"all.pub"), "--print")
	r.Refused(`1 identity file ("own")`, "--strict", "apply", keys, "--prefix=/q", "--exclude=spare")
	r.Has(r.Piping("", 1, "seal", key), "input is empty")
	r.Refused("is a secret", "edit", key)
	r.Has(r.Piping(strings.Repeat("x", 1<<20+1), 1, "seal", key), "up to 1 MiB")
	r.Has(r.Piping(first, 1, "seal", "/p/other"), "no policy has recipients")
	r.Has(r.Typing(first+"\n"+first, "seal", key), "Written")
	opens(r, key, keys+"own", first)
	offline := launcher.Datumctl{Input: second, Endpoints: []string{"127.0.0.1:1"}}
	r.Write(key, offline.Output(t, "seal", key, "--print", "--recipients-file="+keys+"all.pub"))
	opens(r, key, keys+"own", second)
}

func TestNoWayWritesPlainTextAndNoLogGetsIt(t *testing.T) {
	t.Parallel()
	audit := t.TempDir()
	r, keys := rig.New(t, 1, "--audit-log="+audit+"/log"), rig.Identities(t, "own", "spare")
	r.Write(key, "plain")
	r.Has(r.Says(0, "policy", "set", "/p/secrets/", "--recipients-file="+keys+"own.pub"), "spare identity", `"/p/secrets/db": is not sealed`, "retention purge")
	r.Ctl("policy", "set", "/p/", "--match=secrets/**", "--syntax", "--recipients-file="+keys+"spare.pub")
	r.Piping(first, 0, "seal", key)
	r.Piping(first, 0, "seal", key+".json")
	opens(r, key, keys+"spare", first)
	r.Refused("only 1 of 2 recipients", "put", key, "--", rig.Aged(t, first, keys+"own", "-a"))
	r.Refused("is damaged", "put", key, "--", rig.Aged(t, first, keys+"all", "-a")+second)
	r.Refused("is not sealed", "rollback", "/p/", "--to=2")
	r.Has(r.Post("policy/set", `{"policy": {"prefix": "%s", "syntax": true}}`, "/p/secrets/"), "would lose its recipients")
	r.Refused("secret key", "policy", "set", "/q/", "--recipients-file="+keys+"own")

	folder := rig.Folder(t, rig.Files{"secrets/db": second})
	reader := r.BecomeRootBesideAnn("read")
	for user, refusal := range map[*rig.Rig]string{r: "is not sealed", reader: "permission denied"} {
		output := user.Piping("\nput "+key+" "+second+"\n\n\n", 1, "txn", "--interactive=false")
		for _, line := range [][]string{{"put", key, second}, {"apply", folder, "--prefix=/p"},
			{"apply", folder, "--prefix=/p", "--propose"}, {"apply", folder, "--prefix=/p", "--rollout=1"}} {
			output += user.Says(1, line...)
		}
		if strings.Count(output, refusal) < 5 {
			t.Errorf("want %q five times:\n%s", refusal, output)
		}
		rig.HasNoSecret(t, "a refusal", output)
	}
	r.KillAll()
	rig.FoldersHaveNoSecret(t, r.Member(0).DataDir(), audit)
	rig.HasNoSecret(t, "the log", r.Member(0).Log())
}

func TestAnAutomaticUndoCanBringBackAValueFromBeforeThePolicy(t *testing.T) {
	t.Parallel()
	r, keys := rig.New(t, 1), rig.Identities(t, "own", "spare")
	r.Write(key, "plain")
	r.Ctl("policy", "set", "/p/secrets/", "--recipients-file="+keys+"all.pub")
	rig.Start(t, r.Command("sync", t.TempDir()+"/live", "--prefix=/p"))
	r.AwaitApplications("/p/", 1)
	r.Has(r.Piping(first, 1, "seal", key, "--rollback-on-refusal"), "--identity-file is needed")
	r.Holds(key, rig.Files{"": "plain"})
}

func TestNoViewShowsASecretOrItsCiphertext(t *testing.T) {
	r, keys := sealing(t)
	r.Piping(first, 0, "seal", key)
	r.Piping(second, 0, "seal", key)
	reader := r.BecomeRootBesideAnn("read")
	r.Piping(first, 0, "seal", key, "--propose")
	plain := rig.Folder(t, rig.Files{"secrets/db": first, "secrets/new": first})
	for _, line := range [][]string{{"diff", "/p/", "--from=2"}, {"diff", plain, "--prefix=/p"}, {"diff", plain, "--prefix=/p", "--write-out=json"},
		{"proposal", "show", "1"}, {"history", key, "--values"}} {
		output := reader.Says(0, line...)
		rig.HasNoSecret(t, line[0], output)
		if strings.Contains(output, "BEGIN AGE") || !strings.Contains(output, "Secrets ") && !strings.Contains(output, "sealed") {
			t.Errorf("%s prints:\n%s", line, output)
		}
	}
	r.Refused("brings back 1 old secret", "--strict", "rollback", "/p/", "--to=2")
	r.Refused("other recipients", "--strict", "copy", "/p/", "/q/")
	r.Ctl("policy", "set", "/q/secrets/", "--recipients-file="+keys+"all.pub")
	r.Ctl("--strict", "copy", "/p/", "/q/")
	r.Has(r.Ctl("unseal", key, "--at=2", "--identity-file="+keys+"own"), first)
}

func TestAMaskedDiffShowsTheChangeWithoutThePassword(t *testing.T) {
	t.Parallel()
	r, text := rig.New(t, 1), "db:\n  password: %s\n  pool: %d\n"
	r.Write("/p/a.yml", fmt.Sprintf(text, first, 5))
	folder := rig.Folder(t, rig.Files{"a.yml": fmt.Sprintf(text, second, 20)})
	datumctl := r.Datumctl()
	r.Has(datumctl.Output(t, "diff", folder, "--prefix=/p"), first, second)
	datumctl.Environment = []string{"DATUMCTL_MASK=1"}
	output := datumctl.Output(t, "diff", folder, "--prefix=/p") + r.Ctl("diff", folder, "--prefix=/p", "--mask", "--write-out=json")
	r.Has(output, "+  password: ***\n", "+  pool: 20\n")
	r.BecomeRootBesideAnn("read")
	r.Ctl("apply", folder, "--prefix=/p", "--propose")
	proposal := r.Ctl("proposal", "show", "1", "--mask")
	r.Has(proposal, "+  pool: 20\n")
	rig.HasNoSecret(t, "the diff", output+proposal+r.Ctl("proposal", "show", "1", "--mask", "--write-out=json"))
	r.Ctl("policy", "set", "/p/", "--schema="+rig.Folder(t, rig.Files{"s": "{properties: {password: {}}, additionalProperties: false}"})+"/s")
	rig.HasNoSecret(t, "the refusal", r.Says(1, "put", "/p/b.yml", "{password: a,"+first+"}"))
}

func TestResealWritesAllOrNothingAndObeysTheReview(t *testing.T) {
	r, keys := sealing(t)
	next := rig.Identities(t, "own", "spare")
	reseal := []string{"reseal", "/p/", "--identity-file=" + keys + "own"}
	r.Write(key, rig.Aged(t, first, keys+"all"), key+"2", rig.Aged(t, second, next+"all"), "/p/plain", "a")
	before, _ := r.State("/p/")
	folder := rig.Folder(t, before)
	r.Refused(`"/p/secrets/db2": the value is sealed for other identities`, reseal...)
	r.Refused("for other identities", "reseal", folder, "--prefix=/p", reseal[2])
	r.Holds("/p/", before)
	if !maps.Equal(rig.FilesIn(t, folder), before) {
		t.Error("a file has changed")
	}
	r.Piping(second, 0, "seal", key+"2")
	r.Ctl("policy", "set", "/p/secrets/", "--recipients-file="+next+"all.pub", "--approvals=1")
	ann := r.BecomeRootBesideAnn("readwrite")
	ann.Refused("approval", reseal...)
	ann.Refused("will no longer open 2 secrets", append(reseal, "--propose", "--strict")...)
	ann.Ctl(append(reseal, "--propose")...)
	r.Piping(first, 0, "seal", key, "--bypass=urgent")
	r.Refused("changed", "proposal", "approve", "1")
	both := rig.Folder(t, rig.Files{"both": rig.FilesIn(t, filepath.Clean(keys))["own"] + rig.FilesIn(t, filepath.Clean(next))["own"]})
	ann.Ctl("reseal", "/p/", "--identity-file="+both+"/both", "--propose")
	r.Ctl("proposal", "approve", "2")
	opens(r, key+"2", next+"spare", second)
	r.Refused("for other identities", "unseal", key+"2", reseal[2])
}

func TestABackupKeepsThePolicy(t *testing.T) {
	r, keys := sealing(t)
	r.Piping(first, 0, "seal", key)
	content, path := r.Backup()
	r.Has(string(content), "datumFormat8")
	r.KillAll()
	r.Restore(path)
	opens(r, key, keys+"own", first)
	r.Refused("is not sealed", "put", key, "plain")
}

func TestASchemaCanDemandAPlaceholderButCannotCoverASecret(t *testing.T) {
	r, _ := sealing(t)
	schema := "--schema=" + rig.Folder(t, rig.Files{"s": "properties: {password: {maxLength: 0}}"}) + "/s"
	r.Ctl("policy", "set", "/p/", schema, "--spring", "--match=*.yml")
	r.Ctl("put", "/p/application.yml", "password: ${secret.db}")
	rig.HasNoSecret(t, "the refusal", r.Says(1, "put", "/p/application.yml", "password: "+first))
	r.Piping(first, 0, "seal", key)
	r.Ctl("policy", "set", "/p/", schema)
	r.Has(r.Piping(first, 1, "seal", key), `cannot pass the schema of the policy "/p/"`)
}

func TestASecretOpensWithoutAQuorum(t *testing.T) {
	t.Parallel()
	r, keys := rig.New(t, 3), rig.Identities(t, "own")
	last := r.Member(0).Datumctl()
	last.Output(t, "put", key, "--", rig.Aged(t, first, keys+"own", "-a"))
	must.Succeed(t, r.Member(1).Kill9())
	must.Succeed(t, r.Member(2).Kill9())
	r.Has(last.Output(t, "unseal", key, "--consistency=s", "--identity-file="+keys+"own"), first)
}
