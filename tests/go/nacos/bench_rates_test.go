// SPDX-License-Identifier: Apache-2.0

package nacos

import (
	"bufio"
	"bytes"
	"context"
	cryptorand "crypto/rand"
	"encoding/base64"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

var (
	rnacos   = flag.String("rnacos", "", "the binary of r-nacos, to measure it too")
	duration = flag.Duration("duration", 4*time.Second, "of each load, in each of two rounds")
	callers  = flag.Int("callers", 96, "calls at a time, each on its own connection")
	only     = flag.String("only", "", "only the loads with this text in their names")
)

const rateConfigs, valueBytes = 2000, 1024

// randomText does not compress, and needs no escapes in JSON or in a form.
func randomText(length int) string {
	random := make([]byte, length)
	cryptorand.Read(random)
	return base64.RawURLEncoding.EncodeToString(random)[:length]
}

func numbered(i int) Config { return Named(fmt.Sprintf("service-%d.yaml", i)) }

// inParallel calls `do` with 0 to n-1.
func inParallel(b *testing.B, n int, do func(i int) error) {
	var workers sync.WaitGroup
	failures := make([]error, 64)
	for worker := range failures {
		workers.Go(func() {
			for i := worker; i < n && failures[worker] == nil; i += len(failures) {
				failures[worker] = do(i)
			}
		})
	}
	workers.Wait()
	must.Succeed(b, errors.Join(failures...))
}

func percentile(sorted []time.Duration, percent int) time.Duration {
	return sorted[(len(sorted)-1)*percent/100].Round(10 * time.Microsecond)
}

// startRNacos runs three members with their default settings. They log only warnings, because by
// default they log each request.
func startRNacos(b *testing.B) (members []*launcher.Member) {
	home, first := b.TempDir(), ""
	for id := 1; id <= 3; id++ {
		port, err := launcher.FreeNacosPort()
		must.Succeed(b, err)
		console, err := launcher.FreePorts(1)
		must.Succeed(b, err)
		own := fmt.Sprint("127.0.0.1:", port+launcher.NacosGRPCOffset)
		member := launcher.Program(fmt.Sprint("r", id), *rnacos, home, nil, []string{
			"RUST_LOG=warn", "RNACOS_SDK_HOST=127.0.0.1", fmt.Sprint("RNACOS_HTTP_PORT=", port),
			fmt.Sprint("RNACOS_HTTP_CONSOLE_PORT=", console[0]), fmt.Sprint("RNACOS_RAFT_NODE_ID=", id),
			fmt.Sprint("RNACOS_DATA_DIR=", home, "/", id), "RNACOS_RAFT_NODE_ADDR=" + own,
			"RNACOS_RAFT_JOIN_ADDR=" + first})
		member.NacosAddress = fmt.Sprint("127.0.0.1:", port)
		if id == 1 {
			first = own
		}
		must.Succeed(b, member.Launch())
		b.Cleanup(func() { _ = member.Kill9() })
		// A member can publish once it has joined.
		must.Recover(b, member.Name, func(context.Context) error {
			return HTTP{Address: member.NacosAddress}.Publish(Named("joined"), member.Name, nil)
		})
		members = append(members, member)
	}
	return members
}

// operation publishes a value, or reads if the value is empty.
type operation func(config Config, value string) error

// The operations do less than HTTP and GRPC, because they share the cores with the members.
func byHTTP(b *testing.B, member *launcher.Member) (operation, func()) {
	connection, err := net.Dial("tcp", member.NacosAddress)
	must.Succeed(b, err)
	reader := bufio.NewReader(connection)
	return func(config Config, value string) error {
		names, want := "dataId="+config.DataID+"&group="+config.Group, int64(valueBytes)
		if value == "" {
			fmt.Fprintf(connection, "GET %s?%s HTTP/1.1\r\nHost: nacos\r\n\r\n", ConfigsPath, names)
		} else {
			body := names + "&content=" + value
			want = int64(len("true"))
			fmt.Fprintf(connection, "POST %s HTTP/1.1\r\nHost: nacos\r\nContent-Length: %d\r\n"+
				"Content-Type: application/x-www-form-urlencoded\r\n\r\n%s", ConfigsPath, len(body), body)
		}
		_ = connection.SetDeadline(time.Now().Add(Patience))
		response, err := http.ReadResponse(reader, nil)
		if err != nil {
			return err
		}
		length, err := io.Copy(io.Discard, response.Body)
		if err == nil && (response.StatusCode != http.StatusOK || length != want) {
			err = fmt.Errorf("status %d with %d bytes", response.StatusCode, length)
		}
		return err
	}, func() { connection.Close() }
}

func byGRPC(b *testing.B, member *launcher.Member) (operation, func()) {
	client := Connect(b, member.NacosAddress, "127.0.0.1")
	// r-nacos refuses calls until it has handled the setup.
	must.Recover(b, "the first read", func(context.Context) error {
		_, err := client.Get(numbered(0), "")
		return err
	})
	return func(config Config, value string) error {
		kind, rest, lengthMin := "ConfigQueryRequest", "", valueBytes
		if value != "" {
			kind, rest, lengthMin = "ConfigPublishRequest", `,"additionMap":{},"content":"`+value+`"`, 0
		}
		var response Payload
		err := client.connection.Invoke(b.Context(), "/Request/request", &Payload{Type: kind,
			Body: fmt.Appendf(nil, `{"dataId":"%s","group":"%s","tenant":""%s}`, config.DataID,
				config.Group, rest)}, &response)
		if err == nil && (!bytes.Contains(response.Body, []byte(`"resultCode":200`)) ||
			len(response.Body) < lengthMin) {
			err = fmt.Errorf("%s %.300s", response.Type, response.Body)
		}
		return err
	}, client.Close
}

func byEtcdAPI(b *testing.B, member *launcher.Member) (operation, func()) {
	client, err := launcher.Connect(member.Endpoint())
	must.Succeed(b, err)
	return func(config Config, value string) error {
		if value != "" {
			_, err := client.Put(b.Context(), "/plain/"+config.DataID, value)
			return err
		}
		found, err := client.Get(b.Context(), config.Key())
		if err == nil && len(found.Kvs) != 1 {
			err = errors.New("the key is absent")
		}
		return err
	}, func() { client.Close() }
}

type load struct {
	name    string
	members []*launcher.Member
	connect func(*testing.B, *launcher.Member) (operation, func())
	writes  bool

	latencies []time.Duration
	time, cpu time.Duration
}

func (l *load) cpuTime(b *testing.B) (sum time.Duration) {
	for _, member := range l.members {
		used, err := member.CPUTime()
		must.Succeed(b, err)
		sum += used
	}
	return sum
}

func (l *load) run(b *testing.B) {
	var operations []operation
	for i := range *callers {
		operation, end := l.connect(b, l.members[i%len(l.members)])
		defer end()
		operations = append(operations, operation)
	}
	latencies, failures := make([][]time.Duration, *callers), make([]error, *callers)
	var workers sync.WaitGroup
	cpu, begin := l.cpuTime(b), time.Now()
	for i, operation := range operations {
		workers.Go(func() {
			for failures[i] == nil && time.Since(begin) < *duration {
				config, value := numbered(rand.IntN(rateConfigs)), ""
				if l.writes {
					value = randomText(valueBytes)
				}
				sent := time.Now()
				failures[i] = operation(config, value)
				latencies[i] = append(latencies[i], time.Since(sent))
			}
		})
	}
	workers.Wait()
	l.time += time.Since(begin)
	l.cpu += l.cpuTime(b) - cpu
	l.latencies = append(l.latencies, slices.Concat(latencies...)...)
	if err := errors.Join(failures...); err != nil {
		b.Fatalf("%s: %.1000v", l.name, err)
	}
}

// BenchmarkRates takes turns between the systems, so that a busy moment does not hit only one.
func BenchmarkRates(b *testing.B) {
	names, systems := []string{"Datum"}, [][]*launcher.Member{Start(b, 3).Members}
	if *rnacos != "" {
		names, systems = append(names, "r-nacos"), append(systems, startRNacos(b))
	}
	for _, members := range systems {
		inParallel(b, rateConfigs, func(i int) error {
			return HTTP{Address: members[0].NacosAddress}.Publish(numbered(i), randomText(valueBytes), nil)
		})
		// The members of r-nacos answer from their own copies. This also shows that they are a cluster.
		must.Succeed(b, HTTP{Address: members[0].NacosAddress}.Publish(Named("filled"), "yes", nil))
		for _, member := range members {
			must.Recover(b, member.Name, func(context.Context) error {
				_, err := HTTP{Address: member.NacosAddress}.Call("GET", ConfigsPath,
					Named("filled").Parameters(), nil)
				return err
			})
		}
	}
	var loads []*load
	for system, members := range systems {
		if strings.HasPrefix(*only, "read") || strings.HasPrefix(*only, "publish") {
			break
		}
		registerForQueries(b, members)
		loads = append(loads, &load{name: "query, gRPC | " + names[system], members: members, connect: queriesByGRPC},
			&load{name: "query, HTTP | " + names[system], members: members, connect: queriesByHTTP})
	}
	for _, verb := range []string{"read", "publish"} {
		add := func(way string, system int, connect func(*testing.B, *launcher.Member) (operation, func())) {
			loads = append(loads, &load{name: verb + ", " + way + " | " + names[system],
				members: systems[system], connect: connect, writes: verb == "publish"})
		}
		for system := range systems {
			add("gRPC", system, byGRPC)
		}
		for system := range systems {
			add("HTTP", system, byHTTP)
		}
		add("etcd's API", 0, byEtcdAPI)
	}
	loads = slices.DeleteFunc(loads, func(l *load) bool { return !strings.Contains(l.name, *only) })
	for range 2 {
		for _, load := range loads {
			load.run(b)
		}
	}
	fmt.Printf("\nThree members, %d callers spread over them, %d configurations of %d bytes.\n\n",
		*callers, rateConfigs, valueBytes)
	fmt.Println("| call | server | per second | p50 | p99 | CPU time of all members, per call |")
	fmt.Println("|---|---|---|---|---|---|")
	for _, l := range loads {
		slices.Sort(l.latencies)
		fmt.Printf("| %s | %.0f | %v | %v | %v |\n", l.name, float64(len(l.latencies))/l.time.Seconds(),
			percentile(l.latencies, 50), percentile(l.latencies, 99),
			(l.cpu / time.Duration(len(l.latencies))).Round(time.Microsecond))
	}
}
