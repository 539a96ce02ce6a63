// SPDX-License-Identifier: Apache-2.0

// Package registry is where the stubs of etcd's API register their protobuf names.
//
// etcd's own module registers the same names, and a second registration panics at the start of the
// program. So the stubs use the global registries only in a program without that module.
package registry

import (
	"runtime/debug"
	"slices"

	"google.golang.org/protobuf/reflect/protoregistry"
)

// Files and Types are the registries that the generated code uses.
var Files, Types = choose()

func choose() (*protoregistry.Files, *protoregistry.Types) {
	build, _ := debug.ReadBuildInfo()
	has := func(path string) bool {
		return build != nil && slices.ContainsFunc(build.Deps, func(one *debug.Module) bool { return one.Path == path })
	}
	// Some builds record no modules at all.
	if has("google.golang.org/protobuf") && !has("go.etcd.io/etcd/api/v3") {
		return protoregistry.GlobalFiles, protoregistry.GlobalTypes
	}
	return new(protoregistry.Files), new(protoregistry.Types)
}
