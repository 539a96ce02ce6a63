// SPDX-License-Identifier: Apache-2.0

package applications

import (
	"strings"
	"syscall"
	"testing"

	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func TestJavaCallsBackOnceForEachChangeAndOutlastsItsCallbacks(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/app/a.yaml", "mode: OFF\npaths: {a: 1, b: 2}")
	application := rig.Run(t, javaProject(t), "java -cp 'lib/*:classes' Callbacks "+r.Member(0).Endpoint(), []string{"PASSWORD="})
	application.Await("Rules[mode=OFF, paths={a=1, b=2}")
	r.AwaitApplications("/app/", 1)
	r.Write("/app/a.yaml", "mode: OFF\npaths: {b: 2, a: 1}")
	application.Await("paths={b=2, a=1}")
	r.Write("/app/a.yaml", "begins: 05.09.2030\nmode: 0")
	application.Await(`Check "a.yaml"`)
	application.Await("begins=2030-09-05")
	for _, day := range []string{"begins: 31.02.2030", "ends: 2030-02-31"} {
		r.Refused("Refused by", "apply", rig.Folder(t, rig.Files{"a.yaml": day}), "--prefix=/app", "--wait")
	}
	r.Refused("interrupted", "apply", rig.Folder(t, rig.Files{"a.yaml": "mode: INTERRUPT"}), "--prefix=/app", "--wait")
	r.Write("/app/a.yaml", "mode: EXIT")
	application.Await("closed\n")
	if calls := strings.Count(application.Printed(), "Equal["); calls != 1 {
		t.Fatalf("the callback ran %d times for equal values", calls)
	}
	if calls := strings.Count(application.Printed(), "INTERRUPT"); calls != 1 {
		t.Fatalf("the interrupt has ended the connection, and the callback ran %d times", calls)
	}
}

// A token that expires between the load and the watch is no failure of the member.
func TestJavaOutlastsATokenThatEndsDuringACallback(t *testing.T) {
	t.Parallel()
	r := rig.NewGuarded(t, launcher.Options{Members: 1})
	r.Write("/app/a.yaml", "mode: OFF")
	application := rig.Run(t, javaProject(t), "java -cp 'lib/*:classes' Callbacks "+r.Member(0).Endpoint(), []string{"PASSWORD=" + launcher.Password})
	application.Await("mode=OFF")
	rig.SignalAll([]*rig.Program{application}, syscall.SIGSTOP)
	r.KillAll()
	must.Succeed(t, r.RestartAll())
	r.Write("/app/a.yaml", "mode: SLOW")
	rig.SignalAll([]*rig.Program{application}, syscall.SIGCONT)
	application.Await("mode=SLOW")
	r.Write("/app/a.yaml", "mode: ON")
	application.Await("mode=ON")
	if strings.Contains(application.Printed(), "ABORTED") {
		t.Fatal(application.Printed())
	}
}
