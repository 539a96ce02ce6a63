// SPDX-License-Identifier: Apache-2.0

package applications

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"datum.dev/tests/applications/projects"
	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/must"
)

func TestTheGoLibraryWorksAsItsReadmeSays(t *testing.T) {
	t.Parallel()
	followShop(t, projects.FromPages(t, nil, "client/go/README.md"), "./shop")
}

func TestTheJavaClientWorksAsItsReadmeSays(t *testing.T) {
	t.Parallel()
	project := projects.FromPages(t, nil, "client/java/README.md")
	followShop(t, project, "java -cp 'lib/*:.' Shop")

	// The example of the stubs. The README's command for it builds the library again.
	script := `sed s/datum-config/datum-client/ pom.xml >stubs.xml
		mvn -q -f stubs.xml -DoutputDirectory=stubs ` + projects.CopyDependencies + `
		java -cp 'stubs/*' dev.datum.client.example.Example --endpoints="$ENDPOINTS"`
	if must.RunLong() {
		script = `cd datum/client/java; mvn -q package exec:java -Dexec.args=--endpoints="$ENDPOINTS"`
	}
	r := rig.New(t, 3)
	output := projects.Build(t, project, script, "ENDPOINTS="+strings.Join(r.Endpoints(), ","))
	if reads := strings.Count(output, "written through"); reads != len(r.Members)*len(r.Members) {
		t.Fatalf("the example has not read each write through each member:\n%s", output)
	}
}

// followShop takes the README's application through a change, a bad value and a restart of its member.
func followShop(t *testing.T, project, line string) {
	r := rig.New(t, 1)
	apply := func(code int, orders string) string {
		release := rig.Files{"db.yaml": "host: db1", "limits.json": `{"orders": ` + orders + "}"}
		return r.Says(code, "apply", rig.Folder(t, release), "--prefix=/shop", "--wait")
	}
	r.Write("/shop/db.yaml", "host: db1", "/shop/limits.json", `{"orders": 1}`)
	shop := rig.Run(t, project, line, []string{"ETCDCTL_ENDPOINTS=" + r.Member(0).Endpoint()})
	shop.Await("host db1 orders 1\n")
	r.AwaitTriers("/shop/", 1)
	r.Has(apply(0, "2"), "accepted by 1 application")
	r.Has(apply(1, `"many"`), "Refused by", "limits.json")

	r.KillAll()
	must.Succeed(t, r.RestartAll())
	r.AwaitTriers("/shop/", 1)
	r.Has(apply(0, "3"), "accepted by 1 application")
	used := regexp.MustCompile(`(?m)^host .*`).FindAllString(shop.Printed(), -1)
	if !slices.Equal(used, []string{"host db1 orders 1", "host db1 orders 2", "host db1 orders 3"}) {
		t.Fatalf("the application has used %q", used)
	}
}
