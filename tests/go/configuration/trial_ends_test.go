// SPDX-License-Identifier: Apache-2.0

// These tests check which files a canary loads between the end of its trial and its next keys.

package configuration

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"datum.dev/tests/must"
)

func TestCanariesOutlastTheirLimitOfRequests(t *testing.T) {
	t.Parallel()
	for _, end := range []string{"promote", "promote before another", "abort"} {
		t.Run(end, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, 1)
			r.write("/p/a", "1", "/p/b", "1")
			f := &synced{rig: r}
			for range 10 {
				command := r.command("sync", "live", "--prefix=/p", "--reload=echo $(cat live/a live/b) >>loaded")
				command.Dir = t.TempDir()
				f.homes, f.programs = append(f.homes, command.Dir), append(f.programs, start(t, command))
			}
			r.awaitTriers("/p/", len(f.homes))
			author := r.rollOut("2", "100%", "--bake=1h")
			f.allHave("21")
			author.kill()
			r.write("/p/b", "2")
			f.allHave("22")
			wanted, lastLine := []string{"11", "21", "22"}, "Switched to revision 4"
			switch end {
			case "abort":
				wanted, lastLine = append(wanted, "12"), "Switched to revision 3"
			case "promote before another":
				next := start(t, r.command("apply", folder(t, files{"b": "3"}), "--prefix=/p", "--rollout=100%", "--bake=1h"))
				next.await("take part in rollout 1")
				next.kill()
				wanted, lastLine = append(wanted, "23"), "Trying rollout 2"
			}
			r.ctl("limit", "set", "slow", "--prefix=/p/", "--requests=2")
			r.ctl("rollout", strings.Fields(end)[0], "1")
			for i, program := range f.programs {
				program.await(lastLine)
				if loaded := f.loaded(i); !slices.Equal(loaded, wanted) {
					t.Errorf("program %d has loaded %v", i, loaded)
				}
			}
		})
	}
}

// The health check is busy while the first rollout ends and the second begins.
func TestARefusedTrialFallsBackToTheRolloutBeforeIt(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.write("/p/a", "1", "/p/b", "1")
	gate := t.TempDir()
	command := r.command("sync", "live", "--prefix=/p", "--exec-timeout=5m",
		"--reload=grep -q 1 live/b && echo $(cat live/a) >>loaded", "--health=echo busy >>loaded; while [ -e "+gate+" ]; do sleep .1; done")
	command.Dir = t.TempDir()
	f := &synced{rig: r, homes: []string{command.Dir}}
	canary := start(t, command)
	r.awaitTriers("/p/", 1)
	r.rollOut("2", "1", "--bake=1h")
	f.allHave("busy")
	start(t, r.command("apply", folder(t, files{"b": "2"}), "--prefix=/p", "--rollout=1", "--bake=1h")).await("take part in rollout 1")
	r.ctl("rollout", "promote", "1")
	must.Happen(t, "the second rollout has its canary", func() bool { return strings.Contains(r.ctl("rollout", "show", "2"), "sync-") })
	must.Succeed(t, os.Remove(gate))
	canary.await("Refused rollout 2")
	if loaded := f.loaded(0); slices.Contains(loaded[1:], "1") {
		t.Errorf("the program has loaded %v", loaded)
	}
}

func TestACanaryLeavesItsTrialWhenItsTerminalCloses(t *testing.T) {
	t.Parallel()
	for _, signal := range []syscall.Signal{syscall.SIGHUP, syscall.SIGQUIT} {
		t.Run(signal.String(), func(t *testing.T) {
			r := newRig(t, 1)
			r.write("/p/a", "1")
			command := r.commandWithSignals("sync", "live", "--prefix=/p", "--reload=echo $(cat live/a) >>loaded")
			command.Dir, command.Stdout = t.TempDir(), closedPipe(t)
			must.Succeed(t, command.Start())
			defer command.Process.Kill()
			f := &synced{rig: r, homes: []string{command.Dir}}
			r.awaitTriers("/p/", 1)
			r.rollOut("2", "1", "--bake=1h")
			f.allHave("2")
			must.Succeed(t, command.Process.Signal(signal))
			command.Wait()
			r.has(command.ProcessState.String(), signal.String())
			if loaded := f.loaded(0); !slices.Equal(loaded, []string{"1", "2", "1"}) {
				t.Errorf("the program has loaded %v", loaded)
			}
		})
	}
}

func TestASingleRunWithoutAReaderLeavesTheTrialOfAKilledCanary(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.write("/p/a", "1")
	f := &synced{rig: r, homes: []string{t.TempDir()}}
	canary := f.begin(0)
	r.awaitTriers("/p/", 1)
	r.rollOut("2", "1", "--bake=1h")
	canary.await("Trying rollout")
	canary.kill()
	command := r.commandWithSignals("sync", "live", "--prefix=/p", "--once", "--reload=echo $(cat live/a) >>loaded")
	command.Dir, command.Stdout = f.homes[0], closedPipe(t)
	r.has(fmt.Sprint(command.Run()), syscall.SIGPIPE.String())
	if loaded := f.loaded(0); !slices.Equal(loaded, []string{"1", "2", "1"}) {
		t.Errorf("the program has loaded %v", loaded)
	}
}
