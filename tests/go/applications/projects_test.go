// SPDX-License-Identifier: Apache-2.0

// Package applications tests the Go and Java libraries in programs outside the checkout.
package applications

import (
	"strings"
	"testing"

	"datum.dev/tests/applications/projects"
	"datum.dev/tests/configuration/rig"
)

func TestMain(m *testing.M) { projects.Main(m) }

const jetcd = `<dependency><groupId>io.etcd</groupId><artifactId>jetcd-core</artifactId>
<version>0.8.5</version></dependency></dependencies>`

// The two probes were written for the libraries of release 0.2. They must work without a change.
var goProject = projects.Shared(func(t testing.TB) string {
	project := projects.FromPages(t, nil, "client/go/README.md")
	projects.AddGo(t, project, "probe", "app", "loader")
	return project
})

// It also has the stubs and jetcd.
var javaProject = projects.Shared(func(t testing.TB) string {
	edits := strings.NewReplacer("</dependencies>", jetcd, "datum-config", "datum-client")
	project := projects.FromPages(t, edits, "client/java/README.md")
	projects.AddJava(t, project, "Probe", "App", "Beside", "Callbacks", "Trying")
	return project
})

func startProbes(t testing.TB, mode string, environment ...string) []*rig.Program {
	return []*rig.Program{rig.Run(t, goProject(t), "./probe "+mode, environment),
		rig.Run(t, javaProject(t), "java -cp 'lib/*:classes' Probe "+mode, environment)}
}
