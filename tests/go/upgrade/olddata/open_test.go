// SPDX-License-Identifier: Apache-2.0

package olddata

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"datum.dev/tests/upgrade/release"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// opened is the current server on the files of one archive.
type opened struct {
	*testing.T
	*launcher.Cluster
	ctx   context.Context
	build release.Build
	home  string
	user  string
	want  []string
	// The kinds of answers that the files do not contain.
	ignored []string
	// HashKV had another seed before the first release (docs/operations/upgrade.md).
	otherHash bool
}

func TestOldFilesOpenWhole(t *testing.T) {
	releases, err := filepath.Glob("testdata/*")
	if err != nil || len(releases) < 2 {
		t.Fatalf("the archives are missing: %v, %v", releases, err)
	}
	for _, directory := range releases {
		for _, one := range samples {
			// The other samples of each release cover a clean stop, and three members.
			if one.archive == "three-stopped.tar.xz" && !must.RunLong() {
				continue
			}
			t.Run(filepath.Base(directory)+"/"+one.archive, func(t *testing.T) {
				open(t, filepath.Join(directory, one.archive), one.members).goOn()
			})
		}
		t.Run(filepath.Base(directory)+"/"+backupArchive, func(t *testing.T) {
			o := open(t, filepath.Join(directory, backupArchive), 1)
			o.restore()
			o.goOn()
		})
	}
}

func TestADirectoryOfTheFirstReleaseIsSavedWholeAndUnchanged(t *testing.T) {
	o := open(t, "testdata/91bf75f/one-killed.tar.xz", 1)
	before, err := release.HashFiles(o.Member(0))
	must.Succeed(o, err)
	o.snapshot("save", "--data-dir="+o.Member(0).DataDir(), backupFile)
	after, err := release.HashFiles(o.Member(0))
	must.Succeed(o, err)
	if !maps.Equal(before, after) {
		t.Errorf("the directory has changed from %v to %v", before, after)
	}
	must.Succeed(o, o.Member(0).Wipe())
	o.restore()
	must.Succeed(o, o.RestartAll())
	o.compare("after the restore")
}

func TestRootsPasswordFileWorksInOldFormats(t *testing.T) {
	for _, archive := range []string{"91bf75f/one-killed", "91bf75f/one-stopped", "852a2f5/one-killed", "98211c6/one-killed",
		"29b45a3/one-killed"} {
		t.Run(archive, func(t *testing.T) {
			o := open(t, "testdata/"+archive+".tar.xz", 1)
			file := filepath.Join(o.home, "password")
			must.Succeed(o, os.WriteFile(file, []byte("another"), 0o600))
			must.Succeed(o, o.Member(0).Restart("--root-password-file="+file))
			status, err := o.build.Run("", o.Member(0), "--user=root:another", "auth", "status")
			if err != nil || !strings.Contains(status, "true") {
				t.Errorf("%v: %s", err, status)
			}
		})
	}
}

func (o *opened) snapshot(arguments ...string) {
	o.Helper()
	launcher.Datumctl{Flags: []string{"snapshot"}, Directory: o.home}.Output(o, arguments...)
}

func (o *opened) restore() {
	o.snapshot(append([]string{"restore", backupFile}, identityFlags(1, 1)...)...)
	o.ignored = []string{"member", "limit"}
}

func open(t *testing.T, archive string, members int) *opened {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	t.Cleanup(cancel)
	o := &opened{T: t, ctx: ctx, build: release.Current(t), home: t.TempDir()}
	o.otherHash = strings.Contains(archive, "/04c7eba/")
	addresses, err := reserveAddresses(ctx)
	must.Succeed(o, err)
	t.Cleanup(func() { addresses.Close() })
	must.Succeed(o, unpack(archive, o.home))
	answers, err := os.ReadFile(filepath.Join(o.home, answersFile))
	must.Succeed(o, err)
	o.want = strings.Split(string(answers), "\n")
	if strings.Contains(string(answers), "\nauth enabled=true") {
		o.user = "root"
	}
	o.Cluster = clusterIn(o.home, o.build.Server, members)
	t.Cleanup(func() {
		o.Close()
		if err := release.LoggedDamage(o.Members); err != nil {
			t.Error(err)
		}
		for _, member := range o.Members {
			if t.Failed() {
				t.Logf("the end of the log of %s:\n%s", member.Name, member.LogTail(30))
			}
		}
	})
	return o
}

// goOn starts all members at once, and uses them as an operator would after an upgrade.
func (o *opened) goOn() {
	must.Succeed(o, o.RestartAll())
	if o.otherHash {
		isHash := func(line string) bool { return strings.HasPrefix(line, "hash ") }
		now := o.answersOf(o.Member(0))
		o.want[slices.IndexFunc(o.want, isHash)] = now[slices.IndexFunc(now, isHash)]
	}
	o.compare("after the first start")
	o.write("before the raise")
	// A backup compares the records of the state with each other, the old ones too.
	_, err := o.build.Run(o.user, o.Member(0), "snapshot", "save", filepath.Join(o.TempDir(), "db"))
	must.Succeed(o, err)
	o.restart((*launcher.Member).Kill9)
	o.compare("after writes and a kill")
	must.Succeed(o, o.build.Raise(o.user, o.Members))
	o.compare("after the raise")
	o.write("after the raise")
	o.restart((*launcher.Member).Stop)
	o.compare("after the raise, writes and a stop")
}

func (o *opened) restart(end func(*launcher.Member) error) {
	must.Succeed(o, endAll(o.Cluster, end))
	must.Succeed(o, o.RestartAll())
}

func (o *opened) answersOf(member *launcher.Member) []string {
	o.Helper()
	answers, err := Ask(o.ctx, o.user, member)
	must.Succeed(o, err)
	return answers
}

func (o *opened) compare(when string) {
	o.Helper()
	counted := func(lines []string) []string {
		lines = slices.DeleteFunc(slices.Clone(lines), func(line string) bool {
			kind, _, _ := strings.Cut(line, " ")
			return slices.Contains(o.ignored, kind)
		})
		return append(lines, "the end")
	}
	want := counted(o.want)
	for _, member := range o.Members {
		for i, got := range counted(o.answersOf(member)) {
			if got != want[i] {
				o.Fatalf("%s, answer %d of %s is\n  %s\nand not\n  %s", when, i+1, member.Name, got,
					want[i])
			}
		}
	}
}

// write changes old keys, revokes an old lease and compacts old history. Later answers must be
// those of the first member after these writes.
func (o *opened) write(value string) {
	client, err := release.Connect(o.user, o.Member(0))
	must.Succeed(o, err)
	defer client.Close()
	put, err := client.Put(o.ctx, "often", value, clientv3.WithPrevKV())
	must.Succeed(o, err)
	if !slices.Contains(o.want, "key "+describe(put.PrevKv)) {
		o.Fatalf("a put has replaced %s", describe(put.PrevKv))
	}
	leased, err := client.Get(o.ctx, "leased/", clientv3.WithPrefix())
	must.Succeed(o, err)
	_, err = client.Revoke(o.ctx, clientv3.LeaseID(leased.Kvs[0].Lease))
	must.Succeed(o, err)
	compacted := put.Header.Revision - 20
	_, err = client.Compact(o.ctx, compacted, clientv3.WithCompactPhysical())
	must.Succeed(o, err)
	if o.user != "" && !slices.Contains(o.ignored, "limit") {
		o.tryLimits()
	}

	before := o.want
	o.want = o.answersOf(o.Member(0))
	put.PrevKv.Value, put.PrevKv.ModRevision = []byte(value), put.Header.Revision
	put.PrevKv.Version++
	kept := []string{"key " + describe(put.PrevKv), fmt.Sprint("compacted below ", compacted)}
	for _, line := range before {
		var at int64
		_, _ = fmt.Sscanf(line, "at %d", &at)
		isKey := strings.HasPrefix(line, "key ") && !strings.HasPrefix(line, `key "often"`)
		if isKey && strings.HasSuffix(line, fmt.Sprint(" lease=", leased.Kvs[0].Lease)) {
			if slices.Contains(o.want, line) {
				o.Fatalf("a revoked lease has left %s", line)
			}
		} else if isKey || at >= compacted || strings.HasPrefix(line, "retained ") {
			kept = append(kept, line)
		}
	}
	for _, line := range kept {
		if !slices.Contains(o.want, line) {
			o.Fatalf("after writes %s, this answer is missing: %s", value, line)
		}
	}
}

func (o *opened) tryLimits() {
	for _, name := range tenants {
		client, err := release.Connect(name, o.Member(0))
		must.Succeed(o, err)
		_, err = client.Put(o.ctx, name+"/second", "")
		client.Close()
		if !release.IsAboveLimit(err) {
			o.Fatalf("a put above the limit of %s returns %v", name, err)
		}
	}
}
