// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// caller sends requests as they are. etcd's own client would change and repeat them.
type caller struct {
	t          *testing.T
	ctx        context.Context
	connection *grpc.ClientConn
	tokens     map[string]string
}

func newCaller(t *testing.T, member *launcher.Member) *caller {
	connection, err := grpc.NewClient(member.Endpoint(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	must.Succeed(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), must.Patience)
	t.Cleanup(func() { cancel(); connection.Close() })
	return &caller{t, ctx, connection, map[string]string{}}
}

// logIn returns a token, or "" if the password is refused.
func (c *caller) logIn(user, password string) string {
	response, _ := pb.NewAuthClient(c.connection).Authenticate(c.ctx, &pb.AuthenticateRequest{Name: user, Password: password})
	return response.GetToken()
}

// as returns a context with the user's token, if the user can log in.
func (c *caller) as(user string) context.Context {
	if _, tried := c.tokens[user]; !tried {
		for i := 0; i < len(somePasswords) && c.tokens[user] == ""; i++ {
			c.tokens[user] = c.logIn(user, somePasswords[i])
		}
	}
	if c.tokens[user] == "" {
		return c.ctx
	}
	return metadata.AppendToOutgoingContext(c.ctx, "token", c.tokens[user])
}

// send returns the revision of the response, or 0 if the request is refused.
func (c *caller) send(r request) int64 {
	// It has only the header, with which all responses begin.
	response := &pb.CompactionResponse{}
	err := c.connection.Invoke(c.as(r.user), "/etcdserverpb."+r.method, r.message, response)
	if code := status.Code(err); code == codes.Unavailable || code == codes.DeadlineExceeded {
		c.t.Fatalf("%v: %v", r, err)
	}
	switch r.method {
	case "Auth/AuthEnable", "Auth/AuthDisable", "Auth/UserAdd", "Auth/UserChangePassword":
		clear(c.tokens)
	}
	return response.GetHeader().GetRevision()
}

func read[Response any](c *caller, method string, message any) *Response {
	c.t.Helper()
	response := new(Response)
	must.Succeed(c.t, c.connection.Invoke(c.as("root"), "/etcdserverpb."+method, message, response))
	return response
}

func textOf(kv *mvccpb.KeyValue) string {
	return fmt.Sprintf("%q=%.4q (%d bytes) created=%d modified=%d version=%d lease=%d", kv.Key, kv.Value,
		len(kv.Value), kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease)
}

// history returns the keys at the oldest revision, all changes since, and the keys at the newest.
func (c *caller) history() (lines []string) {
	all := []byte{0}
	newest := read[pb.RangeResponse](c, "KV/Range", &pb.RangeRequest{Key: all, RangeEnd: all})
	revision := int64(1)
	for ; ; revision++ {
		oldest, err := pb.NewKVClient(c.connection).Range(c.as("root"),
			&pb.RangeRequest{Key: all, RangeEnd: all, Revision: revision})
		if errors.Is(err, rpctypes.ErrGRPCCompacted) {
			continue
		}
		must.Succeed(c.t, err)
		for _, kv := range oldest.Kvs {
			lines = append(lines, fmt.Sprint("at ", revision, ": ", textOf(kv)))
		}
		break
	}
	ctx, cancel := context.WithCancel(c.as("root"))
	defer cancel()
	watch, err := pb.NewWatchClient(c.connection).Watch(ctx)
	must.Succeed(c.t, err)
	must.Succeed(c.t, watch.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: all, RangeEnd: all, StartRevision: revision + 1}}}))
	for revision < newest.Header.Revision {
		response, err := watch.Recv()
		must.Succeed(c.t, err)
		for _, event := range response.Events {
			lines = append(lines, fmt.Sprint(event.Type, " ", textOf(event.Kv)))
			revision = event.Kv.ModRevision
		}
	}
	for _, kv := range newest.Kvs {
		lines = append(lines, textOf(kv))
	}
	return append(lines, fmt.Sprint("revision ", revision))
}

// state returns all that clients can see.
func (c *caller) state() (lines []string) {
	add := func(values ...any) { lines = append(lines, fmt.Sprintln(values...)) }
	auth := read[pb.AuthStatusResponse](c, "Auth/AuthStatus", &pb.AuthStatusRequest{})
	add("authentication", auth.Enabled, auth.AuthRevision)
	for _, user := range read[pb.AuthUserListResponse](c, "Auth/UserList", &pb.AuthUserListRequest{}).Users {
		add("user", user, read[pb.AuthUserGetResponse](c, "Auth/UserGet", &pb.AuthUserGetRequest{Name: user}).Roles)
		for _, password := range somePasswords {
			add("password", user, password, c.logIn(user, password) != "")
		}
	}
	for _, role := range read[pb.AuthRoleListResponse](c, "Auth/RoleList", &pb.AuthRoleListRequest{}).Roles {
		add("role", role, c.role(role).Perm)
	}
	add("alarms", read[pb.AlarmResponse](c, "Maintenance/Alarm", &pb.AlarmRequest{}).Alarms)
	lines = append(lines, c.history()...)
	for _, id := range someLeases {
		lease := read[pb.LeaseTimeToLiveResponse](c, "Lease/LeaseTimeToLive", &pb.LeaseTimeToLiveRequest{ID: id, Keys: true})
		add("lease", id, lease.GrantedTTL, len(lease.Keys))
	}
	return lines
}

// role returns no permissions if the role does not exist.
func (c *caller) role(name string) *pb.AuthRoleGetResponse {
	role, err := pb.NewAuthClient(c.connection).RoleGet(c.as("root"), &pb.AuthRoleGetRequest{Role: name})
	if !errors.Is(err, rpctypes.ErrGRPCRoleNotFound) {
		must.Succeed(c.t, err)
	}
	return role
}

func (c *caller) addUsers() {
	for _, name := range []string{"root", "ann", "bob"} {
		c.send(request{"", "Auth/UserAdd", &pb.AuthUserAddRequest{Name: name, Password: somePasswords[0]}})
		c.send(request{"", "Auth/RoleAdd", &pb.AuthRoleAddRequest{Name: name}})
		c.send(request{"", "Auth/UserGrantRole", &pb.AuthUserGrantRoleRequest{User: name, Role: name}})
	}
	c.send(request{"", "Auth/AuthEnable", &pb.AuthEnableRequest{}})
}

func (c *caller) sendRandom(d *dice, count int) {
	for range count {
		next := d.request()
		// etcd does not define the order of more permissions (docs/design/takeover.md).
		if grant, is := next.message.(*pb.AuthRoleGrantPermissionRequest); is && len(c.role(grant.Name).GetPerm()) == 12 {
			continue
		}
		d.revision = max(d.revision, c.send(next))
	}
}

// compareTakeovers runs `before` and `after` on etcd. Datum must have etcd's state from the complete
// database, and also from the database between the two and the log.
func compareTakeovers(t *testing.T, before, after func(*caller)) {
	cluster := start(t, launcher.Options{Members: 1, Binary: etcdServer(t),
		Flags: []string{"--bcrypt-cost=4", "--heartbeat-interval=20", "--election-timeout=200", "--unsafe-no-fsync"}})
	member := cluster.Member(0)
	etcd := newCaller(t, member)
	before(etcd)
	// A hash commits the database.
	read[pb.HashResponse](etcd, "Maintenance/Hash", &pb.HashRequest{})
	must.Succeed(t, member.Pause())
	shell(t, member, `cp "$DATA/member/snap/db" "$DATA.early"`)
	must.Succeed(t, member.Resume())
	after(etcd)
	want := etcd.state()
	read[pb.HashResponse](etcd, "Maintenance/Hash", &pb.HashRequest{})
	kill(t, datum(), member)
	shell(t, member, `cp -a --sparse=always "$DATA" "$DATA.log"; mv "$DATA.early" "$DATA.log/member/snap/db"; mv "$DATA" "$DATA.database"`)
	for _, source := range []string{"database", "log"} {
		shell(t, member, `rm -rf "$DATA"; mv "$DATA.$1" "$DATA"`, source)
		must.Succeed(t, cluster.RestartAll())
		got := newCaller(t, member).state()
		for i := range min(len(got), len(want)) {
			requireEqual(t, "from the "+source, got[i], want[i])
		}
		requireEqual(t, "lines from the "+source, len(got), len(want))
		must.Succeed(t, member.Kill9())
	}
}

func TestRandomRequestsAreTakenOverWithEtcdsResult(t *testing.T) {
	t.Parallel()
	seeds, err := strconv.ParseUint(os.Getenv("DATUM_SEEDS"), 10, 64)
	if err != nil {
		seeds = must.Repetitions[uint64](1, 3)
	}
	first := must.Seed(t)
	for seed := first; seed < first+seeds; seed++ {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			d := &dice{Rand: rand.New(rand.NewPCG(seed, 0))}
			compareTakeovers(t, func(etcd *caller) {
				etcd.addUsers()
				for range 10 {
					etcd.send(d.grant("ann"))
					etcd.send(d.grant("bob"))
				}
				etcd.sendRandom(d, d.IntN(200))
			}, func(etcd *caller) {
				for _, kind := range []pb.AlarmType{pb.AlarmType_CORRUPT, pb.AlarmType_NONE, pb.AlarmType_NOSPACE} {
					etcd.sendRandom(d, 300)
					alarm := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: 7, Alarm: kind}
					etcd.send(request{"root", "Maintenance/Alarm", alarm})
					etcd.sendRandom(d, 30)
					if kind != pb.AlarmType_NOSPACE || d.oneIn(2) {
						alarm.Action = pb.AlarmRequest_DEACTIVATE
						etcd.send(request{"root", "Maintenance/Alarm", alarm})
					}
				}
				if d.revision < 30 {
					t.Fatalf("only %d revisions: that is too few for a test", d.revision)
				}
			})
		})
	}
}

// What few seeds meet.
func TestEtcdsOddResultsStay(t *testing.T) {
	t.Parallel()
	grant := func(key, end string, kind authpb.Permission_Type) request {
		return request{"root", "Auth/RoleGrantPermission", &pb.AuthRoleGrantPermissionRequest{Name: "ann",
			Perm: &authpb.Permission{Key: []byte(key), RangeEnd: []byte(end), PermType: kind}}}
	}
	putAfterCompare := func(key, end string) request {
		return request{"ann", "KV/Txn", &pb.TxnRequest{
			Compare: []*pb.Compare{{Key: []byte(key), RangeEnd: []byte(end)}},
			Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte(key + end)}}}}}}
	}
	const reads, writes = authpb.Permission_READ, authpb.Permission_READWRITE
	for name, requests := range map[string][]request{
		"a compaction at revision 0": {{"root", "KV/Compact", &pb.CompactionRequest{Physical: true}}},
		"ranges that end before their keys": {grant("a", "b", writes), grant("d", "e", writes),
			putAfterCompare("d", "A"), putAfterCompare("d", "c"), putAfterCompare("a", "A")},
		"a permission that is kept twice": {grant("a", "", reads), grant("a", "c", writes),
			grant("a", "c", reads), putAfterCompare("b", "")},
	} {
		t.Run(name, func(t *testing.T) {
			compareTakeovers(t, (*caller).addUsers, func(etcd *caller) {
				for _, each := range requests {
					etcd.send(each)
				}
			})
		})
	}
}

// etcd raises a TTL to 1.5 election timeouts whenever it applies the grant.
func TestAGrantInTheLogGetsTheShortestTTLOfTheFlags(t *testing.T) {
	t.Parallel()
	member := startEtcd(t, 1, "--backend-batch-interval=1h").Member(0)
	newCaller(t, member).send(request{"", "Lease/LeaseGrant", &pb.LeaseGrantRequest{ID: 1, TTL: 60}})
	kill(t, datum(), member)
	must.Succeed(t, member.Restart("--election-timeout=50000"))
	lease := read[pb.LeaseTimeToLiveResponse](newCaller(t, member), "Lease/LeaseTimeToLive", &pb.LeaseTimeToLiveRequest{ID: 1})
	requireEqual(t, "TTL", lease.GrantedTTL, 75)
}
