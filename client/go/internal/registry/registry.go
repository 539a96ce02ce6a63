// SPDX-License-Identifier: Apache-2.0

// Package registry is where the stubs of etcd's API register their protobuf names.
//
// etcd's own module registers the same names, and a second registration panics at the start of the
// program. So the stubs use the global registries only in a program without that module.
package registry

import (
	"runtime/debug"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoregistry"
)

// Files and Types are the registries that the generated code uses.
var Files, Types = choose()

func choose() (*protoregistry.Files, *protoregistry.Types) {
	build, ok := debug.ReadBuildInfo()
	isEtcd := func(one *debug.Module) bool { return one.Path == "go.etcd.io/etcd/api/v3" }
	// go test records no modules, so a test may contain etcd's.
	if ok && (slices.ContainsFunc(build.Deps, isEtcd) || strings.HasSuffix(build.Path, ".test")) {
		return new(protoregistry.Files), new(protoregistry.Types)
	}
	return protoregistry.GlobalFiles, protoregistry.GlobalTypes
}
