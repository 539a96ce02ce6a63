// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"sort"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// damaged is a cluster of three members for tests that damage the disk of one member. It records
// the acknowledged writes. At the end, every member must have all of them.
type damaged struct {
	*launcher.Cluster
	t        *testing.T
	promised map[string]string
}

func startDamaged(t *testing.T, flags ...string) *damaged {
	return &damaged{Cluster: launcher.ForTest(t, 3, flags...), t: t, promised: map[string]string{}}
}

// within is for a limit that is part of the test. A mere wait takes must.Context.
func within(t *testing.T, after time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), after)
	t.Cleanup(cancel)
	return ctx
}

// put writes n new keys. Any member may accept them.
func (d *damaged) put(n int) {
	d.t.Helper()
	client, err := launcher.Connect(d.Endpoints()...)
	if err != nil {
		d.t.Fatal(err)
	}
	defer client.Close()
	// Each test writes its first keys before its fault.
	disturbed := len(d.promised) > 0 || d.Disturbed()
	ctx := must.Context(d.t)
	for i := 0; i < n; i++ {
		key := fmt.Sprintf("key%06d", len(d.promised))
		value := fmt.Sprintf("the value of %s is %08x", key, rand.Uint32())
		write := func(ctx context.Context) error {
			_, err := client.Put(ctx, key, value)
			return err
		}
		if disturbed {
			err = untilDone(ctx, write)
		} else {
			err = write(ctx)
		}
		if err != nil {
			d.t.Fatal(err)
		}
		d.promised[key] = value
	}
}

func (d *damaged) follower() *launcher.Member {
	d.t.Helper()
	follower, err := d.Follower(must.Context(d.t))
	if err != nil {
		d.t.Fatal(err)
	}
	return follower
}

// said waits until the log of the member's current process has a line that matches.
func (d *damaged) said(member *launcher.Member, pattern string) {
	d.t.Helper()
	d.t.Logf("%s says: %s", member.Name, member.AwaitMatch(d.t, pattern)[0])
}

// whole checks that all members are equal and have all acknowledged writes, within 30 s.
func (d *damaged) whole() {
	d.t.Helper()
	began := time.Now()
	held := map[string]int{}
	_, err := CheckEqual(must.Context(d.t), d.Cluster, func(_, key, value string) {
		if d.promised[key] == value {
			held[key]++
		}
	})
	must.Succeed(d.t, err)
	for key := range d.promised {
		if held[key] != len(d.Members) {
			d.t.Fatalf("%s has the right value on only %d of %d members", key, held[key], len(d.Members))
		}
	}
	d.t.Logf("all members are equal and complete after %v", time.Since(began).Round(time.Millisecond))
}

// harm damages a member that is down. The other two continue to write, so the member must also
// catch up.
func (d *damaged) harm(member *launcher.Member, end func(*launcher.Member) error, harm func()) {
	d.t.Helper()
	must.Succeed(d.t, end(member))
	harm()
	d.put(50)
	must.Succeed(d.t, member.Restart())
}

func (d *damaged) lose(member *launcher.Member, names ...string) {
	d.t.Helper()
	for _, name := range names {
		must.Succeed(d.t, os.RemoveAll(filepath.Join(member.DataDir(), name)))
	}
}

// Returns the newest segment of a member's log, and the size of its content.
func (d *damaged) newestSegment(member *launcher.Member) (string, int) {
	d.t.Helper()
	names, err := filepath.Glob(filepath.Join(member.DataDir(), "log", "*.log"))
	if err != nil || len(names) == 0 {
		d.t.Fatalf("no log in %s: %v", member.DataDir(), err)
	}
	sort.Strings(names)
	newest := names[len(names)-1]
	content, err := os.ReadFile(newest)
	must.Succeed(d.t, err)
	return newest, len(bytes.TrimRight(content, "\x00"))
}

func (d *damaged) flip(path string, offset int) {
	d.t.Helper()
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	must.Succeed(d.t, err)
	defer file.Close()
	one := make([]byte, 1)
	_, err = file.ReadAt(one, int64(offset))
	must.Succeed(d.t, err)
	one[0] ^= 0x10
	_, err = file.WriteAt(one, int64(offset))
	must.Succeed(d.t, err)
}

func TestAFlippedByteInTheMiddleOfTheLog(t *testing.T) {
	d := startDamaged(t)
	d.put(200)
	member := d.follower()
	var path string
	offset := 0
	d.harm(member, (*launcher.Member).Kill9, func() {
		var filled int
		path, filled = d.newestSegment(member)
		offset = filled/2/512*512 + 40
		d.flip(path, offset)
	})
	d.said(member, regexp.QuoteMeta(filepath.Base(path))+
		fmt.Sprintf(`.*offset %d: .*damaged`, offset/512*512))
	d.whole()
	kept, _ := filepath.Glob(filepath.Join(member.DataDir(), "log", "damaged-*"))
	if len(kept) != 1 {
		t.Errorf("the damaged bytes were not kept: %v", kept)
	}
	// The log was repaired, so the next start finds no damage.
	must.Succeed(d.t, member.Restart())
	if strings.Contains(member.LogOfThisProcess(), "damaged") {
		t.Errorf("the damage is found a second time:\n%s", member.LogOfThisProcess())
	}
	d.whole()
}

func TestAFlippedByteInTheLastBatch(t *testing.T) {
	d := startDamaged(t)
	d.put(200)
	member := d.follower()
	d.harm(member, (*launcher.Member).Kill9, func() {
		path, filled := d.newestSegment(member)
		d.flip(path, filled-3) // in the last record of the last batch, which was acknowledged
	})
	d.said(member, `offset \d+: .*damaged`)
	d.whole()
}

// The log is truncated in the middle of a batch. After kill -9, the state is older than the end of
// the log. After a clean stop, it is newer.
func TestATruncatedLog(t *testing.T) {
	d := startDamaged(t)
	for _, end := range []func(*launcher.Member) error{
		(*launcher.Member).Kill9, (*launcher.Member).Stop} {
		d.put(200)
		member := d.follower()
		d.harm(member, end, func() {
			path, filled := d.newestSegment(member)
			must.Succeed(d.t, os.Truncate(path, int64(filled-50*512-100)))
		})
		d.whole()
	}
}

func TestALostLogDirectory(t *testing.T) {
	d := startDamaged(t)
	d.put(200)
	member := d.follower()
	d.harm(member, (*launcher.Member).Stop, func() {
		must.Succeed(d.t, os.RemoveAll(filepath.Join(member.DataDir(), "log")))
	})
	d.said(member, `log.*(lost|gone|empty)`)
	d.whole()
}

func TestALostStateDirectory(t *testing.T) {
	d := startDamaged(t)
	d.put(200)
	member := d.follower()
	d.harm(member, (*launcher.Member).Stop, func() {
		states, _ := filepath.Glob(filepath.Join(member.DataDir(), "state-*"))
		if len(states) != 1 {
			t.Fatalf("states: %v", states)
		}
		must.Succeed(d.t, os.RemoveAll(states[0]))
	})
	d.whole()
}

// Term and vote are stored twice, so the member reads them from the copy.
func TestALostMetaIsTakenFromItsCopy(t *testing.T) {
	d := startDamaged(t)
	d.put(20)
	member := d.follower()
	d.harm(member, (*launcher.Member).Kill9, func() { d.lose(member, "meta") })
	d.whole()
}

// Without its term and vote, the member could vote twice. So it joins as a new member.
func TestALostMetaAndItsCopy(t *testing.T) {
	d := startDamaged(t)
	d.put(20)
	member := d.follower()
	d.harm(member, (*launcher.Member).Kill9, func() { d.lose(member, "meta", "meta-copy") })
	d.said(member, "joins its cluster as a new member")
	must.Succeed(d.t, (&Rig{Cluster: d.Cluster}).WaitVoters(must.Context(t), d.Members))
	d.whole()
}

// A single member has the only copy of the data, and it cannot have voted for another member. So it
// continues.
func TestASingleMemberContinuesWithoutItsMeta(t *testing.T) {
	d := &damaged{Cluster: launcher.ForTest(t, 1), t: t, promised: map[string]string{}}
	d.put(20)
	member := d.Member(0)
	must.Succeed(d.t, member.Kill9())
	d.lose(member, "meta", "meta-copy")
	must.Succeed(d.t, member.Restart())
	d.said(member, "continues as the only voter")
	d.whole()
}

// A damaged value in the state is never returned to a client, and the state is replaced.
func TestAFlippedByteInTheState(t *testing.T) {
	d := startDamaged(t)
	d.put(500)
	member := d.follower()
	wrong := ""
	d.harm(member, (*launcher.Member).Stop, func() { wrong = d.flipInState(member) })
	client, err := launcher.Connect(member.Endpoint())
	must.Succeed(d.t, err)
	defer client.Close()
	ctx := must.Context(t)
	refused := 0
	for {
		attempt, cancel := context.WithTimeout(ctx, time.Second)
		answer, err := client.Get(attempt, wrong, clientv3.WithSerializable())
		cancel()
		if err == nil {
			if len(answer.Kvs) != 1 || string(answer.Kvs[0].Value) != d.promised[wrong] {
				t.Fatalf("a damaged value is served: %v", answer.Kvs)
			}
			break
		}
		refused++
		if ctx.Err() != nil {
			t.Fatalf("%s never serves %s again: %v", member.Name, wrong, err)
		}
		time.Sleep(20 * time.Millisecond)
	}
	t.Logf("%d reads were refused before the value was right", refused)
	d.said(member, `(?i)state.*(lost|corrupt|damaged)`)
	d.whole()
}

// A file of the state is truncated while the process runs. RocksDB continues to read the parts that
// are mapped or cached, and returns incomplete ranges without an error. The server finds the damage
// when it checks the length of the file or reads from it. Then it replaces the state.
func TestATruncatedFileOfTheState(t *testing.T) {
	d := startDamaged(t)
	d.put(500)
	member := d.follower()
	must.Succeed(d.t, member.Stop())
	must.Succeed(d.t, member.Restart())
	d.truncateState(member)
	d.said(member, `state lost error=.*`)
	d.put(20)
	d.whole()
}

// truncateState truncates each file of the state to its half, until the server finds the damage. A
// compaction may replace a file at the same time, so its successor is truncated too.
func (d *damaged) truncateState(member *launcher.Member) {
	d.t.Helper()
	states, _ := filepath.Glob(filepath.Join(member.DataDir(), "state-*"))
	if len(states) != 1 {
		d.t.Fatalf("states: %v", states)
	}
	truncated := map[string]bool{}
	for began := time.Now(); time.Since(began) < 30*time.Second; time.Sleep(50 * time.Millisecond) {
		files, _ := filepath.Glob(filepath.Join(states[0], "*.sst"))
		for _, file := range files {
			facts, err := os.Stat(file)
			if truncated[file] || err != nil {
				continue
			}
			truncated[file] = os.Truncate(file, facts.Size()/2) == nil
		}
		if len(truncated) > 0 && strings.Contains(member.LogOfThisProcess(), "state lost") {
			return
		}
	}
	d.t.Fatalf("%s does not find the damage of %v:\n%s", member.Name, truncated, member.LogTail(40))
}

// flipInState changes a byte of a value in an .sst file, and returns the key of that value.
func (d *damaged) flipInState(member *launcher.Member) string {
	d.t.Helper()
	files, _ := filepath.Glob(filepath.Join(member.DataDir(), "state-*", "*.sst"))
	for _, file := range files {
		content, err := os.ReadFile(file)
		must.Succeed(d.t, err)
		for key, value := range d.promised {
			// Compression leaves only the random end of a value as it is.
			end := value[len(value)-8:]
			if at := bytes.Index(content, []byte(end)); at >= 0 {
				d.flip(file, at+len(end)-2)
				return key
			}
		}
	}
	d.t.Fatalf("none of these files has a value of this test: %v", files)
	return ""
}

// The process ends at once when a write or fsync of the log fails. All acknowledged writes are
// kept.
func TestAFailingDiskEndsTheProcess(t *testing.T) {
	for order, text := range map[string]string{
		"sync-error":  `(?i)fdatasync.*(Input/output error|EIO)`,
		"write-error": `(?i)write.*(Input/output error|EIO)`,
	} {
		t.Run(order, func(t *testing.T) {
			shim, err := NewShim(t.TempDir())
			if err != nil {
				t.Fatal(err)
			}
			d := startDamaged(t)
			member := d.follower()
			member.Place.Environment = shim.Environment()
			must.Succeed(d.t, member.Restart())
			d.put(50)
			must.Succeed(d.t, shim.Order(order))
			began := time.Now()
			d.put(50) // the other two members serve this
			must.Succeed(d.t, member.WaitEnd(10*time.Second))
			t.Logf("the process ended %v after the disk began to fail",
				time.Since(began).Round(time.Millisecond))
			d.said(member, text)
			must.Succeed(d.t, shim.Order(""))
			d.put(50)
			must.Succeed(d.t, member.Restart())
			d.whole()
		})
	}
}
