// SPDX-License-Identifier: Apache-2.0

package rootpassword

import (
	"fmt"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

const (
	stale    = "the file has a former password"
	outvoted = "the files of other voters have another password"
)

// rotated has changed only the file of the first member to the second password.
func rotated(t *testing.T, members int) *scene {
	s := newScene(t, members)
	s.logs(s.Member(0), 1, "cluster format in use")
	s.restartWithFlag()
	s.write(s.Member(0), second)
	s.logs(s.Member(0), 2, inEffect)
	return s
}

func (s *scene) servesAndWarns(member *launcher.Member) {
	s.Helper()
	s.run(asSecond + " put key value --endpoints=" + member.ClientURL)
	s.logs(member, 1, stale)
	s.refuses(asFirst+" get key", "authentication failed")
}

func TestAStaleFileDoesNotBringThePasswordBack(t *testing.T) {
	s := rotated(t, 3)
	member := s.Member(2)
	must.Succeed(s, member.Stop())
	must.Succeed(s, member.Restart())
	s.servesAndWarns(member)

	must.Succeed(s, member.Stop())
	must.Succeed(s, member.Wipe())
	must.Succeed(s, member.Restart())
	s.servesAndWarns(member)

	// The silence of the member with the right file is no consent.
	must.Succeed(s, s.Member(0).Stop())
	must.Succeed(s, member.Stop())
	must.Succeed(s, member.Restart())
	s.run(asSecond + " get key --endpoints=" + member.ClientURL)
}

func TestTheFilesOfAllVotersBringThePasswordBack(t *testing.T) {
	s := rotated(t, 3)
	member := s.Member(1)
	s.write(member, second)
	s.logs(member, 2, inEffect)
	s.write(s.Member(0), first)
	s.logs(s.Member(0), 1, stale)
	s.servesAndWarns(s.Member(0))
	s.write(member, first)
	s.runsSoon(asFirst + " get key")
}

func TestTheOnlyMemberKnowsItsFileIsStale(t *testing.T) {
	s := rotated(t, 1)
	s.restartWithFlag()
	s.servesAndWarns(s.Member(0))
}

// restartWith changes the file while the member is down.
func (s *scene) restartWith(member *launcher.Member, password string) {
	must.Succeed(s, member.Stop())
	s.write(member, password)
	must.Succeed(s, member.Restart("--root-password-file="+s.file(member)))
}

// The cluster knows as little of a password that was replaced before format 7.
func TestOneFileDoesNotBringAForgottenPasswordBack(t *testing.T) {
	s := newScene(t, 3)
	s.run("user add root:" + first)
	for i := range 16 {
		s.input = fmt.Sprintf("other%d\nother%d\n", i, i)
		s.run("user passwd root")
	}
	s.restartWith(s.Member(1), second)
	s.restartWith(s.Member(2), first)
	s.run(asSecond + " get key")
	s.logs(s.Member(2), 1, outvoted)

	// Only a voter without a file is left to ask.
	must.Succeed(s, s.Member(1).Stop())
	s.runsSoon(asSecond + " put key value")
	time.Sleep(3 * time.Second)
	s.run(asSecond + " get key")
}

func TestMostFilesSetANewPasswordInARollingRestart(t *testing.T) {
	s := newScene(t, 3)
	s.restartWithFlag()
	s.restartWith(s.Member(2), second)
	s.isGuarded()
	s.restartWith(s.Member(1), second)
	s.run(asSecond + " get key")
}

func TestAFileThatIsGoneOutvotesNobody(t *testing.T) {
	s := newScene(t, 3)
	s.restartWith(s.Member(1), first)
	s.restartWith(s.Member(0), second)
	s.logs(s.Member(0), 1, outvoted)
	must.Succeed(s, s.Member(1).Restart())
	s.runsSoon(asSecond + " get key")
}

func TestTheOnlyFileReplacesALostPasswordWhileAVoterIsDown(t *testing.T) {
	s := newScene(t, 3)
	s.run("user add root:lost")
	s.run("auth enable")
	must.Succeed(s, s.Member(2).Stop())
	s.restartWith(s.Member(0), first)
	s.isGuarded()
}

func TestAMemberThatIsRestoredAloneKnowsItsFileIsStale(t *testing.T) {
	s := rotated(t, 2)
	member, backup := s.Member(0), t.TempDir()+"/db"
	s.run(asSecond + " snapshot save " + backup)
	s.giveFlag(s.Members...)
	must.Succeed(s, member.Wipe())
	s.run("snapshot restore " + backup + " --name=" + member.Name + " --data-dir=" + member.DataDir() +
		" --initial-advertise-peer-urls=" + member.PeerURL)
	must.Succeed(s, member.Restart())
	s.servesAndWarns(member)

	s.write(member, second)
	s.logs(member, 1, inEffect)
	s.write(member, first)
	s.runsSoon(asFirst + " get key")
}

func TestAForcedMemberThatListsOnlyItselfKnowsItsFileIsStale(t *testing.T) {
	s := rotated(t, 2)
	member := s.Member(1)
	s.logs(member, 1, stale)
	must.Succeed(s, s.Member(0).Stop())
	must.Succeed(s, member.Stop())
	must.Succeed(s, member.Restart("--force-new-cluster", "--initial-cluster="+member.Name+"="+member.PeerURL))
	s.run(asSecond + " put key value --endpoints=" + member.ClientURL)
}
