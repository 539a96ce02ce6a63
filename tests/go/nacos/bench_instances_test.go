// SPDX-License-Identifier: Apache-2.0

package nacos

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

const instancesOfAConnection, instancesOfAService, subscriptionsOfAConnection = 20, 10, 10

func numberedService(i int) string { return fmt.Sprint("service-", i) }

func numberedInstance(i int, mark string) Fields {
	return At(fmt.Sprintf("10.%d.%d.%d", i>>16, i>>8&255, i&255), Fields{"mark": mark, "build": randomText(100)})
}

// BenchmarkInstances registers with one call for each instance, on all connections at once. Then it
// measures from the sending of a change to the push at each subscriber.
func BenchmarkInstances(b *testing.B) {
	clients := make([]*GRPC, max(int(5000**scale)/10*10, 200))
	services := len(clients) * instancesOfAConnection / instancesOfAService
	const changes = 400
	cluster := Start(b, 3, fmt.Sprint("--memory-bytes=", *memoryBytes))
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	begin, failures := time.Now(), make([]error, len(clients))
	inParallel(b, len(clients), func(i int) (err error) {
		clients[i], err = Dial(cluster.Member(i%3).NacosAddress, "127.0.0.1")
		return err
	})
	var workers sync.WaitGroup
	for i, client := range clients {
		b.Cleanup(client.Close)
		workers.Go(func() {
			for n := 0; n < instancesOfAConnection && failures[i] == nil; n++ {
				failures[i] = client.Register(numberedService((i*instancesOfAConnection+n)%services), numberedInstance(i, "first"))
			}
		})
	}
	workers.Wait()
	registering := time.Since(begin)
	if err := errors.Join(failures...); err != nil {
		b.Fatalf("%.1000v", err)
	}

	subscribers := len(clients) * subscriptionsOfAConnection / services
	var sent [changes]atomic.Pointer[time.Time]
	heard := make(chan time.Duration, changes*subscribers)
	inParallel(b, len(clients), func(i int) error {
		go func() {
			seen := map[int]bool{}
			for push := range clients[i].Pushes {
				_, after, _ := bytes.Cut(push.Body, []byte(`"mark":"change-`))
				number, _, _ := bytes.Cut(after, []byte(`"`))
				if change, err := strconv.Atoi(string(number)); err == nil && !seen[change] {
					seen[change] = true
					heard <- time.Since(*sent[change].Load())
				}
			}
		}()
		for n := range subscriptionsOfAConnection {
			answer, err := clients[i].Send("SubscribeServiceRequest", fmt.Appendf(nil, `{"subscribe":true,"serviceName":%q}`,
				numberedService((i*subscriptionsOfAConnection+n)%services)))
			if err != nil || bytes.Count(answer.Body, []byte(`"mark"`)) != instancesOfAService {
				return fmt.Errorf("%w: %s", err, answer.Body)
			}
		}
		return nil
	})
	// A collection in this process would count as a delay of the members.
	runtime.GC()
	changeFailures := make([]error, changes)
	for change, service := range rand.Perm(services)[:changes] {
		time.Sleep(changeInterval)
		owner := service / instancesOfAConnection
		sent[change].Store(new(time.Now()))
		workers.Go(func() {
			changeFailures[change] = clients[owner].Register(numberedService(service), numberedInstance(owner, fmt.Sprint("change-", change)))
		})
	}
	workers.Wait()
	must.Succeed(b, errors.Join(changeFailures...))
	must.Happen(b, "all pushes", func() bool { return len(heard) == cap(heard) })
	delays := make([]time.Duration, cap(heard))
	for i := range delays {
		delays[i] = <-heard
	}
	slices.Sort(delays)
	fmt.Printf("\n%d instances of %d services on %d connections have registered in %v.\n", len(clients)*instancesOfAConnection, services, len(clients), registering.Round(time.Millisecond))
	fmt.Printf("%d changes reached %d subscribers each: p50 %v, p99 %v, longest %v.\n", changes, subscribers, percentile(delays, 50), percentile(delays, 99), percentile(delays, 100))
	if registering > 30*time.Second || percentile(delays, 99) > 100*time.Millisecond {
		b.Error("the targets are 30 s and 100 ms")
	}
	checkMemory(b, cluster)
}

// registerForQueries gives a service to each configuration of BenchmarkRates.
func registerForQueries(b *testing.B, members []*launcher.Member) {
	for n := range instancesOfAQuery {
		client := Connect(b, members[n%len(members)].NacosAddress, "127.0.0.1")
		register := func(i int) error { return client.Register(numbered(i).DataID, numberedInstance(n, "")) }
		must.Recover(b, "the setup", func(context.Context) error { return register(0) })
		inParallel(b, rateConfigs, register)
	}
	for _, member := range members {
		query, end := queriesByHTTP(b, member)
		for i := range rateConfigs {
			must.Recover(b, "the copy of "+member.Name, func(context.Context) error { return query(numbered(i), "") })
		}
		end()
	}
}

const instancesOfAQuery = 3

func checkQuery(body []byte, err error) error {
	if err == nil && bytes.Count(body, []byte(`"mark"`)) != instancesOfAQuery {
		return fmt.Errorf("the list is %.2000s", body)
	}
	return err
}

func queriesByHTTP(b *testing.B, member *launcher.Member) (operation, func()) {
	connection := must.Return[net.Conn](b)(net.Dial("tcp", member.NacosAddress))
	reader, body := bufio.NewReader(connection), new(bytes.Buffer)
	return func(config Config, _ string) error {
		fmt.Fprintf(connection, "GET %s/list?serviceName=%s HTTP/1.1\r\nHost: nacos\r\n\r\n", instancePath, config.DataID)
		_ = connection.SetDeadline(time.Now().Add(Patience))
		response, err := http.ReadResponse(reader, nil)
		if err == nil {
			body.Reset()
			_, err = body.ReadFrom(response.Body)
		}
		return checkQuery(body.Bytes(), err)
	}, func() { connection.Close() }
}

func queriesByGRPC(b *testing.B, member *launcher.Member) (operation, func()) {
	client := Connect(b, member.NacosAddress, "127.0.0.1")
	query := func(config Config, _ string) error {
		var response Payload
		err := client.connection.Invoke(b.Context(), "/Request/request", &Payload{Type: "ServiceQueryRequest",
			Body: fmt.Appendf(nil, `{"serviceName":"%s","groupName":"DEFAULT_GROUP","namespace":"public"}`, config.DataID)}, &response)
		return checkQuery(response.Body, err)
	}
	must.Recover(b, "the setup", func(context.Context) error { return query(numbered(0), "") })
	return query, client.Close
}
