// SPDX-License-Identifier: Apache-2.0

package large

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"datum.dev/tests/fault"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func storeOn(t *testing.T, member *launcher.Member, mebibytes int) Store {
	client, err := member.Connect()
	must.Succeed(t, err)
	t.Cleanup(func() { client.Close() })
	return Store{Client: client, Keys: mebibytes << 8, ValueBytes: 4096}
}

// fillAndRelease writes more than a segment of the log, and waits until only the last one is left.
func fillAndRelease(t *testing.T, member *launcher.Member, store Store) {
	member.AwaitLog(t, "cluster format in use format=8")
	must.Succeed(t, store.Fill(t.Context()))
	must.Succeed(t, store.Age(t.Context(), 0))
	must.Happen(t, "the release of the log", func() bool {
		segments, _ := filepath.Glob(filepath.Join(member.DataDir(), "log", "0*"))
		return len(segments) == 1
	})
}

func tableBytes(pattern ...string) (bytes int64) {
	paths, _ := filepath.Glob(filepath.Join(append(pattern, "*.sst")...))
	for _, path := range paths {
		if file, err := os.Stat(path); err == nil {
			bytes += file.Size()
		}
	}
	return bytes
}

func hashOf(t *testing.T, store Store, member *launcher.Member) uint32 {
	ctx, cancel := context.WithTimeout(t.Context(), must.Patience)
	defer cancel()
	must.Succeed(t, store.WaitFor(ctx, member))
	hash, err := store.Client.HashKV(ctx, member.Endpoint(), 0)
	must.Succeed(t, err)
	return hash.Hash
}

func TestATransferThatIsCutAt90PercentSendsAtMostAFifthAgain(t *testing.T) {
	t.Parallel()
	cluster := launcher.ForTest(t, 1, "--log-reserve-bytes=1", fmt.Sprint("--snapshot-rate-bytes=", 6<<20))
	leader := cluster.Member(0)
	store := storeOn(t, leader, 80)
	fillAndRelease(t, leader, store)
	learner, err := cluster.AddLearner(t.Context(), launcher.Place{})
	must.Succeed(t, err)
	must.Succeed(t, learner.Launch())
	must.Happen(t, "90 %", func() bool { return tableBytes(learner.DataDir(), "incoming") >= store.LiveBytes()/10*9 })
	must.Succeed(t, learner.Kill9())
	must.Succeed(t, leader.Restart())
	for _, member := range cluster.Members {
		if !regexp.MustCompile(`snapshot .* percent=\d+ seconds_left=\d+`).MatchString(member.Log()) {
			t.Errorf("%s has shown no progress", member.Name)
		}
	}

	must.Succeed(t, learner.Launch())
	leader.AwaitLog(t, "snapshot sent peer=")
	sent, _ := strconv.ParseInt(regexp.MustCompile(`sent_bytes=(\d+)`).FindStringSubmatch(leader.LogOfThisProcess())[1], 10, 64)
	t.Logf("the second attempt has sent %d %%", 100*sent/store.LiveBytes())
	if sent > store.LiveBytes()/5 {
		t.Error("that is more than a fifth")
	}
	if hashOf(t, store, learner) != hashOf(t, store, leader) {
		t.Error("the learner has other data")
	}
}

func TestALearnerWithoutRoomForTwoStatesCatchesUpAndRaisesNoAlarm(t *testing.T) {
	t.Parallel()
	must.BeRoot(t, "it mounts a disk")
	disk, err := fault.NewDisk("learner", 400)
	must.Succeed(t, err)
	t.Cleanup(func() { must.Succeed(t, disk.Close()) })
	cluster := launcher.ForTest(t, 1, "--log-reserve-bytes=1")
	leader := cluster.Member(0)
	store := storeOn(t, leader, 70)
	fillAndRelease(t, leader, store)
	learner, err := cluster.AddLearner(t.Context(), launcher.Place{Directory: disk.Path})
	must.Succeed(t, err)
	must.Succeed(t, learner.Restart())
	must.Succeed(t, disk.WaitForSpare())
	must.Succeed(t, learner.Stop())

	fillAndRelease(t, leader, store)
	must.Happen(t, "the removal of dead values", func() bool {
		return tableBytes(leader.DataDir(), "state-*") < store.LiveBytes()/4*5
	})
	must.Succeed(t, disk.Fill(45<<20))
	must.Succeed(t, learner.Launch())
	if hashOf(t, store, learner) != hashOf(t, store, leader) {
		t.Error("the learner has other data")
	}
	learner.AwaitLog(t, "snapshot needs its disk space")

	must.Succeed(t, disk.WaitForSpare())
	must.Succeed(t, disk.Empty())
	must.Succeed(t, disk.WaitForRest(must.Context(t)))
	must.Succeed(t, disk.Fill(10<<20))
	learner.AwaitLog(t, "disk nearly full")
	for range 50 {
		must.Succeed(t, store.replaceOne(t.Context()))
	}
}

func TestALargeBackupOfEtcdIsStoredOnceAndGoesBack(t *testing.T) {
	t.Parallel()
	stock := func(program string) string { return must.Return[string](t)(launcher.Stock(program)) }
	etcd, err := launcher.Start(1, stock("server"))
	must.Succeed(t, err)
	defer etcd.End(t)
	source := &Subject{Store: storeOn(t, etcd.Member(0), 40), Cluster: etcd, Etcdctl: stock("etcdctl")}
	must.Succeed(t, source.Fill(t.Context()))
	moveTo := func(from *Subject, server, restorer string) *Subject {
		from.Directory = t.TempDir()
		must.Return[int64](t)(from.save(t.Context()))
		from.Cluster.Member(0).UseBinary(server)
		from.Restorer = restorer
		must.Return[int64](t)(from.restoreAndStart(t.Context()))
		t.Cleanup(from.restored.Close)
		return &Subject{Store: storeOn(t, from.restored.Member(0), 40), Cluster: from.restored, Etcdctl: from.Etcdctl}
	}

	datum := moveTo(source, launcher.ServerBinary(), launcher.DatumctlBinary())
	back := moveTo(datum, stock("server"), stock("etcdutl"))
	for what, bytes := range map[string]int64{
		"state":  tableBytes(datum.Cluster.Member(0).DataDir(), "state-*"),
		"backup": must.Return[os.FileInfo](t)(os.Stat(datum.Backup())).Size(),
	} {
		if bytes > source.LiveBytes()/10*11 {
			t.Errorf("the %s has %d bytes for %d", what, bytes, source.LiveBytes())
		}
	}
	if hashOf(t, back.Store, back.Cluster.Member(0)) != hashOf(t, source.Store, etcd.Member(0)) {
		t.Error("etcd has got other data back")
	}
	// etcd must also be able to change the long pages.
	must.Succeed(t, back.Age(t.Context(), 0))
}
