// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func startDatum(t *testing.T) *launcher.Member {
	member := start(t, launcher.Options{Members: 1, Binary: datum()}).Member(0)
	put(t, member, "datum")
	kill(t, datum(), member)
	return member
}

func requireEtcdEnds(t *testing.T, member *launcher.Member) {
	t.Helper()
	kill(t, etcdServer(t), member)
	must.Succeed(t, member.Launch())
	must.Succeed(t, member.WaitEnd(must.Patience))
	if !strings.Contains(member.LogOfThisProcess(), "invalid database") {
		t.Fatal("etcd has ended for another reason")
	}
	member.UseBinary(datum())
}

func restart(t *testing.T, member *launcher.Member, value string, flags ...string) {
	t.Helper()
	must.Succeed(t, member.Launch(flags...))
	requireValue(t, value, member)
	kill(t, datum(), member)
}

func TestRemovedMemberFolderWipesButDeletesNothing(t *testing.T) {
	t.Parallel()
	member := startDatum(t)
	requireEtcdEnds(t, member)
	restart(t, member, "datum")
	shell(t, member, `rm -r "$DATA/member"`)
	restart(t, member, "")
	shell(t, member, `mv "$DATA"/set-aside-* "$DATA.aside"`)
	restart(t, member, "datum", "--data-dir="+member.DataDir()+".aside")
}

func TestADirectoryWithoutTheMarkIsNeverTakenForWiped(t *testing.T) {
	t.Parallel()
	member := startDatum(t)
	shell(t, member, `rm -r "$DATA/member" "$DATA/member-mark"`)
	restart(t, member, "datum")
	restart(t, member, "datum")
	// A disk that is not mounted.
	shell(t, member, `rm -r "$DATA/member"; ln -s "$DATA/nowhere" "$DATA/member"`)
	requireRefusal(t, member, "No such file")
}

func TestAPlaceholderIsNoBackup(t *testing.T) {
	t.Parallel()
	member, other := startDatum(t), startDatum(t)
	shell(t, member, `rm -r "$DATA/member"; cp -r "$1/member" "$DATA/"`, other.DataDir())
	requireRefusal(t, member, "comes from another data directory")
	shell(t, other, `cd "$DATA"; ls | grep -vx member | xargs rm -r`)
	requireRefusal(t, other, "comes from another data directory")
}

func TestAnImportBesideEtcdsFilesKeepsItsWrites(t *testing.T) {
	t.Parallel()
	member := startEtcd(t, 1).Member(0)
	must.Succeed(t, member.Stop())
	member.UseBinary(datum())
	shell(t, member, `"$1" snapshot restore "$DATA/member/snap/db" --skip-hash-check --name=n1 --data-dir="$DATA"`,
		launcher.DatumctlBinary())
	// Release 0.1 has left member/ as it was, also after writes.
	shell(t, member, `cp -a "$DATA/member" "$DATA.member"`)
	must.Succeed(t, member.Launch())
	put(t, member, "datum")
	kill(t, datum(), member)
	shell(t, member, `rm -r "$DATA/member" "$DATA/member-mark"; mv "$DATA.member" "$DATA/member"`)
	restart(t, member, "datum")
	restart(t, member, "datum")
	requireEtcdEnds(t, member)
}

func TestAUselessMemberFolderDisplacesNothing(t *testing.T) {
	t.Parallel()
	member := startDatum(t)
	shell(t, member, `echo no database > "$DATA/member/snap/db"`)
	requireRefusal(t, member, "cannot take over")
	shell(t, member, `test -d "$DATA/meta"`)
}

func TestARestoreGoesOnAboveTheRevisionOfEtcd(t *testing.T) {
	t.Parallel()
	member := startEtcd(t, 1).Member(0)
	revision := func(value string) int64 {
		put(t, member, value)
		return must.Return[*clientv3.GetResponse](t)(connect(t, member).Get(t.Context(), "a")).Header.Revision
	}
	for range 10 {
		put(t, member, "etcd")
	}
	given := revision("etcd")
	must.Succeed(t, member.Stop())
	member.UseBinary(datum())
	must.Succeed(t, member.Launch("--auto-members=http://127.0.0.1:*", "--restore-id=a", "--restore-from=empty", "--restore-bump-revision=1"))
	if next := revision("datum"); next <= given {
		t.Fatalf("revision %d follows %d", next, given)
	}
}

func TestARestoreFromMembersAsksIfAMemberHasDataOfEtcd(t *testing.T) {
	t.Parallel()
	cluster := startEtcd(t, 3)
	empty, old := cluster.Member(0), cluster.Member(1)
	kill(t, datum(), cluster.Members...)
	must.Succeed(t, empty.Wipe())
	alone := "--initial-cluster=" + empty.Name + "=" + empty.PeerURL
	restart(t, empty, "", alone)
	restore := []string{"--auto-members=http://127.0.0.1:*", "--restore-id=a", "--restore-from=members"}
	says := func(member *launcher.Member, text string) {
		member.AwaitLog(t, text)
	}
	for _, member := range cluster.Members {
		must.Succeed(t, member.Launch(restore...))
	}
	says(old, "your choice, because this member has other data")
	kill(t, datum(), cluster.Members...)
	must.Succeed(t, old.Launch())
	says(old, "takeover waits")
	must.Succeed(t, empty.Launch(append(restore, alone)...))
	says(empty, "is not listed and has other entries")
}
