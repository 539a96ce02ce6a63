// SPDX-License-Identifier: Apache-2.0

package launcher

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"datum.dev/tests/must"
)

// EtcdVersion is the version of etcd with which Datum is compared.
const EtcdVersion = "v3.7.4"

// Stock builds one of etcd's own programs from the Go module proxy: "etcdctl", "etcdutl" or
// "server". Each build has its own go.mod, because in this module Go would choose the newest
// version. The programs are kept in the user's cache, so each is built once for all tests.
func Stock(program string) (string, error) {
	if err := must.OutsideTheDefaultTier("builds a program of etcd"); err != nil {
		return "", err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	home := filepath.Join(cache, "datum-tools", "etcd-"+EtcdVersion)
	directory := filepath.Join(home, program)
	binary := filepath.Join(directory, "program")
	if _, err := os.Stat(binary); err == nil {
		return binary, nil
	}
	if err := os.MkdirAll(directory, 0o755); err != nil {
		return "", err
	}
	// The programs share most of their packages, so they have one lock.
	lock, err := os.Open(home)
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return "", err
	}
	if _, err := os.Stat(binary); err == nil {
		return binary, nil
	}
	pkg := "go.etcd.io/etcd/" + program + "/v3"
	module := fmt.Sprintf("module stock\n\ngo 1.27\n\nrequire %s %s\n", pkg, EtcdVersion)
	if err := os.WriteFile(filepath.Join(directory, "go.mod"), []byte(module), 0o644); err != nil {
		return "", err
	}
	build := exec.Command("go", "build", "-mod=mod", "-o", binary+".part", pkg)
	build.Dir = directory
	build.Env = append(os.Environ(), "GOGC=400") // as in run_go.sh
	if output, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("building %s: %w\n%s", pkg, err, output)
	}
	return binary, os.Rename(binary+".part", binary)
}
