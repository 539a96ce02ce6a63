// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"math"
	"math/rand/v2"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// Few values, so that requests meet each other.
var (
	someKeys      = []string{"\x00", "a", "a\x00", "b", "c", "d", "d1", "\xff", "\xff\xff"}
	someLeases    = []int64{1, 2, -1, math.MaxInt64, math.MinInt64}
	someUsers     = []string{"ann", "bob", "ü\x00", ""}
	somePasswords = []string{"p", "q", ""}
)

// request is a call of a method of the package etcdserverpb.
type request struct {
	user, method string
	message      any
}

// dice makes random requests with edge values. Many of them are refused.
type dice struct {
	*rand.Rand
	// The last one that etcd has reported.
	revision int64
}

func oneOf[T any](d *dice, values ...T) T { return values[d.IntN(len(values))] }

func (d *dice) oneIn(n int) bool { return d.IntN(n) == 0 }

func (d *dice) key() []byte { return []byte(oneOf(d, someKeys...)) }

func (d *dice) end() []byte { return oneOf(d, nil, d.key(), d.key()) }

func (d *dice) value() []byte { return oneOf(d, nil, d.key(), d.key(), make([]byte, 5000)) }

func (d *dice) number() int64 {
	return oneOf(d, 0, 1, -1, -2, d.revision, d.revision+1, d.Int64N(d.revision+1), math.MaxInt64, math.MinInt64)
}

func (d *dice) put(mayKeep bool) *pb.PutRequest {
	put := &pb.PutRequest{Key: d.key(), PrevKv: d.oneIn(4),
		IgnoreValue: mayKeep && d.oneIn(8), IgnoreLease: mayKeep && d.oneIn(8)}
	if !put.IgnoreValue {
		put.Value = d.value()
	}
	if !put.IgnoreLease && d.oneIn(4) {
		put.Lease = oneOf(d, someLeases...)
	}
	return put
}

func (d *dice) deleteRange() *pb.DeleteRangeRequest {
	return &pb.DeleteRangeRequest{Key: d.key(), RangeEnd: d.end(), PrevKv: d.oneIn(3)}
}

// The target need not fit the value, and the last target and result do not exist.
func (d *dice) compare() *pb.Compare {
	compare := oneOf(d, &pb.Compare{},
		&pb.Compare{TargetUnion: &pb.Compare_Version{Version: d.number()}},
		&pb.Compare{TargetUnion: &pb.Compare_CreateRevision{CreateRevision: d.number()}},
		&pb.Compare{TargetUnion: &pb.Compare_ModRevision{ModRevision: d.number()}},
		&pb.Compare{TargetUnion: &pb.Compare_Value{Value: d.value()}},
		&pb.Compare{TargetUnion: &pb.Compare_Lease{Lease: d.number()}})
	compare.Key, compare.RangeEnd = d.key(), d.end()
	compare.Target, compare.Result = pb.Compare_CompareTarget(d.IntN(6)), pb.Compare_CompareResult(d.IntN(5))
	return compare
}

func nested(txn *pb.TxnRequest) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: txn}}
}

// A Txn either deletes keys or keeps their values, because etcd crashes if both meet.
func (d *dice) operations(depth int, deletes bool) (operations []*pb.RequestOp) {
	for range oneOf(d, 0, 1, 1, 2, 3) {
		operation := &pb.RequestOp{}
		switch kind := d.IntN(6); {
		case kind == 0:
			operation.Request = &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{
				Key: d.key(), RangeEnd: d.end(), Limit: d.number(), Revision: oneOf(d, 0, d.number())}}
		case kind == 1 && depth > 0:
			operation = nested(d.txn(depth-1, deletes))
		case kind <= 3 && deletes:
			operation.Request = &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: d.deleteRange()}
		default:
			operation.Request = &pb.RequestOp_RequestPut{RequestPut: d.put(!deletes)}
		}
		operations = append(operations, operation)
	}
	return operations
}

func (d *dice) txn(depth int, deletes bool) *pb.TxnRequest {
	txn := &pb.TxnRequest{Success: d.operations(depth, deletes), Failure: d.operations(depth, deletes)}
	for range d.IntN(3) {
		txn.Compare = append(txn.Compare, d.compare())
	}
	return txn
}

func (d *dice) grant(role string) request {
	return request{"root", "Auth/RoleGrantPermission", &pb.AuthRoleGrantPermissionRequest{Name: role,
		Perm: &authpb.Permission{Key: d.key(), RangeEnd: oneOf(d, d.end(), []byte{0}),
			PermType: oneOf[authpb.Permission_Type](d, 0, 1, 2, 2, 2, 7)}}}
}

// Root keeps its password and its role, so that the test can read the result.
func (d *dice) changeOfUsers() request {
	sender := oneOf(d, "root", "root", "root", "ann")
	user, role := oneOf(d, someUsers...), oneOf(d, "ann", "bob", "ü\x00", "", "root")
	password := oneOf(d, somePasswords...)
	hash := oneOf(d, "", "", "aGFzaA==", "aGFzaB==", "aGFzaA", "aGFz\naA==", "aGFzaA..", "!")
	rare := oneOf(d,
		request{sender, "Auth/UserDelete", &pb.AuthUserDeleteRequest{Name: user}},
		request{sender, "Auth/RoleDelete", &pb.AuthRoleDeleteRequest{Role: oneOf(d, someUsers...)}},
		request{sender, "Auth/RoleGrantPermission", &pb.AuthRoleGrantPermissionRequest{Name: role}},
		request{sender, "Auth/AuthDisable", &pb.AuthDisableRequest{}})
	return oneOf(d, rare, d.grant(role), d.grant(role),
		request{sender, "Auth/AuthEnable", &pb.AuthEnableRequest{}},
		request{sender, "Auth/UserAdd", &pb.AuthUserAddRequest{Name: user, Password: password,
			HashedPassword: hash, Options: oneOf(d, nil, &authpb.UserAddOptions{NoPassword: true})}},
		request{sender, "Auth/UserChangePassword", &pb.AuthUserChangePasswordRequest{Name: user,
			Password: password, HashedPassword: hash}},
		request{sender, "Auth/UserGrantRole", &pb.AuthUserGrantRoleRequest{User: user, Role: role}},
		request{sender, "Auth/UserRevokeRole", &pb.AuthUserRevokeRoleRequest{Name: user, Role: role}},
		request{sender, "Auth/RoleAdd", &pb.AuthRoleAddRequest{Name: role}},
		request{sender, "Auth/RoleRevokePermission", &pb.AuthRoleRevokePermissionRequest{Role: role,
			Key: d.key(), RangeEnd: d.end()}})
}

func (d *dice) request() request {
	user := oneOf(d, "root", "root", "ann", "ann", "bob", "bob", "")
	switch kind := d.IntN(100); {
	case kind < 12:
		return request{user, "KV/Put", d.put(true)}
	case kind < 16:
		return request{user, "KV/DeleteRange", d.deleteRange()}
	case kind < 17:
		return request{user, "KV/Compact", &pb.CompactionRequest{Revision: d.number(), Physical: d.oneIn(2)}}
	case kind < 22:
		return request{user, "Lease/LeaseGrant", &pb.LeaseGrantRequest{ID: oneOf(d, someLeases...),
			TTL: oneOf[int64](d, 3600, 9_000_000_000, 9_000_000_001)}}
	case kind < 25:
		return request{user, "Lease/LeaseRevoke", &pb.LeaseRevokeRequest{ID: oneOf(d, someLeases...)}}
	case kind < 33:
		return d.changeOfUsers()
	case kind < 34:
		txn := d.txn(0, false)
		for range 100 {
			txn = &pb.TxnRequest{Success: []*pb.RequestOp{nested(txn)}}
		}
		return request{user, "KV/Txn", txn}
	default:
		return request{user, "KV/Txn", d.txn(2, d.oneIn(2))}
	}
}
