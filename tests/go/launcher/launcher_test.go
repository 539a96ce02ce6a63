// SPDX-License-Identifier: Apache-2.0

package launcher

import (
	"context"
	"fmt"
	clientv3 "go.etcd.io/etcd/client/v3"
	"os"
	"testing"
	"time"
)

// Kills, pauses and stops members. No data is lost.
func TestMembersEndPauseAndComeBack(t *testing.T) {
	cluster := ForTest(t, 3)
	deadline, cancel := context.WithTimeout(context.Background(), 60*time.Second)
	defer cancel()
	client, err := Connect(cluster.Endpoints()...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if _, err := client.Put(deadline, "a", "1"); err != nil {
		t.Fatal(err)
	}
	leader, err := cluster.Leader(deadline)
	if err != nil {
		t.Fatal(err)
	}
	if err := leader.Kill9(); err != nil {
		t.Fatal(err)
	}
	if leader.Running() {
		t.Fatal("a killed member runs")
	}
	if _, err := cluster.Leader(deadline); err != nil {
		t.Fatal(err)
	}
	if err := leader.Restart(); err != nil {
		t.Fatal(err)
	}
	follower, err := cluster.Follower(deadline)
	if err != nil {
		t.Fatal(err)
	}
	if err := follower.Pause(); err != nil {
		t.Fatal(err)
	}
	if err := follower.Resume(); err != nil {
		t.Fatal(err)
	}
	for _, member := range cluster.Members {
		if err := member.Stop(); err != nil {
			t.Fatal(err)
		}
	}
	if err := cluster.RestartAll(); err != nil {
		t.Fatal(err)
	}
	for _, member := range cluster.Members {
		single, err := Connect(member.Endpoint())
		if err != nil {
			t.Fatal(err)
		}
		defer single.Close()
		answer, err := single.Get(deadline, "a")
		if err != nil || len(answer.Kvs) != 1 || string(answer.Kvs[0].Value) != "1" {
			t.Fatalf("%s: %v %v", member.Name, answer, err)
		}
	}
}

func TestMembersWithTLSRefuseClientsWithoutACertificate(t *testing.T) {
	cluster, err := StartWith(Options{Members: 3, Binary: os.Getenv(ServerVariable), TLS: true})
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	deadline, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	client, err := cluster.Connect(cluster.Endpoints()...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if _, err := client.Put(deadline, "a", "1"); err != nil {
		t.Fatal(err)
	}
	withoutCertificate := cluster.Certificates.ForClients()
	withoutCertificate.Certificates = nil
	stranger, err := clientv3.New(configOf(withoutCertificate, cluster.Endpoints()))
	if err != nil {
		t.Fatal(err)
	}
	defer stranger.Close()
	short, cancelShort := context.WithTimeout(deadline, time.Second)
	defer cancelShort()
	if answer, err := stranger.Get(short, "a"); err == nil {
		t.Fatalf("a client without a certificate read %v", answer)
	}
}

func TestAServerThatCannotStartSaysWhy(t *testing.T) {
	cluster := ForTest(t, 1)
	if err := cluster.Member(0).Stop(); err != nil {
		t.Fatal(err)
	}
	if err := cluster.Member(0).Launch("--no-such-flag=1"); err != nil {
		t.Fatal(err)
	}
	if err := cluster.Member(0).WaitReady(20 * time.Second); err == nil {
		t.Fatal("a server with a wrong flag was ready")
	}
}

func TestAllMembersHaveTheNewestFormatAlsoIfOneComesLate(t *testing.T) {
	late := Place{Prefix: []string{"sh", "-c", `sleep 3; exec "$@"`, "sh"}}
	cluster := ForTestWith(t, Options{Members: 3, Places: []Place{{}, {}, late}, SlowDisks: true,
		Prepare: func(c *Cluster, _ *Member) error {
			time.AfterFunc(2500*time.Millisecond, func() { c.Member(0).Disk.Delay(500 * time.Millisecond) })
			return nil
		}})
	for _, member := range cluster.Members {
		format, err := member.Metric("datum_cluster_format")
		if want := newestFormat.FindStringSubmatch(member.LogOfThisProcess())[1]; fmt.Sprint(format) != want {
			t.Errorf("%s has format %v instead of %s: %v", member.Name, format, want, err)
		}
	}
}
