// SPDX-License-Identifier: Apache-2.0

package applications

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// A reload of nginx closes idle connections, so each request has its own.
var browser = http.Client{Timeout: rig.Patience, Transport: &http.Transport{DisableKeepAlives: true}}

func get(url string) (string, error) {
	response, err := browser.Get(url)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s: %s", url, response.Status, body)
	}
	return string(body), err
}

func awaitPage(t testing.TB, url, text string) {
	t.Helper()
	must.Eventually(t, url, func(context.Context) error {
		page, err := get(url)
		if err == nil && !strings.Contains(page, text) {
			return must.NotYet("%q, want %q", page, text)
		}
		return err
	})
}

func freeAddress(t testing.TB) string {
	return fmt.Sprint("127.0.0.1:", must.Return[[]int](t)(launcher.FreePorts(1))[0])
}

func (p projects) startSpring(r *rig.Rig, libraries, address, flags string) *rig.Program {
	r.Helper()
	host, port, _ := strings.Cut(address, ":")
	application := rig.Run(r, p.spring, fmt.Sprintf("java -XX:+UseSerialGC -cp '%s/*:classes' shop.Shop --server.address=%s --server.port=%s "+
		"--datum.open-timeout=2m --management.endpoint.health.show-details=always %s", libraries, host, port, flags),
		[]string{"ETCDCTL_ENDPOINTS=" + strings.Join(r.Endpoints(), ",")})
	application.Await("Started Shop")
	return application
}

// nginxSettings has all that lets nginx run without root, and without the system's files.
func nginxSettings(address, location string) string {
	return `pid pid; error_log stderr notice; events {} http { access_log off; client_body_temp_path t; proxy_temp_path t;
		fastcgi_temp_path t; uwsgi_temp_path t; scgi_temp_path t; server { listen ` + address + `; location / { ` + location + ` } } }`
}

func (p projects) runRollout(t *testing.T) {
	r := rig.New(t, 3)
	home, spring, koanf, web := t.TempDir(), freeAddress(t), freeAddress(t), freeAddress(t)
	release := func(greeting string, orders int, directive string) rig.Files {
		return rig.Files{"application.yml": fmt.Sprintf("shop: {greeting: %s, orders: %d}", greeting, orders),
			"nginx.conf": nginxSettings(web, fmt.Sprintf("%s 200 '%s %d';", directive, greeting, orders))}
	}
	r.Ctl("apply", rig.Folder(t, release("hello", 1, "return")), "--prefix=/shop")
	environment := []string{"ETCDCTL_ENDPOINTS=" + strings.Join(r.Endpoints(), ","), "ADDRESS=" + koanf}
	rig.Run(t, p.golang, "bin/koanf", environment).Await("listening")
	viper := rig.Run(t, p.golang, "bin/viper", environment)
	nginx := "nginx -e stderr -p " + home
	r.Ctl("sync", home+"/conf", "--prefix=/shop", "--once")
	server := rig.Run(t, home, nginx+" -c conf/nginx.conf -g 'daemon off;'", nil)
	// SIGKILL would leave its worker.
	t.Cleanup(func() { server.Command.Process.Signal(syscall.SIGTERM); server.Command.Wait() })
	server.Await("start worker process ")
	rig.Start(t, r.Command("sync", home+"/conf", "--prefix=/shop", "--name=nginx",
		"--check", nginx+` -t -c "$DATUM_DIR/nginx.conf"`, "--reload", nginx+" -c conf/nginx.conf -s reload"))
	p.startSpring(r, "lib", spring, "--datum.cache-file="+home+"/cache")
	r.AwaitApplications("/shop/", 4)

	sites := []string{"http://" + spring, "http://" + koanf, "http://" + web}
	var visitors sync.WaitGroup
	t.Cleanup(visitors.Wait)
	for _, site := range sites {
		awaitPage(t, site, "hello 1")
		visitors.Go(func() {
			for ; t.Context().Err() == nil; time.Sleep(50 * time.Millisecond) {
				if page, err := get(site); err != nil || page != "hello 1" && page != "welcome 2" {
					t.Errorf("%s serves %q: %v", site, page, err)
					return
				}
			}
		})
	}

	// The frozen application keeps the change under way until the leader is dead.
	leader := must.Return[*launcher.Member](t)(r.Leader(t.Context()))
	good := release("welcome", 2, "return")
	rig.SignalAll([]*rig.Program{viper}, syscall.SIGSTOP)
	apply := rig.Start(t, r.Command("apply", rig.Folder(t, good), "--prefix=/shop", "--wait"))
	apply.Await("Written as revision 3")
	must.Succeed(t, leader.Kill9())
	rig.SignalAll([]*rig.Program{viper}, syscall.SIGCONT)
	apply.Await("accepted by 4 applications")
	must.Succeed(t, apply.Command.Wait())
	viper.Await("welcome")
	for _, site := range sites {
		awaitPage(t, site, "welcome 2")
	}
	must.Succeed(t, r.RestartAll())
	r.AwaitApplications("/shop/", 4)

	bad := rig.Folder(t, release("broken", -1, "retrun"))
	r.Has(r.Says(1, "apply", bad, "--prefix=/shop", "--wait", "--rollback-on-refusal"),
		"shop.orders: must be greater than 0", "orders must be above 0", `unknown directive "retrun"`,
		"Rolled back as revision 5", "Revision 5 is accepted by 4 applications")
	r.Holds("/shop/", good)
	awaitPage(t, sites[0]+"/actuator/health/datum", `"UP"`)
}

func (p projects) runSpring(t *testing.T) {
	r := rig.New(t, 1)
	const own = "logging.level.none: off\nshop.greeting: plain\npool.hosts: [a, b]\n---\nspring.config.activate.on-profile: prod\npool.hosts: [c]\n" +
		"---\nspring.config.activate.on-profile: dev\nshop.greeting: dev\n"
	r.Write("/defaults/application-prod.yml", "shop: {greeting: default, orders: 1}\npool.maxSize: 2", "/shop/application.yml", own,
		"/shop/shop-prod.properties", "pool.max-size=3\ncity=Zürich", "/shop/billing.yml", "[")
	address, home := freeAddress(t), rig.Folder(t, rig.Files{"application-prod.properties": "city=local"})
	site := "http://" + address
	flags := fmt.Sprintf("--spring.profiles.active=prod --datum.cache-file=%[1]s/cache --spring.config.location=%[1]s/", home)
	rig.Shell(t, p.spring, "cp application.properties "+home)
	application := p.startSpring(r, "lib3", address, flags)
	shows := func(offer, pool, health string) {
		t.Helper()
		awaitPage(t, site+"/actuator/health/datum", health)
		awaitPage(t, site, offer)
		awaitPage(t, site+"/pool", pool)
		awaitPage(t, site+"/actuator/health", `{"status":"UP"`)
	}
	shows("plain 1", "3 [c] Zürich", "UP")
	r.AwaitApplications("/", 1)

	// Neither half of this change binds without the other.
	change := func(code int, changed rig.Files) string {
		return r.Says(code, "apply", rig.Folder(t, changed), "--prefix=/", "--no-check", "--rollback-on-refusal")
	}
	const linked = "shop.orders=${count}\nsize=4\npool.hosts=d,e\ncity=Bern"
	change(0, rig.Files{"defaults/application-prod.yml": "count: 7\npool.maxSize: ${size}", "shop/shop-prod.properties": linked})
	shows("plain 7", "4 [d, e] Bern", "UP")
	for value, reason := range map[string]string{"# nothing": "has become empty", "logging.level.root: WARNN": "is no log level",
		"a: [": "line 1", "spring.profiles.active: dev": "only the application",
		"shop.greeting: half\npool.max-size: many": "pool.max-size is no valid int"} {
		r.Has(change(1, rig.Files{"shop/application.yml": value}), reason, "It was rolled back\n")
	}
	change(0, rig.Files{"defaults/application-prod.yml": "count: 8"})
	shows("plain 8", "1 [d, e] Bern", "UP")
	awaitCached(t, "count: 8", home+"/cache")

	r.Write("/shop/application.yml", "")
	application.Kill()
	application = p.startSpring(r, "lib3", address, flags)
	shows("plain 8", "1 [d, e] Bern", "REFUSED")
	r.KillAll()
	application.Kill()
	p.startSpring(r, "lib3", address, flags)
	shows("plain 8", "1 [d, e] Bern", "STALE")
	must.Succeed(t, r.RestartAll())
	r.Ctl("put", "/shop/application.yml", "shop.greeting: back")
	shows("back 8", "1 [d, e] Bern", "UP")
}
