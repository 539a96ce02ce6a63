// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// logIn connects as this user.
func logIn(t *testing.T, cluster *launcher.Cluster, user, password string) (*clientv3.Client, error) {
	t.Helper()
	client, err := clientv3.New(clientv3.Config{Endpoints: cluster.Endpoints(), Username: user,
		Password: password, DialTimeout: 5 * time.Second})
	if err == nil {
		t.Cleanup(func() { client.Close() })
	}
	return client, err
}

// Users log in with their passwords after a backup of etcd was restored into Datum, and after one of
// Datum was restored into etcd.
func TestUsersLogInAfterARestore(t *testing.T) {
	datumctl := variable(t, "DATUMCTL")
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	done := must.Return[any](t)
	source := start(t, launcher.Options{Members: 1, Binary: etcd(t)})
	client := connect(t, source)
	done(client.Put(ctx, "a", "1"))
	done(client.Put(ctx, "b", "2"))
	done(client.UserAdd(ctx, "root", "secret"))
	done(client.UserGrantRole(ctx, "root", "root"))
	done(client.UserAdd(ctx, "ann", "password"))
	done(client.RoleAdd(ctx, "reader"))
	done(client.RoleGrantPermission(ctx, "reader", "a", "", clientv3.PermissionType(clientv3.PermRead)))
	done(client.UserGrantRole(ctx, "ann", "reader"))
	done(client.AuthEnable(ctx))

	saveAs := func(client *clientv3.Client, name string) string {
		t.Helper()
		stream, err := client.Snapshot(ctx)
		must.Succeed(t, err)
		content, err := io.ReadAll(stream)
		must.Succeed(t, err)
		file := filepath.Join(t.TempDir(), name)
		must.Succeed(t, os.WriteFile(file, content, 0o600))
		return file
	}
	check := func(cluster *launcher.Cluster) *clientv3.Client {
		t.Helper()
		if _, err := logIn(t, cluster, "root", "wrong"); err == nil {
			t.Error("a wrong password is accepted")
		}
		ann, err := logIn(t, cluster, "ann", "password")
		must.Succeed(t, err)
		done(ann.Get(ctx, "a"))
		if _, err := ann.Get(ctx, "b"); !errors.Is(err, rpctypes.ErrPermissionDenied) {
			t.Errorf("a foreign key: %v", err)
		}
		root, err := logIn(t, cluster, "root", "secret")
		must.Succeed(t, err)
		done(root.Get(ctx, "b"))
		return root
	}
	file := saveAs(check(source), "etcd.db")
	ours := start(t, launcher.Options{Members: 1, Binary: variable(t, launcher.ServerVariable),
		Prepare: restoredBy(datumctl, file)})
	back := saveAs(check(ours), "datum.db")
	check(start(t, launcher.Options{Members: 1, Binary: etcd(t), Prepare: restoredBy(etcdutl(t), back)}))

	// Nobody knows root's password any more.
	directory := filepath.Join(t.TempDir(), "restored")
	output, err := exec.Command(datumctl, "snapshot", "restore", file, "--data-dir="+directory,
		"--accept-auth-off").CombinedOutput()
	if err != nil || !strings.Contains(string(output), "2 users, 1 roles") {
		t.Errorf("restore with --accept-auth-off: %v %s", err, output)
	}
}
