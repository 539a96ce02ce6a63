// SPDX-License-Identifier: Apache-2.0

package olddata

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"

	"datum.dev/tests/launcher"
	"datum.dev/tests/upgrade/release"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// Seconds. No lease may expire while its archive is in use.
const leaseTTL = 2_000_000_000

// writeKeys writes one half of the content: many versions, deletes, Txns, leases and a compaction.
func writeKeys(ctx context.Context, client *clientv3.Client, half int) error {
	var leases []clientv3.LeaseID
	for i := range 4 { // the third is revoked, and the last gets no keys
		lease, err := client.Grant(ctx, leaseTTL+int64(i))
		if err != nil {
			return err
		}
		leases = append(leases, lease.ID)
	}
	operations := []clientv3.Op{
		clientv3.OpPut(fmt.Sprint("\x00\xff binary ", half), "\x00\x01\xfe"),
		clientv3.OpPut(fmt.Sprint("empty/", half), ""),
		clientv3.OpPut(fmt.Sprint("large/", half), strings.Repeat("0123456789", 2_000)),
		clientv3.OpPut(strings.Repeat("long/", 60), fmt.Sprint(half)),
	}
	random := rand.New(rand.NewPCG(1, uint64(half)))
	key := func() string { return fmt.Sprintf("key/%02d", random.IntN(60)) }
	for i := range 60 {
		value := fmt.Sprintf("value %d.%d", half, i)
		other := []clientv3.Op{
			clientv3.OpPut(key(), value),
			clientv3.OpPut(fmt.Sprintf("leased/%d/%d", half, i), value,
				clientv3.WithLease(leases[random.IntN(3)])),
			clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpPut(key(), value),
				clientv3.OpPut("txn/"+key(), value)}, nil),
			clientv3.OpDelete(key()),
			clientv3.OpPut(key(), strings.Repeat(value, 30)),
		}
		// A key with more than 16 versions has links that skip versions.
		operations = append(operations, clientv3.OpPut("often", value), other[i%len(other)])
	}
	operations = append(operations, clientv3.OpDelete("key/1", clientv3.WithPrefix()))
	for _, operation := range operations {
		if _, err := client.Do(ctx, operation); err != nil {
			return err
		}
	}
	revoked, err := client.Revoke(ctx, leases[2])
	if err != nil {
		return err
	}
	// Some history of the first half stays.
	_, err = client.Compact(ctx, revoked.Header.Revision/4, clientv3.WithCompactPhysical())
	return err
}

const retainedPrefix = "retained/"

// writeRetained applies folders under a rule, if the release has rules.
func writeRetained(build release.Build, member *launcher.Member, half int) error {
	if format, err := build.NewestFormat(); err != nil || format < release.FormatOfHistory {
		return err
	}
	if err := build.Raise("root", []*launcher.Member{member}); err != nil {
		return err
	}
	_, err := build.Run("root", member, "retention", "set", retainedPrefix, "--versions=100")
	if err == nil && half > 0 { // this leaves a gap in the history of the first half
		_, err = build.Run("root", member, "retention", "purge", retainedPrefix+"secret")
	}
	for i := range 3 {
		text := fmt.Sprintf("version %d.%d é ", half, i)
		err = errors.Join(err, build.Apply("root", member, retainedPrefix, strings.Repeat(text, 1+9*i),
			map[string]string{"secret": text, "large": strings.Repeat(text, 100), fmt.Sprint(i): ""}))
	}
	return err
}

// turnOnAuthentication returns false if the release has no users.
func turnOnAuthentication(ctx context.Context, build release.Build,
	cluster *launcher.Cluster) (bool, error) {
	help, err := build.Run("", cluster.Member(0), "--help")
	if err != nil || !strings.Contains(help, "\n  auth ") {
		return false, err
	}
	return true, cluster.TurnOnAuthentication(ctx)
}

// writeTenant adds a user who may store one key, and writes that key. It also limits a prefix.
func writeTenant(ctx context.Context, build release.Build, member *launcher.Member,
	root *clientv3.Client, name string) error {
	if err := release.AddWriter(ctx, root, name, name+"/"); err != nil {
		return err
	}
	_, userErr := build.Run("root", member, "limit", "set", name, "--user", name, "--keys", "1")
	_, prefixErr := build.Run("root", member, "limit", "set", "keys-"+name, "--prefix", "key/",
		"--bytes", "1000000", "--requests", "100000")
	client, err := release.Connect(name, member)
	if err := errors.Join(userErr, prefixErr, err); err != nil {
		return err
	}
	defer client.Close()
	_, err = client.Put(ctx, name+"/key", name)
	return err
}
