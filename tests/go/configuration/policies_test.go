// SPDX-License-Identifier: Apache-2.0

package configuration

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"datum.dev/tests/nacos"
)

func poolSchema(t testing.TB) string {
	const schema = "\ufeff{\"properties\": {\"pool\": {\"type\": \"integer\", \"maximum\": 100}}}\r\n"
	return "--schema=" + filepath.Join(rig.Folder(t, rig.Files{"schema.json": schema}), "schema.json")
}

func TestASchemaStopsApplyItsDryRunAndRollback(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/p/old.yaml", "name: a\npool: 500\n")
	r.Has(r.Ctl("policy", "set", "/p/", poolSchema(t), "--dry-run"), "that break it: 1")
	r.Refused("some keys break", "policy", "set", "/p/", poolSchema(t), "--dry-run", "--strict")
	r.Refused("a prefix is no pattern", "policy", "set", "/p/*", "--syntax")
	r.Refused("no policy", "policy", "remove", "/p/")
	r.Has(r.Ctl("policy", "set", "/p/", poolSchema(t)), `"/p/old.yaml", line 2, at /pool: `)
	bad := rig.Folder(t, rig.Files{"a.json": `{"pool": 101}`, "b.properties": "pool=many", "good.yaml": "pool: 1"})
	for _, flag := range []string{"--dry-run", "--no-check"} {
		r.Has(r.Says(1, "apply", bad, "--prefix=/p/", flag), `"/p/a.json"`, `"/p/b.properties"`)
	}
	r.Ctl("put", "/p/old.yaml", "pool: 5")
	r.Refused("at /pool", "rollback", "/p/", "--to=2")
	gateway := launcher.Gateway{URL: r.Member(0).ClientURL, Client: http.DefaultClient}
	err := gateway.Call(t.Context(), "/v3/kv/put", launcher.Object{"key": []byte("/p/a.json"), "value": []byte("{\n,")}, nil)
	r.Has(fmt.Sprint(err), "status 400", "line 2")
	r.Holds("/p/", rig.Files{"old.yaml": "pool: 5"})
	r.Refused("loses its schema", "policy", "set", "/p/", "--syntax", "--strict")
	remote := filepath.Join(rig.Folder(t, rig.Files{"s": `{"$ref": "other.json"}`}), "s")
	r.Refused("$ref", "policy", "set", "/q/", "--schema", remote)
}

func TestASchemaTakesItsFilesAlongAndListsItsNotes(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	home := rig.Folder(t, rig.Files{"a/main.yaml": "properties: {pool: {$ref: '../b c/sizes#/$defs/pool', form: true}}",
		"b c/sizes.json": `{"$defs": {"pool": {"$ref": "https://example.com/v1/small"}}}`, "copies/small": "maximum: 9"})
	set := []string{"policy", "set", "/p/", "--schema=" + home + "/a/main.yaml"}
	r.Refused("add --ref", set...)
	set = append(set, "--ref=https://example.com/v1/="+home+"/copies")
	r.Refused("--strict refuses", append(set, "--strict")...)
	r.Has(r.Says(0, set...), "/pool/form: is not a keyword")
	must.Succeed(t, os.RemoveAll(home))
	twins := rig.Folder(t, rig.Files{"a/s": "{$id: 'https://example.com/s', allOf: [$ref: b, $ref: ../b]}", "a/b": "true", "b": "false"})
	r.Refused("the same address", "policy", "set", "/p/", "--schema="+twins+"/a/s")
	r.Ctl("put", "/p/a.yaml", "pool: 9")
	r.Refused("at most 9", "put", "/p/a.yaml", "pool: 10")
}

func TestProposalsForTwoFilesOfAFolderAreBothWrittenAndRemembered(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	r.Write("/p/a", "1", "/p/b", "1")
	must.Succeed(t, r.TurnOnAuthentication(t.Context()))
	root, app := r.As("root"), r.As("app")
	root.Refused(`no role "leeds"`, "policy", "set", "/p/", "--approvals=1", "--approvers=root,leeds", "--strict")
	root.Ctl("policy", "set", "/p/", "--approvals=1", "--approvers=root")
	// A second proposal of the same user would replace the first.
	root.Ctl("user", "add", "ann:"+launcher.Password)
	root.Ctl("user", "grant-role", "ann", "app")
	app.Ctl("apply", rig.Folder(t, rig.Files{"a": "2", "b": "1"}), "--prefix=/p", "--prune", "--propose")
	r.As("ann").Ctl("apply", rig.Folder(t, rig.Files{"a": "1", "b": "2"}), "--prefix=/p", "--prune", "--propose", "--yes")
	r.Has(root.Ctl("proposal", "approve", "1")+root.Ctl("proposal", "approve", "2"), "revision 3", "revision 4")
	root.Ctl("del", "/p/a", "--bypass=outage")
	root.Ctl("compaction", "5")
	r.Has(app.Ctl("history", "/p/", "--prefix"), "review: outage", "proposal 1 approved by root", "proposal 2 approved by root")
	page := regexp.MustCompile(`--page=\S+`).FindString(app.Says(0, "history", "/p/", "--prefix", "--limit=2"))
	r.Has(app.Ctl("history", "/p/", "--prefix", "--limit=1", page), "proposal 1 approved")
	r.Has(root.Says(0, "policy", "set", "/p/", "--approvals=1"), "loses --approvers")
}

func TestAChangeGoesFromStagingThroughAReviewAndBack(t *testing.T) {
	t.Parallel()
	audit := filepath.Join(t.TempDir(), "audit.log")
	r := rig.New(t, 1, "--audit-log="+audit)
	r.Write("/staging/a.yaml", "pool: 2\n", "/prod/a.yaml", "pool: 1\n", "/prod/gone", "\x1b[2K")
	must.Succeed(t, r.TurnOnAuthentication(t.Context()))
	root, app := r.As("root"), r.As("app")
	root.Ctl("policy", "set", "/prod/", "--approvals=1")
	app.Refused("--propose", "copy", "/staging", "/prod")
	app.Refused("--propose", "copy", "/staging", "/prod", "--dry-run")
	r.Has(app.Ctl("copy", "/staging", "/prod", "--prune", "--propose"), "Proposal 1 is open")
	r.KillAll()
	must.Succeed(t, r.RestartAll())
	r.Has(root.Ctl("proposal", "list", "--for-me"), "1, open, app")
	r.Has(root.Ctl("proposal", "show", "1"), "-pool: 1\n+pool: 2\n", "delete /prod/gone")
	app.Refused("your own", "proposal", "approve", "1")
	r.Has(root.Ctl("proposal", "approve", "1"), "written as revision 3")

	app.Ctl("rollback", "/prod/", "--undo=3", "--propose")
	r.Has(root.Ctl("proposal", "show", "2"), `\x1b[2K`)
	app.Refused("only an administrator", "put", "/prod/a.yaml", "pool: 9", "--bypass=urgent")
	root.Refused("has no value", "put", "/prod/a.yaml", "pool: 9", "--bypass", "--propose")
	r.Has(root.Says(0, "put", "/prod/a.yaml", "pool: 9", "--bypass=outage 17"), "--endpoints=")
	r.Has(root.Ctl("proposal", "list"), "2, outdated")
	root.Refused(`"/prod/a.yaml" was written at revision 4`, "proposal", "approve", "2")
	for i, closes := range []func(id string){
		func(id string) { root.Ctl("proposal", "reject", id, "-m", "still needed") },
		func(id string) { app.Ctl("proposal", "withdraw", id) },
	} {
		app.Ctl("del", "/prod/", "--prefix", "--propose")
		closes(fmt.Sprint(3 + i))
		root.Refused("is closed", "proposal", "approve", fmt.Sprint(3+i))
	}
	app.Ctl("put", "/prod/b", "v", "--propose", "--expires-in=1s")
	must.Happen(t, "the leader ends the proposal", func() bool {
		return must.Return[float64](t)(r.Member(0).Metric("datum_open_proposals")) == 0
	})
	r.Has(app.Ctl("proposal", "list", "--all"), "5, expired", "4, withdrawn", "3, rejected", "2, outdated", "1, written")

	// A later rule copies the reviews too.
	root.Ctl("retention", "set", "/prod/", "--versions=9")
	root.Ctl("compaction", "--physical", "4")
	r.Has(app.Ctl("history", "/prod/a.yaml"), "app (proposal 1 approved by root)", "root (bypassed the review: outage 17)")
	root.Ctl("apply", rig.Folder(t, rig.ManyFiles(3000, 1)), "--prefix=/prod/many/", "--no-check", "--bypass=outage 18")
	must.Happen(t, "the audit log has the reason", func() bool {
		return strings.Contains(string(must.Return[[]byte](t)(os.ReadFile(audit))), "outage 18")
	})
}

func TestAnApprovalWhoseRetainedCopyDoesNotFitIsRefusedWithoutAnAlarm(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1, "--quota-backend-bytes=3500000")
	must.Succeed(t, r.TurnOnAuthentication(t.Context()))
	root, app := r.As("root"), r.As("app")
	root.Ctl("retention", "set", "/p/", "--versions=9")
	for _, name := range []string{"a", "b"} {
		app.Ctl("apply", rig.Folder(t, rig.Files{name: strings.Repeat("v", 1_000_000)}), "--prefix=/p/", "--propose")
	}
	root.Ctl("proposal", "approve", "1")
	root.Refused("space exceeded", "proposal", "approve", "2")
	root.Ctl("user", "add", "stranger:"+launcher.Password)
	r.As("stranger").Refused("no such proposal", "proposal", "approve", "2", "--digest="+strings.Repeat("0", 64))
	app.Ctl("put", "/other", "v")
}

func TestWritesOnAllMembersRaceWithANewPolicy(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 3)
	for round := range 5 {
		prefix := fmt.Sprintf("/%d/", round)
		var writers sync.WaitGroup
		for i := range 9 {
			writers.Go(func() {
				for {
					if _, err := r.Client.Put(t.Context(), fmt.Sprint(prefix, "good", i, ".json"), "{}"); err != nil {
						t.Errorf("a good value: %v", err)
					}
					if _, err := r.Client.Put(t.Context(), prefix+"bad.json", "{"); err != nil {
						if !strings.Contains(err.Error(), "breaks its policy") {
							t.Errorf("a bad value: %v", err)
						}
						return
					}
				}
			})
		}
		r.Ctl("policy", "set", prefix, "--syntax")
		r.Write(prefix+"bad.json", "{}")
		writers.Wait()
		r.Holds(prefix+"bad.json", rig.Files{"": "{}"})
	}
}

func TestNacosClientsFollowPoliciesAlsoWithBetasAndTags(t *testing.T) {
	t.Parallel()
	r := &rig.Rig{TB: t, Cluster: nacos.Start(t, 1)}
	address := r.Member(0).NacosAddress
	for i, client := range []interface {
		Publish(config nacos.Config, content string, with nacos.With) error
		Remove(config nacos.Config) error
	}{nacos.HTTP{Address: address}, nacos.Connect(t, address, "10.0.0.1")} {
		refused := func(text string, err error) {
			t.Helper()
			r.Has(fmt.Sprint(err), "refused with 400", text)
		}
		named, typed := nacos.Named(fmt.Sprint(i, ".yaml")), nacos.Named(fmt.Sprint("typed", i))
		releases := []nacos.With{{"type": "yaml", "desc": "its metadata need not fit"}, {"betaIps": "10.0.0.1"}, {"tag": "blue"}}
		r.Ctl("policy", "set", "/nacos/config/", "--syntax")
		r.Ctl("policy", "set", "/nacos/config/public/", "--match=*.yaml", poolSchema(t))
		for _, with := range releases {
			refused("at /pool", client.Publish(named, "pool: 500", with))
			must.Succeed(t, client.Publish(named, "pool: 5", with))
			refused("breaks its policy", client.Publish(typed, "a: [", with))
			must.Succeed(t, client.Publish(typed, "a: []", with))
		}
		must.Succeed(t, client.Publish(nacos.Named("cipher-aes-db.json"), "c2VjcmV0", nil))
		must.Succeed(t, client.Publish(typed, "a: [", nacos.With{"type": "text"}))
		r.Ctl("policy", "set", "/nacos/config/", "--match="+named.DataID, "--approvals=1")
		for _, with := range releases {
			refused("needs a review", client.Publish(named, "pool: 6", with))
		}
		refused("needs a review", client.Remove(named))
		must.Succeed(t, client.Remove(typed))
	}
}
