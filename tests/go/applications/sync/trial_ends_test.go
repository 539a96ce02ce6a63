// SPDX-License-Identifier: Apache-2.0

// These tests check which files a canary loads between the end of its trial and its next keys.

package sync

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/must"
)

func TestCanariesOutlastTheirLimitOfRequests(t *testing.T) {
	t.Parallel()
	for _, end := range []string{"promote", "promote before another", "abort"} {
		t.Run(end, func(t *testing.T) {
			t.Parallel()
			r := rig.New(t, 1)
			r.Write("/p/a", "1", "/p/b", "1")
			f := &synced{Rig: r}
			// With fewer, the reads are not refused often enough in a row.
			for range 10 {
				command := r.Command("sync", "live", "--prefix=/p", "--reload=echo $(cat live/a live/b) >>loaded")
				command.Dir = t.TempDir()
				f.homes, f.programs = append(f.homes, command.Dir), append(f.programs, rig.Start(t, command))
			}
			r.AwaitTriers("/p/", len(f.homes))
			author := rollOut(r, "2", "100%", "--bake=1h")
			f.allHave("21")
			author.Kill()
			r.Write("/p/b", "2")
			f.allHave("22")
			wanted, lastLine := []string{"11", "21", "22"}, "Switched to revision 4"
			switch end {
			case "abort":
				wanted, lastLine = append(wanted, "12"), "Switched to revision 3"
			case "promote before another":
				next := rig.Start(t, r.Command("apply", rig.Folder(t, rig.Files{"b": "3"}), "--prefix=/p", "--rollout=100%", "--bake=1h"))
				next.Await("take part in rollout 1")
				next.Kill()
				wanted, lastLine = append(wanted, "23"), "Trying rollout 2"
			}
			r.Ctl("limit", "set", "slow", "--prefix=/p/", "--requests=2")
			r.Ctl("rollout", strings.Fields(end)[0], "1")
			for i, program := range f.programs {
				program.Await(lastLine)
				if loaded := f.loaded(i); !slices.Equal(loaded, wanted) {
					t.Errorf("program %d has loaded %v", i, loaded)
				}
			}
		})
	}
}

func TestACanaryLeavesItsTrialWhenItsTerminalCloses(t *testing.T) {
	t.Parallel()
	for _, signal := range []syscall.Signal{syscall.SIGHUP, syscall.SIGQUIT} {
		t.Run(signal.String(), func(t *testing.T) {
			t.Parallel()
			r := rig.New(t, 1)
			r.Write("/p/a", "1")
			command := r.CommandWithSignals("sync", "live", "--prefix=/p", "--reload=echo $(cat live/a) >>loaded")
			command.Dir, command.Stdout = t.TempDir(), rig.ClosedPipe(t)
			must.Succeed(t, command.Start())
			defer command.Process.Kill()
			f := &synced{Rig: r, homes: []string{command.Dir}}
			r.AwaitTriers("/p/", 1)
			rollOut(r, "2", "1", "--bake=1h")
			f.allHave("2")
			must.Succeed(t, command.Process.Signal(signal))
			command.Wait()
			r.Has(command.ProcessState.String(), signal.String())
			if loaded := f.loaded(0); !slices.Equal(loaded, []string{"1", "2", "1"}) {
				t.Errorf("the program has loaded %v", loaded)
			}
		})
	}
}

func TestASingleRunWithoutAReaderLeavesTheTrialOfAKilledCanary(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/p/a", "1")
	f := &synced{Rig: r, homes: []string{t.TempDir()}}
	canary := f.begin(0)
	r.AwaitTriers("/p/", 1)
	rollOut(r, "2", "1", "--bake=1h")
	canary.Await("Trying rollout")
	canary.Kill()
	command := r.CommandWithSignals("sync", "live", "--prefix=/p", "--once", "--reload=echo $(cat live/a) >>loaded")
	command.Dir, command.Stdout = f.homes[0], rig.ClosedPipe(t)
	r.Has(fmt.Sprint(command.Run()), syscall.SIGPIPE.String())
	if loaded := f.loaded(0); !slices.Equal(loaded, []string{"1", "2", "1"}) {
		t.Errorf("the program has loaded %v", loaded)
	}
}
