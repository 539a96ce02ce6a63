// SPDX-License-Identifier: Apache-2.0

package archive

import (
	"context"
	"fmt"
	"slices"

	"datum.dev/tests/launcher"
)

// Flags make a member write to the archive.
func (a *Archive) Flags() []string {
	return []string{"--archive-url=" + a.URL, "--backup-recipients-file=" + a.recipientsFile}
}

func (a *Archive) options(members int, flags []string) launcher.Options {
	return launcher.Options{Members: members, Binary: a.build.Server, Flags: flags,
		Places: slices.Repeat([]launcher.Place{{Environment: a.Environment}}, members)}
}

// StartCluster returns a new cluster when the archive has its first full backup.
func (a *Archive) StartCluster(ctx context.Context, members int, flags ...string) (*launcher.Cluster, error) {
	cluster, err := launcher.StartWith(a.options(members, append(a.Flags(), flags...)))
	if err != nil {
		return nil, err
	}
	if _, err := WaitFor(ctx, GatewayOf(cluster.Member(0)), 1); err != nil {
		cluster.Close()
		return nil, err
	}
	return cluster, nil
}

// Restore makes a member's directory with a command, which may also be `snapshot restore`.
func (a *Archive) Restore(ctx context.Context, command []string, c *launcher.Cluster, m *launcher.Member) error {
	_, err := a.Datumctl(ctx, slices.Concat(command, []string{"--name=" + m.Name, "--data-dir=" + m.DataDir(),
		"--initial-cluster=" + c.InitialCluster(), "--initial-cluster-token=" + c.Token(),
		"--initial-advertise-peer-urls=" + m.PeerURL})...)
	return err
}

// StartRestored starts a cluster from Restore. It archives only if the flags say so.
func (a *Archive) StartRestored(ctx context.Context, command []string, members int, flags ...string) (*launcher.Cluster, error) {
	options := a.options(members, flags)
	options.Prepare = func(c *launcher.Cluster, m *launcher.Member) error { return a.Restore(ctx, command, c, m) }
	return launcher.StartWith(options)
}

// LaunchStandby does not wait until the standby has loaded a backup. The caller ends it.
func (a *Archive) LaunchStandby(flags ...string) (*launcher.Member, error) {
	ports, err := launcher.FreePorts(2)
	if err != nil {
		return nil, err
	}
	standby := launcher.Program("standby", a.build.Server, a.home, slices.Clone(flags), a.Environment)
	standby.ClientURL = fmt.Sprint("http://127.0.0.1:", ports[0])
	standby.PeerURL = fmt.Sprint("http://127.0.0.1:", ports[1])
	standby.AddFlags("--standby-of="+a.URL, "--standby-identity-file="+a.IdentityFile,
		"--name="+standby.Name, "--data-dir="+standby.DataDir(),
		"--listen-client-urls="+standby.ClientURL, "--advertise-client-urls="+standby.ClientURL,
		"--listen-peer-urls="+standby.PeerURL, "--initial-advertise-peer-urls="+standby.PeerURL)
	return standby, standby.Launch()
}
