// SPDX-License-Identifier: Apache-2.0

// Package alerts checks the alert rules for operators against recorded metrics of a real cluster.
package alerts

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"datum.dev/tests/fault"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

const (
	// The metrics are read every readInterval. Prometheus' tool is told that the time between two
	// readings is ruleInterval. So the test need not last as long as an alert's `for`.
	readInterval = 100 * time.Millisecond
	ruleInterval = 30 * time.Second
	readings     = 60
)

// Recording has the values of each series, in the order of the readings.
type Recording struct {
	series map[string][]string
	count  int
}

func (r *Recording) add(series, value string) {
	values := r.series[series]
	for len(values) < r.count {
		values = append(values, "_")
	}
	r.series[series] = append(values, value)
}

// Record reads the metrics of all members until there are enough readings.
func Record(t *testing.T, members []*launcher.Member) *Recording {
	t.Helper()
	recording := &Recording{series: map[string][]string{}}
	next := time.NewTicker(readInterval)
	defer next.Stop()
	for ; recording.count < readings; recording.count++ {
		pages := make([]string, len(members))
		var all sync.WaitGroup
		for i, member := range members {
			all.Go(func() { pages[i] = page(member) })
		}
		all.Wait()
		for i, member := range members {
			up := "0"
			if pages[i] != "" {
				up = "1"
			}
			recording.add(fmt.Sprintf(`up{instance="%s"}`, member.Name), up)
			recording.addPage(pages[i], member.Name)
		}
		<-next.C
	}
	return recording
}

// page returns the metrics page of the member, or "" if the member does not answer.
func page(member *launcher.Member) string {
	client := http.Client{Timeout: 5 * time.Second}
	answer, err := client.Get(member.ClientURL + "/metrics")
	if err != nil {
		return ""
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil || answer.StatusCode != http.StatusOK {
		return ""
	}
	return string(text)
}

func (r *Recording) addPage(text, instance string) {
	lines := bufio.NewScanner(strings.NewReader(text))
	for lines.Scan() {
		line := lines.Text()
		space := strings.LastIndex(line, " ")
		if strings.HasPrefix(line, "#") || space < 0 {
			continue
		}
		name, labels, _ := strings.Cut(line[:space], "{")
		labels = strings.TrimSuffix(labels, "}")
		if labels != "" {
			labels += ","
		}
		r.add(fmt.Sprintf(`%s{%sinstance="%s"}`, name, labels, instance), line[space+1:])
	}
}

// expect fails the test unless exactly these alerts fire at the end of the recording.
func (r *Recording) expect(t *testing.T, rules, job string, names ...string) {
	t.Helper()
	firing := []any{}
	for _, name := range names {
		firing = append(firing, map[string]any{"labels": fmt.Sprintf(`{alertname="%s"}`, name), "value": 1})
	}
	r.test(t, rules, job, []any{map[string]any{
		"expr":        `group by (alertname) (ALERTS{alertstate="firing"})`,
		"eval_time":   r.end(),
		"exp_samples": firing,
	}})
}

// withoutSilentTargets leaves out the members that never answer, as Kubernetes does with a Pending pod.
func (r *Recording) withoutSilentTargets() *Recording {
	series := maps.Clone(r.series)
	maps.DeleteFunc(series, func(labels string, values []string) bool {
		return strings.HasPrefix(labels, "up{") && !slices.Contains(values, "1")
	})
	return &Recording{series: series, count: r.count}
}

// end is the time of the last reading.
func (r *Recording) end() string { return (time.Duration(r.count-1) * ruleInterval).String() }

var methodOfResults = regexp.MustCompile(`^grpc_server_handled_total\{.*grpc_method="(\w+)"`)

// withoutIdleMethods leaves out the results of methods that nobody has called. They are a thousand
// series of zeros for each member. Two such methods stay, to show that they cause no alert.
func (r *Recording) withoutIdleMethods() map[string][]string {
	methods := map[string]bool{"Txn": true, "Watch": true}
	counts := func(value string) bool { return value != "0" && value != "_" }
	for labels, values := range r.series {
		if found := methodOfResults.FindStringSubmatch(labels); found != nil && slices.ContainsFunc(values, counts) {
			methods[found[1]] = true
		}
	}
	kept := map[string][]string{}
	for labels, values := range r.series {
		if found := methodOfResults.FindStringSubmatch(labels); found == nil || methods[found[1]] {
			kept[labels] = values
		}
	}
	return kept
}

// test runs tests of queries (Prometheus' promql_test_case) on the recording.
func (r *Recording) test(t *testing.T, rules, job string, queries []any) {
	t.Helper()
	rulesText, err := os.ReadFile(rules)
	if err != nil {
		t.Fatal(err)
	}
	expressions := fmt.Sprint(string(rulesText), queries)
	var input []any
	for labels, values := range r.withoutIdleMethods() {
		// Each series costs promtool CPU time, and most of them are in no expression.
		name, _, _ := strings.Cut(labels, "{")
		if !strings.Contains(expressions, name) && !strings.Contains(expressions, "__name__") {
			continue
		}
		input = append(input, map[string]any{
			"series": strings.Replace(labels, "{", `{job="`+job+`",`, 1),
			"values": strings.Join(values, " "),
		})
	}
	text, err := json.Marshal(map[string]any{
		"rule_files":          []string{rules},
		"evaluation_interval": ruleInterval.String(),
		"tests": []any{map[string]any{
			"interval":         ruleInterval.String(),
			"input_series":     input,
			"promql_expr_test": queries,
		}},
	})
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "test.yaml")
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	promtool := exec.Command(os.Getenv("PROMTOOL"), "test", "rules", path)
	promtool.Env = append(os.Environ(), "GOGC=400") // its garbage collector would take half of its time
	if out, err := promtool.CombinedOutput(); err != nil {
		t.Errorf("job %s, %s: %v\n%s", job, rules, err, out)
	}
}

// load writes and reads a few keys, so that there are requests to measure, until the test calls the
// result or ends.
func load(t *testing.T, cluster *launcher.Cluster) (stop func()) {
	client, err := launcher.Connect(cluster.Endpoints()...)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for i := 0; ctx.Err() == nil; i++ {
			// Errors are ignored, because some of the alerts are about them.
			call, end := context.WithTimeout(ctx, time.Second)
			_, _ = client.Put(call, fmt.Sprint("key", i%100), "value")
			_, _ = client.Get(call, "key1")
			end()
			time.Sleep(20 * time.Millisecond)
		}
	}()
	stop = sync.OnceFunc(func() {
		cancel()
		<-done
		_ = client.Close()
	})
	t.Cleanup(stop)
	return stop
}

// expectBoth checks our rules and etcd's with the same recording.
func expectBoth(t *testing.T, recording *Recording, ours, etcds []string) {
	t.Helper()
	recording.expect(t, os.Getenv("DATUM_ALERTS"), "datum", ours...)
	recording.expect(t, os.Getenv("ETCD_ALERTS"), "etcd", etcds...)
}

func TestAlertsOfAClusterThatLosesItsMembers(t *testing.T) {
	t.Parallel()
	cluster := launcher.ForTest(t, 3)
	stopLoad := load(t, cluster)
	expectBoth(t, Record(t, cluster.Members), nil, nil)

	leader, err := cluster.Leader(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := leader.Kill9(); err != nil {
		t.Fatal(err)
	}
	if _, err := cluster.Leader(t.Context()); err != nil {
		t.Fatal(err)
	}
	recording := Record(t, cluster.Members)
	expectBoth(t, recording, []string{"DatumMemberDown"}, []string{"etcdMembersDown"})
	recording.withoutSilentTargets().expect(t, os.Getenv("DATUM_ALERTS"), "datum", "DatumMemberMissing")

	// Without a quorum each request fails, and that has its own alerts.
	stopLoad()
	follower, err := cluster.Follower(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := follower.Kill9(); err != nil {
		t.Fatal(err)
	}
	recording = Record(t, cluster.Members)
	expectBoth(t, recording,
		[]string{"DatumMemberDown", "DatumQuorumLost", "DatumNoLeader"},
		[]string{"etcdMembersDown", "etcdInsufficientMembers", "etcdNoLeader"})
	recording.withoutSilentTargets().expect(t, os.Getenv("DATUM_ALERTS"), "datum",
		"DatumMemberMissing", "DatumQuorumLost", "DatumNoLeader")
}

// queries returns the queries of a Grafana dashboard.
func queries(t *testing.T, path string) []string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var found []string
	var collect func(value any)
	collect = func(value any) {
		switch value := value.(type) {
		case map[string]any:
			if query, ok := value["expr"].(string); ok {
				found = append(found, query)
			}
			for _, part := range value {
				collect(part)
			}
		case []any:
			for _, part := range value {
				collect(part)
			}
		}
	}
	var dashboard any
	if err := json.Unmarshal(text, &dashboard); err != nil {
		t.Fatal(err)
	}
	collect(dashboard)
	return found
}

func TestEachQueryOfTheDashboardHasAResult(t *testing.T) {
	t.Parallel()
	cluster := launcher.ForTest(t, 3)
	load(t, cluster)
	recording := Record(t, cluster.Members)
	variables := strings.NewReplacer("$job", "datum", "$instance", ".*", "$__rate_interval", "5m",
		"$__interval", "1m", "$__range", "15m")
	var tests []any
	for _, query := range queries(t, os.Getenv("DATUM_DASHBOARD")) {
		// Such a query shows only problems, and a healthy cluster has none.
		query = strings.TrimSuffix(query, " > 0")
		tests = append(tests, map[string]any{
			"expr":        "group(" + variables.Replace(query) + ")",
			"eval_time":   recording.end(),
			"exp_samples": []any{map[string]any{"labels": "{}", "value": 1}},
		})
	}
	if len(tests) < 10 {
		t.Fatalf("the dashboard has only %d queries", len(tests))
	}
	recording.test(t, os.Getenv("DATUM_ALERTS"), "datum", tests)
}

func TestAlertsOfAFullStore(t *testing.T) {
	t.Parallel()
	cluster := launcher.ForTest(t, 1, "--quota-backend-bytes=1000000")
	client, err := launcher.Connect(cluster.Endpoints()...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	value := strings.Repeat("x", 10_000)
	for i := 0; ; i++ {
		if _, err := client.Put(t.Context(), fmt.Sprint(i), value); err != nil {
			break
		}
	}
	expectBoth(t, Record(t, cluster.Members),
		[]string{"DatumAlarmRaised", "DatumQuotaNearlyUsed"}, []string{"etcdDatabaseQuotaLowSpace"})
}

func TestAlertsOfAFullDisk(t *testing.T) {
	t.Parallel()
	must.BeRoot(t, "it mounts a disk")
	disk, err := fault.NewDisk("alerts", 1024)
	if err != nil {
		t.Fatal(err)
	}
	defer disk.Close()
	cluster, err := launcher.StartWith(launcher.Options{Members: 1,
		Binary: os.Getenv(launcher.ServerVariable), Places: []launcher.Place{{Directory: disk.Path}}})
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.End(t)
	if err := disk.WaitForSpare(); err != nil {
		t.Fatal(err)
	}
	if err := disk.Fill(1 << 20); err != nil {
		t.Fatal(err)
	}
	until := time.Now().Add(time.Minute)
	for !strings.Contains(page(cluster.Member(0)), `alarm_type="NOSPACE"`) && time.Now().Before(until) {
		time.Sleep(readInterval)
	}
	// etcd has no rule for the disk.
	expectBoth(t, Record(t, cluster.Members), []string{"DatumAlarmRaised", "DatumDiskNearlyFull"}, nil)
}
