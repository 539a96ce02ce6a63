// SPDX-License-Identifier: Apache-2.0

package spring

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"datum.dev/tests/applications/projects"
	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// storeProject adds the folder store to the Spring project, with Store and its jars.
var storeProject = projects.Shared(func(t testing.TB) string {
	project := springProject(t)
	projects.Build(t, project, `echo "$SOURCE" >Store.java
		sed "s|</dependencies>|$MORE&|" pom.xml >store.xml
		mvn -q -f store.xml -DoutputDirectory=store `+projects.CopyDependencies+`
		javac -parameters -cp 'store/*' -d store Store.java`,
		"SOURCE="+string(must.Return[[]byte](t)(os.ReadFile("testdata/Store.java.txt"))),
		"MORE=<dependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-starter-jdbc</artifactId></dependency>"+
			"<dependency><groupId>com.h2database</groupId><artifactId>h2</artifactId></dependency>")
	return project
})

// A team has a git repository, a pipeline, and a fleet with visitors.
type team struct {
	*rig.Rig
	git        rig.Files
	home, edge string
	// The addresses of the Spring application, and its processes.
	addresses []string
	stores    []*rig.Program
}

func (w *team) environment() []string {
	return []string{"ETCDCTL_ENDPOINTS=" + strings.Join(w.Endpoints(), ",")}
}

func (w *team) startStore(i int) *rig.Program {
	host, port, _ := strings.Cut(w.addresses[i], ":")
	w.stores[i] = rig.Run(w, storeProject(w), fmt.Sprint("java -XX:+UseSerialGC -cp 'store/*:store' store.Store --server.address=", host, " --server.port=", port,
		" --datum.open-timeout=2m --datum.labels.id=", i, " --datum.cache-file=", w.home, "/cache", i,
		" --logging.level.org.apache.catalina=off --management.health.diskspace.path=", w.home, "/spool"), w.environment())
	return w.stores[i]
}

func stopInOrder(program *rig.Program) {
	rig.SignalAll([]*rig.Program{program}, syscall.SIGTERM)
	_ = program.Command.Wait()
}

// commit changes one file, and runs the pipeline.
func (w *team) commit(name, content, stages, bake string) *rig.Program {
	w.git[name] = content
	return rig.Start(w, w.Command("--strict", "apply", rig.Folder(w, w.git), "--prefix=/shop", "--prune", "--rollout="+stages, "--bake="+bake,
		"--health-timeout=5m", "--wait"))
}

func storeSettings(query, url string, pool int) string {
	return fmt.Sprintf("shop.query: %s\nspring.datasource:\n  url: %s\n  hikari.maximum-pool-size: %d\n", query, url, pool)
}

func (w *team) startFleet() {
	nginx := "nginx -e stderr -p " + w.home
	w.Ctl("sync", w.home+"/conf", "--prefix=/shop/edge", "--once")
	server := rig.Run(w, w.home, nginx+" -c conf/nginx.conf -g 'daemon off;'", nil)
	w.Cleanup(func() { stopInOrder(server) })
	server.Await("start worker process ")
	rig.Start(w, w.Command("sync", w.home+"/conf", "--prefix=/shop/edge", "--check", nginx+` -t -c "$DATUM_DIR/nginx.conf"`,
		"--reload", nginx+" -c conf/nginx.conf -s reload", "--health", "curl -fs --noproxy '*' http://"+w.edge))
	must.Succeed(w, os.Mkdir(w.home+"/spool", 0o700))
	for i := range w.stores {
		w.startStore(i)
	}
	rig.AwaitAll(w.stores, "Started Store")
	var visitors sync.WaitGroup
	w.Cleanup(visitors.Wait)
	for _, address := range w.addresses {
		visitors.Go(func() {
			for ; w.Context().Err() == nil; time.Sleep(100 * time.Millisecond) {
				_, _ = get("http://" + address)
			}
		})
	}
}

func TestATeamLivesAWeek(t *testing.T) {
	t.Parallel()
	goProject(t)
	storeProject(t)
	const database, name = "jdbc:h2:mem:first", "call database()"
	w := &team{Rig: rig.New(t, 3), home: t.TempDir(), edge: freeAddress(t), addresses: []string{freeAddress(t), freeAddress(t)}, stores: make([]*rig.Program, 2)}
	w.git = rig.Files{"application.yml": storeSettings(name, database, 5), "db.yaml": "host: one", "limits.json": `{"orders": 1}`,
		"edge/nginx.conf": nginxSettings(w.edge, "return 200 'hello';")}
	w.Ctl("apply", rig.Folder(t, w.git), "--prefix=/shop")
	w.startFleet()
	startGo := func() *rig.Program { return rig.Run(t, goProject(t), "./shop", w.environment()) }
	workers := []*rig.Program{startGo(), startGo()}
	w.AwaitTriers("/shop/", 5)

	t.Log("Monday: a commit corrects one that bakes, and the next one breaks nginx")
	wrong := w.commit("edge/nginx.conf", nginxSettings(w.edge, "return 200 'wrong';"), "1", "1h")
	awaitPage(t, "http://"+w.edge, "wrong")
	wrong.Kill()
	right := nginxSettings(w.edge, "return 200 'right';")
	w.commit("edge/nginx.conf", right, "1", "1s").Ends(0, "Written as revision 3")
	w.commit("edge/nginx.conf", nginxSettings(w.edge, "return 503;"), "1", "1h").Ends(1, "--health has failed")
	// sync reports the failure before nginx has loaded the good file again.
	must.Recover(t, "the end of the 503s", func(context.Context) error {
		_, err := get("http://" + w.edge)
		return err
	})
	awaitPage(t, "http://"+w.edge, "right")
	w.git["edge/nginx.conf"] = right

	t.Log("Tuesday: a query fails each request, while the health is UP")
	errors := w.commit("application.yml", storeSettings("select 1 from nowhere", database, 5), "1", "1h")
	errors.Await("shop@" + must.Return[string](t)(os.Hostname()) + " has failed ")
	errors.Ends(1, " requests, and 0 of ")

	t.Log("Wednesday: the address of the database has a typo")
	typo := w.commit("application.yml", storeSettings(name, "jbdc:h2:mem:second", 5), "id=0", "1s")
	typo.Await("needs a restart for some settings")
	typo.Await("spring.datasource.url")
	stopInOrder(w.stores[0])
	w.startStore(0).Ends(1, "The start tries the values of rollout")
	typo.Ends(1, "has ended while it started")
	w.startStore(0).Await("Started Store")
	awaitPage(t, "http://"+w.addresses[0], "FIRST")

	t.Log("Thursday: the right address and a larger pool, across an election")
	moved := w.commit("application.yml", storeSettings(name, "jdbc:h2:mem:second", 9), "id=0", "3s")
	moved.Await("needs a restart")
	stopInOrder(w.stores[0])
	moved.Await("has stopped")
	must.Succeed(t, must.Return[*launcher.Member](t)(w.Leader(t.Context())).Kill9())
	must.Succeed(t, w.RestartAll())
	w.AwaitTriers("/shop/", 4)
	w.startStore(0).Await("Started Store")
	awaitPage(t, "http://"+w.addresses[0], "SECOND")
	moved.Ends(0, "Needs a restart: shop@")

	t.Log("Friday: neither that pending restart nor an old trouble holds up a harmless change")
	must.Succeed(t, os.Remove(w.home+"/spool"))
	harmless := w.commit("application.yml", storeSettings("select 'new'", "jdbc:h2:mem:second", 9), "id=1", "2s")
	harmless.Await("was unhealthy before the change, so this does not count: diskSpace")
	harmless.Ends(0, "Written")

	t.Log("Saturday: a deployment replaces the README's Go program during a rollout")
	deployed := w.commit("db.yaml", "host: two", "1", "5s")
	canary := -1
	must.Happen(t, "a worker tries the value", func() bool {
		canary = slices.IndexFunc(workers, func(one *rig.Program) bool { return strings.Contains(one.Printed(), "host two") })
		return canary >= 0
	})
	stopInOrder(workers[canary])
	startGo().Await("host two")
	deployed.Ends(0, "Written")
	w.Holds("/shop/", w.git)
}
