// SPDX-License-Identifier: Apache-2.0

package console

import (
	"context"
	"fmt"
	"maps"
	"math"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

type sample struct {
	Reads  float64 `json:"reads_per_second"`
	Writes float64 `json:"writes_per_second"`
	P50    float64 `json:"latency_p50_ms"`
	P99    float64 `json:"latency_p99_ms"`
}

type healthView struct {
	Members []struct {
		Source  source   `json:"source"`
		Samples []sample `json:"samples"`
		Backups *struct {
			IntervalMs      int64 `json:"interval_ms,string"`
			LastSuccessAtMs int64 `json:"last_success_at_ms,string"`
		} `json:"backups"`
		Certificates []struct {
			Flag        string `json:"flag"`
			ExpiresAtMs int64  `json:"expires_at_ms,string"`
		} `json:"certificates"`
		QuotaBytes int64 `json:"quota_bytes,string"`
	} `json:"members"`
	Alarms []struct {
		MemberID uint64 `json:"member_id,string"`
		Type     string `json:"type"`
	} `json:"alarms"`
	Prefixes []struct {
		Prefix []byte `json:"prefix"`
	} `json:"prefixes"`
	LeaseCount int      `json:"lease_count,string"`
	Leases     []string `json:"leases"`
}

func (c caller) health() (view healthView, err error) {
	err = c.post("/datum/v1/health", struct{}{}, &view)
	return view, err
}

func TestLoadCountsTheCallsOfClientsButNotTheConsoles(t *testing.T) {
	cluster := launcher.ForTest(t, 2, flags...)
	asking := caller{member: cluster.Member(0)}
	_, err := connect(t, cluster, cluster.Member(1), "").Put(inTime(t), "key", "value")
	must.Succeed(t, err)
	must.Succeed(t, asking.post("/v3/kv/range", map[string][]byte{"key": []byte("key")}, &struct{}{}))
	_, _ = asking.cluster()
	_, _ = asking.watchers("key")
	_, _ = asking.health()
	// Only now, so that the other tests run while the first sample takes its ten seconds.
	t.Parallel()

	// A late sample covers more than ten seconds, so one call may count as less than one.
	calls := func(perSecond float64) int { return int(math.Ceil(10*perSecond - 0.001)) }
	must.Eventually(t, "the load", func(context.Context) error {
		view, err := asking.health()
		if err != nil {
			return err
		}
		for i, want := range [][2]int{{1, 0}, {0, 1}} {
			var got [2]int
			for _, each := range view.Members[i].Samples {
				got[0] += calls(each.Reads)
				got[1] += calls(each.Writes)
				if (each.P50 > 0) != (each.Reads+each.Writes > 0) || each.P99 < each.P50 {
					t.Fatalf("the latency does not fit: %+v", each)
				}
			}
			if got != want || len(view.Members[i].Samples) == 0 {
				time.Sleep(200 * time.Millisecond)
				return must.NotYet("the load of member %d is %+v", i, view.Members[i])
			}
		}
		return nil
	})
}

func TestHealthHasBackupsAlarmsPrefixesAndLeases(t *testing.T) {
	t.Parallel()
	ctx := inTime(t)
	cluster := launcher.ForTest(t, 1, flags...)
	member := cluster.Member(0)
	client := connect(t, cluster, member, "")
	var firstLeases []string
	for id := int64(1); id <= 25; id++ {
		_, err := pb.NewLeaseClient(client.ActiveConnection()).LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: id, TTL: 3600})
		must.Succeed(t, err)
		_, err = client.Put(ctx, fmt.Sprint("shop/db/", id), "value")
		must.Succeed(t, err)
		if id <= 20 {
			firstLeases = append(firstLeases, fmt.Sprint(id))
		}
	}
	_, err := pb.NewMaintenanceClient(client.ActiveConnection()).Alarm(ctx,
		&pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: 7, Alarm: pb.AlarmType_NOSPACE})
	must.Succeed(t, err)
	view, err := caller{member: member}.health()
	must.Succeed(t, err)
	if view.LeaseCount != 25 || !slices.Equal(view.Leases, firstLeases) ||
		len(view.Alarms) != 1 || view.Alarms[0].MemberID != 7 || view.Alarms[0].Type != "NOSPACE" ||
		view.Members[0].Backups != nil || len(view.Members[0].Certificates) != 0 {
		t.Errorf("the health is %+v", view)
	}

	began := time.Now().Add(-time.Second).UnixMilli()
	must.Succeed(t, member.Stop())
	must.Succeed(t, member.Restart("--backup-dir="+t.TempDir(), "--backup-interval=1h"))
	must.Eventually(t, "a backup", func(context.Context) error {
		view, err := caller{member: member}.health()
		if err != nil {
			return err
		}
		backups := view.Members[0].Backups
		if backups.IntervalMs != time.Hour.Milliseconds() || backups.LastSuccessAtMs < began ||
			backups.LastSuccessAtMs > time.Now().UnixMilli() ||
			len(view.Prefixes) != 1 || string(view.Prefixes[0].Prefix) != "shop/db/" {
			return must.NotYet("the health is %+v with %+v", view, backups)
		}
		return nil
	})
}

func TestCertificatesAreThoseInUse(t *testing.T) {
	t.Parallel()
	began := time.Now()
	cluster, err := launcher.StartWith(launcher.Options{
		Members: 2, Binary: launcher.ServerBinary(), Flags: flags, TLS: true})
	must.Succeed(t, err)
	defer cluster.End(t)
	expiries := func() map[string]int64 {
		byFlag := map[string]int64{}
		must.Eventually(t, "the certificates", func(context.Context) error {
			view, err := caller{member: cluster.Member(0)}.health()
			if err != nil {
				return err
			}
			// On a busy machine, a healthy member may miss the deadline of a report.
			if view.Members[1].Source.Outcome != "" {
				return must.NotYet("%+v", view)
			}
			for _, certificate := range view.Members[1].Certificates {
				byFlag[certificate.Flag] = certificate.ExpiresAtMs
			}
			return nil
		})
		return byFlag
	}
	before := expiries()
	if got := slices.Sorted(maps.Keys(before)); !slices.Equal(got,
		[]string{"--cert-file", "--peer-cert-file", "--peer-trusted-ca-file", "--trusted-ca-file"}) {
		t.Errorf("the flags are %q", got)
	}
	for flag, expiry := range before {
		if made := time.UnixMilli(expiry).Add(-24 * time.Hour); made.Unix() < began.Unix() || made.After(time.Now()) {
			t.Errorf("%s expires at %v", flag, time.UnixMilli(expiry))
		}
	}

	// An expiry has whole seconds.
	time.Sleep(time.Second)
	files := cluster.Member(1).Certificates
	renewed, err := cluster.Certificates.PeerFlagsFor("127.0.0.1")
	must.Succeed(t, err)
	for i, path := range []string{files.ServerCertificate, files.ServerKey} {
		_, made, _ := strings.Cut(renewed[i], "=")
		must.Succeed(t, os.Rename(made, path))
	}
	after := expiries()
	if after["--cert-file"] <= before["--cert-file"] || after["--trusted-ca-file"] != before["--trusted-ca-file"] {
		t.Errorf("the expiries were %v, and are %v after a renewal", before, after)
	}
}
