// SPDX-License-Identifier: Apache-2.0

package users

import (
	"strings"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

// A denied watch ends the stream of a Python client. No limit counts the responses of an ended
// stream, so a client that does not read must not be able to keep them in the server's memory.
func TestADeniedWatchOfPythonDropsUnreadEvents(t *testing.T) {
	const events = 20
	g := guard(t, launcher.ForTest(t, 1))
	g.add("python")
	g.grant("python", "mine", "", clientv3.PermRead)
	endpoint := g.Endpoints()[0]
	connection, err := grpc.NewClient(endpoint,
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithUserAgent("grpc-python/1"), grpc.WithInitialWindowSize(64<<10))
	must.Succeed(g.t, err)
	defer connection.Close()
	stream, err := pb.NewWatchClient(connection).Watch(g.with(g.token(endpoint, "python")))
	must.Succeed(g.t, err)
	watch := func(key string) {
		must.Succeed(g.t, stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
			CreateRequest: &pb.WatchCreateRequest{Key: []byte(key)}}}))
	}
	watch("mine")
	_, err = stream.Recv()
	must.Succeed(g.t, err)
	for range events {
		_, err = g.root.Put(g.ctx, "mine", strings.Repeat("v", 100<<10))
		must.Succeed(g.t, err)
	}
	watch("foreign")
	// Send fails when the stream has ended. That must happen although the client reads nothing.
	must.Happen(g.t, "the stream ends", func() bool { return stream.Send(&pb.WatchRequest{}) != nil })
}
