// SPDX-License-Identifier: Apache-2.0

package spring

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

// nginxSettings has all that lets nginx run without root, and without the system's files.
func nginxSettings(address, location string) string {
	return `pid pid; error_log stderr notice; events {} http { access_log off; client_body_temp_path t; proxy_temp_path t;
		fastcgi_temp_path t; uwsgi_temp_path t; scgi_temp_path t; server { listen ` + address + `; location / { ` + location + ` } } }`
}

func TestOneApplyReachesSpringKoanfViperAndNginx(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 3)
	home, spring, koanf, web := t.TempDir(), freeAddress(t), freeAddress(t), freeAddress(t)
	release := func(greeting string, orders int, directive string) rig.Files {
		return rig.Files{"application.yml": fmt.Sprintf("shop: {greeting: %s, orders: %d}", greeting, orders),
			"nginx.conf": nginxSettings(web, fmt.Sprintf("%s 200 '%s %d';", directive, greeting, orders))}
	}
	r.Ctl("apply", rig.Folder(t, release("hello", 1, "return")), "--prefix=/shop")
	environment := []string{"ETCDCTL_ENDPOINTS=" + strings.Join(r.Endpoints(), ","), "ADDRESS=" + koanf}
	rig.Run(t, goProject(t), "bin/koanf", environment).Await("listening")
	viper := rig.Run(t, goProject(t), "bin/viper", environment)
	nginx := "nginx -e stderr -p " + home
	r.Ctl("sync", home+"/conf", "--prefix=/shop", "--once")
	server := rig.Run(t, home, nginx+" -c conf/nginx.conf -g 'daemon off;'", nil)
	// SIGKILL would leave its worker.
	t.Cleanup(func() { server.Command.Process.Signal(syscall.SIGTERM); server.Command.Wait() })
	server.Await("start worker process ")
	rig.Start(t, r.Command("sync", home+"/conf", "--prefix=/shop", "--name=nginx",
		"--check", nginx+` -t -c "$DATUM_DIR/nginx.conf"`, "--reload", nginx+" -c conf/nginx.conf -s reload"))
	startShop(r, boot4, spring, "--datum.cache-file="+home+"/cache")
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
