// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"errors"
	"fmt"
	"net/url"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"datum.dev/tests/nacos"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// withEphemeralInstances lets the client register and subscribe, through a restart of its member.
func (s *scene) withEphemeralInstances(command []string) {
	t := s.t
	must.Succeed(t, s.cluster.TurnOnAuthentication(t.Context()))
	s.token = must.Return[nacos.HTTP](t)(s.on(0).LogIn("app", launcher.Password)).Token
	addOther := func(ip string) {
		must.Return[nacos.Response](t)(s.on(0).Call("POST", "/nacos/v1/ns/instance",
			url.Values{"serviceName": {"cart"}, "ip": {ip}, "port": {"80"}, "ephemeral": {"false"}}, nil))
	}
	s.program = start(t, command, s.cluster, "app")
	s.do("subscribe", "cart")
	s.do("join", "cart", "10.0.0.1")
	addOther("10.0.0.2")
	s.await(t, "instances", "10.0.0.1 10.0.0.2")

	must.Succeed(t, errors.Join(s.cluster.Member(0).Kill9(), s.cluster.RestartAll()))
	addOther("10.0.0.3")
	// A renewal shows that the client holds its instance again. Python takes up to 30 s for that.
	must.Happen(t, "the client is back", func() bool {
		time.Sleep(500 * time.Millisecond)
		return must.Return[float64](t)(s.cluster.Member(0).Metric("etcd_debugging_lease_renewed_total")) > 0
	})
	s.await(t, "instances", "10.0.0.1 10.0.0.2 10.0.0.3")
	s.do("leave", "cart", "10.0.0.1")
	s.await(t, "instances", "10.0.0.2 10.0.0.3")
}

// withRefusedServices is for clients with gRPC, which register all services again after a restart.
// They repeat the refused ones too, in any order.
func (s *scene) withRefusedServices(command []string) {
	const services, group = 6, "/nacos/service/public/DEFAULT_GROUP/"
	t, member := s.t, s.cluster.Member(0)
	member.Datumctl().Output(t, "limit", "set", "tiny", "--prefix="+group+"refused", "--bytes=1")
	store := must.Return[*clientv3.Client](t)(member.Connect())
	defer store.Close()
	s.program = start(t, command, s.cluster, "")
	for i := range services {
		s.do("join", fmt.Sprint("allowed", i), "10.0.0.1")
	}
	for i := range services {
		if result, _ := s.ask("join", fmt.Sprint("refused", i), "10.0.0.1"); result == "true" {
			t.Fatal("a registration has passed the limit")
		}
	}
	revision := must.Return[*clientv3.GetResponse](t)(store.Get(t.Context(), group)).Header.Revision
	must.Succeed(t, errors.Join(member.Kill9(), s.cluster.RestartAll()))
	must.Happen(t, "the new connection has all allowed services", func() bool {
		taken, err := store.Get(t.Context(), group, clientv3.WithPrefix(), clientv3.WithMinModRev(revision+1))
		return err == nil && len(taken.Kvs) == services
	})
}
