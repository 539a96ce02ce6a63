// SPDX-License-Identifier: Apache-2.0

package applications

import (
	"fmt"
	"strings"
	"testing"

	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/must"
)

func TestEachWayToReadInJavaTakesPartInTrials(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/t/plain/once", "old", "/t/plain/often", "old", "/t/binding/a", "old", "/t/listener/a", "old")
	application := rig.Run(t, javaProject(t), "java -cp 'lib/*:classes' Trying "+r.Member(0).Endpoint(), nil)
	application.Await("all are open")
	r.AwaitTriers("/t/", 7)
	if had := strings.Count(r.Ctl("applications", "/t/", "-w", "json"), `"had_keys":true`); had != 3 {
		t.Errorf("%d applications say that they had keys", had)
	}
	for i, key := range []string{"/t/many/k599", "/t/plain/once"} {
		rig.Start(t, r.Command("put", key, "new", "--rollout=1", "--bake=1ms")).Await("needs a restart")
		r.Ctl("rollout", "abort", fmt.Sprint(i+1))
	}
	rig.Start(t, r.Command("put", "/t/plain/often", "new", "--rollout=1", "--bake=1ms")).Ends(0, "Written")

	rig.Start(t, r.Command("apply", rig.Folder(t, rig.Files{"binding/a": "sick", "listener/a": "sick"}), "--prefix=/t", "--rollout=1")).Await("on 2 of 2")
	bothUse := func(value string) {
		must.Happen(t, "both use "+value, func() bool { return strings.Count(application.Printed(), " uses "+value) == 2 })
	}
	bothUse("sick")
	r.Ctl("rollout", "abort", "4")
	bothUse("old again")

	rig.Start(t, r.Command("put", "/t/pair/b", "tried", "--rollout=1", "--bake=1h")).Await("on 1 of 1")
	apply := rig.Start(t, r.Command("apply", rig.Folder(t, rig.Files{"a": "needs b"}), "--prefix=/t/pair", "--wait"))
	application.Await("pair has a and b")
	r.Ctl("rollout", "abort", "5")
	apply.Ends(1, "a needs b")

	r.Write("/t/empty/other", "")
	must.Happen(t, "the application has a key", func() bool {
		return strings.Contains(r.Ctl("applications", "/t/empty/", "-w", "json"), `"had_keys":true`)
	})
	rig.Start(t, r.Command("put", "/t/empty/a", "first", "--rollout=1", "--bake=1ms")).Await("needs a restart")
	r.Write("/t/empty/b", "the stored mend")
	application.Await("the stored mend")

	r.Ctl("rollout", "abort", "6")
	r.Write("/t/busy/a", "old", "/t/busy/b", "old")
	application.Await("busy hangs")
	rig.Start(t, r.Command("put", "/t/busy/a", "new", "--rollout=1"))
	must.Happen(t, "the busy one reports its trial", func() bool {
		return strings.Contains(r.Ctl("applications", "/t/busy/", "-w", "json"), `"rollout":7`)
	})
}

func TestKoanfNamesARestartForWhatItLoadsOnlyOnce(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/t/once.yml", "a: 1", "/t/watched.yml", "a: 1")
	rig.Run(t, goProject(t), "./loader "+r.Member(0).Endpoint(), nil).Await("loaded")
	for _, value := range []string{"a: 2", "a: 2 # only a comment is new"} {
		rig.Start(t, r.Command("put", "/t/watched.yml", value, "--rollout=1", "--bake=1ms")).Ends(0, "Written")
	}
	rig.Start(t, r.Command("put", "/t/once.yml", "a: 2", "--rollout=1", "--bake=1ms")).Await("needs a restart")
	r.Write("/t/other", "")
	must.Happen(t, "the canary has the other key", func() bool {
		return strings.Contains(r.Ctl("applications", "--write-out=json"), `"accepted_revision":5`)
	})
	r.Has(r.Ctl("applications", "--write-out=json"), `"needs_restart":"once.yml"`)
}
