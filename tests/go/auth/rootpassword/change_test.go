// SPDX-License-Identifier: Apache-2.0

package rootpassword

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"datum.dev/tests/must"
)

// authRevision counts the changes of users and roles.
func (s *scene) authRevision(login string) int {
	s.Helper()
	var status struct{ AuthRevision int }
	must.Succeed(s, json.Unmarshal([]byte(s.run(login+" auth status -w json")), &status))
	return status.AuthRevision
}

func TestANewPasswordIsOneChange(t *testing.T) {
	s := newScene(t, 3)
	s.restartWithFlag()
	before := s.authRevision(asFirst)
	changes := func(want int, login string) {
		t.Helper()
		if got := s.authRevision(login) - before; got != want {
			t.Fatalf("%d changes, want %d", got, want)
		}
	}
	for _, member := range s.Members {
		s.write(member, "\ufeff"+second+"\r\n")
		s.logs(member, 2, inEffect)
		changes(1, asSecond)
	}
	// With a slow hash, all members plan the change before the first has made it.
	for _, member := range s.Members {
		member.AddFlags("--bcrypt-cost=12")
	}
	s.restartWithFlag()
	changes(2, asFirst)
	s.restartWithFlag()
	changes(2, asFirst)
}

func TestOnlyAGoodFileChangesThePassword(t *testing.T) {
	s := newScene(t, 1)
	member, audit := s.Member(0), t.TempDir()+"/audit.log"
	member.AddFlags("--audit-log=" + audit)
	s.restartWithFlag()
	s.refuses(asFirst+" auth disable", "keeps authentication on")
	s.run(asFirst + " user add ann:old")
	s.input = "new\nnew\n"
	s.run(asFirst + " user passwd ann")
	s.refuses(asFirst+" user passwd root", "Change that file")
	s.write(member, "")
	s.logs(member, 1, "is empty")
	s.isGuarded()
	s.write(member, second)
	s.logs(member, 2, inEffect)
	s.refuses(asFirst+" get key", "authentication failed")

	must.Succeed(s, member.Stop())
	logs := member.Log() + string(must.Return[[]byte](s)(os.ReadFile(audit)))
	const line = `"client":"--root-password-file","method":"/etcdserverpb.Auth/UserChangePassword",` +
		`"request":{"name":"root"},"code":"OK"`
	if !strings.Contains(logs, line) || strings.Contains(logs, "s3cret") || strings.Contains(logs, "$2a$") {
		t.Errorf("the logs are:\n%s", logs)
	}
}
