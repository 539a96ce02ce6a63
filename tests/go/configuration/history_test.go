// SPDX-License-Identifier: Apache-2.0

package configuration

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	clientv3 "go.etcd.io/etcd/client/v3"
)

func TestARollbackEqualsTheRangeAtItsRevision(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	random := must.Random(t)
	states := map[int64]map[string]string{}
	for round := range 25 {
		for range 8 {
			key := fmt.Sprint([]string{"/p/", "/p/", "/q/"}[random.IntN(3)], random.IntN(12))
			operation := clientv3.OpPut(key, rig.RandomBytes(random, random.IntN(2000)))
			if random.IntN(4) == 0 {
				operation = clientv3.OpDelete(key, clientv3.WithPrefix())
			}
			_, err := r.Client.Do(t.Context(), operation)
			must.Succeed(t, err)
			values, revision := r.State("/p/")
			states[revision] = values
		}
		// The rule comes late, so it must also copy the history from before it.
		if round == 4 {
			r.Ctl("retention", "set", "/p/", "--age=1d")
		}
		if round > 4 && round%3 == 0 {
			r.Compact()
		}
		revisions := slices.Sorted(maps.Keys(states))
		to := revisions[random.IntN(len(revisions))]
		others, before := r.State("/q/")
		r.Ctl("rollback", "/p/", fmt.Sprint("--to=", to))
		values, after := r.State("/p/")
		if now, _ := r.State("/q/"); !maps.Equal(values, states[to]) || after > before+1 || !maps.Equal(now, others) {
			t.Fatalf("round %d: a wrong rollback to revision %d", round, to)
		}
	}
}

func TestARollbackSaysWhatItDoesWithLeasesAndDroppedVersions(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Ctl("retention", "set", "/p/", "--versions=2")
	leases := map[string]string{}
	for _, name := range []string{"alive", "ended"} {
		leases[name] = strings.Fields(r.Ctl("lease", "grant", "600"))[1]
		r.Ctl("put", "/p/"+name, "v", "--lease="+leases[name])
	}
	r.Ctl("put", "/p/busy", "1")
	r.Ctl("lease", "revoke", leases["ended"])
	r.Ctl("del", "/p/alive")
	r.Has(r.Ctl("rollback", "/p/", "--to=4"), "create /p/alive (with its lease", "skip /p/ended (its lease")
	r.Has(r.Ctl("lease", "timetolive", "--keys", leases["alive"]), "/p/alive")
	r.Ctl("put", "/p/busy", "2")
	r.Ctl("put", "/p/busy", "3")
	r.Compact()
	// A change of a rule returns when it is carried out.
	r.Ctl("retention", "set", "/p/", "--versions=2")
	r.Refused(`not retained for "/p/busy"`, "rollback", "/p/", "--to=4")
	r.Has(r.Ctl("rollback", "/p/", "--to=4", "--partial", "--without-lease"), "skip /p/busy", "create /p/ended (without")
	r.Refused("no retention rule", "rollback", "/", "--to=4")
}

func TestAChangeSinceThePlanIsNamedAndNothingIsWritten(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Ctl("put", "/p/a", "1")
	r.Ctl("put", "/p/new", "1")
	const edits = `{"edits":[{"key":%q,"value":"eA=="},{"key":%q,"action":"CHECK","mod_revision":`
	r.Has(r.Post("apply", edits+`1}]}`, "/p/b", "/p/a"), "409", `/p/a\" was written at revision 2`)
	r.Has(r.Post("apply", edits+`2}]}`, "/p/b", "/p/gone"), "409", `/p/gone\" does not exist`)
	r.Has(r.Post("apply", edits+`2}],"prefix":%q,"unchanged_since":2}`, "/p/b", "/p/a", "/p/"), "409", "/p/new")
	r.Has(r.Post("apply", edits+`0}]}`, "/p/b", "/p/b"), "400", "twice")
	r.Has(r.Post("apply", edits+`2}],"message":"why"}`, "/p/b", "/p/a"), "200", `"revision":"4"`)
	r.Has(r.Post("history", `{"key":%q}`, "/p/b"), `"message":"why"`)
	// More than the other routes take.
	large := strings.Repeat(`{"key":%q,"value":"`+strings.Repeat("A", 1<<20)+`"},`, 12)
	r.Has(r.Post("apply", `{"edits":[`+large[:len(large)-1]+`]}`, strings.Split("abcdefghijkl", "")...), "200")
}

func TestRetainedHistorySurvivesUntilItIsPurged(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 3)
	secret := rig.RandomBytes(rand.New(rand.NewPCG(5, 5)), 200)
	r.Ctl("retention", "set", "/p/", "--versions=10", "--age=30d")
	r.Ctl("apply", rig.Folder(t, map[string]string{"key": secret}), "--prefix=/p", "-m", "the leak")
	time.Sleep(5 * time.Millisecond)
	then := time.Now().Format(time.RFC3339Nano)
	time.Sleep(5 * time.Millisecond)
	r.Ctl("del", "/p/key")
	r.Ctl("put", "/p/key", "new")
	r.Refused("no history to purge", "retention", "purge", "/p/typo", "--compact")
	r.Refused("is not compacted", "retention", "purge", "/p/key")
	r.Compact()
	r.KillAll()
	must.Succeed(t, r.RestartAll())
	r.Refused("has been compacted", "get", "/p/key", "--rev=2")
	r.Has(r.Ctl("get", "/p/key", "--at", then), secret)
	r.Has(r.Ctl("history", "/p/", "--prefix"), "deleted, /p/key", "200, /p/key, the leak")
	r.Has(r.Ctl("retention", "list"), `"/p/", 10, 30d`)
	_, beforePurge := r.Backup()
	r.Ctl("retention", "purge", "/p/key")
	r.Refused("not retained", "get", "/p/key", "--at", then)
	if history := r.Ctl("history", "/p/key"); strings.Count(history, "\n") != 1 {
		t.Fatal(history)
	}
	if backup, _ := r.Backup(); bytes.Contains(backup, []byte(secret)) {
		t.Fatal("a new backup has the secret")
	}
	restored, err := launcher.StartWith(launcher.Options{Members: 1, Binary: launcher.ServerBinary(),
		Prepare: func(c *launcher.Cluster, m *launcher.Member) error {
			r.Ctl("snapshot", "restore", beforePurge, "--data-dir="+m.DataDir(), "--name="+m.Name,
				"--initial-cluster="+c.InitialCluster(), "--initial-advertise-peer-urls="+m.PeerURL)
			return nil
		}})
	must.Succeed(t, err)
	defer restored.End(t)
	r.Cluster = restored
	r.Has(r.Ctl("get", "/p/key", "--at", then), secret)
	r.Has(r.Ctl("history", "/p/key"), "the leak")
}

func TestOldVersionsGoByThemselves(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Ctl("retention", "set", "/p/", "--age=1s")
	r.Ctl("put", "/p/a", "1")
	r.Ctl("del", "/p/a")
	r.Compact()
	for end := time.Now().Add(rig.Patience); strings.Contains(r.Post("retention/list", "{}"), "retained_bytes"); {
		if time.Sleep(100 * time.Millisecond); time.Now().After(end) {
			t.Fatal(r.Post("retention/list", "{}"))
		}
	}
	r.Refused("may not be retained", "rollback", "/p/", "--to=2")
}

func TestAUserSeesNothingOutsideTheirRights(t *testing.T) {
	t.Parallel()
	audit := filepath.Join(t.TempDir(), "audit")
	r := rig.New(t, 1, "--audit-log="+audit)
	random := must.Random(t)
	r.Ctl("retention", "set", "", "--versions=5")
	r.Ctl("user", "add", "ann:"+launcher.Password)
	r.Ctl("role", "add", "ann")
	r.Ctl("user", "grant-role", "ann", "ann")
	var readable, hidden []string
	for team := 'a'; team <= 'p'; team++ {
		prefix := fmt.Sprintf("/%c/", team)
		r.Ctl("put", prefix+"key", "needle")
		right := []string{"read", "write"}[random.IntN(2)]
		r.Ctl("role", "grant-permission", "ann", right, prefix, "--prefix")
		if right == "read" {
			readable = append(readable, prefix+"key")
		} else {
			hidden = append(hidden, prefix+"key")
		}
	}
	r.Compact()
	must.Succeed(t, r.TurnOnAuthentication(t.Context()))
	r.Refused("user name is empty", "search", "needle")
	r.Flags = []string{"--user=ann:" + launcher.Password}
	if hits := r.Ctl("search", "needle"); hits != strings.Join(readable, ":1: needle\n")+":1: needle\n" {
		t.Fatalf("%s, want %q", hits, readable)
	}
	// The next page begins at a key that she may read.
	r.Has(r.Ctl("search", "key", "--limit=1", "-w", "json"), base64.StdEncoding.EncodeToString([]byte(readable[1])))
	r.Has(r.Ctl("history", readable[0]), ", 6\n")
	for _, key := range hidden {
		r.Refused("permission denied", "history", key)
		r.Refused("permission denied", "get", key, "--at=17")
	}
	r.Refused("permission denied", "history", "/", "--prefix")
	r.Refused("permission denied", "rollback", readable[0], "--to=1")
	r.Refused("permission denied", "retention", "purge", readable[0])
	must.Succeed(t, r.Member(0).Stop())
	lines, err := os.ReadFile(audit)
	must.Succeed(t, err)
	r.Has(string(lines), "Configuration/Search", `"edits":[{"key":"`+readable[0])
	if strings.Contains(string(lines), "needle") {
		t.Fatal("the audit log has a value or the text of a search")
	}
}

func TestLimitsHoldForApplyAndHistory(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Ctl("limit", "set", "few", "--prefix=/p/", "--keys=2")
	r.Refused(`limit "few"`, "apply", rig.Folder(t, rig.ManyFiles(3, 1)), "--prefix=/p")
	r.Ctl("limit", "set", "slow", "--prefix=/p/", "--requests=1")
	answers := ""
	for range 30 {
		answers += r.Post("history", `{"key":%q}`, "/p/a")
	}
	r.Has(answers, `limit \"slow\"`)
}
