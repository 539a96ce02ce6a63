// SPDX-License-Identifier: Apache-2.0

package users

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Each test is named after an advisory or an issue of etcd, and does what was wrong there.
func TestAdvisories(t *testing.T) {
	shared := guard(t, launcher.ForTest(t, 3, "--log-level=debug"))
	_, err := shared.root.Put(shared.ctx, "k", "1")
	must.Succeed(shared.t, err)
	for _, test := range []struct {
		name string
		run  func(*guarded)
	}{
		{"GHSA-vjg6-93fv-qv64", passwordOfAUserWithoutOne},
		{"CVE-2023-32082", keysOfALease},
		{"CVE-2026-33413", methodsWithoutAToken},
		{"CVE-2026-33343 18667", foreignKeyInATxn},
		{"CVE-2026-44283", putThatReadsOrDeletes},
		{"GHSA-xg4h-6gfc-h4m8", watchWithAnOpenEnd},
		{"22065", readAfterAnAdministrator},
		{"15621", permissionWithAnEmptyRange},
		{"14070 20757", promotionOnAFollower},
		{"21516", healthOfTheCluster},
		{"18437", tokenOfAnotherMember},
		{"11651 14355 13883", changeWhileAMemberIsDown},
		{"11689", leaseAfterALeader},
	} {
		t.Run(test.name, func(t *testing.T) {
			g := *shared
			g.t = t
			test.run(&g)
		})
	}
	// GHSA-528j-9r78-wffx, CVE-2021-28235, 9635
	token := shared.token(shared.Endpoints()[0], "root")
	for _, member := range shared.Members {
		for _, secret := range []string{launcher.Password, token} {
			if strings.Contains(member.Log(), secret) {
				t.Errorf("the log of %s has a secret", member.Name)
			}
		}
	}
}

func passwordOfAUserWithoutOne(g *guarded) {
	_, err := g.root.UserAddWithOptions(g.ctx, "locked", "", &clientv3.UserAddOptions{NoPassword: true})
	must.Succeed(g.t, err)
	for _, password := range []string{"", "guess"} {
		_, err := etcdserverpb.NewAuthClient(g.raw(g.Endpoints()[0])).Authenticate(g.ctx,
			&etcdserverpb.AuthenticateRequest{Name: "locked", Password: password})
		if err == nil || !strings.Contains(err.Error(), "password was given for no password user") {
			g.t.Errorf("the password %q for a user without one: %v", password, err)
		}
	}
	must.Happen(g.t, "the log tells about these attempts", func() bool {
		return strings.Contains(g.Members[0].Log(), "the user has no password")
	})
}

func keysOfALease(g *guarded) {
	lease, err := g.root.Grant(g.ctx, 60)
	must.Succeed(g.t, err)
	_, err = g.root.Put(g.ctx, "foreign", "1", clientv3.WithLease(lease.ID))
	must.Succeed(g.t, err)
	limited := g.as("limited", g.Endpoints()...)
	_, err = limited.TimeToLive(g.ctx, lease.ID, clientv3.WithAttachedKeys())
	g.refused("the keys of a lease", err, rpctypes.ErrPermissionDenied)
}

func methodsWithoutAToken(g *guarded) {
	call := func(client *clientv3.Client) map[string]error {
		_, members := client.MemberList(g.ctx)
		_, alarm := client.AlarmList(g.ctx)
		_, disarm := client.AlarmDisarm(g.ctx,
			&clientv3.AlarmMember{MemberID: 1, Alarm: etcdserverpb.AlarmType_NOSPACE})
		_, grant := client.Grant(g.ctx, 60)
		_, compact := client.Compact(g.ctx, 2)
		return map[string]error{"MemberList": members, "AlarmList": alarm, "AlarmDisarm": disarm,
			"Grant": grant, "Compact": compact}
	}
	nobody, err := g.Connect(g.Endpoints()...)
	must.Succeed(g.t, err)
	defer nobody.Close()
	for name, err := range call(nobody) {
		g.refused(name+" without a token", err, rpctypes.ErrUserEmpty)
	}
	for name, err := range call(g.as("limited", g.Endpoints()...)) {
		if name == "AlarmDisarm" || name == "Compact" {
			g.refused(name+" by a plain user", err, rpctypes.ErrPermissionDenied)
		} else {
			must.Succeed(g.t, err)
		}
	}
}

// Any member must refuse the whole Txn, however deep the foreign key is.
func foreignKeyInATxn(g *guarded) {
	for _, endpoint := range g.Endpoints() {
		limited := g.as("limited", endpoint)
		for _, foreign := range []clientv3.Op{clientv3.OpPut("foreign", "x"), clientv3.OpGet("foreign"),
			clientv3.OpDelete("k"), clientv3.OpGet("w/a")} {
			inner := []clientv3.Op{foreign}
			for depth := 0; depth < 4; depth++ {
				allowed := clientv3.OpPut("both/never", "x")
				_, err := limited.Txn(g.ctx).Then(append(inner, allowed)...).Commit()
				g.refused(fmt.Sprintf("branch Then, depth %d", depth), err, rpctypes.ErrPermissionDenied)
				_, err = limited.Txn(g.ctx).Then(allowed).Else(inner...).Commit()
				g.refused(fmt.Sprintf("branch Else, depth %d", depth), err, rpctypes.ErrPermissionDenied)
				inner = []clientv3.Op{clientv3.OpTxn(nil, nil, inner)}
			}
		}
	}
	g.missing("both/never")
}

func putThatReadsOrDeletes(g *guarded) {
	limited := g.as("limited", g.Endpoints()...)
	_, err := limited.Put(g.ctx, "w/a", "1")
	must.Succeed(g.t, err)
	lease, err := g.root.Grant(g.ctx, 60)
	must.Succeed(g.t, err)
	_, err = g.root.Put(g.ctx, "foreign", "1", clientv3.WithLease(lease.ID))
	must.Succeed(g.t, err)
	for name, option := range map[string]clientv3.OpOption{
		"previous value": clientv3.WithPrevKV(), "lease": clientv3.WithLease(lease.ID)} {
		_, err := limited.Put(g.ctx, "w/a", "2", option)
		g.refused("put with "+name, err, rpctypes.ErrPermissionDenied)
		_, err = limited.Txn(g.ctx).Then(clientv3.OpPut("w/a", "2", option)).Commit()
		g.refused("put in a Txn with "+name, err, rpctypes.ErrPermissionDenied)
	}
}

func watchWithAnOpenEnd(g *guarded) {
	limited := g.as("limited", g.Endpoints()...)
	ctx, cancel := context.WithTimeout(g.ctx, 20*time.Second)
	defer cancel()
	answer := <-limited.Watch(ctx, "k", clientv3.WithFromKey())
	if err := answer.Err(); err == nil || !strings.Contains(err.Error(), "permission denied") {
		g.t.Errorf("the watch has ended with %v", err)
	}
}

// The second read could be answered from a cache that the first one has filled.
func readAfterAnAdministrator(g *guarded) {
	_, err := g.root.Put(g.ctx, "foreign", "1")
	must.Succeed(g.t, err)
	for _, endpoint := range g.Endpoints() {
		for _, options := range [][]clientv3.OpOption{nil, {clientv3.WithSerializable()}} {
			_, err := g.as("root", endpoint).Get(g.ctx, "foreign", options...)
			must.Succeed(g.t, err)
			_, err = g.as("limited", endpoint).Get(g.ctx, "foreign", options...)
			g.refused("a foreign key", err, rpctypes.ErrPermissionDenied)
		}
	}
}

func permissionWithAnEmptyRange(g *guarded) {
	_, err := g.root.RoleGrantPermission(g.ctx, "limited", "b", "a",
		clientv3.PermissionType(clientv3.PermRead))
	if err == nil {
		g.t.Error("a permission for the range from b to a was granted")
	}
}

func promotionOnAFollower(g *guarded) {
	follower, err := g.Follower(g.ctx)
	must.Succeed(g.t, err)
	added, err := g.root.MemberAddAsLearner(g.ctx, []string{"http://127.0.0.1:1"})
	// A member must have been connected for 5 s.
	for errors.Is(err, rpctypes.ErrUnhealthy) {
		time.Sleep(500 * time.Millisecond)
		added, err = g.root.MemberAddAsLearner(g.ctx, []string{"http://127.0.0.1:1"})
	}
	must.Succeed(g.t, err)
	_, err = g.as("root", follower.Endpoint()).MemberPromote(g.ctx, added.Member.ID)
	g.refused("promotion of a learner that is not there", err, rpctypes.ErrMemberLearnerNotReady)
	_, err = g.root.MemberRemove(g.ctx, added.Member.ID)
	must.Succeed(g.t, err)
}

// The command gets the endpoints from MemberList, which needs the user's token.
func healthOfTheCluster(g *guarded) {
	output := ctl(g.t, g.Cluster, login("limited")+" endpoint health --cluster")
	if strings.Count(output, "is healthy") != len(g.Members) {
		g.t.Errorf("not all members are healthy: %s", output)
	}
}

func tokenOfAnotherMember(g *guarded) {
	for i, from := range g.Endpoints() {
		_, err := g.root.UserChangePassword(g.ctx, "limited", launcher.Password)
		must.Succeed(g.t, err)
		token := g.token(from, "limited")
		to := g.Endpoints()[(i+1)%len(g.Members)]
		_, err = etcdserverpb.NewKVClient(g.raw(to)).Range(g.with(token),
			&etcdserverpb.RangeRequest{Key: []byte("k"), Serializable: true})
		must.Succeed(g.t, err)
	}
}

func changeWhileAMemberIsDown(g *guarded) {
	member, err := g.Follower(g.ctx)
	must.Succeed(g.t, err)
	must.Succeed(g.t, member.Stop())
	g.add("late")
	g.grant("late", "late/", "late0", clientv3.PermReadWrite)
	must.Succeed(g.t, member.Restart())
	late := g.as("late", member.Endpoint())
	_, err = late.Put(g.ctx, "late/a", "1")
	must.Succeed(g.t, err)
	_, err = late.Put(g.ctx, "both/a", "1")
	g.refused("a foreign key", err, rpctypes.ErrPermissionDenied)
	revisions := map[uint64]bool{}
	for _, endpoint := range g.Endpoints() {
		client := g.as("root", endpoint)
		answer, err := client.Get(g.ctx, "late/a")
		must.Succeed(g.t, err)
		if len(answer.Kvs) != 1 {
			g.t.Errorf("%s does not have the write", endpoint)
		}
		status, err := client.AuthStatus(g.ctx)
		must.Succeed(g.t, err)
		revisions[status.AuthRevision] = true
	}
	if len(revisions) != 1 {
		g.t.Errorf("the members have different revisions of the users: %v", revisions)
	}
}

func leaseAfterALeader(g *guarded) {
	lease, err := g.root.Grant(g.ctx, 2)
	must.Succeed(g.t, err)
	_, err = g.root.Put(g.ctx, "both/leased", "1", clientv3.WithLease(lease.ID))
	must.Succeed(g.t, err)
	leader, err := g.Leader(g.ctx)
	must.Succeed(g.t, err)
	must.Succeed(g.t, leader.Kill9())
	g.putDespiteKills(g.root, "after the kill")
	g.expires("both/leased")
	must.Succeed(g.t, leader.Restart())
	g.missing("both/leased")
}

// 12385, 8914: an expired token must be named as the reason. Clients then log in again.
func TestAWatchWithAnExpiredToken(t *testing.T) {
	g := guard(t, launcher.ForTest(t, 1, "--auth-token-ttl=1"))
	endpoint := g.Endpoints()[0]
	token := g.token(endpoint, "limited")
	time.Sleep(2500 * time.Millisecond)
	watch, err := etcdserverpb.NewWatchClient(g.raw(endpoint)).Watch(g.with(token))
	must.Succeed(g.t, err)
	create := etcdserverpb.WatchCreateRequest{Key: []byte("k")}
	must.Succeed(g.t, watch.Send(&etcdserverpb.WatchRequest{
		RequestUnion: &etcdserverpb.WatchRequest_CreateRequest{CreateRequest: &create}}))
	answer, err := watch.Recv()
	must.Succeed(g.t, err)
	if !answer.Canceled || !strings.Contains(answer.CancelReason, "invalid auth token") {
		t.Errorf("the answer is %v", answer)
	}
}

// CVE-2018-16886: the gateway must not take the user from a certificate. GHSA-3wh4-j44w-pg92: a
// revoked certificate must be refused on every port.
func TestCertificatesOfUsers(t *testing.T) {
	ports, err := launcher.FreePorts(1)
	if err != nil {
		t.Fatal(err)
	}
	httpURL := fmt.Sprintf("https://127.0.0.1:%d", ports[0])
	revocations := filepath.Join(t.TempDir(), "revoked.pem")
	var revoked *tls.Config
	cluster, err := launcher.StartWith(launcher.Options{
		Members: 1, Binary: os.Getenv(launcher.ServerVariable), TLS: true,
		Flags: []string{"--client-crl-file=" + revocations, "--listen-client-http-urls=" + httpURL},
		Prepare: func(c *launcher.Cluster, _ *launcher.Member) (err error) {
			if revoked, err = c.Certificates.ClientNamed("revoked"); err != nil {
				return err
			}
			return c.Certificates.WriteRevocations(revocations, revoked)
		}})
	if err != nil {
		t.Fatal(err)
	}
	cluster.EndWith(t)
	g := guard(t, cluster)
	asRoot, err := g.Certificates.ClientNamed("root")
	must.Succeed(g.t, err)
	byCertificate, err := clientv3.New(clientv3.Config{Endpoints: g.Endpoints(), TLS: asRoot})
	must.Succeed(g.t, err)
	defer byCertificate.Close()
	_, err = byCertificate.UserList(g.ctx)
	must.Succeed(g.t, err)

	ask := func(url string, client *tls.Config) (int, string) {
		caller := http.Client{Transport: &http.Transport{TLSClientConfig: client}, Timeout: 10 * time.Second}
		answer, err := caller.Post(url+"/v3/auth/user/list", "application/json", bytes.NewReader([]byte("{}")))
		if err != nil {
			return 0, err.Error()
		}
		defer answer.Body.Close()
		body, _ := io.ReadAll(answer.Body)
		return answer.StatusCode, string(body)
	}
	if code, body := ask(httpURL, asRoot); code != http.StatusBadRequest {
		t.Errorf("the gateway takes the user from a certificate: %d %s", code, body)
	}
	// The client may see the end of the connection before it reads the reason.
	saysWhy := false
	for try := 0; try < 20 && !saysWhy; try++ {
		code, body := ask(httpURL, revoked)
		if code != 0 {
			t.Fatalf("the port for HTTP takes a revoked certificate: %d %s", code, body)
		}
		saysWhy = strings.Contains(body, "certificate")
	}
	if !saysWhy {
		t.Error("the port for HTTP never says why it refuses a revoked certificate")
	}
	g.refusesOverGRPC(revoked)
}

// The user may read the key with a new certificate, so only the revocation can refuse the old one.
func (g *guarded) refusesOverGRPC(revoked *tls.Config) {
	g.addWriter("revoked")
	request := &etcdserverpb.RangeRequest{Key: []byte("k")}
	_, err := etcdserverpb.NewKVClient(g.withCertificate("revoked")).Range(g.ctx, request)
	must.Succeed(g.t, err)
	_, err = etcdserverpb.NewKVClient(g.withTLS(revoked)).Range(g.ctx, request)
	if status.Code(err) != codes.Unavailable {
		g.t.Errorf("the port for gRPC takes a revoked certificate: %v", err)
	}
}
