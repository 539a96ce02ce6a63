// SPDX-License-Identifier: Apache-2.0

package spring

import (
	"compress/zlib"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"datum.dev/tests/applications/projects"
	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/must"
)

const secretKey = "/shop/secrets/db-password"

var goVault = projects.Shared(func(t testing.TB) string {
	project := projects.FromPages(t, nil, "client/go/README.md")
	projects.Build(t, project, "! grep filippo go.sum; go mod edit -replace=datum.dev/client/go/secrets=./datum/client/go/secrets")
	projects.AddGo(t, project, "vault")
	return project
})

var javaVault = projects.Shared(func(t testing.TB) string {
	projects.AddJava(t, springProject(t), "Vault")
	return springProject(t)
})

// vaults returns the command of each program, by its folder. The Java program has only the library's jars.
func vaults(t testing.TB) map[string]string {
	return map[string]string{goVault(t): "./vault ", javaVault(t): "java -XX:+UseSerialGC -cp 'bare/*:classes' Vault "}
}

func digestOf(plain string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(plain))) }

// readAll checks what each reader makes of the values: a digest, or "refused" and a part of the error.
func readAll(r *rig.Rig, identity string, values, wants rig.Files) {
	r.Ctl("apply", rig.Folder(r, values), "--prefix=/shop", "--prune", "--no-check")
	outputs := map[string]string{}
	for project, line := range vaults(r) {
		outputs[line] = "\n" + rig.Shell(r, project, line+"all "+identity, "ETCDCTL_ENDPOINTS="+r.Member(0).Endpoint())
	}
	for name := range values {
		plain, err := r.Datumctl().Run("unseal", "/shop/"+name, "--identity-file="+identity)
		result := digestOf(plain)
		if err != nil {
			result = "refused " + plain
		}
		outputs["datumctl"] += "\n" + name + " " + result
	}
	for reader, output := range outputs {
		for name, want := range wants {
			if pattern := "\n" + name + " " + strings.Replace(want, "refused ", "refused .*", 1); !regexp.MustCompile(pattern).MatchString(output) {
				r.Errorf("%s: want %s, got %s", reader, pattern, regexp.MustCompile("\n"+name+" .*").FindString(output))
			}
		}
	}
}

func TestEachReaderOpensTheValuesOfAgeAndNamesEachCause(t *testing.T) {
	t.Parallel()
	r, keys := rig.New(t, 1), rig.Identities(t, "own", "other")
	plain := "${a}'\"\x00\xff\n"
	armor := rig.Aged(t, plain, keys+"all", "-a")
	rig.Shell(t, keys, "for i in $(seq 257); do cat own.pub; done >many.pub; (head -c -1 own; cat own) | sed 's/$/\r/' | iconv -t UTF-16 >windows")
	values := rig.Files{"binary": rig.Aged(t, plain, keys+"all"), "armor": armor, "crlf": strings.ReplaceAll(armor, "\n", "\r\n"),
		"ours": r.Piping(plain+"\n", 0, "seal", "x", "--print", "--recipients-file="+keys+"all.pub"), "plain": plain,
		"other": rig.Aged(t, plain, keys+"other"), "longer": rig.Aged(t, plain, keys+"own") + "x", "cut": armor[:200], "many": rig.Aged(t, plain, keys+"many")}
	wants := rig.Files{"binary": digestOf(plain), "armor": digestOf(plain), "crlf": digestOf(plain), "ours": digestOf(plain + "\n"), "plain": "refused is not sealed",
		"other": "refused for other identities", "longer": "refused is damaged", "cut": "refused is damaged", "many": "refused is damaged"}
	readAll(r, keys+"own", values, wants)
	readAll(r, keys+"windows", values, wants)
	readAll(r, keys+"missing", values, rig.Files{"armor": "refused missing"})
}

// The vectors of C2SP come with age's module, and are no part of this repository.
func TestEachReaderPassesTheVectorsOfAge(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	module := projects.Build(t, goVault(t), `go mod download c2sp.org/CCTV/age; go list -m -f '{{.Dir}}' c2sp.org/CCTV/age`)
	values, wants, count := map[string]rig.Files{}, map[string]rig.Files{}, 0
	for name, vector := range rig.FilesIn(t, strings.Fields(module)[len(strings.Fields(module))-1]+"/testdata") {
		head, file, _ := strings.Cut(vector, "\n\n")
		identities := strings.Join(regexp.MustCompile(`AGE-SECRET-KEY-1\w+`).FindAllString(head, -1), "\n")
		if strings.Contains(head, "compressed: zlib") {
			file = string(must.Return[[]byte](t)(io.ReadAll(must.Return[io.ReadCloser](t)(zlib.NewReader(strings.NewReader(file))))))
		}
		// Passphrases and other kinds of keys are not supported, and a value has a limit.
		if identities == "" || strings.Contains(head, "KEY-PQ-") || len(file) > 1<<20 {
			continue
		}
		if values[identities] == nil {
			values[identities], wants[identities] = rig.Files{}, rig.Files{}
		}
		values[identities][name], wants[identities][name] = file, "refused"
		if strings.Contains(head, "expect: success") {
			wants[identities][name] = regexp.MustCompile(`payload: (\w+)`).FindStringSubmatch(head)[1]
		}
		count++
	}
	if t.Log(count, "vectors"); count < 80 {
		t.Error("too few vectors")
	}
	for identities := range values {
		readAll(r, rig.Folder(t, rig.Files{"identity": identities})+"/identity", values[identities], wants[identities])
	}
}

// The first figure is the start of a Go program, and the second what opening 100 secrets adds.
func BenchmarkOpening100Secrets(b *testing.B) {
	r, keys, values := rig.New(b, 1), rig.Identities(b, "own", "a-spare"), rig.Files{}
	for i := range 100 {
		values[fmt.Sprint(i)] = rig.Aged(b, fmt.Sprint(rig.Marker, i), keys+"all", "-a")
	}
	r.Ctl("apply", rig.Folder(b, values), "--prefix=/shop")
	var starts, openings []float64
	for range 21 {
		output := rig.Shell(b, goVault(b), "./vault all "+keys+"own", "ETCDCTL_ENDPOINTS="+r.Member(0).Endpoint())
		var start, opening float64
		if _, err := fmt.Sscan(output[strings.Index(output, "microseconds"):], new(string), &start, &opening); err != nil || strings.Contains(output, "refused") {
			b.Fatal(err, output)
		}
		starts, openings = append(starts, start), append(openings, opening)
	}
	b.ReportMetric(slices.Sorted(slices.Values(starts))[10]/1000, "ms-to-load")
	b.ReportMetric(slices.Sorted(slices.Values(openings))[10]/1000, "ms-to-open")
}

// A secretTeam has readers of one password: Spring with a database login, Go, Java and nginx.
type secretTeam struct {
	*rig.Rig
	keys, caches, edge, store, database string
	spring                              *rig.Program
	readers, logs                       []*rig.Program
}

func (s *secretTeam) run(project, line, cache string) *rig.Program {
	s.logs = append(s.logs, rig.Run(s, project, line, []string{"ETCDCTL_ENDPOINTS=" + strings.Join(s.Endpoints(), ","), "CACHE=" + s.caches + "/" + cache}))
	return s.logs[len(s.logs)-1]
}

func (s *secretTeam) startSpring() {
	host, port, _ := strings.Cut(s.store, ":")
	s.spring = s.run(storeProject(s), fmt.Sprint("java -XX:+UseSerialGC -cp 'store/*:store' store.Store --server.address=", host, " --server.port=", port,
		" --datum.open-timeout=2m --datum.labels.kind=spring --datum.cache-file=$CACHE --datum.secrets=/shop/secrets/ --datum.identity-file=", s.keys, "identity",
		" --datum.username=ann --datum.password=ann"), "spring")
	s.spring.Await("Started Store")
	awaitPage(s, "http://"+s.store, "logged in")
}

func (s *secretTeam) startReaders() {
	s.readers = nil
	for project, line := range vaults(s) {
		s.readers = append(s.readers, s.run(project, line+"follow "+s.keys+"identity", digestOf(line)))
	}
}

// sql runs a statement as the database's owner.
func (s *secretTeam) sql(password, statement string) {
	rig.Shell(s, storeProject(s), `java -cp 'store/*' org.h2.tools.Shell -url "$URL" -user shop -password "$PASSWORD" -sql "$SQL"`,
		"URL="+s.database, "PASSWORD="+password, "SQL="+statement)
}

func (s *secretTeam) allUse(password string) {
	s.Helper()
	rig.AwaitAll(s.readers, "uses "+digestOf(password))
	must.Happen(s, "nginx takes the password", func() bool {
		page, _ := get("http://shop:" + password + "@" + s.edge)
		return page == "inside"
	})
	if _, err := get("http://shop:wrong@" + s.edge); err == nil {
		s.Fatal("nginx takes any password")
	}
}

func TestAPasswordIsReadableOnlyByTheApplications(t *testing.T) {
	t.Parallel()
	vaults(t)
	storeProject(t)
	const first, second = rig.Marker + "first", rig.Marker + "second"
	archive, home, backups := t.TempDir(), t.TempDir(), t.TempDir()
	s := &secretTeam{Rig: rig.New(t, 3, "--archive-url=file://"+archive), keys: rig.Identities(t, "own", "spare"), caches: t.TempDir(),
		edge: freeAddress(t), store: freeAddress(t), database: "jdbc:h2:" + home + "/database"}
	var outputs strings.Builder
	do := func(user *rig.Rig, code int, arguments ...string) string {
		t.Helper()
		output := user.Says(code, arguments...)
		outputs.WriteString(output)
		return output
	}

	ann := s.BecomeRootBesideAnn("read")
	s.Ctl("role", "grant-permission", "ann", "readwrite", "/shop/", "--prefix")
	s.Ctl("role", "grant-permission", "ann", "read", "/defaults/", "--prefix")

	t.Log("seal")
	rig.Shell(t, s.keys, "cp own identity")
	do(s.Rig, 0, "policy", "set", "/shop/secrets/", "--recipients-file="+s.keys+"all.pub")
	git := rig.Files{"nginx.conf": nginxSettings(s.edge, "auth_basic shop; auth_basic_user_file "+home+"/conf/secrets/users; root "+home+"; try_files /page =404;"),
		"application.yml": "shop.query: select 'logged in'\nspring.datasource: {url: '" + s.database + ";IFEXISTS=TRUE', username: shop, password: '${secret.db-password}'}"}
	git["nginx.conf"] = "master_process off; " + git["nginx.conf"]
	commit := func(password string) string {
		git["secrets/db-password"] = s.Piping(password, 0, "seal", secretKey, "--print")
		git["secrets/users"] = s.Piping("shop:{PLAIN}"+password, 0, "seal", "/shop/secrets/users", "--print")
		return rig.Folder(t, git)
	}
	do(s.Rig, 0, "apply", commit(first), "--prefix=/shop")
	s.sql(first, "select 1")
	must.Succeed(t, os.WriteFile(home+"/page", []byte("inside"), 0o644))
	sync := []string{"sync", home + "/conf", "--prefix=/shop", "--identity-file=" + s.keys + "identity"}
	do(s.Rig, 0, append(sync, "--once")...)
	s.logs = append(s.logs, rig.Run(t, home, "nginx -e stderr -p "+home+" -c conf/nginx.conf -g 'daemon off;'", nil), rig.Start(t, s.Command(sync...)))
	s.startSpring()
	s.startReaders()
	s.allUse(first)
	s.AwaitTriers("/shop/", 4)

	t.Log("a bad password fails its rollout, and the refusals quote nothing")
	s.Has(do(s.Rig, 1, "apply", commit(second+"bad"), "--prefix=/shop", "--rollout=100%", "--bake=1h"), "cannot use", "***")

	t.Log("review and roll out")
	do(s.Rig, 0, "policy", "set", "/shop/", "--approvals=1")
	folder := commit(second)
	s.Has(do(s.Rig, 0, "diff", folder, "--prefix=/shop"), "Secrets a/secrets/db-password and b/secrets/db-password differ")
	do(ann, 0, "apply", folder, "--prefix=/shop", "--propose", "--rollout=kind=spring", "--bake=1s", "--health-timeout=5m")
	s.Has(do(s.Rig, 0, "proposal", "show", "2"), "Secrets a/shop/secrets/users")
	do(s.Rig, 0, "proposal", "approve", "2")
	must.Happen(t, "the rollout waits for a restart", func() bool { return strings.Contains(do(s.Rig, 0, "rollout", "show", "2"), "secret.db-password") })
	stopInOrder(s.spring)
	s.sql(first, "set password '"+second+"'")
	s.startSpring()
	must.Happen(t, "the rollout is written", func() bool { return strings.Contains(do(s.Rig, 0, "proposal", "show", "2"), "is written") })
	s.allUse(second)

	t.Log("rotate the identity")
	next := rig.Identities(t, "own", "spare")
	rig.Shell(t, s.keys, "cat "+next+"own >>identity")
	do(s.Rig, 0, "policy", "set", "/shop/secrets/", "--recipients-file="+next+"all.pub")
	if output := do(s.Rig, 0, "reseal", "/shop/", "--identity-file="+s.keys+"spare", "--wait", "--bypass=rotation"); strings.Contains(output, "restart") {
		t.Error(output)
	}
	rig.Shell(t, s.keys, "cp "+next+"own identity")
	do(s.Rig, 0, "history", "/shop/", "--prefix", "--values")
	do(s.Rig, 0, "applications", "/shop/", "--write-out=json")

	t.Log("back up, start from the cache, and restore")
	one := s.Member(0).Datumctl(s.Flags...)
	stored := base64.StdEncoding.EncodeToString([]byte(strings.TrimSuffix(one.Output(t, "get", secretKey, "--print-value-only"), "\n")))
	outputs.WriteString(one.Output(t, "snapshot", "save", backups+"/backup.db"))
	must.Happen(t, "the caches have the resealed value", func() bool {
		return rig.Shell(t, s.caches, `grep -lsF "$VALUE" * | grep -cv tmp || true`, "VALUE="+stored) == "3\n"
	})
	s.KillAll()
	for _, program := range append(s.readers, s.spring) {
		program.Kill()
	}
	for _, member := range s.Members {
		rig.FoldersHaveNoSecret(t, member.DataDir())
		rig.HasNoSecret(t, "a member's log", member.Log())
	}
	s.startReaders()
	s.allUse(second)
	for _, member := range s.Members {
		must.Succeed(t, member.Wipe())
		do(s.Rig, 0, "snapshot", "restore", backups+"/backup.db", "--name="+member.Name, "--data-dir="+member.DataDir(),
			"--initial-cluster="+s.InitialCluster(), "--initial-advertise-peer-urls="+member.PeerURL)
	}
	must.Succeed(t, s.RestartAll())
	s.startSpring()
	s.Refused("is not sealed", "put", secretKey, "plain")
	outputs.WriteString(s.Piping(first, 0, "seal", secretKey, "--bypass=test"))
	rig.AwaitAll(s.readers, "uses "+digestOf(first))

	for _, program := range s.logs {
		program.Kill()
		rig.HasNoSecret(t, fmt.Sprint(program.Command.Args), program.Printed())
	}
	rig.HasNoSecret(t, "a command", outputs.String())
	s.KillAll()
	rig.FoldersHaveNoSecret(t, archive, backups, s.caches)
}
