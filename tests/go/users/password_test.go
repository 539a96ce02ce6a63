// SPDX-License-Identifier: Apache-2.0

package users

import (
	"strings"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// CVE-2020-15115: an operator can forbid short passwords.
func TestMinimumPasswordLength(t *testing.T) {
	g := guard(t, launcher.ForTest(t, 1))
	_, err := g.root.UserAdd(g.ctx, "old", "a")
	must.Succeed(g.t, err)
	must.Succeed(g.t, g.Member(0).Stop())
	must.Succeed(g.t, g.Member(0).Restart("--min-password-length=8"))
	root := g.as("root", g.Endpoints()...)
	_, err = root.Authenticate(g.ctx, "old", "a")
	must.Succeed(g.t, err)

	tooShort := func(_ any, err error) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), "at least 8 characters") {
			t.Errorf("a short password: %v", err)
		}
	}
	tooShort(root.UserAdd(g.ctx, "new", ""))
	for _, password := range []string{"1234567", "ääää"} {
		tooShort(root.UserAdd(g.ctx, "new", password))
		tooShort(root.UserChangePassword(g.ctx, "old", password))
	}
	_, err = root.UserAdd(g.ctx, "new", "12345678")
	must.Succeed(g.t, err)
	_, err = root.UserAddWithOptions(g.ctx, "locked", "", &clientv3.UserAddOptions{NoPassword: true})
	must.Succeed(g.t, err)
}
