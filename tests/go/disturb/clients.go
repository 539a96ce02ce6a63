// SPDX-License-Identifier: Apache-2.0

package disturb

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"time"

	"datum.dev/tests/launcher"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// JetcdDisturbed.java has the same numbers.
const (
	callTimeout  = 5 * time.Second
	callInterval = 50 * time.Millisecond
	leaseSeconds = 10
)

// The clients last as long as the process of their run.
var forever = context.Background()

// A call returns what the tally judges.
type call func(context.Context, *clientv3.Client) (answer, error)

func put(ctx context.Context, client *clientv3.Client) (answer, error) {
	got, err := client.Put(ctx, "go", "value")
	if err != nil {
		return answer{}, err
	}
	return answer{got.Header.MemberId, got.Header.Revision, got.Header.Revision}, nil
}

func get(options ...clientv3.OpOption) call {
	return func(ctx context.Context, client *clientv3.Client) (answer, error) {
		got, err := client.Get(ctx, "go", options...)
		if err != nil {
			return answer{}, err
		}
		result := answer{member: got.Header.MemberId, revision: got.Header.Revision}
		if len(got.Kvs) > 0 {
			result.written = got.Kvs[0].ModRevision
		}
		return result, nil
	}
}

// newWatch waits for the first event. It is no failure if none comes, because the puts may fail.
func newWatch(ctx context.Context, client *clientv3.Client) (answer, error) {
	created := false
	for got := range client.Watch(ctx, "go", clientv3.WithCreatedNotify()) {
		if got.Err() != nil && ctx.Err() == nil {
			return answer{}, got.Err()
		}
		if created = created || got.Created; len(got.Events) > 0 {
			return answer{written: got.Events[0].Kv.ModRevision}, nil
		}
	}
	if !created {
		return answer{}, errors.New("the watch was not created in time")
	}
	return answer{}, nil
}

func (t *tally) try(caller string, client *clientv3.Client, do call) error {
	ctx, cancel := context.WithTimeout(forever, callTimeout)
	defer cancel()
	t.tell("begin", caller)
	got, err := do(ctx, client)
	if err == nil {
		t.tell("answer", caller, got.member, got.revision, got.written)
	}
	return err
}

// startGo starts the load of etcd's Go client. quiet has connections without other traffic.
func (t *tally) startGo(client, quiet *clientv3.Client) error {
	// Round robin gives each member a stream of each kind, so that chance does not decide whether the
	// disturbance hits one. That needs open connections, and no other calls in between.
	time.Sleep(time.Second)
	members := len(client.Endpoints())
	for _, watch := range []struct {
		name, key string
		client    *clientv3.Client
		ctx       context.Context
	}{
		{"plain", "busy/key", client, forever},
		{"require-leader", "busy/key", client, clientv3.WithRequireLeader(forever)},
		{"quiet", "quiet/key", quiet, forever},
	} {
		for i := range members {
			name := fmt.Sprint(watch.name, "-", i)
			t.tell("watch", name)
			go t.follow(name, clientv3.NewWatcher(watch.client).Watch(watch.ctx, watch.key))
		}
	}
	var leases []clientv3.LeaseID
	for range members {
		lease, err := client.Grant(forever, leaseSeconds)
		if err != nil {
			return err
		}
		leases = append(leases, lease.ID)
	}
	for i, id := range leases {
		renewals, err := clientv3.NewLease(client).KeepAlive(forever, id)
		if err != nil {
			return err
		}
		<-renewals
		t.tell("lease", fmt.Sprint("lease-", i), int64(id))
		go func() {
			for range renewals {
			}
			t.tell("ended", fmt.Sprint("lease-", i), "the channel was closed")
		}()
	}
	session, err := concurrency.NewSession(client, concurrency.WithTTL(leaseSeconds))
	if err != nil {
		return err
	}
	t.tell("lease", "lock", int64(session.Lease()))
	go func() {
		<-session.Done()
		t.tell("ended", "lock", "the session is done")
	}()
	go t.repeat("put", callInterval, client, put)
	go t.repeat("get", callInterval, client, get())
	go t.repeat("serializable", callInterval, client, get(clientv3.WithSerializable()))
	go t.repeat("new-watch", time.Second, client, newWatch)
	return concurrency.NewMutex(session, "go-lock").Lock(forever)
}

func (t *tally) repeat(caller string, interval time.Duration, client *clientv3.Client, do call) {
	for ; ; time.Sleep(interval) {
		if err := t.try(caller, client, do); err != nil {
			t.tell("failed", caller, err)
		}
	}
}

func (t *tally) follow(name string, watch clientv3.WatchChan) {
	reason := errors.New("the channel was closed")
	for got := range watch {
		for _, event := range got.Events {
			t.tell("event", name, event.Kv.ModRevision)
		}
		if got.Err() != nil {
			reason = got.Err()
		}
	}
	t.tell("ended", name, reason)
}

// callFirst reads and watches as soon as a starting member has opened its port. The steady clients
// wait between their attempts to connect, so they would meet that moment only by chance. Failures do
// not count, because a starting member may refuse.
func (t *tally) callFirst(endpoint string) {
	for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(2 * time.Millisecond) {
		if connection, err := net.Dial("tcp", endpoint); err == nil {
			connection.Close()
			break
		}
	}
	client, err := launcher.Connect(endpoint)
	if err != nil {
		return
	}
	defer client.Close()
	watched := make(chan error)
	go func() { watched <- t.try("new-watch@"+endpoint, client, newWatch) }()
	for i := 0; i < 50 && t.try("serializable@"+endpoint, client, get(clientv3.WithSerializable())) == nil; i++ {
		time.Sleep(5 * time.Millisecond)
	}
	<-watched
}

// startProgram runs a program that prints lines "CLIENT VERB NAME REST". It ends with its input.
func startProgram(tallies map[string]*tally, line ...string) (io.Writer, error) {
	command := exec.Command(line[0], line[1:]...)
	command.Env, command.Stderr = append(os.Environ(), "SCHEME=http"), os.Stderr
	input, inputErr := command.StdinPipe()
	output, outputErr := command.StdoutPipe()
	if err := errors.Join(inputErr, outputErr, command.Start()); err != nil {
		return nil, err
	}
	go func() {
		for lines := bufio.NewScanner(output); lines.Scan(); {
			if words := strings.SplitN(lines.Text()+" ", " ", 4); len(words) == 4 && tallies[words[0]] != nil {
				tallies[words[0]].tell(words[1], words[2], words[3])
			}
		}
		_ = command.Wait()
	}()
	return input, nil
}
