// SPDX-License-Identifier: Apache-2.0

package compat

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// asked is a server, with its responses so far.
type asked struct {
	t *testing.T
	services
	ctx      context.Context
	endpoint string
	answers  []string
}

// Values that differ between any two clusters.
var ofTheCluster = regexp.MustCompile(`(cluster_id|member_id|raft_term): ?\d+ ?`)

// note records a response, or its error.
func (a *asked) note(what string, answer any, err error) {
	text := fmt.Sprint(answer)
	if err != nil {
		text = fmt.Sprint(status.Code(err), " ", status.Convert(err).Message())
	}
	text = ofTheCluster.ReplaceAllString(strings.Join(strings.Fields(text), " "), "")
	a.answers = append(a.answers, what+": "+text)
}

// besideEtcd sends the same requests to a new member of Datum and of etcd, and compares the
// responses.
func besideEtcd(t *testing.T, ask func(a *asked)) {
	etcd, err := launcher.Stock("server")
	if err != nil {
		t.Fatal(err)
	}
	var answers [2][]string
	for i, binary := range []string{etcd, serverBinary(t)} {
		cluster, err := launcher.Start(1, binary)
		if err != nil {
			t.Fatal(err)
		}
		defer cluster.End(t)
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		endpoint := cluster.Member(0).Endpoint()
		a := &asked{t: t, services: rawServices(t, endpoint), ctx: ctx, endpoint: endpoint}
		ask(a)
		answers[i] = a.answers
	}
	if len(answers[0]) == 0 || len(answers[0]) != len(answers[1]) {
		t.Fatalf("etcd gave %d answers, we %d", len(answers[0]), len(answers[1]))
	}
	for i, want := range answers[0] {
		t.Log(want)
		if got := answers[1][i]; got != want {
			t.Errorf("etcd answers\n%s\nwe\n%s", want, got)
		}
	}
}

func nested(ops ...*pb.RequestOp) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: &pb.TxnRequest{Success: ops}}}
}

func deleteOp(key, end string) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{
		RequestDeleteRange: &pb.DeleteRangeRequest{Key: []byte(key), RangeEnd: []byte(end), PrevKv: true}}}
}

func everything() *pb.WatchRequest {
	return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: []byte{0}, RangeEnd: []byte{0}, StartRevision: 1, PrevKv: true}}}
}

// events records the first `want` events since revision 1.
func (a *asked) events(want int) {
	stream, err := a.watch.Watch(a.ctx)
	must.Succeed(a.t, err)
	must.Succeed(a.t, stream.Send(everything()))
	for seen := 0; seen < want; {
		response, err := stream.Recv()
		must.Succeed(a.t, err)
		for _, event := range response.Events {
			a.note("event", event, nil)
		}
		seen += len(response.Events)
	}
}

func TestATxnThatChangesAKeyTwiceBesideEtcd(t *testing.T) {
	besideEtcd(t, func(a *asked) {
		txn := func(what string, ops ...*pb.RequestOp) {
			answer, err := a.kv.Txn(a.ctx, &pb.TxnRequest{Success: ops})
			a.note(what, answer, err)
		}
		_, err := a.kv.Put(a.ctx, &pb.PutRequest{Key: []byte("old"), Value: []byte("1")})
		must.Succeed(a.t, err)
		txn("put, then delete", nested(putOp("new"), putOp("old")), nested(deleteOp("new", ""), deleteOp("old", "")))
		txn("put beside a delete without an end", putOp("x"), deleteOp("w", "\x00"))
		txn("a delete without an end beside a put", deleteOp("w", "\x00"), putOp("x"))
		txn("three changes", deleteOp("w", "\x00"), putOp("x"), deleteOp("w", "\x00"))
		txn("delete, then put", nested(deleteOp("new", "")), nested(putOp("new")))
		txn("put, then delete outside", nested(putOp("new")), deleteOp("new", ""))
		txn("put outside, then delete", putOp("new"), nested(deleteOp("new", "")))
		txn("put twice", nested(putOp("new")), nested(putOp("new")))
		all, err := a.kv.Range(a.ctx, &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}})
		a.note("what is left", all, err)
		a.events(9)
	})
}

// grpcurl and other clients that send one request close their side of the stream, and continue to
// read.
func TestAHalfClosedWatchBesideEtcd(t *testing.T) {
	besideEtcd(t, func(a *asked) {
		stream, err := a.watch.Watch(a.ctx)
		must.Succeed(a.t, err)
		must.Succeed(a.t, stream.Send(everything()))
		must.Succeed(a.t, stream.CloseSend())
		response, err := stream.Recv()
		a.note("created", response, err)
		for range 3 {
			_, err = a.kv.Put(a.ctx, &pb.PutRequest{Key: []byte("k"), Value: []byte("v")})
			must.Succeed(a.t, err)
			response, err = stream.Recv()
			a.note("a put", response, err)
		}
	})
}

func TestAUserNameWithoutAuthenticationBesideEtcd(t *testing.T) {
	ctl, err := etcdctl()
	if err != nil {
		t.Fatal(err)
	}
	besideEtcd(t, func(a *asked) {
		client, err := clientv3.New(clientv3.Config{Endpoints: []string{a.endpoint}, Username: "root",
			Password: "x", DialTimeout: 15 * time.Second})
		must.Succeed(a.t, err)
		defer client.Close()
		put, err := client.Put(a.ctx, "a", "1")
		a.note("put", (*pb.PutResponse)(put), err)
		for _, arguments := range []string{"get a", "put a 2", "user list", "role list", "auth status", "user get root"} {
			got := tool{a.t, ctl, a.endpoint}.run("", append([]string{"--user=root:x"}, strings.Fields(arguments)...)...)
			a.note(arguments, fmt.Sprint(got.code, " ", got.out), nil)
		}
		auth := pb.NewAuthClient(a.connection)
		_, err = auth.Authenticate(a.ctx, &pb.AuthenticateRequest{Name: "root", Password: "x"})
		a.note("authenticate", "", err)
		state, err := auth.AuthStatus(a.ctx, &pb.AuthStatusRequest{})
		a.note("status", state, err)
		users, err := auth.UserList(a.ctx, &pb.AuthUserListRequest{})
		a.note("users", users, err)
		roles, err := auth.RoleList(a.ctx, &pb.AuthRoleListRequest{})
		a.note("roles", roles, err)
		_, err = auth.UserGet(a.ctx, &pb.AuthUserGetRequest{Name: "root"})
		a.note("a user", "", err)
		_, err = auth.RoleGet(a.ctx, &pb.AuthRoleGetRequest{Role: "root"})
		a.note("a role", "", err)
		off, err := auth.AuthDisable(a.ctx, &pb.AuthDisableRequest{})
		a.note("disable", off, err)
		// A token from a time when the cluster still had users.
		stale := metadata.AppendToOutgoingContext(a.ctx, "token", "gone.1")
		read, err := a.kv.Range(stale, &pb.RangeRequest{Key: []byte("a")})
		a.note("a token from before", read, err)
	})
}

func TestSmallAnswersBesideEtcd(t *testing.T) {
	besideEtcd(t, func(a *asked) {
		hash, err := a.maintenance.HashKV(a.ctx, &pb.HashKVRequest{})
		must.Succeed(a.t, err)
		a.note("an empty store has a hash", hash.Hash != 0, nil)
		_, err = a.cluster.MemberUpdate(a.ctx, &pb.MemberUpdateRequest{ID: 1, PeerURLs: []string{"no url"}})
		a.note("nobody's address that is none", "", err)
		_, err = a.kv.Range(a.ctx, &pb.RangeRequest{Key: []byte("a"), Revision: 99, Serializable: true})
		a.note("a revision that exists nowhere", "", err)
	})
}
