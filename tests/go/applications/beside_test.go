// SPDX-License-Identifier: Apache-2.0

package applications

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"

	"datum.dev/tests/applications/projects"
	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/must"
)

// Without a BOM, as many applications have it.
const olderGRPC = `<dependency><groupId>io.grpc</groupId><artifactId>grpc-netty</artifactId><version>1.58.0</version></dependency>
<dependency><groupId>io.grpc</groupId><artifactId>grpc-protobuf</artifactId><version>1.58.0</version></dependency>
<dependency><groupId>io.grpc</groupId><artifactId>grpc-stub</artifactId><version>1.58.0</version></dependency></dependencies>`

// The folder older has the library beside an older gRPC. The folder bare has no gRPC at all, so a
// fat jar has no file of gRPC that could replace one of the library's.
func TestJavaWorksBesideAnOlderGRPCAndWithoutOne(t *testing.T) {
	t.Parallel()
	projects.Build(t, javaProject(t), `{ sed 's/datum-client/datum-config/; /jetcd-core/,$d' pom.xml; echo "$OLDER</project>"; } >older.xml
		mvn -q -f older.xml -DoutputDirectory=older `+projects.CopyDependencies+`
		mkdir bare; cp older/{datum,jackson,snakeyaml}* bare`, "OLDER="+olderGRPC)
	r := rig.New(t, 1)
	sale := func(host string) string {
		return rig.Folder(t, rig.Files{"a.yaml": "host: " + host + "\nbegins: 2030-01-31\nends: 2030-02-01 10:00:00+01:00"})
	}
	r.Ctl("apply", sale("good"), "--prefix=/app")
	var asks []func(used string)
	for libraries, mode := range map[string]string{"older": "own", "bare": "plain"} {
		command := exec.Command("java", "-XX:TieredStopAtLevel=1", "-cp", libraries+"/*:classes", "Beside", mode)
		command.Dir, command.Env = javaProject(t), append(os.Environ(), "ETCDCTL_ENDPOINTS="+r.Member(0).Endpoint())
		input := must.Return[io.WriteCloser](t)(command.StdinPipe())
		application := rig.Start(t, command)
		if mode == "own" {
			application.Await("stub 1\n")
		}
		asks = append(asks, func(used string) {
			t.Helper()
			must.Return[int](t)(fmt.Fprintln(input))
			application.Await("uses " + used + " Sale[host=good, begins=2030-01-31, ends=2030-02-01T09:00:00Z]\n")
		})
	}
	r.AwaitApplications("/app/", 2)

	// What a callback has refused stays refused on a new connection, and a rollback calls it again.
	r.Refused("cannot connect", "apply", sale("bad"), "--prefix=/app", "--wait")
	r.KillAll()
	must.Succeed(t, r.RestartAll())
	r.AwaitApplications("/app/", 2)
	r.Refused("refused by 2 applications", "apply", sale("bad"), "--prefix=/app", "--wait")
	for _, ask := range asks {
		ask("bad")
	}
	r.Ctl("apply", sale("good"), "--prefix=/app", "--wait")
	for _, ask := range asks {
		ask("good")
	}
}

func TestJavaApplicationsThatNameAnEarlierVersionGetTheSameJars(t *testing.T) {
	t.Parallel()
	usual := []string{"datum-client:0.3.0", "datum-client:0.4.0", "datum-config:0.4.0"}
	for _, name := range must.Repetitions(usual, append(usual, "datum-client:0.1.0")) {
		artifact, version, _ := strings.Cut(name, ":")
		projects.Build(t, javaProject(t), `sed "/datum-client/{s//$ARTIFACT/;n;s/>.*</>$VERSION</}" pom.xml >earlier.xml; grep -q ">$VERSION<" earlier.xml
			folder=lib-$ARTIFACT-$VERSION
			mvn -q -f earlier.xml -DoutputDirectory="$folder" `+projects.CopyDependencies+`
			cmp lib/datum-* "$folder"/datum-*; [ "$ARTIFACT" != datum-client ] || diff -r lib "$folder"`,
			"ARTIFACT="+artifact, "VERSION="+version)
	}
}
