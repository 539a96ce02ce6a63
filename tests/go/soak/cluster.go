// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"datum.dev/tests/archive"
	"datum.dev/tests/environment/issuer"
	"datum.dev/tests/fault"
	"datum.dev/tests/launcher"
	"datum.dev/tests/nacos"
)

const (
	memoryBytes = 256 << 20
	// The user of the workloads. It has the keys that begin with a slash.
	appUser = "app"
	// The common name of the launcher's certificate for clients.
	rigUser = "test-client"
)

type object = launcher.Object

// cluster is the rig, and the clients of the current round.
type cluster struct {
	*fault.Rig
	archive  *archive.Archive
	issuer   *issuer.Issuer
	timeline int // each restore begins one
	standby  *launcher.Member
	// Calls to the standby may fail until it has caught up.
	standbyIsDisturbed bool

	// gRPC's clients are known by their certificate. The gateway wants one without a name.
	named, nameless *tls.Config

	sessions []*session // one for each member
	// Both use the first member.
	etcd *clientv3.Client
	root launcher.Gateway
}

// session is how appUser reaches one member.
type session struct {
	etcd    *clientv3.Client
	gateway launcher.Gateway
	nacos   nacos.HTTP
	admin   *clientv3.Client // only administrators may compact
	root    launcher.Gateway // approves
	next    *session         // that of another member
}

func startCluster(options Options) (*cluster, error) {
	a, err := newArchive(options)
	if err != nil {
		return nil, err
	}
	pods := issuer.New()
	prepare := func(c *launcher.Cluster, member *launcher.Member) error { return prepareMember(pods, c, member) }
	rig, err := fault.NewRigWith(launcher.Options{Binary: options.Server, TLS: true,
		SlowDisks: true, SlowLinks: options.Local,
		Prepare: prepare, Flags: append(archiveFlags(a),
			fmt.Sprint("--memory-bytes=", memoryBytes), "--client-threads=4", "--bcrypt-cost=4",
			"--backup-dir="+backupDirectory, fmt.Sprint("--backup-keep=", backupsKept),
			// A slow server must not spend all its time on backups, and a token must last for a round.
			fmt.Sprint("--backup-interval=", 10*min(int(launcher.Slowdown), 3), "s"),
			fmt.Sprint("--auth-token-ttl=", 300*int(launcher.Slowdown)),
			// Members need snapshots, and the log soon has its full size.
			"--log-reserve-bytes=1",
			fmt.Sprint("--election-timeout=", electionTimeout().Milliseconds()),
		)}, options.Local, 0)
	if err != nil {
		a.Close()
		pods.Close()
		return nil, err
	}
	c := &cluster{Rig: rig, archive: a, issuer: pods, timeline: 1}
	ctx, cancel := context.WithTimeout(context.Background(), 2*patience())
	defer cancel()
	for _, do := range []action{addUsers, connect, addRules, addPolicy, startStandby} {
		if err := do(ctx, c); err != nil {
			err = errors.Join(err, checkProcesses(c.servers()))
			c.end()
			return nil, err
		}
	}
	return c, nil
}

func (c *cluster) end() {
	c.disconnect()
	c.End()
	if c.standby != nil {
		_ = c.standby.Kill9()
	}
	c.archive.Close()
	c.issuer.Close()
}

// servers returns the members, and the standby once it exists.
func (c *cluster) servers() []*launcher.Member {
	if c.standby == nil {
		return c.Members
	}
	return append(slices.Clone(c.Members), c.standby)
}

func errorOf[T any](_ T, err error) error { return err }

func addUsers(ctx context.Context, c *cluster) (err error) {
	if c.named, err = c.Certificates.ClientNamed(appUser); err != nil {
		return err
	}
	if c.nameless, err = c.Certificates.ClientNamed(""); err != nil {
		return err
	}
	client, err := c.Member(0).Connect()
	if err != nil {
		return err
	}
	defer client.Close()
	err = errors.Join(errorOf(client.RoleAdd(ctx, "root")), errorOf(client.RoleAdd(ctx, appUser)),
		errorOf(client.RoleGrantPermission(ctx, appUser, "/", "0", clientv3.PermissionType(clientv3.PermReadWrite))))
	for user, role := range map[string]string{"root": "root", rigUser: "root", appUser: appUser} {
		err = errors.Join(err, errorOf(client.UserAdd(ctx, user, launcher.Password)),
			errorOf(client.UserGrantRole(ctx, user, role)))
	}
	return errors.Join(err, errorOf(client.AuthEnable(ctx)))
}

func addRules(ctx context.Context, c *cluster) error {
	// The members add this rule when the cluster has its format. It would keep all versions.
	err := waitFor("Nacos's retention rule", func() (bool, error) {
		var list struct{ Rules []any }
		err := c.root.Call(ctx, "/datum/v1/retention/list", object{}, &list)
		return len(list.Rules) > 0, err
	})
	for _, prefix := range []string{"/nacos/config/", retainedFolder.prefix, historyLimited, reviewedPrefix} {
		err = errors.Join(err, c.root.Call(ctx, "/datum/v1/retention/set",
			object{"rule": object{"prefix": []byte(prefix), "versions": versionsRetained}}, nil))
	}
	for _, limit := range limits {
		err = errors.Join(err, c.root.Call(ctx, "/datum/v1/limits/set", object{"limit": limit}, nil))
	}
	// A lease for the backups, because the others end with their round.
	const lease = 1
	return errors.Join(err, c.root.Call(ctx, "/v3/lease/grant", object{"ID": lease, "TTL": 1 << 24}, nil),
		errorOf(c.etcd.Put(ctx, "/lease/lasting", "", clientv3.WithLease(lease))))
}

// connect replaces all connections and tokens. So the members must also free the old ones.
func connect(ctx context.Context, c *cluster) error {
	c.disconnect()
	for _, member := range c.Members {
		opened, err := c.openSession(ctx, member)
		if err != nil {
			return err
		}
		c.sessions = append(c.sessions, opened)
	}
	for i, each := range c.sessions {
		each.next = c.sessions[(i+1)%len(c.sessions)]
	}
	c.etcd = c.sessions[0].etcd
	c.root = c.sessions[0].root
	return nil
}

func (c *cluster) openSession(ctx context.Context, member *launcher.Member) (*session, error) {
	gateway, err := c.logIn(ctx, member, appUser)
	if err != nil {
		return nil, err
	}
	web := &http.Client{Transport: gateway.Client.Transport, Timeout: stepPatience()}
	configs, err := nacos.HTTP{Address: member.NacosAddress, HTTPS: web}.LogIn(appUser, launcher.Password)
	if err != nil {
		return nil, err
	}
	etcd, etcdErr := dial(member, c.named)
	admin, adminErr := dial(member, c.Certificates.ForClients())
	root, rootErr := c.logIn(ctx, member, "root")
	return &session{etcd: etcd, gateway: gateway, nacos: configs, admin: admin, root: root},
		errors.Join(etcdErr, adminErr, rootErr)
}

func dial(member *launcher.Member, security *tls.Config) (*clientv3.Client, error) {
	const redial = 200 * time.Millisecond
	return clientv3.New(clientv3.Config{Endpoints: []string{member.Endpoint()}, TLS: security,
		Logger: zap.NewNop(), DialOptions: []grpc.DialOption{grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: redial, Multiplier: 1, MaxDelay: redial},
			MinConnectTimeout: stepPatience()})}})
}

func (c *cluster) logIn(ctx context.Context, member *launcher.Member, user string) (launcher.Gateway, error) {
	gateway := launcher.Gateway{URL: member.ClientURL, Client: &http.Client{
		Transport: &http.Transport{TLSClientConfig: c.nameless, IdleConnTimeout: 5 * time.Second}}}
	var result struct{ Token string }
	err := gateway.Call(ctx, "/v3/auth/authenticate", object{"name": user, "password": launcher.Password}, &result)
	gateway.Token = result.Token
	return gateway, err
}

func (c *cluster) disconnect() {
	for _, each := range c.sessions {
		each.etcd.Close()
		each.admin.Close()
	}
	c.sessions = nil
}

// checkMembers extends the checks of the workloads from the first member to all.
func checkMembers(ctx context.Context, c *cluster) error {
	for _, member := range c.servers() {
		// A member repairs itself, so no answer would show this.
		if strings.Contains(member.Log(), "state lost") {
			return wrong("%s has found damage in its state", member.Name)
		}
	}
	return errorOf(fault.CheckEqual(ctx, c.Cluster, func(_, _, _ string) {}))
}
