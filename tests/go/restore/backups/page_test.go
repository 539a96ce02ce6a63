// SPDX-License-Identifier: Apache-2.0

package backups

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"datum.dev/tests/upgrade/release"
)

var (
	// The text before a block, the hosts that its first line names, and its commands.
	stepPattern  = regexp.MustCompile("(?s)(.*?)```sh\n *# On ([a-z ]+)\n(.*?)```")
	savedPattern = regexp.MustCompile(`Term (\d+), index (\d+)`)
)

// An operator follows the page. All hosts share one working directory, and the launcher stands in
// for systemd.
type operator struct {
	*scene
	home      string
	remaining []*launcher.Member
	// The member with the highest term and index that were printed.
	newest   *launcher.Member
	position []int
	// What the operator types when a command asks for a password.
	password string
}

func newOperator(t *testing.T) *operator {
	// The commands are not repeated. With this timeout, a busy machine causes no election.
	s := newScene(t, 3, "--election-timeout=2000")
	must.Succeed(s, s.TurnOnAuthentication(t.Context()))
	s.user = "root"
	return &operator{scene: s, home: t.TempDir(), remaining: s.Members, password: launcher.Password}
}

func (o *operator) page() string {
	read := func(variable string) string {
		return string(must.Return[[]byte](o)(os.ReadFile(release.Path(o, variable))))
	}
	return read("DATUM_EMERGENCIES") + "\n#" + read("DATUM_RESTORE")
}

// follow runs the blocks from the heading to the next one.
func (o *operator) follow(heading string) (output string) {
	_, section, _ := strings.Cut(o.page(), "# "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n##")
	steps := stepPattern.FindAllStringSubmatch(section, -1)
	if len(steps) == 0 || len(steps) != strings.Count(section, "```")/2 {
		o.Fatalf("the section %q has no blocks, or one that names no hosts", heading)
	}
	for _, step := range steps {
		text, script := step[1], strings.TrimSpace(step[3])
		hosts, known := map[string][]*launcher.Member{"each host": o.Members,
			"each remaining host": o.remaining, "one host": {o.newest}}[step[2]]
		if !known {
			o.Fatalf("unknown hosts: %s", step[2])
		}
		for _, host := range hosts {
			switch {
			case script == "systemctl stop datum":
				must.Succeed(o, host.Stop())
			case script == "systemctl start datum" && strings.Contains(text, "Add `--force-new-cluster`"):
				must.Succeed(o, host.Launch("--force-new-cluster"))
			case script == "systemctl start datum":
				must.Succeed(o, host.Launch())
			case script == "systemctl restart datum" && strings.Contains(text, "Add `--root-password-file`"):
				must.Succeed(o, host.Stop())
				must.Succeed(o, host.Restart("--root-password-file="+host.DataDir()+".password"))
			case script == "systemctl restart datum":
				must.Succeed(o, host.Stop())
				must.Succeed(o, host.Restart())
			default:
				output += o.run(host, script)
			}
		}
		for _, host := range hosts {
			if script == "systemctl start datum" {
				host.AwaitLog(o, "ready to serve client requests")
			}
		}
	}
	return output
}

func (o *operator) run(host *launcher.Member, script string) string {
	command := exec.Command("bash", "-euc", script)
	command.Dir = o.home
	command.Stdin = strings.NewReader(strings.Repeat(o.password+"\n", 2))
	command.Env = append(os.Environ(), "PATH="+filepath.Dir(o.build.Datumctl)+":"+os.Getenv("PATH"),
		"ETCDCTL_DIAL_TIMEOUT=30s", "ETCDCTL_COMMAND_TIMEOUT=30s")
	for name, value := range map[string]string{"NAME": host.Name, "DATA": host.DataDir(),
		"PEER_URL": host.PeerURL, "CLUSTER": o.InitialCluster(), "ETCDCTL_ENDPOINTS": host.ClientURL} {
		if !regexp.MustCompile(`(?m)^(export )?` + name + "=|`" + name + "`").MatchString(o.page()) {
			o.Fatalf("the page does not set %s", name)
		}
		command.Env = append(command.Env, name+"="+value)
	}
	output, err := command.CombinedOutput()
	if err != nil {
		o.Fatalf("on %s: %s: %v\n%s", host.Name, script, err, output)
	}
	if saved := savedPattern.FindStringSubmatch(string(output)); saved != nil {
		term, _ := strconv.Atoi(saved[1])
		index, _ := strconv.Atoi(saved[2])
		if position := []int{term, index}; slices.Compare(position, o.position) > 0 {
			o.newest, o.position = host, position
		}
	}
	return string(output)
}

// needsPasswords checks that authentication is on.
func (o *operator) needsPasswords(member *launcher.Member) {
	o.Helper()
	o.refuses("user name is empty", "--endpoints="+member.Endpoint(), "--command-timeout=30s",
		"get", "key")
}

// loseQuorum writes a key that the first member has, and destroys the other members.
func (o *operator) loseQuorum() (revision int64) {
	survivor := o.Member(0)
	revision = o.put(survivor, "key", "1")
	for _, lost := range o.Members[1:] {
		must.Succeed(o, lost.Kill9())
		must.Succeed(o, lost.Wipe())
		must.Succeed(o, os.Mkdir(lost.DataDir(), 0o700))
	}
	o.remaining = o.Members[:1]
	must.Happen(o, "the leader is lost", func() bool {
		return o.metric(survivor, "etcd_server_has_leader") == 0
	})
	return revision
}

func TestThePageRecoversALostRootPassword(t *testing.T) {
	t.Parallel()
	o := newOperator(t)
	revision := o.put(o.Member(0), "key", "1")
	o.user = "app"
	o.password = "a-new-password"
	o.newest = o.Member(2) // any host will do
	o.follow("A lost root password")
	for _, member := range o.Members {
		o.has(member, "key", revision)
	}
	o.needsPasswords(o.Member(0))
	o.run(o.Member(1), "datumctl --user=root user list")
}

func TestThePageRestoresAfterALostQuorum(t *testing.T) {
	t.Parallel()
	o := newOperator(t)
	revision := o.loseQuorum()
	o.run(o.Member(0), "datumctl --user=root snapshot save newest.db")
	o.follow("By hand")
	for _, member := range o.Members {
		if now := o.has(member, "key", revision); now < 1_000_000_000 {
			t.Errorf("the revision of %s is %d", member.Name, now)
		}
	}
	o.needsPasswords(o.Member(0))
}

func TestThePageContinuesWithOneMember(t *testing.T) {
	t.Parallel()
	o := newOperator(t)
	revision := o.loseQuorum()
	if output := o.follow("Continue with one member"); strings.Count(output, "started") != 1 {
		t.Errorf("the members are:\n%s", output)
	}
	o.has(o.Member(0), "key", revision)
	o.needsPasswords(o.Member(0))
}

func TestEtcdctlSavesWithoutAQuorumAndAClientContinuesAfterwards(t *testing.T) {
	t.Parallel()
	etcdctl, err := launcher.Stock("etcdctl")
	if err != nil {
		t.Fatal(err)
	}
	o := newOperator(t)
	survivor := o.Member(0)
	// Nobody has logged in yet, so the cluster has no key for tokens.
	must.Happen(o, "authentication is on", func() bool {
		output, _ := o.datumctl("--endpoints="+survivor.Endpoint(), "get", "key")
		return strings.Contains(output, "user name is empty")
	})
	must.Succeed(o, o.Member(1).Kill9())
	must.Succeed(o, o.Member(2).Kill9())
	must.Happen(o, "a login succeeds", func() bool {
		_, err := o.build.Run("app", survivor, "endpoint", "status")
		return err == nil
	})
	o.run(survivor, fmt.Sprintf(`%[1]q --user=root:%[2]s endpoint status
		%[1]q --user=root:%[2]s snapshot save etcdctl.db
		datumctl snapshot status etcdctl.db`, etcdctl, launcher.Password))
	o.refuses("permission denied", "--endpoints="+survivor.Endpoint(), "--user=app:"+launcher.Password,
		"snapshot", "save", filepath.Join(o.home, "app.db"))

	client, err := release.Connect("app", survivor)
	must.Succeed(o, err)
	defer client.Close()
	must.Succeed(o, o.Member(1).Restart())
	must.Recover(o, "read", func(ctx context.Context) error {
		_, err := client.Get(ctx, "key", clientv3.WithSerializable())
		return err
	})
}
