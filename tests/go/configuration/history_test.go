// SPDX-License-Identifier: Apache-2.0

package configuration

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// post calls a route below /datum/v1/. The body is a format whose arguments become base64.
func (r *rig) post(route, body string, texts ...string) string {
	r.Helper()
	var encoded []any
	for _, text := range texts {
		encoded = append(encoded, base64.StdEncoding.EncodeToString([]byte(text)))
	}
	response, err := http.Post(r.Member(0).ClientURL+"/datum/v1/"+route, "application/json",
		strings.NewReader(fmt.Sprintf(body, encoded...)))
	must.Succeed(r, err)
	defer response.Body.Close()
	content, err := io.ReadAll(response.Body)
	must.Succeed(r, err)
	return fmt.Sprint(response.StatusCode, " ", string(content))
}

func TestARollbackEqualsTheRangeAtItsRevision(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	random := rand.New(rand.NewPCG(4, 4))
	states := map[int64]map[string]string{}
	for round := range 25 {
		for range 8 {
			key := fmt.Sprint([]string{"/p/", "/p/", "/q/"}[random.IntN(3)], random.IntN(12))
			operation := clientv3.OpPut(key, randomBytes(random, random.IntN(2000)))
			if random.IntN(4) == 0 {
				operation = clientv3.OpDelete(key, clientv3.WithPrefix())
			}
			_, err := r.client.Do(t.Context(), operation)
			must.Succeed(t, err)
			values, revision := r.state("/p/")
			states[revision] = values
		}
		// The rule comes late, so it must also copy the history from before it.
		if round == 4 {
			r.ctl("retention", "set", "/p/", "--age=1d")
		}
		if round > 4 && round%3 == 0 {
			r.compact()
		}
		revisions := slices.Sorted(maps.Keys(states))
		to := revisions[random.IntN(len(revisions))]
		others, before := r.state("/q/")
		r.ctl("rollback", "/p/", fmt.Sprint("--to=", to))
		values, after := r.state("/p/")
		if now, _ := r.state("/q/"); !maps.Equal(values, states[to]) || after > before+1 || !maps.Equal(now, others) {
			t.Fatalf("round %d: a wrong rollback to revision %d", round, to)
		}
	}
}

func TestARollbackSaysWhatItDoesWithLeasesAndDroppedVersions(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.ctl("retention", "set", "/p/", "--versions=2")
	leases := map[string]string{}
	for _, name := range []string{"alive", "ended"} {
		leases[name] = strings.Fields(r.ctl("lease", "grant", "600"))[1]
		r.ctl("put", "/p/"+name, "v", "--lease="+leases[name])
	}
	r.ctl("put", "/p/busy", "1")
	r.ctl("lease", "revoke", leases["ended"])
	r.ctl("del", "/p/alive")
	r.has(r.ctl("rollback", "/p/", "--to=4"), "create /p/alive (with its lease", "skip /p/ended (its lease")
	r.has(r.ctl("lease", "timetolive", "--keys", leases["alive"]), "/p/alive")
	r.ctl("put", "/p/busy", "2")
	r.ctl("put", "/p/busy", "3")
	r.compact()
	// A change of a rule returns when it is carried out.
	r.ctl("retention", "set", "/p/", "--versions=2")
	r.refused(`not retained for "/p/busy"`, "rollback", "/p/", "--to=4")
	r.has(r.ctl("rollback", "/p/", "--to=4", "--partial", "--without-lease"), "skip /p/busy", "create /p/ended (without")
	r.refused("no retention rule", "rollback", "/", "--to=4")
}

func TestAChangeSinceThePlanIsNamedAndNothingIsWritten(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.ctl("put", "/p/a", "1")
	r.ctl("put", "/p/new", "1")
	const edits = `{"edits":[{"key":%q,"value":"eA=="},{"key":%q,"action":"CHECK","mod_revision":`
	r.has(r.post("apply", edits+`1}]}`, "/p/b", "/p/a"), "409", `/p/a\" was written at revision 2`)
	r.has(r.post("apply", edits+`2}]}`, "/p/b", "/p/gone"), "409", `/p/gone\" does not exist`)
	r.has(r.post("apply", edits+`2}],"prefix":%q,"unchanged_since":2}`, "/p/b", "/p/a", "/p/"), "409", "/p/new")
	r.has(r.post("apply", edits+`0}]}`, "/p/b", "/p/b"), "400", "twice")
	r.has(r.post("apply", edits+`2}],"message":"why"}`, "/p/b", "/p/a"), "200", `"revision":"4"`)
	r.has(r.post("history", `{"key":%q}`, "/p/b"), `"message":"why"`)
	// More than the other routes take.
	large := strings.Repeat(`{"key":%q,"value":"`+strings.Repeat("A", 1<<20)+`"},`, 12)
	r.has(r.post("apply", `{"edits":[`+large[:len(large)-1]+`]}`, strings.Split("abcdefghijkl", "")...), "200")
}

func TestRetainedHistorySurvivesUntilItIsPurged(t *testing.T) {
	t.Parallel()
	r := newRig(t, 3)
	secret := randomBytes(rand.New(rand.NewPCG(5, 5)), 200)
	r.ctl("retention", "set", "/p/", "--versions=10", "--age=30d")
	r.ctl("apply", folder(t, map[string]string{"key": secret}), "--prefix=/p", "-m", "the leak")
	time.Sleep(5 * time.Millisecond)
	then := time.Now().Format(time.RFC3339Nano)
	time.Sleep(5 * time.Millisecond)
	r.ctl("del", "/p/key")
	r.ctl("put", "/p/key", "new")
	r.refused("no history to purge", "retention", "purge", "/p/typo", "--compact")
	r.refused("is not compacted", "retention", "purge", "/p/key")
	r.compact()
	r.killAll()
	must.Succeed(t, r.RestartAll())
	r.refused("has been compacted", "get", "/p/key", "--rev=2")
	r.has(r.ctl("get", "/p/key", "--at", then), secret)
	r.has(r.ctl("history", "/p/", "--prefix"), "deleted, /p/key", "200, /p/key, the leak")
	r.has(r.ctl("retention", "list"), `"/p/", 10, 30d`)
	_, beforePurge := r.backup()
	r.ctl("retention", "purge", "/p/key")
	r.refused("not retained", "get", "/p/key", "--at", then)
	if history := r.ctl("history", "/p/key"); strings.Count(history, "\n") != 1 {
		t.Fatal(history)
	}
	if backup, _ := r.backup(); bytes.Contains(backup, []byte(secret)) {
		t.Fatal("a new backup has the secret")
	}
	restored, err := launcher.StartWith(launcher.Options{Members: 1, Binary: os.Getenv(launcher.ServerVariable),
		Prepare: func(c *launcher.Cluster, m *launcher.Member) error {
			r.ctl("snapshot", "restore", beforePurge, "--data-dir="+m.DataDir(), "--name="+m.Name,
				"--initial-cluster="+c.InitialCluster(), "--initial-advertise-peer-urls="+m.PeerURL)
			return nil
		}})
	must.Succeed(t, err)
	defer restored.Close()
	r.Cluster = restored
	r.has(r.ctl("get", "/p/key", "--at", then), secret)
	r.has(r.ctl("history", "/p/key"), "the leak")
}

func (r *rig) backup() (content []byte, path string) {
	// After this linearizable read, the member has applied everything.
	r.has(r.post("retention/list", "{}"), "200 ")
	path = filepath.Join(r.TempDir(), "backup.db")
	output, err := exec.Command(os.Getenv("DATUMCTL"), "--endpoints="+r.Member(0).Endpoint(), "--dial-timeout=30s",
		"snapshot", "save", path).CombinedOutput()
	if err != nil {
		r.Fatalf("%v: %s", err, output)
	}
	content, err = os.ReadFile(path)
	must.Succeed(r, err)
	return content, path
}

func TestOldVersionsGoByThemselves(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.ctl("retention", "set", "/p/", "--age=1s")
	r.ctl("put", "/p/a", "1")
	r.ctl("del", "/p/a")
	r.compact()
	for end := time.Now().Add(patience); strings.Contains(r.post("retention/list", "{}"), "retained_bytes"); {
		if time.Sleep(100 * time.Millisecond); time.Now().After(end) {
			t.Fatal(r.post("retention/list", "{}"))
		}
	}
	r.refused("may not be retained", "rollback", "/p/", "--to=2")
}

func TestAUserSeesNothingOutsideTheirRights(t *testing.T) {
	t.Parallel()
	audit := filepath.Join(t.TempDir(), "audit")
	r := newRig(t, 1, "--audit-log="+audit)
	random := rand.New(rand.NewPCG(6, 6))
	r.ctl("retention", "set", "", "--versions=5")
	r.ctl("user", "add", "ann:"+launcher.Password)
	r.ctl("role", "add", "ann")
	r.ctl("user", "grant-role", "ann", "ann")
	var readable, hidden []string
	for team := 'a'; team <= 'p'; team++ {
		prefix := fmt.Sprintf("/%c/", team)
		r.ctl("put", prefix+"key", "needle")
		right := []string{"read", "write"}[random.IntN(2)]
		r.ctl("role", "grant-permission", "ann", right, prefix, "--prefix")
		if right == "read" {
			readable = append(readable, prefix+"key")
		} else {
			hidden = append(hidden, prefix+"key")
		}
	}
	r.compact()
	must.Succeed(t, r.TurnOnAuthentication(t.Context()))
	r.refused("user name is empty", "search", "needle")
	r.flags = []string{"--user=ann:" + launcher.Password}
	if hits := r.ctl("search", "needle"); hits != strings.Join(readable, ":1: needle\n")+":1: needle\n" {
		t.Fatalf("%s, want %q", hits, readable)
	}
	// The next page begins at a key that she may read.
	r.has(r.ctl("search", "key", "--limit=1", "-w", "json"), base64.StdEncoding.EncodeToString([]byte(readable[1])))
	r.has(r.ctl("history", readable[0]), ", 6\n")
	for _, key := range hidden {
		r.refused("permission denied", "history", key)
		r.refused("permission denied", "get", key, "--at=17")
	}
	r.refused("permission denied", "history", "/", "--prefix")
	r.refused("permission denied", "rollback", readable[0], "--to=1")
	r.refused("permission denied", "retention", "purge", readable[0])
	must.Succeed(t, r.Member(0).Stop())
	lines, err := os.ReadFile(audit)
	must.Succeed(t, err)
	r.has(string(lines), "Configuration/Search", `"edits":[{"key":"`+readable[0])
	if strings.Contains(string(lines), "needle") {
		t.Fatal("the audit log has a value or the text of a search")
	}
}

func TestLimitsHoldForApplyAndHistory(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.ctl("limit", "set", "few", "--prefix=/p/", "--keys=2")
	r.refused(`limit "few"`, "apply", folder(t, manyFiles(3, 1)), "--prefix=/p")
	r.ctl("limit", "set", "slow", "--prefix=/p/", "--requests=1")
	answers := ""
	for range 30 {
		answers += r.post("history", `{"key":%q}`, "/p/a")
	}
	r.has(answers, `limit \"slow\"`)
}
