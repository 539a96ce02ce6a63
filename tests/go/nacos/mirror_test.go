// SPDX-License-Identifier: Apache-2.0

package nacos

import (
	"errors"
	"os"
	"strings"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func TestTheMirrorCopiesBothWaysAndOutlastsOneSide(t *testing.T) {
	web, _ := startOne(t)
	old := Start(t, 1).Member(0)
	oldWeb := HTTP{Address: old.NacosAddress}
	staying, leaving := Connect(t, oldWeb.Address, clientIP), Connect(t, web.Address, clientIP)
	must.Succeed(t, errors.Join(staying.Register("orders", At("a", Fields{"zone": "北&="})), leaving.Register("orders", At("b", nil)),
		changeByHTTP(oldWeb, "POST", "c", "ephemeral=false"), changeByHTTP(oldWeb, "POST", "ill", "ephemeral=false&healthy=false")))
	mirror := launcher.Program("mirror", os.Getenv("DATUMCTL"), t.TempDir(),
		[]string{"nacos", "mirror", "http://" + oldWeb.Address, "--datum=http://" + web.Address}, []string{"no_proxy=*"})
	must.Succeed(t, mirror.Launch())
	defer func() { must.Succeed(t, mirror.Kill9()) }()
	awaitInstances(t, web, "a:80 b:80 c:80")
	awaitInstances(t, oldWeb, "a:80 b:80 c:80 ill:80")
	if hosts := listed(t, web).Hosts; hosts[0].Metadata["zone"] != "北&=" || hosts[2].Ephemeral {
		t.Error(hosts)
	}

	// A copy must not be copied back, also after a restart.
	must.Succeed(t, mirror.Kill9())
	leaving.Close()
	must.Succeed(t, mirror.Launch())
	awaitInstances(t, oldWeb, "a:80 c:80 ill:80")
	awaitInstances(t, web, "a:80 c:80")

	must.Succeed(t, changeByHTTP(web, "PUT", "c", "ephemeral=false&enabled=false"))
	must.Succeed(t, staying.Register("orders", At("d", nil)))
	awaitInstances(t, web, "d:80")

	// An instance moves after a console has saved the metadata of its copy.
	must.Succeed(t, changeByHTTP(oldWeb, "POST", "moves", ""))
	awaitInstances(t, web, "d:80 moves:80")
	must.Succeed(t, errors.Join(changeByHTTP(web, "PUT", "moves", "metadata=datum.mirror=true"), changeByHTTP(oldWeb, "DELETE", "moves", "")))
	awaitInstances(t, web, "d:80")
	moved := Connect(t, web.Address, clientIP)
	must.Succeed(t, moved.Register("orders", At("moves", nil)))
	awaitInstances(t, oldWeb, "c:80 d:80 ill:80 moves:80")
	moved.Close()

	must.Succeed(t, old.Kill9())
	must.Happen(t, "the warning", func() bool { return strings.Contains(mirror.Log(), "no answer from Nacos") })
	// It comes back without its instances, as Nacos does.
	must.Succeed(t, errors.Join(old.Wipe(), old.Restart(), changeByHTTP(oldWeb, "POST", "e", "ephemeral=false")))
	awaitInstances(t, web, "d:80 e:80")
}
