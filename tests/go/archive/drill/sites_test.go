// SPDX-License-Identifier: Apache-2.0

package drill

import (
	"encoding/json"
	"fmt"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

const asRoot = "--user=root:" + launcher.Password

// Two sites of one server each. The standby follows a copy of the archive, so it lags exactly as
// long as the test wants.
type sites struct {
	*testing.T
	primary         *launcher.Member
	standby         string // its endpoint
	archive, copied string
}

func ctl(t *testing.T, arguments ...string) string {
	t.Helper()
	return run(t, launcher.DatumctlBinary(), append(arguments, "--dial-timeout=30s", "--command-timeout=60s")...)
}

type archiveStatus struct {
	Revision        int64
	RecoverableFrom int64 `json:"recoverable_from_ms"`
}

func statusOf(t *testing.T, flags ...string) (status archiveStatus) {
	t.Helper()
	must.Succeed(t, json.Unmarshal([]byte(ctl(t, append(flags, "archive", "status", "-w", "json")...)), &status))
	return status
}

func awaitStandby(t *testing.T, revision int64, flags ...string) {
	t.Helper()
	must.Happen(t, "the standby catches up", func() bool { return statusOf(t, flags...).Revision >= revision })
}

// startSites returns when both have authentication on, and v=old.
func startSites(t *testing.T) *sites {
	s := &sites{T: t, archive: t.TempDir(), copied: t.TempDir()}
	cluster := launcher.ForTest(t, 1, "--archive-url=file://"+s.archive, "--bcrypt-cost=4")
	must.Succeed(t, cluster.TurnOnAuthentication(t.Context()))
	s.primary = cluster.Member(0)
	revision := s.put("v", "old")
	must.Succeed(t, s.primary.Pause())
	s.copyArchive()
	must.Succeed(t, s.primary.Resume())

	ports := must.Return[[]int](t)(launcher.FreePorts(2))
	s.standby = fmt.Sprint("127.0.0.1:", ports[0])
	peer := fmt.Sprint("http://127.0.0.1:", ports[1])
	standby := launch(t, "standby", launcher.ServerBinary(), "--standby-of=file://"+s.copied,
		"--listen-client-urls=http://"+s.standby, "--advertise-client-urls=http://"+s.standby,
		"--listen-peer-urls="+peer, "--initial-advertise-peer-urls="+peer)
	must.Succeed(t, standby.WaitReady(must.Patience))
	awaitStandby(t, revision, "--endpoints="+s.standby, asRoot)
	return s
}

func (s *sites) endpoints() []string { return []string{s.primary.Endpoint(), s.standby} }

func (s *sites) onPrimary(arguments ...string) string {
	s.Helper()
	return ctl(s.T, append(arguments, "--endpoints="+s.primary.Endpoint(), asRoot)...)
}

// put returns the revision when the archive can restore it.
func (s *sites) put(name, value string) int64 {
	var response struct{ Header struct{ Revision int64 } }
	must.Succeed(s, json.Unmarshal([]byte(s.onPrimary("put", "/shop/"+name, value, "-w", "json")), &response))
	must.Happen(s, "the write is archived", func() bool {
		status := statusOf(s.T, "--endpoints="+s.primary.Endpoint(), asRoot)
		return status.Revision >= response.Header.Revision && status.RecoverableFrom != 0
	})
	return response.Header.Revision
}

// copyArchive makes hard links, so that the standby never sees half an object.
func (s *sites) copyArchive() { run(s.T, "cp", "-Rlu", s.archive+"/.", s.copied) }
