// SPDX-License-Identifier: Apache-2.0

// Package archive runs the servers and commands that write and read an archive. Its tests check
// that what is read equals what the cluster has answered.
package archive

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"

	"datum.dev/tests/upgrade/release"
)

// Archive is a URL, and what programs need to use it.
type Archive struct {
	URL         string
	Environment []string
	// IdentityFile has the secret key. It is empty without encryption.
	IdentityFile string

	build          release.Build
	home           string
	recipientsFile string
}

// New returns an archive in a temporary folder. Change its URL for another place.
func New(build release.Build) (*Archive, error) {
	home, err := os.MkdirTemp(os.Getenv("TEST_TMPDIR"), "datum-archive-")
	if err != nil {
		return nil, err
	}
	a := &Archive{build: build, home: home}
	a.URL = "file://" + a.Folder()
	// The developer's own settings for AWS must not apply.
	a.Environment = []string{"AWS_ACCESS_KEY_ID=", "AWS_SECRET_ACCESS_KEY=", "AWS_PROFILE=",
		"AWS_WEB_IDENTITY_TOKEN_FILE=", "AWS_CONFIG_FILE=" + a.Path("config"),
		"AWS_SHARED_CREDENTIALS_FILE=" + a.Path("credentials"), "no_proxy=*"}
	return a, nil
}

// Path names a file that Close deletes.
func (a *Archive) Path(name string) string { return filepath.Join(a.home, name) }

// Folder has the objects, unless the URL was changed.
func (a *Archive) Folder() string { return a.Path("objects") }

// Close deletes the folder, the keys and the standby's files.
func (a *Archive) Close() {
	if os.Getenv("DATUM_KEEP_CLUSTERS") == "" {
		_ = os.RemoveAll(a.home)
	}
}

// Encrypt makes a pair of keys for all later servers and commands.
func (a *Archive) Encrypt() error {
	a.IdentityFile, a.recipientsFile = a.Path("key"), a.Path("key.pub")
	for _, words := range [][]string{{"-o", a.IdentityFile}, {"-y", "-o", a.recipientsFile, a.IdentityFile}} {
		if output, err := exec.Command("age-keygen", words...).CombinedOutput(); err != nil {
			return fmt.Errorf("age-keygen: %w: %s", err, output)
		}
	}
	return nil
}

// SetCredentials replaces AWS's credentials file, also for running servers.
func (a *Archive) SetCredentials(profiles string) error {
	if err := os.WriteFile(a.Path("credentials.new"), []byte(profiles), 0o600); err != nil {
		return err
	}
	return os.Rename(a.Path("credentials.new"), a.Path("credentials"))
}

// Result is that of a command that has succeeded.
type Result struct {
	Output    []byte
	PeakBytes int64
}

var warning = regexp.MustCompile(`Warning:|Sanitizer|: runtime error: `)

// Datumctl runs a command. A warning is an error, because a restore that passes over a damaged
// backup still gives the right answers.
func (a *Archive) Datumctl(ctx context.Context, words ...string) (Result, error) {
	var messages bytes.Buffer
	command := exec.CommandContext(ctx, a.build.Datumctl, words...)
	command.Env, command.Stderr = append(os.Environ(), a.Environment...), &messages
	output, err := command.Output()
	if err != nil {
		return Result{}, fmt.Errorf("datumctl %v: %w: %s", words, err, &messages)
	}
	if warning.Match(messages.Bytes()) {
		return Result{}, fmt.Errorf("datumctl %v: %s", words, &messages)
	}
	return Result{output, command.ProcessState.SysUsage().(*syscall.Rusage).Maxrss << 10}, nil
}

// Command returns the words of `datumctl archive verify` or `restore`.
func (a *Archive) Command(verb string, flags ...string) []string {
	words := append([]string{"archive", verb, a.URL}, flags...)
	if a.IdentityFile != "" {
		words = append(words, "--identity-file="+a.IdentityFile)
	}
	return words
}

// Window is a range of moments that can all be restored.
type Window struct {
	Timeline int
	From, To struct{ Revision int64 }
	Backups  []struct{ Revision, Bytes int64 }
}

// List returns the windows, the oldest one first.
func (a *Archive) List(ctx context.Context) ([]Window, error) {
	return windowsOf(a.Datumctl(ctx, "archive", "list", a.URL, "-w", "json"))
}

// Verify is List, but reads every object.
func (a *Archive) Verify(ctx context.Context) ([]Window, error) {
	return windowsOf(a.Datumctl(ctx, a.Command("verify", "-w", "json")...))
}

func windowsOf(result Result, err error) ([]Window, error) {
	var printed struct{ Windows []Window }
	if err == nil {
		err = json.Unmarshal(result.Output, &printed)
	}
	return printed.Windows, err
}
