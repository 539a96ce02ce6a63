// SPDX-License-Identifier: Apache-2.0

// Package surface lists what users and other members can rely on in a build: flags, commands, gRPC
// methods, HTTP routes, metrics and proto fields. Each item is one line of text. It also records
// behaviour: what datumctl prints, what the libraries decode, and what the chart renders.
package surface

import (
	"os"
	"slices"
	"strings"

	"datum.dev/tests/upgrade/release"
)

// Record writes the list of a build to a file. `source` is the root of the build's source tree.
func Record(build release.Build, source, file string) error {
	candidates, err := pathsInSource(source)
	if err != nil {
		return err
	}
	items, err := itemsOf(build, source, candidates)
	if err != nil {
		return err
	}
	return os.WriteFile(file, []byte(strings.Join(items, "\n")+"\n"), 0o644)
}

// itemsOf asks the build for its items. A server cannot list its methods and routes, so it is asked
// for those among the candidates.
func itemsOf(build release.Build, source string, candidates []string) ([]string, error) {
	var all []string
	for _, list := range []func() ([]string, error){
		func() ([]string, error) { return serverFlags(build) },
		func() ([]string, error) { return datumctlItems(build) },
		func() ([]string, error) { return protoItems(source) },
		func() ([]string, error) { return documentedMetrics(source) },
		func() ([]string, error) { return servedItems(build, candidates) },
	} {
		items, err := list()
		if err != nil {
			return nil, err
		}
		all = append(all, items...)
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}
