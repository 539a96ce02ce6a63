// SPDX-License-Identifier: Apache-2.0

package users

import (
	"strings"
	"testing"

	"datum.dev/tests/launcher"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// CVE-2020-15115: an operator can forbid short passwords.
func TestMinimumPasswordLength(t *testing.T) {
	g := guard(t, launcher.ForTest(t, 1))
	_, err := g.root.UserAdd(g.ctx, "old", "a")
	g.must(err)
	g.must(g.Member(0).Stop())
	g.must(g.Member(0).Restart("--min-password-length=8"))
	root := g.as("root", g.Endpoints()...)
	_, err = root.Authenticate(g.ctx, "old", "a")
	g.must(err)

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
	g.must(err)
	_, err = root.UserAddWithOptions(g.ctx, "locked", "", &clientv3.UserAddOptions{NoPassword: true})
	g.must(err)
}
