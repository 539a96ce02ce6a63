// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"datum.dev/tests/must"
)

// Disk is a file system in an image file. The loop device bypasses the page cache. So the image
// contains only the data that the file system has written to its disk. Disks need root.
type Disk struct {
	Image  string
	Path   string // where it is mounted
	device string
}

// The directory of all disks of this process.
func diskRoot() string { return fmt.Sprintf("/tmp/%s-disks-%d", ownedPrefix, os.Getpid()) }

// NewDisk creates and mounts an empty disk.
func NewDisk(name string, megabytes int) (*Disk, error) {
	SweepDisks()
	return newDiskIn(diskRoot(), name, megabytes, "ext4", "-F", "-m", "0",
		// Writes the inode tables now. Otherwise the kernel would write them during the test.
		"-E", "lazy_itable_init=0,lazy_journal_init=0")
}

// Shelf is a disk for images of other disks. XFS can copy an image atomically, because both files
// share their blocks.
type Shelf struct{ *Disk }

// NewShelf creates an empty shelf. It needs mkfs.xfs (Debian package xfsprogs).
func NewShelf(name string, megabytes int) (Shelf, error) {
	SweepDisks()
	disk, err := newDiskIn(diskRoot(), name, megabytes, "xfs", "-m", "reflink=1")
	return Shelf{disk}, err
}

// NewDisk creates and mounts an empty disk whose image is on the shelf.
func (s Shelf) NewDisk(name string, megabytes int) (*Disk, error) {
	return newDiskIn(s.Path, name, megabytes, "ext4", "-F", "-m", "0",
		"-E", "lazy_itable_init=0,lazy_journal_init=0")
}

func newDiskIn(root, name string, megabytes int, fileSystem string, options ...string) (*Disk, error) {
	if err := os.MkdirAll(root, 0o755); err != nil {
		return nil, err
	}
	disk := &Disk{Image: filepath.Join(root, name+".img"), Path: filepath.Join(root, name)}
	if err := run("truncate", "-s", fmt.Sprintf("%dM", megabytes), disk.Image); err != nil {
		return nil, err
	}
	if err := run("mkfs."+fileSystem, append(append([]string{"-q"}, options...), disk.Image)...); err != nil {
		return nil, err
	}
	return disk, disk.mount()
}

func (d *Disk) mount() error {
	if err := os.MkdirAll(d.Path, 0o755); err != nil {
		return err
	}
	device, err := exec.Command("losetup", "--find", "--show", "--direct-io=on", d.Image).Output()
	if err != nil {
		return fmt.Errorf("losetup %s: %w", d.Image, err)
	}
	d.device = strings.TrimSpace(string(device))
	return run("mount", d.device, d.Path)
}

func (d *Disk) unmount() error {
	err := run("umount", d.Path)
	if detach := run("losetup", "--detach", d.device); err == nil {
		err = detach
	}
	return err
}

// KeepMoment copies the current image of a disk on a shelf. The disk may be in use.
func (d *Disk) KeepMoment() error {
	return run("cp", "--reflink=always", d.Image, d.Image+".moment")
}

// BackToMoment restores the image that KeepMoment has copied. For ext4 this is like a power cut, so
// it replays its journal. No process may have open files on the disk.
func (d *Disk) BackToMoment() error {
	if err := d.unmount(); err != nil {
		return err
	}
	if err := os.Rename(d.Image+".moment", d.Image); err != nil {
		return err
	}
	return d.mount()
}

// Freeze blocks all writes and syncs until Thaw.
func (d *Disk) Freeze() error { return run("fsfreeze", "--freeze", d.Path) }

// Thaw ends Freeze.
func (d *Disk) Thaw() error { return run("fsfreeze", "--unfreeze", d.Path) }

// Free returns the free space in bytes.
func (d *Disk) Free() (int64, error) {
	var status syscall.Statfs_t
	if err := syscall.Statfs(d.Path, &status); err != nil {
		return 0, err
	}
	return int64(status.Bavail) * status.Bsize, nil
}

// fillMost leaves a few MiB more than `free`. It retries, because the member may use up the space
// during the call.
func (d *Disk) fillMost(free int64, filler string) error {
	for attempt := 1; ; attempt++ {
		now, err := d.Free()
		if err != nil {
			return err
		}
		bulk := now - free - 2<<20
		if bulk <= 0 {
			return nil
		}
		if err = run("fallocate", "-l", fmt.Sprint(bulk), filler); err == nil || attempt == 5 {
			return err
		}
	}
}

// WaitForSpare waits until the member on this disk has reserved its next log segment, so
// that the free space stays as it is.
func (d *Disk) WaitForSpare() error {
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		spares, _ := filepath.Glob(filepath.Join(d.Path, "*", "log", "spare"))
		for _, spare := range spares {
			if file, err := os.Stat(spare); err == nil && file.Sys().(*syscall.Stat_t).Blocks*512 >= 16<<20 {
				return nil
			}
		}
	}
	return fmt.Errorf("no spare log segment on %s", d.Path)
}

// WaitForRest waits until the free space has not changed for three seconds. After large writes, a
// member rewrites files for a while, and it ends if Fill takes the room that it has counted on.
func (d *Disk) WaitForRest(ctx context.Context) error {
	var before int64
	var since time.Time
	return must.Poll(ctx, func(context.Context) error {
		free, err := d.Free()
		if free != before {
			before, since = free, time.Now()
		}
		if err == nil && time.Since(since) < 3*time.Second {
			return must.NotYet("the free space of %s still changes", d.Path)
		}
		return err
	})
}

// Fill writes a file that leaves about `free` bytes on the disk. It does not take the reserve that a
// member frees meanwhile.
func (d *Disk) Fill(free int64) error {
	const step = 64 << 10
	filler := filepath.Join(d.Path, "filler")
	if err := d.fillMost(free, filler); err != nil {
		return err
	}
	file, err := os.OpenFile(filler, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	defer file.Close()
	for range 5 << 20 / step {
		now, err := d.Free()
		if err != nil || now <= free {
			return err
		}
		_, err = file.Write(make([]byte, min(step, now-free)))
		if err == nil {
			err = file.Sync()
		}
		if errors.Is(err, syscall.ENOSPC) {
			return nil // the rest is reserved by the file system
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Empty deletes the file of Fill.
func (d *Disk) Empty() error {
	err := os.Remove(filepath.Join(d.Path, "filler"))
	if os.IsNotExist(err) {
		return nil
	}
	return err
}

// Close unmounts the disk and deletes its image.
func (d *Disk) Close() error {
	_ = run("fsfreeze", "--unfreeze", d.Path)
	err := d.unmount()
	_ = os.Remove(d.Image)
	_ = os.Remove(d.Path)
	_ = os.Remove(diskRoot()) // works only if it is empty
	return err
}

// SweepDisks unmounts and deletes the disks of processes that have ended.
func SweepDisks() {
	roots, _ := filepath.Glob("/tmp/" + ownedPrefix + "-disks-*")
	for _, root := range roots {
		var pid int
		if _, err := fmt.Sscanf(filepath.Base(root), ownedPrefix+"-disks-%d", &pid); err != nil ||
			alive(pid) {
			continue
		}
		onShelves, _ := filepath.Glob(filepath.Join(root, "*", "*.img"))
		images, _ := filepath.Glob(filepath.Join(root, "*.img"))
		for _, image := range append(onShelves, images...) {
			path := strings.TrimSuffix(image, ".img")
			_ = run("fsfreeze", "--unfreeze", path)
			_ = run("umount", path)
			devices, _ := exec.Command("losetup", "--noheadings", "--output", "NAME",
				"--associated", image).Output()
			for _, device := range strings.Fields(string(devices)) {
				_ = run("losetup", "--detach", device)
			}
		}
		_ = os.RemoveAll(root)
	}
}
