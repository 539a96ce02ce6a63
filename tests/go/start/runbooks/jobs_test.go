// SPDX-License-Identifier: Apache-2.0

package runbooks

import (
	"context"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/must"
)

// Both products refuse a change of members in the first 5 s of a connection.
const patiently = `patiently() { until etcdctl --endpoints=$ENDPOINTS "$@"; do sleep 0.5; done; }
id() { etcdctl --endpoints=$ENDPOINTS member list | awk -F', ' -v name="$1" '$3 == name || $4 == name {print $1}'; }
`

const restore = `etcdutl snapshot restore backup.db --name $NAME --initial-cluster $CLUSTER --initial-advertise-peer-urls $PEER `

// A job begins with a cluster that has 20 keys. Afterwards s.hosts must serve s.keys keys.
type job struct {
	manual, name string
	size         int
	do           func(s *site)
}

var jobs = []job{
	{"etcd", "restart each member in turn", 3, func(s *site) {
		for _, h := range s.hosts {
			s.start(h)
			s.serves()
		}
	}},
	{"etcd", "start again after a power cut", 3, func(s *site) {
		s.kill(s.hosts...)
		s.start(s.hosts...)
	}},
	{"etcd", "restore all members with a new token", 3, func(s *site) {
		s.save()
		s.lose(s.hosts...)
		s.run(restore+`--data-dir $DATA --initial-cluster-token second`, s.hosts...)
		s.start(s.hosts...)
	}},
	{"etcd", "restore with a bump, under a password", 1, func(s *site) {
		s.turnOnAuthentication()
		s.save()
		s.lose(s.hosts...)
		s.run(`etcdutl snapshot status backup.db -w table; `+restore+`--data-dir $DATA --bump-revision 1000000000 --mark-compacted`, s.hosts...)
		s.start(s.hosts...)
		s.serves()
		s.run(`! etcdctl --endpoints=$CLIENT put anybody may`, s.hosts...)
	}},
	{"etcd", "restore on other hosts", 1, func(s *site) {
		s.save()
		s.lose(s.hosts...)
		s.hosts = []*host{s.newHost("m1"), s.newHost("m2"), s.newHost("m3")}
		s.relist()
		s.run(restore+`--data-dir $DATA`, s.hosts...)
		s.start(s.hosts...)
	}},
	{"etcd", "add a learner, and promote it", 1, func(s *site) { s.grow("n2") }},
	{"etcd", "replace a failed host", 3, func(s *site) {
		s.lose(s.hosts[2])
		s.remove(s.hosts[2])
		s.add(s.newHost("n4"), "")
	}},
	{"etcd", "remove the leader", 3, func(s *site) {
		leader := s.leader()
		s.remove(leader)
		must.Succeed(s, leader.WaitEnd(must.Patience))
	}},
	{"etcd", "update a peer URL, and restart there", 3, func(s *site) {
		moved := s.hosts[2]
		s.stop(moved)
		s.readdress(moved)
		s.run(patiently+`patiently member update $(id $NAME) --peer-urls=$PEER`, moved)
		s.relist()
		s.start(moved)
	}},
	{"etcd", "give two of three hosts new addresses", 3, func(s *site) {
		s.stop(s.hosts...)
		s.readdress(s.hosts[0])
		s.readdress(s.hosts[1])
		s.relist()
		s.start(s.hosts...)
		s.call(s.hosts[2], "a write", func(ctx context.Context, client *clientv3.Client) error {
			_, err := client.Put(ctx, "probe", "")
			return err
		})
		s.run(`ENDPOINTS=`+s.hosts[2].ClientURL+"\n"+patiently+`patiently member update $(id $NAME) --peer-urls=$PEER`, s.hosts[:2]...)
		s.start(s.hosts...)
	}},
	{"etcd", "rename a host", 3, func(s *site) {
		s.hosts[2].set("--name=n3.example.org")
		s.relist()
		s.start(s.hosts[2])
		s.serves()
		s.run(`etcdctl --endpoints=$CLIENT member list | grep "started, $NAME,"`, s.hosts[2])
	}},
	{"etcd", "move a stopped member to another disk", 3, func(s *site) {
		moved := s.hosts[1]
		s.stop(moved)
		s.run(`cp -a $DATA $DATA.new; rm -r $DATA`, moved)
		moved.set("--data-dir=" + moved.data() + ".new")
		s.start(moved)
	}},
	{"etcd", "copy a directory while it is in use, and again after the stop", 1, func(s *site) {
		h := s.hosts[0]
		s.run(`cp -a $DATA $DATA.new || true`, h) // a file may vanish meanwhile
		s.call(h, "large writes", func(ctx context.Context, client *clientv3.Client) (err error) {
			for i := 0; i < 150 && err == nil; i++ {
				_, err = client.Put(context.WithoutCancel(ctx), "large", strings.Repeat("x", 1<<20))
			}
			return err
		})
		s.write(5)
		s.stop(h)
		s.run(`cp -a $DATA/. $DATA.new`, h)
		h.set("--data-dir=" + h.data() + ".new")
		s.start(h)
	}},
	{"etcd", "compact, and defragment a stopped member", 1, func(s *site) {
		s.run(`etcdctl --endpoints=$CLIENT compact 10; etcdctl --endpoints=$CLIENT defrag; etcdctl --endpoints=$CLIENT alarm disarm`, s.hosts...)
		s.stop(s.hosts...)
		s.run(`etcdutl defrag --data-dir $DATA`, s.hosts...)
		s.start(s.hosts...)
	}},
	{"etcd", "delete all data under running members", 3, func(s *site) {
		// A member that notices the loss in time fetches the state again, and then keeps that last copy.
		for _, h := range s.hosts {
			must.Succeed(s, h.Pause())
		}
		s.run(`find $DATA -mindepth 1 -delete`, s.hosts...)
		s.kill(s.hosts...)
		s.keys = 0
		s.start(s.hosts...)
	}},
	{"Kubernetes", "restore with the directory before the verb, and no name", 1, func(s *site) {
		s.save()
		s.stop(s.hosts...)
		s.set("--data-dir=" + s.path("restored"))
		s.run(`etcdutl --data-dir $DATA snapshot restore backup.db --initial-cluster default=$PEER --initial-advertise-peer-urls $PEER`, s.hosts...)
		s.start(s.hosts...)
	}},
	{"Kubernetes", "replace a failed member under its old name and address", 3, func(s *site) {
		failed := s.hosts[0]
		s.lose(failed)
		s.remove(failed)
		s.add(failed, "")
	}},
	{"Kubernetes", "restore in place, after member/ was removed", 1, func(s *site) {
		s.turnOnAuthentication()
		s.save()
		s.stop(s.hosts...)
		s.run(`rm -r $DATA/member; `+restore+`--data-dir $DATA`, s.hosts...)
		s.start(s.hosts...)
		s.serves()
		s.run(`! etcdctl --endpoints=$CLIENT put anybody may`, s.hosts...)
	}},
	{"kubeadm", "join two control planes", 1, func(s *site) {
		s.grow("n2")
		s.grow("n3")
	}},
	{"kubeadm", "reset a control plane, and join it again", 3, func(s *site) {
		reset := s.hosts[2]
		s.remove(reset)
		s.stop(reset)
		s.run(`rm -rf $DATA/*`, reset)
		s.add(reset, "--learner")
	}},
	{"kubeadm", "put the directory back after a failed upgrade", 1, func(s *site) {
		s.stop(s.hosts...)
		s.run(`cp -r $DATA saved`, s.hosts...)
		s.start(s.hosts...)
		s.write(5)
		s.keys -= 5
		s.stop(s.hosts...)
		s.run(`rm -r $DATA; cp -r saved $DATA`, s.hosts...)
		s.start(s.hosts...)
	}},
	{"kubeadm", "move member/ of a restored directory into place", 3, func(s *site) {
		s.save()
		s.stop(s.hosts...)
		s.run(restore+`--data-dir $DATA.new; mv $DATA/member $DATA.old; mv $DATA.new/member $DATA/`, s.hosts...)
		s.start(s.hosts...)
	}},
	{"kubeadm", "move all of a restored directory into place", 1, func(s *site) {
		s.save()
		s.stop(s.hosts...)
		s.run(restore+`--data-dir $DATA.new; rm -r $DATA/member; mv $DATA.new/* $DATA/`, s.hosts...)
		s.start(s.hosts...)
	}},
	{"kubespray", "save the survivor of a lost quorum, restore it alone, and add a host", 3, func(s *site) {
		s.lose(s.hosts[1:]...)
		s.hosts = s.hosts[:1]
		s.run(`etcdctl --endpoints=$CLIENT snapshot save backup.db`, s.hosts...)
		s.lose(s.hosts...)
		s.relist()
		s.run(restore+`--data-dir $DATA`, s.hosts...)
		s.start(s.hosts...)
		s.serves()
		s.add(s.newHost("n2"), "")
	}},
	{"kubespray", "reset all hosts in turn, and deploy again", 3, func(s *site) {
		s.lose(s.hosts[:2]...)
		s.start(s.hosts[:2]...)
		for _, h := range s.hosts[:2] {
			// etcd ends here.
			must.Happen(s, h.name()+" meets the old member", func() bool {
				return !h.Running() || strings.Contains(h.LogOfThisProcess(), "waiting to join")
			})
		}
		s.lose(s.hosts[2])
		s.keys = 0
		s.start(s.hosts...)
	}},
	{"k3s", "reset the cluster to one member, and join another one again", 3, func(s *site) {
		s.stop(s.hosts...)
		other := s.hosts[1]
		s.hosts = s.hosts[:1]
		s.set("--force-new-cluster")
		s.start(s.hosts...)
		s.serves()
		s.set("--force-new-cluster=false")
		s.start(s.hosts...)
		s.serves()
		s.lose(other)
		s.add(other, "--learner")
	}},
	{"k3s", "restore one member, and start it with a reset", 3, func(s *site) {
		s.save()
		s.stop(s.hosts...)
		s.hosts = s.hosts[:1]
		s.relist()
		s.run(`mv $DATA $DATA-old; `+restore+`--data-dir $DATA`, s.hosts...)
		s.set("--force-new-cluster")
		s.start(s.hosts...)
	}},
	{"Talos", "wipe all hosts, bootstrap one from a backup, and join another", 3, func(s *site) {
		s.save()
		s.lose(s.hosts...)
		other := s.hosts[1]
		s.hosts = s.hosts[:1]
		s.relist()
		s.run(restore+`--data-dir $DATA --skip-hash-check`, s.hosts...)
		s.start(s.hosts...)
		s.serves()
		s.add(other, "--learner")
	}},
	{"Talos", "give up leadership, and leave", 3, func(s *site) {
		leader := s.leader()
		next := s.hosts[(slices.Index(s.hosts, leader)+1)%3]
		s.run(patiently+`etcdctl --endpoints=$CLIENT move-leader $(id `+next.name()+`)`, leader)
		s.remove(leader)
	}},
}

func (s *site) leader() *host {
	for _, h := range s.hosts {
		if strings.Contains(s.run(`etcdctl --endpoints=$CLIENT endpoint status`, h), ", true, false, ") {
			return h
		}
	}
	s.Fatal("no member leads")
	return nil
}

func (s *site) remove(h *host) {
	s.hosts = slices.DeleteFunc(slices.Clone(s.hosts), func(one *host) bool { return one == h })
	s.run(patiently+`member=$(id $NAME); while [ -n "$(id $NAME)" ]; do
		etcdctl --endpoints=$ENDPOINTS member remove $member || sleep 0.5; done`, h)
}

func (s *site) add(h *host, flag string) {
	s.run(patiently+`patiently member add $NAME --peer-urls=$PEER `+flag, h)
	grown := append(slices.Clone(s.hosts), h)
	h.set("--initial-cluster="+listOf(grown...), "--initial-cluster-state=existing")
	s.start(h)
	if flag == "--learner" {
		s.run(patiently+`patiently member promote $(id $PEER)`, h)
	}
	s.hosts = grown
}

func (s *site) grow(name string) { s.add(s.newHost(name), "--learner") }

func runJobs(t *testing.T, programs product, wanted func(job) bool) {
	for _, job := range jobs {
		if !wanted(job) {
			continue
		}
		t.Run(job.manual+": "+job.name, func(t *testing.T) {
			t.Parallel()
			s := serving(t, programs, job.size)
			job.do(s)
			s.serves()
		})
	}
}

// These need neither a change of members nor much data.
func isShort(j job) bool {
	return strings.Contains(j.name, "into place") || strings.HasPrefix(j.name, "restore with") ||
		j.name == "rename a host" || j.name == "give two of three hosts new addresses"
}

func TestShortJobs(t *testing.T) { runJobs(t, datum(), isShort) }

func TestLongJobs(t *testing.T) { runJobs(t, datum(), func(j job) bool { return !isShort(j) }) }

// The control: each job is one that works with etcd.
func TestJobsOnEtcd(t *testing.T) { runJobs(t, etcd(t), func(job) bool { return true }) }

// Talos's manual copies this file if the cluster has no quorum. Datum has only a placeholder there.
func TestARestoreOfThePlaceholderNamesTheCommandThatSavesTheData(t *testing.T) {
	s := serving(t, datum(), 1)
	s.stop(s.hosts...)
	said, err := s.try(s.hosts[0], `cp $DATA/member/snap/db backup.db; `+restore+`--data-dir new --skip-hash-check`)
	if err == nil || !strings.Contains(said, "`datumctl snapshot save --data-dir=DIR FILE`") {
		t.Fatal(err, said)
	}
}
