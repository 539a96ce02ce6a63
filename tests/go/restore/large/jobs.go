// SPDX-License-Identifier: Apache-2.0

package large

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"datum.dev/tests/launcher"
)

// Subject is a cluster of one member, of Datum or etcd, with its data and its tools.
type Subject struct {
	Store
	Cluster *launcher.Cluster
	Flags   []string
	Etcdctl string
	// datumctl or etcdutl.
	Restorer string

	// The backup and the learner go here.
	Directory string

	restored *launcher.Cluster
}

// Job is something that reads or writes all data.
type Job struct {
	Name string
	// Returns the peak memory of the server or tool that it has started, if there is one.
	Run func(*Subject, context.Context) (int64, error)
	// Clients can use the store meanwhile.
	Online bool
}

// Jobs are all jobs. The two that restore need the file of "save".
var Jobs = []Job{
	{"hashkv", (*Subject).hash, true},
	{"save", (*Subject).save, true},
	{"restore", (*Subject).restore, false},
	{"restore+start", (*Subject).restoreAndStart, false},
	{"learner", (*Subject).join, true},
}

// Backup is the path of the file that "save" writes.
func (s *Subject) Backup() string { return filepath.Join(s.Directory, "backup.db") }

func (s *Subject) restoredDirectory() string { return filepath.Join(s.Cluster.Home(), "restored") }

func run(ctx context.Context, program string, words ...string) (peakBytes int64, err error) {
	command := exec.CommandContext(ctx, program, words...)
	if output, err := command.CombinedOutput(); err != nil {
		return 0, fmt.Errorf("%s: %w: %s", command, err, output)
	}
	return command.ProcessState.SysUsage().(*syscall.Rusage).Maxrss << 10, nil
}

func (s *Subject) etcdctl(ctx context.Context, words ...string) (int64, error) {
	_, err := run(ctx, s.Etcdctl, append(words, "--command-timeout=1h", "--endpoints="+s.Cluster.Member(0).Endpoint())...)
	return 0, err
}

func (s *Subject) hash(ctx context.Context) (int64, error) {
	return s.etcdctl(ctx, "endpoint", "hashkv")
}

func (s *Subject) save(ctx context.Context) (int64, error) {
	return s.etcdctl(ctx, "snapshot", "save", s.Backup())
}

func (s *Subject) restore(ctx context.Context) (int64, error) {
	return run(ctx, s.Restorer, "snapshot", "restore", s.Backup(), "--data-dir="+s.restoredDirectory())
}

func (s *Subject) restoreAndStart(ctx context.Context) (peakBytes int64, err error) {
	s.restored, err = launcher.StartWith(launcher.Options{Members: 1, Binary: s.Cluster.Member(0).Binary(),
		Flags: s.Flags, Prepare: func(c *launcher.Cluster, m *launcher.Member) error {
			_, err := run(ctx, s.Restorer, "snapshot", "restore", s.Backup(), "--data-dir="+m.DataDir(),
				"--name="+m.Name, "--initial-cluster="+c.InitialCluster(), "--initial-cluster-token="+c.Token(),
				"--initial-advertise-peer-urls="+m.PeerURL)
			return err
		}})
	if err != nil {
		return 0, err
	}
	return s.restored.Member(0).Memory("VmHWM")
}

func (s *Subject) join(ctx context.Context) (int64, error) {
	learner, err := s.Cluster.AddLearner(ctx, launcher.Place{Directory: s.Directory})
	if err == nil {
		err = learner.Launch()
	}
	// The second wait is for what was written during the first.
	for i := 0; i < 2 && err == nil; i++ {
		err = s.WaitFor(ctx, learner)
	}
	if err != nil {
		return 0, err
	}
	return learner.Memory("VmHWM")
}

// WaitFor waits until a member that starts serves the present revision from its own state.
func (s Store) WaitFor(ctx context.Context, member *launcher.Member) error {
	revision, err := s.Revision(ctx)
	if err != nil {
		return err
	}
	gateway := launcher.Gateway{URL: member.ClientURL, Client: http.DefaultClient}
	for ; member.Running() && ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		// After a long snapshot, a member of etcd starts only when another entry follows.
		if _, err := s.Client.Delete(ctx, "no such key"); err != nil {
			return err
		}
		var got struct {
			Header struct {
				Revision int64 `json:",string"`
			}
		}
		err = gateway.Call(ctx, "/v3/kv/range", launcher.Object{"key": []byte(keyOf(0)), "serializable": true}, &got)
		if err == nil && got.Header.Revision >= revision {
			return nil
		}
	}
	return fmt.Errorf("%s does not serve revision %d: %v\n%s", member.Name, revision, err, member.LogTail(20))
}

// Tidy removes the members and directories that a job has made.
func (s *Subject) Tidy(ctx context.Context) error {
	if s.restored != nil {
		s.restored.Close()
		s.restored = nil
	}
	list, err := s.Client.MemberList(ctx)
	if err != nil {
		return err
	}
	for _, member := range list.Members {
		if member.IsLearner {
			forgotten := s.Cluster.Forget(s.Cluster.Member(1))
			_, removed := s.Client.MemberRemove(ctx, member.ID)
			err = errors.Join(forgotten, removed)
		}
	}
	return errors.Join(err, os.RemoveAll(s.restoredDirectory()))
}
