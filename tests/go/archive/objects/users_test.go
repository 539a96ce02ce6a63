// SPDX-License-Identifier: Apache-2.0

package objects

import (
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"datum.dev/tests/must"
)

func TestAReaderLeavesNothingThatStopsTheWriter(t *testing.T) {
	must.BeRoot(t, "it acts as several users")
	const writerID, guestID = 61001, 61002
	// Other users cannot enter Bazel's folders.
	home := must.Return[string](t)(os.MkdirTemp("/tmp", "datum-users"))
	t.Cleanup(func() { must.Succeed(t, os.RemoveAll(home)) })
	must.Succeed(t, exec.Command("install", os.Getenv("DATUM_STORE_SHELL"), home+"/shell").Run())
	must.Succeed(t, os.Chmod(home, 0o755))
	for name, reader := range map[string]struct {
		id, umask  uint32
		findsACopy bool
	}{"root": {0, 0o22, false}, "root-777": {0, 0o777, false}, "root-copy": {0, 0o22, true},
		"guest": {guestID, 0o77, false}, "guest-copy": {guestID, 0o277, true}, "same": {writerID, 0o177, false}} {
		t.Run(name, func(t *testing.T) {
			root := home + "/" + name
			openAs := func(id, umask uint32) *store {
				command := exec.Command("sh", "-c", fmt.Sprintf(`umask %o; exec "$0" "$1"`, umask),
					home+"/shell", "file://"+root)
				command.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: id, Gid: id}}
				return start(t, "file://"+root+"/", nil, command)
			}
			must.Succeed(t, exec.Command("install", "-d", "-m777", root).Run())
			must.Succeed(t, exec.Command("install", "-d", "-o61003", root+"/a-stranger").Run())
			writer := openAs(writerID, 0o77)
			writer.ok("create", "log/1", os.DevNull)
			if reader.findsACopy {
				must.Succeed(t, os.Remove(root+"/_unfinished"))
			} else if reader.id == guestID {
				must.Succeed(t, os.Chown(root+"/_unfinished", writerID, guestID))
				must.Succeed(t, os.Chmod(root+"/_unfinished", 0o770))
			}
			// It tidies nothing before the test ends, as if it were killed.
			other := openAs(reader.id, reader.umask)
			other.ok("create", "pins/1", os.DevNull)
			other.ok("begin", "pins/2", 0)

			writer.lists("", "", 10, "log/1:0", "pins/1:0")
			writer.ok("read", "pins/1", all, os.DevNull)
			writer.ok("create", "pins/3", os.DevNull)
			writer.ok("delete", "pins/1", "pins/3")
			writer.ok("tidy", 0)
			writer.hasUnfinished(0)
		})
	}
}
