// SPDX-License-Identifier: Apache-2.0

// Package olddata records data directories and backups of a release, with that release's own
// answers. Its tests check that the current server gives the same answers for these files.
package olddata

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

// Log segments end in many MiB of zeros. An archive omits them, and has the file's size here.
const sizeRecord = "DATUM.size"

// xz finds what the members' directories have in common. They are too large for gzip's window.
func xz(input []byte, flag string) ([]byte, error) {
	command := exec.Command("xz", flag)
	command.Stdin, command.Stderr = bytes.NewReader(input), os.Stderr
	return command.Output()
}

// pack writes the directory to a .tar.xz, without times, owners and RocksDB's diagnostic logs.
func pack(directory, archive string) error {
	var plain bytes.Buffer
	writer := tar.NewWriter(&plain)
	files := os.DirFS(directory)
	err := fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || name == "." || strings.HasPrefix(entry.Name(), "LOG") {
			return err
		}
		if entry.IsDir() {
			return writer.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: name, Mode: 0o700})
		}
		whole, err := fs.ReadFile(files, name)
		if err != nil {
			return err
		}
		content := bytes.TrimRight(whole, "\x00")
		if bytes.Contains(content, []byte(filepath.Base(directory))) {
			return fmt.Errorf("%s contains a path of this machine", name)
		}
		err = writer.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(content)),
			PAXRecords: map[string]string{sizeRecord: strconv.Itoa(len(whole))}})
		if err == nil {
			_, err = writer.Write(content)
		}
		return err
	})
	if err := errors.Join(err, writer.Close()); err != nil {
		return err
	}
	packed, err := xz(plain.Bytes(), "--compress")
	if err != nil {
		return err
	}
	return os.WriteFile(archive, packed, 0o644)
}

func unpack(archive, directory string) error {
	packed, err := os.ReadFile(archive)
	if err != nil {
		return err
	}
	plain, err := xz(packed, "--decompress")
	if err != nil {
		return err
	}
	for reader := tar.NewReader(bytes.NewReader(plain)); ; {
		header, err := reader.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		path := filepath.Join(directory, header.Name)
		if header.Typeflag == tar.TypeDir {
			err = os.Mkdir(path, 0o700)
		} else {
			content, readErr := io.ReadAll(reader)
			size, sizeErr := strconv.ParseInt(header.PAXRecords[sizeRecord], 10, 64)
			err = errors.Join(readErr, sizeErr, os.WriteFile(path, content, 0o600),
				os.Truncate(path, size))
		}
		if err != nil {
			return err
		}
	}
}
