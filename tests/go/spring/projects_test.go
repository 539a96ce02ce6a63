// SPDX-License-Identifier: Apache-2.0

// Package spring runs the unit tests of the starter, and Spring applications on real members.
package spring

import (
	"fmt"
	"strings"
	"testing"

	"datum.dev/tests/applications/projects"
	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func TestMain(m *testing.M) { projects.Main(m) }

// The folders with the jars of each version. The README has Boot 4.
const (
	boot4 = "lib"
	boot3 = "lib3"
)

// More jars, by their folders.
var moreJars = map[string][]string{
	"cloud":  {"org.springframework.cloud:spring-cloud-context:5.1.0", "org.springframework.security:spring-security-crypto:6.5.1"},
	"cloud3": {"org.springframework.cloud:spring-cloud-context:4.3.0", "org.springframework.security:spring-security-crypto:6.5.1"},
	"jasypt": {"org.jasypt:jasypt:1.9.3", "com.github.ulisesbocchio:jasypt-spring-boot:3.0.5",
		"com.github.ulisesbocchio:jasypt-spring-boot-starter:3.0.5"},
	"junit": {"org.junit.platform:junit-platform-console-standalone:1.13.4"},
}

// The folder bare has only the Java library.
var springProject = projects.Shared(func(t testing.TB) string {
	project := projects.FromPages(t, nil, "client/spring/README.md")
	items := ""
	for folder, jars := range moreJars {
		for _, jar := range jars {
			name := strings.Split(jar, ":")
			items += fmt.Sprintf("<artifactItem><groupId>%s</groupId><artifactId>%s</artifactId><version>%s</version>"+
				"<outputDirectory>%s</outputDirectory></artifactItem>", name[0], name[1], name[2], folder)
		}
	}
	projects.Build(t, project, `sed '/starter-parent/{n;s/>.*</>3.5.16</}; /<.project>/d' pom.xml >three.xml; grep -q '>3.5.16<' three.xml
		echo "<build><plugins><plugin><artifactId>maven-dependency-plugin</artifactId><configuration>
			<artifactItems>$ITEMS</artifactItems></configuration></plugin></plugins></build></project>" >>three.xml
		mvn -q -f three.xml -DoutputDirectory=lib3 `+projects.CopyDependencies+" "+projects.DependencyPlugin+`copy
		mkdir bare; cp lib3/{datum-config,jackson,snakeyaml}* bare`, "ITEMS="+items)
	projects.AddJava(t, project, "MortalBean", "Mortal", "Binding")
	return project
})

var goProject = projects.Shared(func(t testing.TB) string {
	project := projects.FromPages(t, nil, "client/go/README.md", "client/go/koanfprovider/README.md")
	projects.AddGo(t, project, "mortal")
	return project
})

func freeAddress(t testing.TB) string {
	return fmt.Sprint("127.0.0.1:", must.Return[[]int](t)(launcher.FreePorts(1))[0])
}

// startShop runs the README's application.
func startShop(r *rig.Rig, libraries, address, flags string) *rig.Program {
	r.Helper()
	host, port, _ := strings.Cut(address, ":")
	application := rig.Run(r, springProject(r), fmt.Sprintf("java -XX:+UseSerialGC -cp '%s/*:classes' shop.Shop --server.address=%s --server.port=%s "+
		"--datum.open-timeout=2m --management.endpoint.health.show-details=always %s", libraries, host, port, flags),
		[]string{"ETCDCTL_ENDPOINTS=" + strings.Join(r.Endpoints(), ",")})
	application.Await("Started Shop")
	return application
}

// Only the version 0.3.0 still brings gRPC for the stubs.
func TestAnApplicationThatNamesAnEarlierVersionGetsTheSameStarter(t *testing.T) {
	t.Parallel()
	projects.Build(t, springProject(t), `sed '/datum-spring-boot-starter/{n;s/>.*</>0.3.0</}' pom.xml >earlier.xml
		mvn -q -f earlier.xml -DoutputDirectory=earlier `+projects.CopyDependencies+`
		cmp lib/datum-spring* earlier/datum-spring*-0.3.0.jar; cmp lib/datum-config* earlier/datum-client*
		ls earlier/grpc-stub* earlier/grpc-netty-shaded*; [ -z "$(find lib -name 'grpc*')" ]
		sed -i 's/>0.3.0</>0.4.0</' earlier.xml
		mvn -q -f earlier.xml -DoutputDirectory=last `+projects.CopyDependencies+`
		diff -r lib last`)
}
