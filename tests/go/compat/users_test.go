// SPDX-License-Identifier: Apache-2.0

package compat

import (
	"regexp"
	"strings"
	"testing"

	"datum.dev/tests/launcher"
)

// etcdWithUsers starts an etcd whose passwords cost little CPU time.
func etcdWithUsers(t *testing.T, flags ...string) *launcher.Cluster {
	t.Helper()
	etcd, err := launcher.Stock("server")
	if err != nil {
		t.Fatal(err)
	}
	cluster, err := launcher.Start(1, etcd, append(flags, "--bcrypt-cost=4")...)
	if err != nil {
		t.Fatal(err)
	}
	cluster.EndWith(t)
	return cluster
}

var (
	// etcdctl prints its prompts to stdout, and datumctl to the terminal.
	prompt       = regexp.MustCompile(`(?:Password|Type password)[^\n]*: \n`)
	headerNumber = regexp.MustCompile(`("(?:cluster_id|member_id|raft_term|ClusterID|MemberID|RaftTerm)" ?: ?)\w+`)
)

func lastingOfUsers(text string) string {
	return headerNumber.ReplaceAllString(lasting(prompt.ReplaceAllString(text, "")), "${1}*")
}

// $F is the output format. A line of stdin follows each "|".
const userCommands = `auth status
user add a$F:pw
user add a$F:pw
user add n$F --no-password
user add p$F --new-user-password=xy
user add q$F |secret|secret
user add bad$F |one|two
user add s$F --interactive=false |secret
user add :pw
user passwd a$F |new|new
user passwd a$F --interactive=false |new
user passwd none --interactive=false |new
role add r$F
role add r$F
role get r$F
role grant-permission r$F read k
role grant-permission r$F WRITE k m
role grant-permission r$F readwrite pre --prefix
role grant-permission r$F read x --from-key
role grant-permission r$F rd k
role grant-permission r$F read k --from-key --prefix
role grant-permission none read k
role get r$F
role get r$F --hex
role get none
role add root
role get root
user grant-role a$F r$F
user grant-role a$F none
user grant-role none r$F
user get a$F
user get a$F --detail
user get n$F
role revoke-permission r$F k
role revoke-permission r$F k
role revoke-permission r$F k m
role revoke-permission r$F pre --prefix
role revoke-permission r$F x --from-key
user list
role list
user revoke-role a$F r$F
user revoke-role a$F r$F
user delete n$F
user delete n$F
role delete r$F
role delete r$F`

const loginCommands = `auth enable
user add root:root
auth enable
role list
auth status
--user=root:root role add reader
--user=root:root role grant-permission reader read k
--user=root:root user add alice:pw
--user=root:root user grant-role alice reader
--user=root:root put k 1
get k
--user=alice:pw get k
--user=alice --password=pw get k
--user=alice get k |pw
--user=alice:wrong get k
--user=nobody:pw get k
--user=alice:pw put k 2
--user=alice:pw get z
--user=alice:pw get k --prefix
--user=alice:pw user get alice --detail
--user=alice:pw user list
--user=alice:pw endpoint health
--user=root:root user delete root
--user=root:root auth enable
--user=root:root auth disable
auth status
--user=nobody:pw get k`

// Each tool has an etcd of its own. Both must print the same for the same commands.
func TestDatumctlManagesUsersAsEtcdctlDoes(t *testing.T) {
	stock, err := etcdctl()
	if err != nil {
		t.Fatal(err)
	}
	theirs := tool{t, stock, etcdWithUsers(t).Endpoints()[0]}
	ours := tool{t, datumctl(t), etcdWithUsers(t).Endpoints()[0]}
	compare := func(line string) {
		t.Helper()
		parts := strings.Split(line, "|")
		stdin := strings.Join(parts[1:], "\n") + "\n"
		arguments := strings.Fields(parts[0])
		want, got := theirs.run(stdin, arguments...), ours.run(stdin, arguments...)
		wantOut := strings.ReplaceAll(lastingOfUsers(want.out), theirs.endpoint, ours.endpoint)
		if lastingOfUsers(got.out) != wantOut || (got.code == 0) != (want.code == 0) {
			t.Errorf("%s\n etcdctl: %d %q\ndatumctl: %d %q\n%s", line, want.code, wantOut, got.code,
				lastingOfUsers(got.out), got.err)
		}
		// Further lines of ours say what to do.
		reason, _, _ := strings.Cut(got.err, "\n")
		if want.code != 0 && (reason == "" || !strings.Contains(want.err, reason)) {
			t.Errorf("%s\n etcdctl: %q\ndatumctl: %q", line, want.err, got.err)
		}
	}
	for _, format := range []string{"simple", "json", "fields"} {
		for _, line := range strings.Split(userCommands, "\n") {
			compare("--write-out=" + format + " " + strings.ReplaceAll(line, "$F", format))
		}
	}
	for _, line := range []string{"user list", "role get root", "auth status"} {
		compare("--write-out=table " + line)
	}
	compare("user get none")
	compare("role delete root")
	for _, line := range strings.Split(loginCommands, "\n") {
		compare(line)
	}
	compare("--user=root:root auth enable")
	t.Setenv("ETCDCTL_USER", "alice:pw")
	compare("get k")
	t.Setenv("ETCDCTL_USER", "alice")
	t.Setenv("ETCDCTL_PASSWORD", "pw")
	compare("get k")
}

// The token expires between two renewals of the lease, so each renewal needs a new one.
func TestDatumctlGetsNewTokens(t *testing.T) {
	c := tool{t, datumctl(t), etcdWithUsers(t, "--auth-token-ttl=1").Endpoints()[0]}
	c.prints("User root created\n", "user add root:root")
	c.prints("Authentication Enabled\n", "auth enable")
	t.Setenv("ETCDCTL_USER", "root:root")
	granted := c.run("", "lease", "grant", "9")
	lease := leaseID.FindString(granted.out)
	kept := "lease " + lease + " keepalived with TTL(9)"
	keeper := c.start("lease", "keep-alive", lease)
	watch := c.start("watch", "k")
	keeper.says(kept, kept, kept)
	c.prints("OK\n", "put k 1")
	watch.says("PUT", "k", "1")
}
