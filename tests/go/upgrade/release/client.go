// SPDX-License-Identifier: Apache-2.0

package release

import (
	"context"
	"time"

	"datum.dev/tests/launcher"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
)

// Connect returns a client of these members. Without a user, it does not log in. It finds a
// restarted member at once, whereas gRPC's default waits longer after each failed attempt.
func Connect(user string, members ...*launcher.Member) (*clientv3.Client, error) {
	config := clientv3.Config{DialTimeout: 20 * time.Second, Logger: zap.NewNop(),
		DialOptions: []grpc.DialOption{grpc.WithConnectParams(grpc.ConnectParams{
			Backoff: backoff.Config{BaseDelay: 100 * time.Millisecond, Multiplier: 1,
				MaxDelay: 100 * time.Millisecond},
			MinConnectTimeout: 5 * time.Second})}}
	for _, member := range members {
		config.Endpoints = append(config.Endpoints, member.Endpoint())
	}
	if user != "" {
		config.Username, config.Password = user, launcher.Password
	}
	return clientv3.New(config)
}

// AddWriter creates a user who may read and write the keys with a prefix, by a role of that name.
func AddWriter(ctx context.Context, root *clientv3.Client, name, prefix string) error {
	if _, err := root.RoleAdd(ctx, name); err != nil {
		return err
	}
	if _, err := root.RoleGrantPermission(ctx, name, prefix, clientv3.GetPrefixRangeEnd(prefix),
		clientv3.PermissionType(clientv3.PermReadWrite)); err != nil {
		return err
	}
	if _, err := root.UserAdd(ctx, name, launcher.Password); err != nil {
		return err
	}
	_, err := root.UserGrantRole(ctx, name, name)
	return err
}
