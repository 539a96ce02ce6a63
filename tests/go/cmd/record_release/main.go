// SPDX-License-Identifier: Apache-2.0

// record_release writes the test data of a release. `tools/dev record-release` runs it.
//
//	record_release data BUILD DIRECTORY   archives of data directories and of a backup
//	record_release surface BUILD FILE     the list of flags, routes, metrics and proto fields
//	record_release behaviour BUILD DIRECTORY   what datumctl, the libraries and the chart do
//
// BUILD is an absolute path to a directory with server, datumctl and source/.
package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"datum.dev/tests/upgrade/olddata"
	"datum.dev/tests/upgrade/release"
	"datum.dev/tests/upgrade/surface"
)

func main() {
	if len(os.Args) != 4 || !slices.Contains([]string{"data", "surface", "behaviour"}, os.Args[1]) {
		fmt.Fprintln(os.Stderr, "usage: record_release data|surface|behaviour BUILD OUTPUT")
		os.Exit(2)
	}
	if err := record(os.Args[1], os.Args[2], os.Args[3]); err != nil {
		fmt.Fprintln(os.Stderr, "record_release:", err)
		os.Exit(1)
	}
}

func record(what, build, output string) error {
	if what == "surface" {
		return surface.Record(release.In(build), filepath.Join(build, "source"), output)
	}
	if what == "behaviour" {
		return surface.RecordBehaviour(release.In(build), filepath.Join(build, "source"), output)
	}
	if err := os.MkdirAll(output, 0o755); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Minute)
	defer cancel()
	return olddata.Record(ctx, release.In(build), output)
}
