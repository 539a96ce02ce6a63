// SPDX-License-Identifier: Apache-2.0

package rootpassword

import (
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

const notYet = "authentication is not on yet"

func (s *scene) isUnavailable(method, url, body, cause string) {
	s.Helper()
	request := must.Return[*http.Request](s)(http.NewRequest(method, url, strings.NewReader(body)))
	response := must.Return[*http.Response](s)(http.DefaultClient.Do(request))
	defer response.Body.Close()
	text := must.Return[[]byte](s)(io.ReadAll(response.Body))
	if response.StatusCode != http.StatusServiceUnavailable || !strings.Contains(string(text), cause) {
		s.Errorf("%s: %s: %s", url, response.Status, text)
	}
}

func TestNoFaceServesBeforeAuthenticationIsOn(t *testing.T) {
	s := newScene(t, 3)
	s.run("put key value")
	s.giveFlag(s.Members...)
	alone := s.Member(0)
	must.Succeed(s, launcher.ServeNacos(s.Cluster, alone))
	must.Succeed(s, alone.Launch())
	s.logs(alone, 1, "listening member")
	for _, path := range []string{"/v3/kv/put", "/v3/watch", "/v3/auth/authenticate", "/v3/auth/user/add",
		"/v3/maintenance/snapshot", "/v3/maintenance/status", "/datum/v1/session"} {
		s.isUnavailable("POST", alone.ClientURL+path, "{}", notYet)
	}
	s.isUnavailable("GET", "http://"+alone.NacosAddress+"/nacos/v1/cs/configs?dataId=a&group=b", "", "")
	s.refuses("get key --consistency=s --command-timeout=3s", notYet)
	must.Succeed(s, s.Member(1).Restart())
	must.Succeed(s, alone.WaitReady(must.Patience))
	s.isGuarded()
}

func TestAllMembersOfANewClusterRace(t *testing.T) {
	s := newScene(t, 3)
	format, _, _ := strings.Cut(s.run("cluster status"), "\n")
	s.giveFlag(s.Members...)
	for _, member := range s.Members {
		must.Succeed(s, member.Wipe())
	}
	must.Succeed(s, s.RestartAll())
	s.isGuarded()
	if revision := s.authRevision(asFirst); revision != 4 {
		t.Errorf("a user, a role and a grant have led to revision %d", revision)
	}
	if status := s.run(asFirst + " cluster status"); !strings.HasPrefix(status, format) {
		t.Errorf("the format is not the newest: %s", status)
	}
}

// A kill between two changes leaves one of the first three states.
func TestItGoesOnFromAnyState(t *testing.T) {
	for name, lines := range map[string][]string{
		"user":             {"user add root:" + first},
		"role":             {"user add root:" + first, "role add root"},
		"grant":            {"user add root:" + first, "role add root", "user grant-role root root"},
		"another password": {"user add root:other", "auth enable"},
		"no password":      {"user add root --no-password"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t, 1)
			for _, line := range lines {
				s.run(line)
			}
			s.restartWithFlag()
			s.isGuarded()
		})
	}
}

func TestARestoredClusterGetsThePassword(t *testing.T) {
	s := newScene(t, 1)
	member, backup := s.Member(0), t.TempDir()+"/db"
	s.run("user add root:other")
	s.run("auth enable")
	s.run("--user=root:other snapshot save " + backup)
	for _, flag := range []string{"", "--accept-auth-off"} {
		s.giveFlag(member)
		must.Succeed(s, member.Wipe())
		s.run("snapshot restore " + backup + " --name=" + member.Name + " --data-dir=" + member.DataDir() +
			" --initial-advertise-peer-urls=" + member.PeerURL + " " + flag)
		must.Succeed(s, member.Restart())
		s.isGuarded()
	}
}

func TestItNeedsNoSpace(t *testing.T) {
	s := newScene(t, 1)
	must.Succeed(s, s.Member(0).Stop())
	s.Member(0).AddFlags("--quota-backend-bytes=1")
	must.Succeed(s, s.RestartAll())
	s.refuses("put key value", "space exceeded")
	must.Happen(s, "the alarm", func() bool { return strings.Contains(s.run("alarm list"), "NOSPACE") })
	s.restartWithFlag()
	s.isGuarded()
}

func TestALearnerKeepsAuthenticationOn(t *testing.T) {
	s := newScene(t, 1)
	learner := must.Return[*launcher.Member](s)(s.AddLearner(t.Context(), launcher.Place{}))
	s.giveFlag(learner)
	must.Succeed(s, learner.Restart())
	s.isGuarded()
	// The voter does not have the flag.
	s.run(asFirst + " auth disable")
	s.logs(learner, 2, inEffect)
	s.isGuarded()
}

func TestARootWithoutAPasswordKeepsNobodyOut(t *testing.T) {
	s := newScene(t, 1)
	s.run("user add root --no-password")
	s.run("auth enable")
	s.restartWithFlag()
	s.logs(s.Member(0), 1, "root was added with --no-password")
	s.refuses("get key", "user name is empty")
}

func TestRootSavesAMemberThatStartsWithoutAQuorum(t *testing.T) {
	s := newScene(t, 2)
	s.restartWithFlag()
	s.run(asFirst + " put key value")
	must.Succeed(s, s.Member(1).Kill9())
	must.Succeed(s, s.Member(0).Stop())
	must.Succeed(s, s.Member(0).Launch())
	s.runsSoon(asFirst + " endpoint status")
	s.run(asFirst + " snapshot save " + t.TempDir() + "/db")
}

func TestAStandbyFollowsThePrimaryUntilItsPromotion(t *testing.T) {
	t.Parallel()
	url := "file://" + t.TempDir() + "/archive"
	primary := &scene{T: t, Cluster: launcher.ForTest(t, 1, "--archive-url="+url)}
	standby := &scene{T: t, Cluster: launcher.ForTest(t, 1, "--standby-of="+url)}
	standby.restartWithFlag()
	standby.write(standby.Member(0), second)
	standby.isUnavailable("POST", standby.Member(0).ClientURL+"/v3/kv/range", "{}", "Turn it on in the primary")
	standby.isUnavailable("GET", standby.Member(0).ClientURL+"/readyz", "", "--root-password-file")
	primary.restartWithFlag()
	standby.runsSoon(asFirst + " get key --consistency=s")

	primary.run(asFirst + " archive hand-over --yes")
	must.Succeed(t, primary.Member(0).Stop())
	primary.write(primary.Member(0), second)
	must.Succeed(t, primary.RestartAll())
	primary.run(asFirst + " get key --consistency=s")

	standby.run(asFirst + " standby promote")
	standby.runsSoon(asSecond + " put key value")
}

func TestABadFileEndsTheStart(t *testing.T) {
	s := newScene(t, 1)
	member := s.Member(0)
	s.giveFlag(member)
	ends := func(cause string, flags ...string) {
		t.Helper()
		must.Succeed(s, member.Launch(flags...))
		must.Happen(s, "the end", func() bool { return !member.Running() })
		log := member.LogOfThisProcess()
		if member.ExitCode() != 1 || !strings.Contains(log, cause) || strings.Contains(log, first) {
			t.Errorf("exit code %d, want %q: %s", member.ExitCode(), cause, log)
		}
	}
	ends("fewer than 20 characters", "--min-password-length=20")
	ends("not a regular file", "--root-password-file=/dev/null")
	s.write(member, strings.Repeat(first, 7))
	ends("more than 72 bytes")
	s.write(member, "\n")
	ends("is empty")
	must.Succeed(s, os.Remove(s.file(member)))
	ends("No such file")
}
