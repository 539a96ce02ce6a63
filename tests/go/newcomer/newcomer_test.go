// SPDX-License-Identifier: Apache-2.0

// Package newcomer has the experiments and mistakes of a user's first hour.
package newcomer

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func fileOf(t *testing.T, variable string) string {
	return string(must.Return[[]byte](t)(os.ReadFile(os.Getenv(variable))))
}

// onFreePorts moves each of these addresses in the text to a free port on loopback.
func onFreePorts(t *testing.T, addresses ...string) *strings.Replacer {
	var pairs []string
	for i, port := range must.Return[[]int](t)(launcher.FreePorts(len(addresses))) {
		pairs = append(pairs, addresses[i], fmt.Sprint("127.0.0.1:", port))
	}
	return strings.NewReplacer(pairs...)
}

func TestAStartAtATerminalSaysWhichStoreItServes(t *testing.T) {
	t.Parallel()
	home, ports := t.TempDir(), onFreePorts(t, "CLIENT", "PEER")
	line := launcher.ServerBinary() + ports.Replace(" --listen-client-urls=http://CLIENT --listen-peer-urls=http://PEER")
	for _, want := range []struct{ logged, shown, keys string }{{"a new store", "new", "0"}, {"an existing store", "existing", "1"}} {
		server := rig.Run(t, home, "script -qfec '"+line+" & echo pid $!; wait $!' /dev/null", nil)
		server.Await(want.logged)
		server.Await("Store:    " + want.shown + ", in " + filepath.Join(home, "default.datum"))
		server.Await("Keys:     " + want.keys)
		server.Await(ports.Replace("Console:  http://CLIENT/console/"))
		rig.Shell(t, home, launcher.DatumctlBinary()+ports.Replace(" --endpoints=CLIENT --command-timeout=60s put a 1"))
		rig.Shell(t, home, "kill "+regexp.MustCompile(`pid (\d+)`).FindStringSubmatch(server.Printed())[1])
		must.Succeed(t, server.Command.Wait())
	}
}

func TestAProgramThatReadsTheLogFromItsOwnTerminalGetsOnlyJSON(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	flags := onFreePorts(t, "CLIENT", "PEER").Replace(" --listen-client-urls=http://CLIENT --listen-peer-urls=http://PEER")
	server := rig.Run(t, home, "script -qfec 'echo $$ >pid; exec "+launcher.ServerBinary()+flags+"' /dev/null", nil)
	server.Await("serving client traffic")
	rig.Shell(t, home, "kill $(cat pid)")
	must.Succeed(t, server.Command.Wait())
	for line := range strings.Lines(server.Printed()) {
		if !json.Valid([]byte(line)) {
			t.Errorf("the log has the line %q", line)
		}
	}
}

func TestTheRootLeadsOnlyABrowserToTheConsole(t *testing.T) {
	t.Parallel()
	url := launcher.ForTest(t, 1).Member(0).ClientURL
	for accept, want := range map[string]string{"text/html,*/*": "200 /console/", "*/*": "404 /"} {
		request := must.Return[*http.Request](t)(http.NewRequest("GET", url+"/", nil))
		request.Header.Set("Accept", accept)
		response := must.Return[*http.Response](t)(http.DefaultClient.Do(request))
		response.Body.Close()
		if got := fmt.Sprint(response.StatusCode, " ", response.Request.URL.Path); got != want {
			t.Errorf("%s: %s, want %s", accept, got, want)
		}
	}
}

func TestTheLocalClusterOutlastsAKilledMemberAndTakesItBack(t *testing.T) {
	t.Parallel()
	// The script computes its ports, so it gets an address of its own.
	home, host := t.TempDir(), fmt.Sprintf("127.93.%d.%d", os.Getpid()/250%250, os.Getpid()%250+1)
	script := strings.ReplaceAll(fileOf(t, "LOCAL_CLUSTER"), "127.0.0.1", host)
	must.Succeed(t, os.WriteFile(filepath.Join(home, "local_cluster"), []byte(script), 0o600))
	must.Succeed(t, os.Symlink(launcher.ServerBinary(), filepath.Join(home, "server")))
	run := func(arguments string) *rig.Program {
		program := rig.Run(t, home, "bash local_cluster "+arguments, nil)
		t.Cleanup(func() {
			must.Succeed(t, program.Command.Process.Signal(syscall.SIGTERM))
			must.Succeed(t, program.Command.Wait())
		})
		return program
	}
	ctl := launcher.DatumctlBinary() + " --command-timeout=60s --endpoints=" + host
	cluster := run("")
	for range 3 {
		cluster.Await("ready to serve client requests")
	}
	rig.Shell(t, home, fmt.Sprintf("pkill -9 -P %d -f data-dir=local.datum/n1", cluster.Command.Process.Pid))
	cluster.Await("n1 has ended. To bring it back: ./bazelw run //server:local_cluster -- n1")
	must.Happen(t, "the others take a write", func() bool { return exec.Command("sh", "-c", ctl+":22379 put a later").Run() == nil })
	run("n1").Await("ready to serve client requests")
	if got := rig.Shell(t, home, ctl+":2379 get a"); got != "a\nlater\n" {
		t.Errorf("n1 has %q", got)
	}
}

func TestErrorsNameAMissingQuorumOrClusterOnce(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 3).BecomeRootBesideAnn("read")
	must.Succeed(t, r.Member(1).Kill9())
	must.Succeed(t, r.Member(2).Kill9())
	commands := [][]string{{"get", "a"}, {"put", "a", "1"}, {"member", "list"}, {"lease", "grant", "5"},
		{"apply", rig.Folder(t, rig.Files{"a": "1"}), "--prefix=/shop/"}}
	says := func(command []string) string { return r.Says(1, append(command, "--command-timeout=1s")...) }
	for _, command := range commands {
		must.Happen(t, command[0]+" names the leader", func() bool { return strings.Contains(says(command), "have no leader") })
	}
	must.Succeed(t, r.Member(0).Kill9())
	for _, command := range commands {
		if said := says(command); strings.Count(said, "cannot connect") > 1 {
			t.Errorf("%s: %s", command, said)
		}
	}
}

func TestALateUndoSpeaksOfTheUsersKeys(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	for _, host := range []string{"db1", "db2", "db3"} {
		r.Write("/shop/db.yaml", "host: "+host)
	}
	r.Compact()
	r.Has(r.Says(1, "rollback", "/shop/", "--undo=3"), `no retention rule has kept "/shop/" back to that moment`+"\n", "retention set")
	r.Ctl("retention", "set", "/shop/", "--age=1d")
	r.Has(r.Says(1, "diff", "/shop", "--from=2"), `The rule for "/shop/" covers only a part`)
}

func TestGetShowsWhenAndByWhomAKeyWasWritten(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.BecomeRootBesideAnn("read")
	r.Ctl("retention", "set", "/a", "--age=1d")
	for _, value := range []string{"1", "2"} {
		r.Ctl("put", "/a", value)
	}
	r.Ctl("compaction", "3")
	for moment, want := range map[string]string{"--rev=0": "3, version 2", "--at=2": "2, version 1"} {
		pattern := `^/a\n\d\nwritten at 20[-\d]+T[:.\d]+Z by root as revision ` + want + "\n$"
		if said := r.Ctl("get", "/a", "--with-writer", moment); !regexp.MustCompile(pattern).MatchString(said) {
			t.Errorf("%s: %q", moment, said)
		}
	}
}

// tests/packaging runs the whole page on three machines.
func TestTheBrowsersCertificateOfThreeHostsLetsAPersonLogIn(t *testing.T) {
	t.Parallel()
	home, page, ports := t.TempDir(), fileOf(t, "THREE_HOSTS"), onFreePorts(t, "CLIENT", "PEER")
	block := func(pattern string) string {
		return strings.ReplaceAll(regexp.MustCompile("(?s)(" + pattern + ".*?)```").FindStringSubmatch(page)[1], "10.0.0.", "127.0.0.")
	}
	rig.Shell(t, home, block("new_key="))
	rig.Run(t, home, launcher.ServerBinary()+ports.Replace(" --listen-client-urls=https://CLIENT --listen-peer-urls=http://PEER")+
		" --cert-file=n1/server.crt --key-file=n1/server.key --trusted-ca-file=client-ca.crt --client-cert-auth --bcrypt-cost=4", nil).
		Await("ready to serve client requests")
	rig.Shell(t, home, "mkdir bin; ln -s "+launcher.DatumctlBinary()+" bin/datumctl\nprintf 'secret\\nsecret\\n' | "+block("bin/datumctl user add")+
		strings.TrimSpace(block("openssl pkcs12"))+" -passout pass:p", ports.Replace("ETCDCTL_ENDPOINTS=https://CLIENT"),
		"ETCDCTL_CACERT=client-ca.crt", "ETCDCTL_CERT=root.crt", "ETCDCTL_KEY=root.key", "ETCDCTL_COMMAND_TIMEOUT=60s")

	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM(must.Return[[]byte](t)(os.ReadFile(home + "/client-ca.crt")))
	pair := must.Return[tls.Certificate](t)(tls.LoadX509KeyPair(home+"/browser.crt", home+"/browser.key"))
	browser := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: authorities, Certificates: []tls.Certificate{pair}}}}
	for _, call := range []struct {
		path, body string
		works      bool
	}{{"auth/authenticate", `{"name": "root", "password": "secret"}`, true}, {"kv/put", `{"key": "YQ=="}`, false}} {
		response := must.Return[*http.Response](t)(browser.Post(ports.Replace("https://CLIENT/v3/")+call.path, "application/json", strings.NewReader(call.body)))
		response.Body.Close()
		if (response.StatusCode == http.StatusOK) != call.works {
			t.Errorf("%s: %s", call.path, response.Status)
		}
	}
}
