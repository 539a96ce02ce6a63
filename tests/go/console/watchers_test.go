// SPDX-License-Identifier: Apache-2.0

package console

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

type watcher struct {
	Client    string `json:"client"`
	User      string `json:"user"`
	UserAgent string `json:"user_agent"`
	Range     *struct {
		Key      []byte `json:"key"`
		RangeEnd []byte `json:"range_end"`
	} `json:"range"`
	SentRevision int64 `json:"sent_revision,string"`
}

type memberWatchers struct {
	Source   source    `json:"source"`
	Watchers []watcher `json:"watchers"`
	Count    int       `json:"count,string"`
}

// watchers fails unless all members have answered.
func (c caller) watchers(key string) ([]memberWatchers, error) {
	var response struct{ Members []memberWatchers }
	err := c.post("/datum/v1/watchers", map[string][]byte{"key": []byte(key)}, &response)
	for _, member := range response.Members {
		if member.Source.Outcome != "" {
			err = fmt.Errorf("no answer from %+v", member.Source)
		}
	}
	return response.Members, err
}

// awaitWatchers waits for these lines: "place of the member, user, range, sent revision".
func awaitWatchers(t *testing.T, asking caller, key string, want ...string) (members []memberWatchers) {
	t.Helper()
	must.Eventually(t, "the watchers", func(context.Context) (err error) {
		if members, err = asking.watchers(key); err != nil {
			return err
		}
		var got []string
		for i, member := range members {
			for _, each := range member.Watchers {
				keys := "hidden"
				if each.Range != nil {
					keys = fmt.Sprintf("%s..%s", each.Range.Key, each.Range.RangeEnd)
				}
				got = append(got, fmt.Sprintf("%d %s %s %d", i, each.User, keys, each.SentRevision))
			}
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			return must.NotYet("the watchers are %q, want %q", got, want)
		}
		return nil
	})
	return members
}

func TestWatchersOfAllMembersAreShownByTheCallersRights(t *testing.T) {
	t.Parallel()
	ctx := inTime(t)
	cluster := launcher.ForTest(t, 3, flags...)
	must.Succeed(t, cluster.TurnOnAuthentication(ctx))
	admin := connect(t, cluster, cluster.Member(0), "root")
	_, roleErr := admin.RoleAdd(ctx, "shop")
	_, rightErr := admin.RoleGrantPermission(ctx, "shop", "shop/", "shop0", clientv3.PermissionType(clientv3.PermRead))
	_, userErr := admin.UserAdd(ctx, "shop", launcher.Password)
	_, grantErr := admin.UserGrantRole(ctx, "shop", "shop")
	must.Succeed(t, errors.Join(roleErr, rightErr, userErr, grantErr))

	watch := func(member int, user, key string, options ...clientv3.OpOption) {
		client := connect(t, cluster, cluster.Member(member), user)
		created := <-client.Watch(ctx, key, append(options, clientv3.WithCreatedNotify())...)
		must.Succeed(t, created.Err())
	}
	watch(0, "shop", "shop/db")
	watch(0, "shop", "shop/other")
	watch(1, "app", "shop/", clientv3.WithPrefix())
	watch(2, "root", "secret", clientv3.WithRange("t"))
	watch(2, "app", "shop/", clientv3.WithRange("shop/z"+strings.Repeat("z", 1024)))
	_, err := admin.Put(ctx, "shop/db", "1")
	must.Succeed(t, err)

	root, shop := logIn(t, cluster.Member(1), "root"), logIn(t, cluster.Member(2), "shop")
	members := awaitWatchers(t, root, "shop/db",
		"0 shop shop/db.. 2", "1 app shop/..shop0 2", "2 app hidden 2", "2 root secret..t 2")
	if first := members[0].Watchers[0]; !strings.HasPrefix(first.Client, "127.0.0.1:") ||
		!strings.Contains(first.UserAgent, "grpc-go/") {
		t.Errorf("the client is %+v", first)
	}
	awaitWatchers(t, shop, "shop/db",
		"0 shop shop/db.. 2", "1 app shop/..shop0 2", "2 app hidden 2", "2 root hidden 2")
	if _, err := shop.watchers("secret"); codeOf(err) != int(codes.PermissionDenied) {
		t.Errorf("a key that the caller may not read: %v", err)
	}
	if _, err := root.watchers(""); codeOf(err) != int(codes.InvalidArgument) {
		t.Errorf("an empty key: %v", err)
	}
}

// openWatches creates watches of "key" on one stream, which gets only 64 KiB while nobody reads it.
func openWatches(t *testing.T, member *launcher.Member, count int) pb.Watch_WatchClient {
	t.Helper()
	connection, err := grpc.NewClient(member.Endpoint(),
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithStaticStreamWindowSize(64<<10))
	must.Succeed(t, err)
	t.Cleanup(func() { _ = connection.Close() })
	stream, err := pb.NewWatchClient(connection).Watch(inTime(t))
	must.Succeed(t, err)
	for range count {
		must.Succeed(t, stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
			CreateRequest: &pb.WatchCreateRequest{Key: []byte("key")}}}))
	}
	for range count {
		_, err = stream.Recv()
		must.Succeed(t, err)
	}
	return stream
}

func TestAWatcherThatDoesNotReadStaysBehind(t *testing.T) {
	t.Parallel()
	cluster := launcher.ForTest(t, 2, flags...)
	asking := caller{member: cluster.Member(0)}
	client := connect(t, cluster, cluster.Member(1), "")
	<-client.Watch(inTime(t), "key", clientv3.WithCreatedNotify())
	stalled := openWatches(t, cluster.Member(1), 1)
	for range 3 {
		_, err := client.Put(inTime(t), "key", strings.Repeat("v", 100<<10))
		must.Succeed(t, err)
	}
	members := awaitWatchers(t, asking, "key", "1  key.. 1", "1  key.. 4")
	if members[1].Watchers[0].SentRevision != 1 {
		t.Errorf("the slowest is not the first: %+v", members[1])
	}

	for events := 0; events < 3; {
		response, err := stalled.Recv()
		must.Succeed(t, err)
		events += len(response.Events)
	}
	awaitWatchers(t, asking, "key", "1  key.. 4", "1  key.. 4")
}

func TestListsAndTextsAreCut(t *testing.T) {
	t.Parallel()
	member := launcher.ForTest(t, 1, flags...).Member(0)
	openWatches(t, member, 1001)
	members, err := caller{member: member}.watchers("key")
	must.Succeed(t, err)
	if members[0].Count != 1001 || len(members[0].Watchers) != 1000 {
		t.Errorf("%d of %d watchers are listed", len(members[0].Watchers), members[0].Count)
	}

	request, err := http.NewRequestWithContext(inTime(t), http.MethodPost, member.ClientURL+"/v3/watch",
		strings.NewReader(`{"create_request": {"key": "d2Vi"}}`))
	must.Succeed(t, err)
	request.Header.Set("User-Agent", "a\xff"+strings.Repeat("b", 1000))
	response, err := http.DefaultClient.Do(request)
	must.Succeed(t, err)
	defer response.Body.Close()
	got := awaitWatchers(t, caller{member: member}, "web", "0  web.. 1")[0].Watchers[0]
	if got.UserAgent != "a\ufffd"+strings.Repeat("b", 252) || !strings.HasPrefix(got.Client, "127.0.0.1:") {
		t.Errorf("the client of the gateway is %+v", got)
	}
}
