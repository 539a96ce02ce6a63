// SPDX-License-Identifier: Apache-2.0

package runbooks

import (
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"datum.dev/tests/must"
)

// An operator is slower than the 5 s that `member add` wants.
const atOnce = "--strict-reconfig-check=false"

func keys(count int) func(*site) { return func(s *site) { s.keys = count } }

func first(count int) func(*site) { return func(s *site) { s.hosts = s.hosts[:count] } }

// alone returns a stopped member with a backup, after `script` has changed its directory.
func alone(script string, flags ...string) func(*testing.T) (*site, *host) {
	return func(t *testing.T) (*site, *host) {
		s := serving(t, datum(), 1)
		s.run(`etcdctl --endpoints=$CLIENT snapshot save backup.db`, s.hosts...)
		s.stop(s.hosts...)
		s.run(script, s.hosts...)
		s.set(flags...)
		s.start(s.hosts...)
		return s, s.hosts[0]
	}
}

// ordered returns three members with a backup. `fault` comes before their restart for a restore.
func ordered(from string, fault func(s *site) []*host) func(*testing.T) (*site, *host) {
	return func(t *testing.T) (*site, *host) {
		s := serving(t, datum(), 3, atOnce)
		s.run(`etcdctl --endpoints=$CLIENT snapshot save backup.db`, s.hosts[0])
		told := fault(s)
		for _, h := range told {
			h.set("--restore-id=first", "--restore-from="+from)
		}
		s.start(told...)
		return s, told[0]
	}
}

func everybody(s *site) []*host { return s.hosts }

// forced leaves n2 and n3 with 20 keys, and n1 as a cluster of its own with 25.
func forced(s *site) {
	s.hosts[0].CatchUp(s)
	s.kill(s.hosts[1:]...)
	s.hosts[0].set("--force-new-cluster")
	s.start(s.hosts[0])
	s.write(5)
}

func returnToForced(t *testing.T) (*site, *host) {
	s := serving(t, datum(), 3)
	forced(s)
	s.start(s.hosts[1:]...)
	s.hosts[1].AwaitMatch(t, `n1 has revision \d+ \(last.*on n1, n2, n3`)
	return s, s.hosts[1]
}

func takenOver(t *testing.T, start bool) *site {
	s := serving(t, etcd(t), 1)
	s.stop(s.hosts...)
	s.hosts[0].UseBinary(datum()["server"])
	if start {
		s.start(s.hosts...)
		s.serves()
		s.stop(s.hosts...)
	}
	return s
}

func withStandby(t *testing.T) (s *site, primary, standby *host) {
	s = newSite(t, datum(), 1)
	primary, standby = s.hosts[0], s.newHost("standby", "--standby-of=file://"+s.path("archive"))
	primary.set("--archive-url=file://" + s.path("archive"))
	s.start(primary)
	s.write(20)
	return s, primary, standby
}

// follows checks at the end of the test that the standby serves.
func (s *site) follows(standby *host) {
	s.Cleanup(func() { standby.AwaitMatch(s, "ready to serve") })
}

func moved(s *site, hosts ...*host) {
	s.stop(s.hosts...)
	for _, h := range hosts {
		s.readdress(h)
	}
}

var situations = []situation{
	{"STANDBY_WITHOUT_FLAG", "", func(t *testing.T) (*site, *host) {
		s, _, standby := withStandby(t)
		s.start(standby)
		standby.AwaitMatch(t, "ready to serve")
		delete(standby.flags, "--standby-of")
		s.start(standby)
		return s, standby
	}, []way{{"To follow", func(s *site) { s.follows(s.all[1]) }}}, true},

	{"MEMBER_WITH_STANDBY_FLAG", "", func(t *testing.T) (*site, *host) {
		s, primary, other := withStandby(t)
		s.stop(primary)
		s.run(`cp -a $DATA `+other.data(), primary)
		s.start(primary, other)
		return s, other
	}, []way{{"To run a standby", func(s *site) { s.follows(s.all[1]) }}}, true},
	{"MEMBER_WITH_STANDBY_FLAG", "by mistake", alone(`true`, "--standby-of=file:///nowhere"), []way{{"To run the member", nil}}, false},

	{"UNFINISHED_RESTORE", "", alone(`rm -r $DATA/member; ! etcdutl snapshot restore typo.db --data-dir $DATA`),
		[]way{{"To complete", func(s *site) { s.run(restore+`--data-dir $DATA`, s.hosts...) }}}, false},

	{"ONLY_DATA_OF_ETCD_LEFT", "", func(t *testing.T) (*site, *host) {
		s := takenOver(t, true)
		s.run(`cd $DATA; ls | grep -vx member | xargs rm -r`, s.hosts...)
		s.start(s.hosts...)
		return s, s.hosts[0]
	}, []way{{"To take over", nil}, {"To start without", keys(0)}}, true},

	{"FOREIGN_MEMBER_FOLDER", "", alone(`sed -i '1s/[0-9]\+/123456789/' $DATA/member/snap/db`),
		[]way{{"To keep", nil}, {"To start without", keys(0)}}, false},

	{"TAKEOVER_IS_OFF", "", func(t *testing.T) (*site, *host) {
		s := takenOver(t, true)
		s.run(`mv $DATA/member/snap/db.etcd $DATA/member/snap/db`, s.hosts...)
		s.set("--takeover=off")
		s.start(s.hosts...)
		return s, s.hosts[0]
	}, []way{{"To take it over", nil}}, true},

	{"MIXED_FILES", "", func(t *testing.T) (*site, *host) {
		s, other := serving(t, datum(), 3), serving(t, datum(), 1)
		mixed := s.hosts[2]
		s.stop(mixed, other.hosts[0])
		s.run(`rm -r $DATA/log; cp -a `+other.hosts[0].data()+`/log $DATA`, mixed)
		s.start(mixed)
		return s, mixed
	}, []way{{"If other members serve", nil}}, true},

	{"DAMAGED_ALONE", "", alone(`printf 'damaged!%.0s' 1 2 3 4 | dd of=$DATA/log/0000000000000001.log bs=1 seek=2600 conv=notrunc`),
		[]way{{"To go on with what", nil}, {"If one host has a backup", nil}, {"To begin with an empty", keys(0)}}, false},

	{"DIRECTORY_OF_ANOTHER_MEMBER", "", func(t *testing.T) (*site, *host) {
		s := serving(t, datum(), 3)
		s.stop(s.hosts[1:]...)
		s.run(`mv $DATA own; cp -a `+s.hosts[1].data()+` $DATA`, s.hosts[2])
		s.start(s.hosts[1:]...)
		return s, s.hosts[2]
	}, []way{{"If the directory is a copy", nil},
		{"If this host has the wrong", func(s *site) { s.run(`rm -r $DATA; mv own $DATA`, s.hosts[2]) }}}, true},

	{"REMOVED", "under a password", func(t *testing.T) (*site, *host) {
		s := serving(t, datum(), 3, atOnce)
		all, removed := s.hosts, s.hosts[2]
		s.stop(removed)
		s.remove(removed)
		s.turnOnAuthentication()
		s.serves()
		s.hosts = all
		s.start(removed)
		return s, removed
	}, []way{{"To add it again", nil}, {"If it must stay out", first(2)}}, false},

	{"OTHER_CLUSTER", "beside a forced member", returnToForced,
		[]way{{"To keep the data of n1", nil}, {"To keep the data of n2", keys(20)}}, true},
	{"OTHER_CLUSTER", "an old disk after a restore", func(t *testing.T) (*site, *host) {
		s := serving(t, datum(), 3)
		old := s.hosts[2]
		s.stop(old)
		s.run(`cp -a $DATA old`, old)
		s.set("--restore-id=first", "--restore-from=members")
		s.start(s.hosts...)
		s.write(5)
		s.serves()
		s.stop(old)
		s.run(`rm -r $DATA; mv old $DATA`, old)
		delete(old.flags, "--restore-id")
		delete(old.flags, "--restore-from")
		s.start(old)
		return s, old
	}, []way{{"To keep the data of n1, n2", nil}}, false},

	{"OTHER_CLUSTER_IS_SILENT", "", func(t *testing.T) (*site, *host) {
		s, speaker := returnToForced(t)
		s.hosts[2].AwaitMatch(t, "member does not serve")
		s.stop(s.hosts[0])
		return s, speaker
	}, []way{{"To go on with the data of n2, n3", func(s *site) { s.hosts, s.keys = s.hosts[1:], 20 }},
		{"If n1 can run", first(1)}}, true},

	{"COPY_BESIDE_ORIGINAL", "", func(t *testing.T) (*site, *host) {
		s := serving(t, datum(), 3)
		clone := s.newHost("n3")
		s.stop(s.hosts[2])
		s.run(`cp -a $DATA `+clone.data(), s.hosts[2])
		s.start(s.hosts[2])
		s.serves()
		s.start(clone)
		return s, clone
	}, []way{{"If the copy is not needed", func(s *site) { s.stop(s.all[3]) }},
		{"To make the copy", func(s *site) { s.hosts = s.all[3:] }}}, true},

	{"NO_QUORUM", "two hosts are down", func(t *testing.T) (*site, *host) {
		s := serving(t, datum(), 3)
		s.kill(s.hosts[1:]...)
		return s, s.hosts[0]
	}, []way{{"If n2, n3 can run", nil}, {"To go on with the data of n1", first(1)}}, false},
	{"NO_QUORUM", "two disks are lost", func(t *testing.T) (*site, *host) {
		s := serving(t, datum(), 3)
		s.lose(s.hosts[1:]...)
		s.start(s.hosts[1:]...)
		s.hosts[1].AwaitMatch(t, "on n1, n2, n3")
		return s, s.hosts[1]
	}, []way{{"To go on with the data of n1", nil}}, false},
	{"NO_QUORUM", "all disks are lost", func(t *testing.T) (*site, *host) {
		s := newSite(t, datum(), 1)
		s.run(`age-keygen -o key; age-keygen -y -o public key`, s.hosts...)
		s.set("--backup-dir="+s.path("backups"), "--archive-url=file://"+s.path("archive"), "--backup-recipients-file=public")
		s.start(s.hosts...)
		s.write(20)
		s.run(`until datumctl archive verify --identity-file=key file://$PWD/archive; do sleep 0.1; done`, s.hosts...)
		s.stop(s.hosts...)
		s.run(`rm -rf backups`, s.hosts...)
		s.start(s.hosts...)
		s.hosts[0].AwaitMatch(t, "backup written")
		s.stop(s.hosts...)
		s.lose(s.hosts...)
		s.start(s.hosts...)
		return s, s.hosts[0]
	}, []way{{"If the archive", nil}, {"If a scheduled backup", nil}}, true},

	{"MOVED", "", func(t *testing.T) (*site, *host) {
		s := serving(t, datum(), 3)
		moved(s, s.hosts[:2]...)
		s.start(s.hosts...)
		s.hosts[2].AwaitMatch(t, "reason=MOVED.*on n1, n2, n3")
		return s, s.hosts[2]
	}, []way{{"If the hosts have new", nil}}, true},

	{"ADDRESSES_NOT_REGISTERED", "", func(t *testing.T) (*site, *host) {
		s := serving(t, datum(), 3)
		moved(s, s.hosts...)
		s.relist()
		s.start(s.hosts...)
		s.hosts[0].AwaitMatch(t, "ADDRESSES_NOT_REGISTERED.*for n1, n2, n3")
		s.Cleanup(func() { s.run(`datumctl --endpoints=$CLIENT member list | grep -F $PEER`, s.hosts...) })
		return s, s.hosts[0]
	}, []way{{"To register", nil}}, true},

	{"ADDRESSES_NOT_REGISTERED", "an only member", func(t *testing.T) (*site, *host) {
		s := serving(t, datum(), 1)
		moved(s, s.hosts...)
		s.relist()
		s.start(s.hosts...)
		s.inspect(s.hosts[0], "", "member update")
		s.Cleanup(func() { s.run(`datumctl --endpoints=$CLIENT member list | grep -F $PEER`, s.hosts...) })
		return s, s.hosts[0]
	}, []way{{"To register", nil}}, false},

	{"FOUNDERS_ARE_SILENT", "", func(t *testing.T) (*site, *host) {
		s := newSite(t, datum(), 3)
		s.start(s.hosts[0])
		return s, s.hosts[0]
	}, []way{{"If n2, n3 can run", nil}, {"To found it without", first(1)}}, false},

	{"FOUNDERS_DIFFER", "", func(t *testing.T) (*site, *host) {
		s := newSite(t, datum(), 2)
		s.hosts[1].set("--initial-cluster-token=typo")
		s.start(s.hosts...)
		return s, s.hosts[0]
	}, []way{{"If this member's flags", nil}}, false},

	{"NO_CLUSTER_TO_JOIN", "all want to join", func(t *testing.T) (*site, *host) {
		s := newSite(t, datum(), 2, "--initial-cluster-state=existing")
		s.start(s.hosts...)
		s.hosts[0].AwaitMatch(t, "on n1, n2")
		return s, s.hosts[0]
	}, []way{{"To found", nil}}, false},
	{"NO_CLUSTER_TO_JOIN", "alone", alone(`rm -r $DATA`, "--initial-cluster-state=existing"), []way{{"To found", keys(0)}}, false},

	{"NOT_A_MEMBER", "a new host", func(t *testing.T) (*site, *host) {
		s := serving(t, datum(), 1)
		s.hosts = append(s.hosts, s.newHost("n2", "--initial-cluster-state=existing"))
		s.relist()
		s.start(s.hosts[1])
		return s, s.hosts[1]
	}, []way{{"To join", nil}}, false},
	{"NOT_A_MEMBER", "no replacement", func(t *testing.T) (*site, *host) {
		s := serving(t, datum(), 3, atOnce, "--replace-wiped-members=false")
		s.lose(s.hosts[2])
		s.start(s.hosts[2])
		return s, s.hosts[2]
	}, []way{{"To join", nil}}, true},

	{"JOINS", "the others restore", func(t *testing.T) (*site, *host) {
		s := newSite(t, datum(), 2, "--auto-members=http://127.0.0.1:*")
		s.hosts[0].set("--restore-id=first", "--restore-from=empty")
		s.start(s.hosts...)
		return s, s.hosts[1]
	}, []way{{"The member joins", func(s *site) { s.follow(s.advice(s.hosts[0], "RESTORE_NEEDS_MEMBER", "If n2"), s.hosts[0]) }}}, false},

	{"TRACES_UNREADABLE", "", func(t *testing.T) (*site, *host) {
		s := newSite(t, datum(), 1, "--restore-id=first", "--restore-from=empty")
		s.run(`ln -s backups backups`, s.hosts...)
		s.set("--backup-dir=" + s.path("backups"))
		s.start(s.hosts...)
		return s, s.hosts[0]
	}, []way{{"If the fault", func(s *site) { s.run(`rm backups`, s.hosts...) }}, {"To go on without", nil}}, false},

	{"RESTORE_NEEDS_MEMBER", "", func(t *testing.T) (*site, *host) {
		s, speaker := ordered("members", func(s *site) []*host { s.lose(s.hosts[2]); return s.hosts[:2] })(t)
		speaker.AwaitMatch(t, "it needs n3 .*on n1, n2")
		return s, speaker
	}, []way{{"If n3 can run", nil}, {"To leave n3 out", first(2)}, {"To cancel", first(2)}}, false},

	{"RESTORE_LACKS_SOURCE", "", ordered("typo.db", everybody), []way{{"If the right source", nil}, {"To cancel", nil}}, true},

	{"RESTORE_LACKS_ROOM", "", func(t *testing.T) (*site, *host) {
		must.BeRoot(t, "it mounts a disk")
		s := newSite(t, datum(), 1)
		disk := s.hosts[0].data()
		must.Succeed(t, os.Mkdir(disk, 0o700))
		must.Succeed(t, syscall.Mount("none", disk, "tmpfs", 0, "size=200m"))
		t.Cleanup(func() { must.Succeed(t, syscall.Unmount(disk, syscall.MNT_DETACH)) })
		s.start(s.hosts...)
		s.write(20)
		s.set("--restore-id=first", "--restore-from=members")
		s.start(s.hosts...)
		return s, s.hosts[0]
	}, []way{{"To go on", func(s *site) { s.run(`mount -o remount,size=1g $DATA`, s.hosts...) }}}, true},

	{"RESTORE_BESIDE_QUORUM", "", ordered("members", func(s *site) []*host {
		s.hosts[0].set("--initial-cluster=" + listOf(s.hosts[0]))
		return s.hosts[:1]
	}), []way{{"To replace", nil}, {"To cancel", nil}}, true},

	{"RESTORE_NEEDS_CHOICE", "", func(t *testing.T) (*site, *host) {
		s, speaker := ordered("members", func(s *site) []*host {
			forced(s)
			s.hosts[0].set("--force-new-cluster=false")
			return s.hosts
		})(t)
		speaker.AwaitMatch(t, `of different clusters: n1 has revision \d+ \(last`)
		return s, speaker
	}, []way{{"To keep the data of n1", nil}, {"To keep the data of n2", keys(20)}}, true},

	{"UNLISTED_MEMBER_HAS_MORE", "", func(t *testing.T) (*site, *host) {
		s := serving(t, datum(), 3, "--auto-members=http://127.0.0.1:*")
		all := s.hosts
		s.kill(all[1])
		s.hosts = []*host{all[0], all[2]}
		s.write(5)
		s.serves()
		s.lose(all[0])
		s.hosts = all[1:2]
		s.relist()
		s.set("--restore-id=first", "--restore-from=members")
		s.start(s.hosts...)
		return s, all[1]
	}, []way{{"To keep the data of n3", nil}, {"To keep the data of n2", keys(20)}}, true},

	{"RESTORE_DONE_BEFORE", "", func(t *testing.T) (*site, *host) {
		s := serving(t, datum(), 1)
		s.run(`etcdctl --endpoints=$CLIENT snapshot save backup.db`, s.hosts...)
		s.set("--backup-dir="+s.path("backups"), "--restore-id=first", "--restore-from="+s.path("backup.db"))
		s.start(s.hosts...)
		s.serves()
		s.lose(s.hosts...)
		s.start(s.hosts...)
		return s, s.hosts[0]
	}, []way{{"To restore the same", nil}}, false},

	{"RESTORE_RUNS", "", func(t *testing.T) (*site, *host) {
		s, _ := ordered("member:n1", everybody)(t)
		// Which member has to wait depends on the order of their steps.
		waits := -1
		must.Happen(t, "a member waits for the others", func() bool {
			waits = slices.IndexFunc(s.hosts, func(h *host) bool { return strings.Contains(h.LogOfThisProcess(), "reason=RESTORE_RUNS") })
			return waits >= 0
		})
		return s, s.hosts[waits]
	}, []way{{"The restore goes on", nil}}, false},

	{"CANCELLATION_NEEDS_MEMBER", "", func(t *testing.T) (*site, *host) {
		s, _ := ordered("member:n1", func(s *site) []*host {
			s.stop(s.hosts...)
			// After the consents, n1 fails to make this folder its data.
			s.run(`mkdir -p $DATA/next/obstacle`, s.hosts[0])
			return s.hosts
		})(t)
		must.Succeed(t, s.hosts[0].WaitEnd(must.Patience))
		s.run(`rm -r $DATA/next`, s.hosts[0])
		for _, h := range s.hosts {
			delete(h.flags, "--restore-id")
			delete(h.flags, "--restore-from")
		}
		s.start(s.hosts[1:]...)
		s.hosts[1].AwaitMatch(t, "data of n2, n3")
		return s, s.hosts[1]
	}, []way{{"If n1 can run", nil}, {"To go on with", func(s *site) { s.hosts = s.hosts[1:] }}}, true},
}
