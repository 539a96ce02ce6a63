// SPDX-License-Identifier: Apache-2.0

// Package launcher runs clusters of real server processes on loopback, for tests. It can run the
// binaries of Datum and etcd, because both have the same flags.
package launcher

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"datum.dev/tests/environment/slow"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// ServerVariable names the environment variable with the path of the server's binary.
const ServerVariable = "DATUM_SERVER"

// Cluster is n members that were started together.
type Cluster struct {
	Members []*Member
	// nil if the cluster does not use TLS.
	Certificates *Certificates
	// nil without Options.SlowLinks.
	Links *slow.Links

	home   string
	binary string
	flags  []string
	asRoot bool // authentication is on
	named  int  // the number of members ever created, so that no name is used twice

	slowDisks bool
	disturbed atomic.Bool
}

// Options are for StartWith. Members and Binary are required.
type Options struct {
	Members int
	Binary  string
	Flags   []string // for all members
	// Clients and members use TLS, and both need certificates (Cluster.Certificates).
	TLS bool
	// Members on 127.0.0.1 reach each other through Cluster.Links. These are fast at first.
	SlowLinks bool
	// Each member has a Member.Disk. It is fast at first.
	SlowDisks bool
	// The place of member i. The default is 127.0.0.1 and the cluster's own directory.
	Places []Place
	// Called for each member before any member is launched. It can create the data directory, for
	// example from a snapshot.
	Prepare func(c *Cluster, m *Member) error
}

// Place says where a member runs.
type Place struct {
	Host        string   // the address on which it listens; "" means 127.0.0.1
	PeerName    string   // replaces Host in the peer URL that it advertises
	Directory   string   // the parent of its data directory; "" means the cluster's directory
	Prefix      []string // precedes the command, for example "ip netns exec NAME"
	Environment []string // additional variables, as "NAME=value"
}

// Start runs a new cluster of n members, and waits until each one serves. All get extraFlags.
func Start(n int, binary string, extraFlags ...string) (*Cluster, error) {
	return StartWith(Options{Members: n, Binary: binary, Flags: extraFlags})
}

// StartWith runs a new cluster, and waits until each member serves.
func StartWith(options Options) (*Cluster, error) {
	var err error
	// Another process may take a port after FreePorts has found it and before the server binds it.
	for attempt := 0; attempt < 3; attempt++ {
		var cluster *Cluster
		cluster, err = startOnce(options)
		if err == nil {
			return cluster, nil
		}
		if !strings.Contains(strings.ToLower(err.Error()), "in use") {
			break
		}
	}
	return nil, err
}

// ForTest is Start with the binary that DATUM_SERVER names. The cluster ends with the test. If the
// test fails, the ends of the logs are shown.
func ForTest(t testing.TB, n int, extraFlags ...string) *Cluster {
	t.Helper()
	return ForTestWith(t, Options{Members: n, Flags: extraFlags})
}

// ForTestWith is ForTest with more options. Binary may be empty.
func ForTestWith(t testing.TB, options Options) *Cluster {
	t.Helper()
	options.Binary = cmp.Or(options.Binary, ServerBinary())
	if options.Binary == "" {
		t.Fatalf("%s is not set: it must name the server's binary", ServerVariable)
	}
	cluster, err := StartWith(options)
	if err != nil {
		t.Fatal(err)
	}
	cluster.EndWith(t)
	return cluster
}

func startOnce(options Options) (*Cluster, error) {
	binary, err := filepath.Abs(options.Binary)
	if err != nil {
		return nil, err
	}
	home, err := os.MkdirTemp(os.Getenv("TEST_TMPDIR"), "datum-cluster-")
	if err != nil {
		return nil, err
	}
	cluster := &Cluster{home: home, binary: binary, flags: options.Flags, slowDisks: options.SlowDisks}
	if options.SlowLinks {
		cluster.Links = &slow.Links{}
	}
	if options.TLS {
		if err := cluster.useTLS(options.Places); err != nil {
			return nil, err
		}
	}
	for i := 0; i < options.Members; i++ {
		place := Place{}
		if i < len(options.Places) {
			place = options.Places[i]
		}
		if _, err := cluster.newMember(place); err != nil {
			cluster.Close()
			return nil, err
		}
	}
	for _, member := range cluster.Members {
		member.flags = cluster.flagsOf(member, "new")
	}
	for _, member := range cluster.Members {
		if options.Prepare == nil {
			break
		}
		if err := options.Prepare(cluster, member); err != nil {
			cluster.Close()
			return nil, err
		}
	}
	raises := cluster.raisesItsFormat()
	err = cluster.RestartAll()
	if err == nil && raises {
		err = cluster.awaitNewestFormat()
	}
	if err != nil {
		cluster.Close()
		return nil, err
	}
	return cluster, nil
}

func (c *Cluster) useTLS(places []Place) error {
	var hosts []string
	for _, place := range places {
		if place.Host != "" {
			hosts = append(hosts, place.Host)
		}
	}
	var err error
	c.Certificates, err = NewCertificates(filepath.Join(c.home, "certificates"), hosts...)
	return err
}

// InitialCluster returns the value of --initial-cluster for the current members.
func (c *Cluster) InitialCluster() string { return c.initialCluster() }

// Token returns the value of --initial-cluster-token.
func (c *Cluster) Token() string { return filepath.Base(c.home) }

// Extend creates a member for the running cluster. The caller adds its PeerURL with MemberAdd, and
// then launches it.
func (c *Cluster) Extend(place Place) (*Member, error) {
	member, err := c.newMember(place)
	if err != nil {
		return nil, err
	}
	member.flags = c.flagsOf(member, "existing")
	return member, nil
}

// Forget deletes a member that was removed from the cluster, with its data.
func (c *Cluster) Forget(gone *Member) error {
	if gone.Running() {
		if err := gone.Kill9(); err != nil {
			return err
		}
	}
	var kept []*Member
	for _, member := range c.Members {
		if member != gone {
			kept = append(kept, member)
		}
	}
	c.Members = kept
	if gone.Disk != nil {
		gone.Disk.Close()
	}
	return os.RemoveAll(gone.DataDir())
}

// NameTheLiving gives a member a new --initial-cluster if no other member of its old one is left.
// Without it, a member that lost its data would wait forever. The state becomes "existing", because
// with "new" the member would found another cluster.
func (c *Cluster) NameTheLiving(member *Member) {
	for i, flag := range member.flags {
		if strings.HasPrefix(flag, "--initial-cluster-state=") {
			member.flags[i] = "--initial-cluster-state=existing"
		}
		if !strings.HasPrefix(flag, "--initial-cluster=") {
			continue
		}
		for _, other := range c.Members {
			if other != member && strings.Contains(flag+",", "="+other.PeerURL+",") {
				return
			}
		}
		member.flags[i] = "--initial-cluster=" + c.initialCluster()
	}
}

func (c *Cluster) initialCluster() string {
	var initial []string
	for _, member := range c.Members {
		initial = append(initial, member.Name+"="+member.PeerURL)
	}
	return strings.Join(initial, ",")
}

func (c *Cluster) newMember(place Place) (*Member, error) {
	if place.Host == "" {
		place.Host = "127.0.0.1"
	}
	if place.Directory == "" {
		place.Directory = c.home
	}
	ports, err := FreePorts(2)
	if err != nil {
		return nil, err
	}
	scheme := "http"
	if c.Certificates != nil {
		scheme = "https"
	}
	c.named++
	member := &Member{
		Name:      fmt.Sprintf("n%d", c.named),
		ClientURL: fmt.Sprintf("%s://%s:%d", scheme, place.Host, ports[0]),
		PeerURL:   fmt.Sprintf("%s://%s:%d", scheme, cmp.Or(place.PeerName, place.Host), ports[1]),
		Place:     place,
		binary:    c.binary,
		home:      c.home,
		cluster:   c,
	}
	member.listenPeerURL = fmt.Sprintf("%s://%s:%d", scheme, place.Host, ports[1])
	if c.Certificates != nil {
		member.Certificates, err = c.Certificates.CopyTo(filepath.Join(c.home, member.Name+".tls"))
		if err != nil {
			return nil, err
		}
	}
	if err := c.addSlowParts(member); err != nil {
		return nil, err
	}
	c.Members = append(c.Members, member)
	return member, nil
}

func (c *Cluster) addSlowParts(member *Member) (err error) {
	if c.Links != nil {
		ports, err := FreePorts(1)
		if err != nil {
			return err
		}
		scheme, advertised, _ := strings.Cut(member.PeerURL, "://")
		behind := fmt.Sprint("127.0.0.1:", ports[0])
		member.listenPeerURL = scheme + "://" + behind
		if err := c.Links.Relay(advertised, behind, member.Pid); err != nil {
			return err
		}
	}
	if c.slowDisks {
		member.Disk, err = slow.NewDisk()
	}
	return err
}

// DelayDisks adds this time to the syncs of all members. It needs Options.SlowDisks.
func (c *Cluster) DelayDisks(delay time.Duration) {
	for _, member := range c.Members {
		member.Disk.Delay(delay)
	}
}

func (c *Cluster) flagsOf(member *Member, state string) []string {
	flags := c.flags
	if member.Certificates != nil {
		flags = append(member.Certificates.ServerFlags(), flags...)
	}
	return append([]string{
		"--name=" + member.Name,
		"--data-dir=" + member.DataDir(),
		"--listen-client-urls=" + member.ClientURL,
		"--advertise-client-urls=" + member.ClientURL,
		"--listen-peer-urls=" + member.listenPeerURL,
		"--initial-advertise-peer-urls=" + member.PeerURL,
		"--initial-cluster=" + c.initialCluster(),
		"--initial-cluster-token=" + filepath.Base(c.home),
		"--initial-cluster-state=" + state,
	}, flags...)
}

// RestartAll launches every member that does not run, and waits until all serve.
func (c *Cluster) RestartAll() error {
	for _, member := range c.Members {
		if member.Running() {
			continue
		}
		if err := member.Launch(); err != nil {
			return err
		}
	}
	for _, member := range c.Members {
		if err := member.WaitReady(Stretch(60 * time.Second)); err != nil {
			return err
		}
	}
	return nil
}

// Home is the directory with the logs. By default it also has the data directories.
func (c *Cluster) Home() string { return c.home }

// Disturbed says whether the test has killed, stopped or paused a member. Before that, no call may fail.
func (c *Cluster) Disturbed() bool { return c.disturbed.Load() }

// Member returns member i, counted from 0.
func (c *Cluster) Member(i int) *Member { return c.Members[i] }

// Endpoints returns host:port of all members, including those that do not run.
func (c *Cluster) Endpoints() []string {
	var endpoints []string
	for _, member := range c.Members {
		endpoints = append(endpoints, member.Endpoint())
	}
	return endpoints
}

// Leader returns the member that reports itself as leader.
func (c *Cluster) Leader(parent context.Context) (*Member, error) {
	for {
		for _, member := range c.Members {
			if member.Running() && c.isLeader(parent, member) {
				return member, nil
			}
		}
		select {
		case <-parent.Done():
			return nil, fmt.Errorf("no member leads: %w", parent.Err())
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// Follower returns a running member that does not lead.
func (c *Cluster) Follower(parent context.Context) (*Member, error) {
	leader, err := c.Leader(parent)
	if err != nil {
		return nil, err
	}
	for _, member := range c.Members {
		if member != leader && member.Running() {
			return member, nil
		}
	}
	return nil, errors.New("no follower runs")
}

func (c *Cluster) isLeader(parent context.Context, member *Member) bool {
	client, err := c.connectAsNeeded(member.Endpoint())
	if err != nil {
		return false
	}
	defer client.Close()
	deadline, cancel := context.WithTimeout(parent, Stretch(time.Second))
	defer cancel()
	status, err := client.Status(deadline, member.Endpoint())
	return err == nil && status.Leader != 0 && status.Leader == status.Header.MemberId
}

// Connect returns a clientv3 client for these endpoints of members that do not use TLS. The client
// logs nothing, because killed members would cause thousands of lines.
func Connect(endpoints ...string) (*clientv3.Client, error) {
	return clientv3.New(configOf(nil, endpoints))
}

// Connect returns a clientv3 client for these endpoints. It uses TLS if the cluster does.
func (c *Cluster) Connect(endpoints ...string) (*clientv3.Client, error) {
	return clientv3.New(c.clientConfig(endpoints))
}

// Connect returns a clientv3 client for this member alone. It uses TLS if the member does.
func (m *Member) Connect() (*clientv3.Client, error) {
	if m.Certificates == nil {
		return Connect(m.Endpoint())
	}
	return clientv3.New(configOf(m.Certificates.ForClients(), []string{m.Endpoint()}))
}

func (c *Cluster) connectAsNeeded(endpoint string) (*clientv3.Client, error) {
	if c.asRoot {
		return c.ConnectAs("root", endpoint)
	}
	return c.Connect(endpoint)
}

func (c *Cluster) clientConfig(endpoints []string) clientv3.Config {
	if c.Certificates == nil {
		return configOf(nil, endpoints)
	}
	return configOf(c.Certificates.ForClients(), endpoints)
}

func configOf(security *tls.Config, endpoints []string) clientv3.Config {
	return clientv3.Config{Endpoints: endpoints, TLS: security, DialTimeout: Stretch(5 * time.Second),
		Logger: zap.NewNop()}
}

// Close kills all members and removes the directory, unless DATUM_KEEP_CLUSTERS is set.
func (c *Cluster) Close() {
	for _, member := range c.Members {
		if member.Running() {
			_ = member.Kill9()
		}
		if member.Disk != nil {
			member.Disk.Close()
		}
	}
	if c.Links != nil {
		c.Links.Close()
	}
	if os.Getenv("DATUM_KEEP_CLUSTERS") == "" {
		_ = os.RemoveAll(c.home)
	}
}

// FreePorts returns ports on which no process listens. They are below the range that the kernel uses
// for outgoing connections. No other test gets them, even while their server is down.
func FreePorts(n int) ([]int, error) {
	const first, last = 15000, 32000
	var ports []int
	for attempt := 0; attempt < 1000 && len(ports) < n; attempt++ {
		port := first + rand.IntN(last-first)
		// This comes first, because the probe below would disturb a server that restarts.
		if !Reserve(fmt.Sprint("port-", port)) {
			continue
		}
		listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			continue
		}
		listener.Close()
		ports = append(ports, port)
	}
	if len(ports) < n {
		return nil, errors.New("no free ports on 127.0.0.1")
	}
	return ports, nil
}
