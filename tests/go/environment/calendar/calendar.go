// SPDX-License-Identifier: Apache-2.0

// Package calendar gives processes a wrong clock, which a test can set while they run.
package calendar

import (
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/must"
)

//go:embed shim/wrong_clock.c
var source string

// Clock is the calendar of the processes that get its Environment.
type Clock struct {
	Environment []string

	t    *testing.T
	link string
}

// New returns a clock that is ahead by the offset.
func New(t *testing.T, offset time.Duration) *Clock {
	t.Helper()
	library := filepath.Join(t.TempDir(), "wrong_clock.so")
	compile := exec.Command("cc", "-shared", "-fPIC", "-o", library, "-x", "c", "-")
	compile.Stdin = strings.NewReader(source)
	if output, err := compile.CombinedOutput(); err != nil {
		t.Fatalf("cc: %v\n%s", err, output)
	}
	c := &Clock{t: t, link: library + ".offset"}
	c.Environment = []string{"LD_PRELOAD=" + library, "CLOCK_OFFSET_LINK=" + c.link}
	c.Set(offset)
	return c
}

// Set changes the offset, in whole seconds.
func (c *Clock) Set(offset time.Duration) {
	must.Succeed(c.t, os.Symlink(fmt.Sprint(int64(offset/time.Second)), c.link+".new"))
	must.Succeed(c.t, os.Rename(c.link+".new", c.link))
}
