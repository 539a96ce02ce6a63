// SPDX-License-Identifier: Apache-2.0

package nacos

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// memoryOf returns a field of /proc/PID/status in bytes: VmRSS, or its peak VmHWM.
func memoryOf(t testing.TB, member *launcher.Member, field string) int {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", member.Pid()))
	must.Succeed(t, err)
	_, rest, _ := strings.Cut(string(status), field+":")
	var kibibytes int
	_, err = fmt.Sscan(rest, &kibibytes)
	must.Succeed(t, err)
	return kibibytes << 10
}

// sendPoll and readPoll use a bare connection, which needs no goroutine.
func sendPoll(connection net.Conn, body string) error {
	_, err := fmt.Fprintf(connection, "POST %s/listener HTTP/1.1\r\nHost: nacos\r\n"+
		"Long-Pulling-Timeout: 120000\r\nContent-Type: application/x-www-form-urlencoded\r\n"+
		"Content-Length: %d\r\n\r\n%s", ConfigsPath, len(body), body)
	return err
}

func readPoll(connection net.Conn) ([]Config, error) {
	response, err := http.ReadResponse(bufio.NewReaderSize(connection, 512), nil)
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		return nil, &Refusal{response.StatusCode, string(body)}
	}
	return ParsePoll(string(body))
}

// This test runs alone. Beside others, the first poll could time out before the last one is sent.
func TestParkedPollsNeedLittleMemory(t *testing.T) {
	const polls, configs, bytesMax = 5000, 200, 48 << 10
	member := Start(t, 1, "--memory-bytes=4294967296").Member(0)
	client := HTTP{Address: member.NacosAddress}
	newcomer := HTTP{Address: member.NacosAddress, Headers: map[string]string{"Connection": "close"}}
	var known []Known
	for i := range configs {
		known = append(known, Known{Named(fmt.Sprintf("service-%d.yaml", i)), MD5("one")})
		must.Succeed(t, client.Publish(known[i].Config, "one", nil))
	}
	before, body := memoryOf(t, member, "VmRSS"), PollBody(known)
	var connections []net.Conn
	for i := range polls {
		connection, err := net.Dial("tcp", member.NacosAddress)
		must.Succeed(t, err)
		defer connection.Close()
		must.Succeed(t, sendPoll(connection, body))
		connections = append(connections, connection)
		// Waiting for an answer now and then keeps requests from piling up before they are parked.
		// It takes a new connection, because those wait in a queue of their own, and for only 10 s.
		if i%100 == 99 {
			wantDiffering(t, newcomer, known[0])
		}
	}
	must.Succeed(t, member.WaitIdle(Patience))
	each := (memoryOf(t, member, "VmRSS") - before) / polls
	t.Logf("a poll of %d bytes needs %d bytes", len(body), each)
	if each > bytesMax {
		t.Errorf("that is more than %d", bytesMax)
	}
	changed := known[configs/2].Config
	must.Succeed(t, client.Publish(changed, "two", nil))
	for i, connection := range connections {
		must.Succeed(t, connection.SetDeadline(time.Now().Add(Patience)))
		if named, err := readPoll(connection); err != nil || !slices.Equal(named, []Config{changed}) {
			t.Fatalf("poll %d: %v %v", i, named, err)
		}
	}
}

func TestBatchesThatWaitForTheirStreamClaimTheirMemory(t *testing.T) {
	t.Parallel()
	member := Start(t, 1).Member(0)
	connection := must.Return[*GRPC](t)(Open(member.NacosAddress))
	defer connection.Close()
	var batch []Fields
	for port := range 1000 {
		batch = append(batch, Fields{"ip": "a", "port": port + 1})
	}
	// Each key repeats this name, so a batch needs 4 MiB.
	service := strings.Repeat("/", 512)
	go func() {
		// One batch waits at a time, until the connection is closed.
		for code := 301; code == 301; {
			code = CodeOf(connection.Register(service, batch...))
		}
	}()
	must.Happen(t, "the claim of a batch", func() bool {
		return must.Return[float64](t)(member.Metric(`datum_memory_used_bytes{use="requests"}`)) >= 4<<20
	})
}

func wantPeakBelow(t *testing.T, mebibytes int, member *launcher.Member) {
	t.Helper()
	if peak := memoryOf(t, member, "VmHWM") >> 20; peak >= mebibytes {
		t.Errorf("the member has used %d MiB", peak)
	}
}

func refusedOf(calls int, web HTTP, method, path string, parameters url.Values) int32 {
	var all sync.WaitGroup
	var refused atomic.Int32
	for range calls {
		all.Go(func() {
			if _, err := web.Call(method, path, parameters, nil); err != nil {
				refused.Add(1)
			}
		})
		time.Sleep(3 * time.Millisecond)
	}
	all.Wait()
	return refused.Load()
}

// shortEntries returns 240 KB of metadata, which take 3 MiB as a map.
func shortEntries() string {
	entries := []byte(`{"last":1`)
	for i := range int64(30000) {
		entries = fmt.Appendf(entries, `,"%s":1`, strconv.FormatInt(i, 36))
	}
	return string(entries) + "}"
}

func TestLargeListsStayWithinTheMemoryOfAMember(t *testing.T) {
	t.Parallel()
	member := Start(t, 1, "--memory-bytes=268435456").Member(0)
	web := HTTP{Address: member.NacosAddress}
	for i := range 900 {
		must.Succeed(t, changeByHTTP(web, "POST", fmt.Sprint("a", i), fmt.Sprint("ephemeral=false&serviceName=s", i%3, "&metadata=k=", strings.Repeat("x", 15000))))
	}
	page := url.Values{"serviceName": {"s0"}, "pageNo": {"1"}, "pageSize": {"1000"}, "withInstances": {"true"}}
	// A mirror needs this list to keep its copies.
	if refused := refusedOf(6, web, "GET", "/nacos/v1/ns/catalog/instances", page); refused > 0 {
		t.Errorf("%d lists of instances are refused", refused)
	}
	for _, path := range []string{"v1/ns/catalog/services", "v3/admin/ns/service/list", "v1/ns/catalog/instances", "prometheus"} {
		refusedOf(12, web, "GET", "/nacos/"+path, page)
	}
	wantPeakBelow(t, 256, member)
}

func TestCallsKeepNoCopiesOfOversizedMetadata(t *testing.T) {
	t.Parallel()
	cluster := Start(t, 2, "--memory-bytes=268435456")
	web := HTTP{Address: cluster.Member(0).NacosAddress}
	for i := range 50 {
		must.Succeed(t, changeByHTTP(web, "POST", "a", fmt.Sprint("ephemeral=false&clusterName=c", i)))
	}
	form := url.Values{"serviceName": {"orders"}, "ip": {"a"}, "port": {"80"}, "metadata": {shortEntries()}}
	if response := must.Return[Response](t)(web.Send("DELETE", instancePath, form.Encode(), nil)); response.Body != "ok" {
		t.Error(response)
	}
	// Without a quorum, the beats wait.
	must.Succeed(t, cluster.Member(1).Kill9())
	refusedOf(70, web, "PUT", instancePath+"/beat",
		url.Values{"serviceName": {"orders"}, "beat": {`{"ip":"a","port":80,"metadata":` + shortEntries() + "}"}})
	// An idle member needs 60 MiB, and requests get 64.
	wantPeakBelow(t, 160, cluster.Member(0))
}

func TestADeregistrationInManyClustersClaimsItsMemory(t *testing.T) {
	t.Parallel()
	member := Start(t, 1, "--memory-bytes=268435456").Member(0)
	service, connection := strings.Repeat("s", 500), Connect(t, member.NacosAddress, clientIP)
	var batch []Fields
	for i := range 500 {
		batch = append(batch, Fields{"ip": "a", "port": 80, "clusterName": fmt.Sprint("c", i)})
	}
	must.Succeed(t, connection.Register(service, batch...))
	// By HTTP, it leaves the instances of a connection.
	var all sync.WaitGroup
	for range 20 {
		all.Go(func() {
			refusedOf(30, HTTP{Address: member.NacosAddress}, "DELETE", instancePath, url.Values{"serviceName": {service}, "ip": {"a"}, "port": {"80"}})
		})
	}
	all.Wait()
	wantPeakBelow(t, 160, member)
}
