// SPDX-License-Identifier: Apache-2.0

// Package rig has a cluster with a client and datumctl, and programs that run beside a test.
package rig

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// How long a test waits for something that must happen.
// It only ends a test that hangs. Beside other tests, Spring alone needs minutes to start.
const Patience = 5 * time.Minute

// With less, a busy machine causes elections.
const electionTimeout = "--election-timeout=2000"

type Rig struct {
	testing.TB
	*launcher.Cluster
	Client *clientv3.Client
	// Flags for each run of datumctl.
	Flags []string
	// Set when the test begins to kill or pause members. Only then is a write repeated.
	Faulty bool
}

func New(t testing.TB, members int, flags ...string) *Rig {
	cluster := launcher.ForTest(t, members, append(flags, "--bcrypt-cost=4", electionTimeout)...)
	client, err := cluster.Connect(cluster.Endpoints()...)
	must.Succeed(t, err)
	t.Cleanup(func() { client.Close() })
	return &Rig{TB: t, Cluster: cluster, Client: client}
}

func (r *Rig) datumctl() launcher.Datumctl { return r.Datumctl(r.Flags...) }

func (r *Rig) Command(arguments ...string) *exec.Cmd {
	return r.datumctl().Command(arguments...)
}

// Ctl runs datumctl, which must succeed, and returns its standard output.
func (r *Rig) Ctl(arguments ...string) string {
	r.Helper()
	return r.datumctl().Output(r, arguments...)
}

// Refused runs datumctl, which must fail with this text.
func (r *Rig) Refused(text string, arguments ...string) {
	r.Helper()
	r.datumctl().Refuses(r, text, arguments...)
}

// Says runs datumctl, which must end with this code, and returns both of its outputs.
func (r *Rig) Says(code int, arguments ...string) string {
	r.Helper()
	return r.datumctl().Exits(r, code, arguments...)
}

// Holds checks all keys of a prefix.
func (r *Rig) Holds(prefix string, want Files) {
	r.Helper()
	if got, _ := r.State(prefix); !maps.Equal(got, want) {
		r.Fatalf("%s has %q, want %q", prefix, got, want)
	}
}

func (r *Rig) AwaitApplications(prefix string, count int) {
	r.Helper()
	must.Happen(r, "the applications report", func() bool { return strings.Count(r.Ctl("applications", prefix), "\n") == count })
}

func (r *Rig) Has(output string, texts ...string) {
	r.Helper()
	for _, text := range texts {
		if !strings.Contains(output, text) {
			r.Fatalf("no %q in:\n%.3000s", text, output)
		}
	}
}

// Write puts keys and values in one revision.
func (r *Rig) Write(keysAndValues ...string) {
	r.Helper()
	var puts []clientv3.Op
	for i := 0; i < len(keysAndValues); i += 2 {
		puts = append(puts, clientv3.OpPut(keysAndValues[i], keysAndValues[i+1]))
	}
	write := func(ctx context.Context) error {
		_, err := r.Client.Txn(ctx).Then(puts...).Commit()
		return err
	}
	if r.Faulty {
		write = must.AcrossFault(3*time.Second, write)
	}
	must.Eventually(r, "write", write)
}

// State returns the values by their keys without the prefix, and the newest revision.
func (r *Rig) State(prefix string) (values map[string]string, revision int64) {
	r.Helper()
	ctx, cancel := context.WithTimeout(r.Context(), Patience)
	defer cancel()
	response, err := r.Client.Get(ctx, prefix, clientv3.WithPrefix())
	must.Succeed(r, err)
	values, revision = map[string]string{}, response.Header.Revision
	for _, datum := range response.Kvs {
		values[string(datum.Key[len(prefix):])] = string(datum.Value)
	}
	return values, revision
}

func (r *Rig) Revision() int64 {
	r.Helper()
	_, revision := r.State("none")
	return revision
}

func (r *Rig) LogIndex() uint64 {
	return must.Return[*clientv3.StatusResponse](r)(r.Client.Status(r.Context(), r.Member(0).Endpoint())).RaftIndex
}

func (r *Rig) Compact() { r.Ctl("compaction", "--physical", fmt.Sprint(r.Revision())) }

func (r *Rig) KillAll() {
	for _, member := range r.Members {
		must.Succeed(r, member.Kill9())
	}
}

func (r *Rig) AwaitTriers(prefix string, count int) {
	r.Helper()
	must.Happen(r, "the applications can try", func() bool {
		return strings.Count(r.Ctl("applications", prefix, "--write-out=json"), `"tries":true`) == count
	})
}

// BecomeRootBesideAnn turns authentication on, and returns a user with this right on /p/.
func (r *Rig) BecomeRootBesideAnn(right string) *Rig {
	for _, line := range []string{"user add root:root", "user grant-role root root", "user add ann:ann", "role add ann", "user grant-role ann ann",
		"role grant-permission ann " + right + " /p/ --prefix", "auth enable"} {
		r.Ctl(strings.Fields(line)...)
	}
	ann := *r
	r.Flags, ann.Flags = []string{"--user=root:root"}, []string{"--user=ann:ann"}
	return &ann
}

// Restore needs a member that is down.
func (r *Rig) Restore(backup string, flags ...string) {
	m := r.Member(0)
	must.Succeed(r, m.Wipe())
	r.Ctl("snapshot", "restore", backup, "--name="+m.Name, "--data-dir="+m.DataDir(),
		"--initial-cluster="+r.InitialCluster(), "--initial-advertise-peer-urls="+m.PeerURL)
	must.Succeed(r, m.Restart(flags...))
}

// A cluster with passwords, and tokens that expire after 3 s however they are used.
func NewGuarded(t *testing.T, options launcher.Options) *Rig {
	key := filepath.Join(Folder(t, map[string]string{"key": strings.Repeat("not random ", 6)}), "key")
	options.Flags = []string{"--bcrypt-cost=4", electionTimeout, "--auth-token=jwt,sign-method=HS256,ttl=3s,priv-key=" + key}
	cluster := launcher.ForTestWith(t, options)
	must.Succeed(t, cluster.TurnOnAuthentication(t.Context()))
	client, err := cluster.ConnectAs("root", cluster.Endpoints()...)
	must.Succeed(t, err)
	t.Cleanup(func() { client.Close() })
	return &Rig{TB: t, Cluster: cluster, Client: client}
}

// Post calls a route below /datum/v1/. The body is a format whose arguments become base64.
func (r *Rig) Post(route, body string, texts ...string) string {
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

func (r *Rig) Backup() (content []byte, path string) {
	r.Member(0).CatchUp(r)
	path = filepath.Join(r.TempDir(), "backup.db")
	r.Member(0).Datumctl().Output(r, "snapshot", "save", path)
	return must.Return[[]byte](r)(os.ReadFile(path)), path
}

// Typing runs datumctl on a terminal, and returns what that shows.
func (r *Rig) Typing(answer string, arguments ...string) string {
	command := exec.Command("python3", append([]string{"-c", `import os, subprocess, sys
keyboard, terminal = os.openpty()
os.write(keyboard, sys.argv[1].encode())
subprocess.run(sys.argv[2:], stdin=terminal)`, answer + "\n"}, r.Command(arguments...).Args...)...)
	return string(must.Return[[]byte](r)(command.CombinedOutput()))
}

// Undo gives a shell the command that this output names.
func (r *Rig) Undo(output string) string {
	r.Helper()
	r.Has(output, "To undo: ")
	return Shell(r, r.TempDir(), regexp.MustCompile("To undo: (.*)").FindStringSubmatch(output)[1],
		"DATUMCTL_STRICT=1", "PATH="+filepath.Dir(launcher.DatumctlBinary()), "ETCDCTL_DIAL_TIMEOUT=30s", "ETCDCTL_COMMAND_TIMEOUT=60s")
}

// As returns the rig with another user for datumctl.
func (r *Rig) As(user string) *Rig {
	other := *r
	other.Flags = []string{"--user=" + user + ":" + launcher.Password}
	return &other
}
