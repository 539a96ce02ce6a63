// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/archive"
	"datum.dev/tests/environment/s3"
	"datum.dev/tests/launcher"
	"datum.dev/tests/upgrade/release"
)

// site is an archive as the flags describe it, and its servers.
type site struct {
	*archive.Archive
	bucket   *s3.Server
	distance *distance
	cluster  *launcher.Cluster
	standby  *launcher.Member
	// Calls the first leader.
	client *clientv3.Client
}

func serverFlags() []string {
	return []string{fmt.Sprint("--memory-bytes=", *memoryBytes), fmt.Sprint("--quota-backend-bytes=", 1<<40)}
}

// withSite gives each measurement new servers, and frees their disk space afterwards.
func withSite(ctx context.Context, members int, measure func(*site) error, flags ...string) (err error) {
	s := &site{}
	if s.Archive, err = archive.New(release.Build{Server: *server, Datumctl: launcher.DatumctlBinary()}); err != nil {
		return err
	}
	defer s.end()
	if *encrypt {
		err = s.Encrypt()
	}
	if err := errors.Join(err, s.useEmptyStore()); err != nil {
		return err
	}
	if s.cluster, err = s.StartCluster(ctx, members, append(serverFlags(), flags...)...); err != nil {
		return err
	}
	defer s.cluster.Close()
	if s.client, err = connectToLeader(ctx, s.cluster); err != nil {
		return err
	}
	defer s.client.Close()
	return measure(s)
}

// useEmptyStore may change the URL. SeaweedFS would free the space of deleted objects much later.
func (s *site) useEmptyStore() (err error) {
	if !*useS3 {
		return os.RemoveAll(s.Folder())
	}
	s.closeBucket()
	if s.bucket, err = s3.Start(); err != nil {
		return err
	}
	if s.distance, err = newDistance(s.bucket.Endpoint); err != nil {
		return err
	}
	s.URL = s3.Endpoint(s.distance.URL).URL("bench")
	return s.SetCredentials(s3.User.Profile("default"))
}

func (s *site) closeBucket() {
	if s.bucket != nil {
		s.bucket.Close()
	}
	if s.distance != nil {
		s.distance.Close()
	}
}

func (s *site) end() {
	if s.standby != nil {
		_ = s.standby.Kill9()
	}
	s.closeBucket()
	s.Close()
}

func (s *site) startStandby() (err error) {
	if s.standby, err = s.LaunchStandby(serverFlags()...); err != nil {
		return err
	}
	return s.standby.WaitReady(partPatience)
}

// drain waits until all writes are archived. After a gap, the figures would be for only some.
func (s *site) drain(ctx context.Context) error {
	newest, err := s.client.Get(ctx, "any")
	if err != nil {
		return err
	}
	status, err := archive.WaitFor(ctx, archive.GatewayOf(s.cluster.Member(0)), newest.Header.Revision)
	if status.Gaps > 0 {
		return fmt.Errorf("the archive has not kept up: %+v", status)
	}
	return err
}

func connectToLeader(ctx context.Context, cluster *launcher.Cluster) (*clientv3.Client, error) {
	leader, err := cluster.Leader(ctx)
	if err != nil {
		return nil, err
	}
	return release.Connect("", leader)
}
