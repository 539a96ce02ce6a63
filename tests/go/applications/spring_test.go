// SPDX-License-Identifier: Apache-2.0

package applications

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/must"
)

// The lines that a file may have for each setting of Kinds.java. The empty one removes the setting.
// The test does not know which are bad: a fresh start tells.
var springChoices = map[string][]string{
	"plain.size":    {"", "plain.max-size=2", "plain.maxSize=3", "plain.max-size=${base:4}", "plain.maxSize=0", "plain.max-size=many"},
	"plain.base":    {"", "base=5", "base=6"},
	"plain.secret":  {"", "plain.secret=ENC(eno)", "plain.secret=ENC(owt)"},
	"plain.hosts":   {"", "plain.hosts=a,b", "plain.hosts[0]=c", "plain.hosts[0]=d\nplain.hosts[1]=e", "plain.hosts="},
	"plain.codes":   {"", "plain.codes[404]=gone", "plain.codes[404]=lost\nplain.codes[500]=broken", "plain.codes.200=fine", "plain.codes[0]=a", "plain.codes[0]=b\nplain.codes[1]=c"},
	"plain.inner":   {"", "plain.inner.pause=5s", "plain.inner.pause=soon"},
	"static":        {"", "static.folder=a", "static.folder=b\nstatic.limit=2", "static.folder=refused\nstatic.limit=0"},
	"derived":       {"", "derived.words=a-b", "derived.words=c", "derived.words=bad"},
	"derived-at":    {"", "derived-at=b"},
	"opened":        {"", "opened.text=a", "opened.text=b"},
	"effects":       {"", "effects.rate=2", "effects.regex=a+\neffects.zone=east", "effects.regex=(", "effects.zone=west\neffects.rate=0"},
	"mixed":         {"", "mixed.text=a"},
	"far":           {"", "far.text=a", "far.text=b"},
	"far.other":     {"", "far.other=a", "far.other=b"},
	"kept":          {"", "kept.number=1", "kept.number=2"},
	"rules.range":   {"", "rules.min=10\nrules.max=20", "rules.min=30\nrules.max=40"},
	"rules.ordered": {"", "rules.ordered.a=1\nrules.ordered.b=2", "rules.ordered.b=2\nrules.ordered.a=1", "rules.ordered.A=1\nrules.ordered.b=2"},
	"rules.users":   {"", "rules.users=ann,bob", "rules.users=ann"},
	"rules.keys":    {"", "rules.keys.a=1", "rules.keys.a=2"},
	"spel":          {"", "spel.text=a"},
	"carried":       {"", "carried.text=a"},
	"cron":          {"", "cron.at=0 0 3 * * *", "cron.at=0 3 * * *"},
	"made":          {"", "made.text=a", "made.text=b"},
	"looked":        {"", "looked.number=1", "looked.number=2", "looked.number=x"},
	"record":        {"", "record.number=1", "record.number=2"},
	"copied":        {"", "copied.text=a", "copied.text=b"},
	"value.port":    {"value.port=1", "value.port=2", "value.port=x", "value.prot=1"},
	"value.host":    {"", "value.host=a"},
	"condition":     {"", "condition.on=true\ncondition.text=a", "condition.on=false"},
	"early":         {"", "early.text=a", "early.text=b"},
	"late":          {"", "late.text=a", "late.text=${base:b}"},
	"logging.level": {"", "logging.level.till=debug", "logging.level.till=error", "logging.level.till=loud"},
	"busy":          {"", "busy.entries.a=1", "busy.entries.b=2"},
	"cached":        {"", "cached.text=a", "cached.text=b", "cached.txet=a"},
	"workers":       {"", "workers.count=20\npool.max=30\nworkers.loose=true", "workers.count=2", "pool.max=1"},
	"itself":        {"", "itself.text=a"},
	"ready":         {"", "ready.text=a"},
	"hidden":        {"", "loud.text=a\nprinted.text=a\ntask.text=a"},
	"delay":         {"", "delay.ms=700000", "delay.ms=60 sec"},
	"feature":       {"", "feature.on=false"},
	"main":          {"", "", "spring.main.banner-mode=none"},
	"once":          {"", "closed.text=a\nfirst.text=a\noptional.text=a\nprepared.text=a"},
	"caches":        {"", "mapped.text=a\nhelped.text=a\nasked.text=a\nsupplied.text=a\ntenant.text=a\ndefaulted.text=a\nconstant.entries.a=1\nchecked.text=a\nproxied.text=a\nrow.text=a\nrecent.text=a\ntriggered.text=a\nfuture.text=a\nheld.text=a"},
	"roundabout":    {"", "heard.text=a\nlent.text=a\nprovided.text=a"},
	"lasting":       {"", "filled.text=a\npolled.text=a\ntraced.text=a"},
	"client":        {"", "client.url=a", "client.url=b"},
	"added":         {"", "added.paths=a"},
	"child":         {"", "child.text=a"},
	"wrapped":       {"", "wrapped.number=1\nproduct.text=a", "wrapped.number=x"},
	"handed":        {"", "handed.text=a"},
	"root":          {"", "root=a\nstore.url=http://ann:new@127.0.0.1/", "root=b"},
	"job":           {"", "job.cron=0 0 3 * * *", "job.cron=0 3 * * *"},
	"scoped":        {"", "scoped.number=2", "scoped.number=0", "scoped.number=x"},
	"open":          {"", "open.paths=login,admin", "open.paths[0]=login"},
}

// Only these settings may wait for a restart. The first word is their part of the state.
var readOnce = []string{"record.number", "copied.text", "value.port", "value.prot", "value.host", "condition.on", "early.text",
	"opened.text", "mixed.text", "far.text", "kept.number", "condition.text", "spel.text", "carried.text", "cron.at",
	"pool.max", "itself.text", "ready.text", "loud.text", "printed.text", "task.text", "delay.ms", "feature.on", "feature.key",
	"closed.text", "first.text", "optional.text", "prepared.text", "job.cron", "filled.text", "polled.text", "added.paths", "child.text",
	"wrapped.number", "product.text", "handed.text", "mapped.text", "helped.text", "asked.text", "supplied.text",
	"heard.text", "lent.text", "provided.text", "traced.text", "tenant.text", "constant.entries.a", "checked.text", "proxied.text",
	"row.text", "recent.text", "triggered.text", "future.text", "held.text"}

// The choices for the common file, and for that of the profile.
type springFiles [2]map[string]string

func (s springFiles) files() rig.Files {
	all := rig.Files{}
	for i, name := range []string{"application.properties", "application-prod.properties"} {
		all[name] = "file=" + name + "\n" + strings.Join(slices.Sorted(maps.Values(s[i])), "\n")
	}
	return all
}

func (s springFiles) with(file int, setting, line string) springFiles {
	s[file] = maps.Clone(s[file])
	s[file][setting] = line
	return s
}

// kinds is a JVM with Kinds.java.
type kinds struct {
	*rig.Program
	input io.Writer
}

func (p projects) kindsCommand(classPath string, flags []string) *exec.Cmd {
	command := exec.Command("java", slices.Concat([]string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", classPath, "kinds.Kinds"}, flags,
		[]string{"--spring.profiles.active=prod", "--spring.main.web-application-type=none"})...)
	command.Dir = p.spring + "/kinds"
	return command
}

func (p projects) startKinds(t testing.TB, classPath string, flags ...string) kinds {
	command := p.kindsCommand(classPath, flags)
	input := must.Return[io.WriteCloser](t)(command.StdinPipe())
	k := kinds{rig.Start(t, command), input}
	k.Await("ready\n")
	return k
}

func (k kinds) ask(question string) map[string]string {
	k.Helper()
	must.Return[int](k)(fmt.Fprintln(k.input, question))
	k.Await("state: ")
	from := k.Passed
	k.Await(" :end")
	state := map[string]string{}
	for part := range strings.SplitSeq(strings.TrimSuffix(k.Printed()[from:k.Passed], " :end"), "|") {
		name, value, _ := strings.Cut(part, "=")
		state[name] = value
	}
	return state
}

// needsRestart returns the settings that the only application reports.
func needsRestart(r *rig.Rig) []string {
	var listed struct {
		Members []struct {
			Applications []struct {
				Report struct {
					NeedsRestart string `json:"needs_restart"`
				}
			}
		}
	}
	must.Succeed(r, json.Unmarshal([]byte(r.Ctl("applications", "--write-out=json")), &listed))
	return strings.Fields(strings.ReplaceAll(listed.Members[0].Applications[0].Report.NeedsRestart, ",", ""))
}

// After each change, the application must be as a fresh start on plain files, or name the settings
// that need a restart. It must refuse exactly the files on which a start fails.
func (p projects) compareWithFreshStarts(t *testing.T, libraries ...string) {
	seed := uint64(len(strings.Join(libraries, "")))
	if given, err := strconv.ParseUint(os.Getenv("DATUM_SEED"), 10, 64); err == nil {
		seed = given
	}
	t.Logf("DATUM_SEED=%d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	classPath := "..:../" + strings.Join(libraries, "/*:../") + "/*"
	hasCloud := strings.Contains(classPath, "cloud")
	r := rig.New(t, 1)
	present := springFiles{{"value.port": "value.port=1", "static": "static.folder=first", "feature": "feature.on=true\nfeature.key=a",
		"id": "effects.id=${random.uuid}", "store": "store.place=a", "root": "store.url=http://ann:old@127.0.0.1/"},
		{"jasypt": "jasypt.encryptor.pool-size=2"}}
	r.Ctl("apply", rig.Folder(t, present.files()), "--prefix=/kinds")
	cacheFile := t.TempDir() + "/cache"
	flags := []string{"--spring.config.import=datum:/kinds/,optional:datum:/none/", "--datum.endpoints=" + r.Member(0).Endpoint(),
		"--datum.open-timeout=2m", "--datum.timeout=30s", "--datum.cache-file=" + cacheFile, "--spring.config.name=none",
		"--logging.level.dev.datum=debug", "--outer=unspeakable", "--spring.cloud.refresh.never-refreshable=never"}
	application, fresh := p.startKinds(t, classPath, flags...), p.startKinds(t, classPath, "fresh")
	r.AwaitApplications("/kinds/", 1)

	try := func(next springFiles) {
		t.Helper()
		source := rig.Folder(t, next.files())
		before, want := application.ask(""), fresh.ask(source)
		if _, fails := want["does not start"]; fails {
			r.Has(r.Says(1, "apply", source, "--prefix=/kinds", "--rollback-on-refusal"), "Refused by", "It was rolled back\n")
			want = before
		} else {
			r.Ctl("apply", source, "--prefix=/kinds", "--wait")
			present = next
			for _, setting := range needsRestart(r) {
				// A setter changes another bean, and a thread may keep what it reads. The state must be right all the same.
				if strings.HasPrefix(setting, "effects.") || strings.HasPrefix(setting, "busy.") {
					continue
				}
				if !slices.Contains(readOnce, setting) {
					t.Fatalf("%s needs a restart after %q:\n%s", setting, next.files(), application.Printed())
				}
				part, _, _ := strings.Cut(setting, ".")
				want[part] = before[part]
				// A shared default gets each accepted entry, and loses none.
				if part == "constant" {
					want[part] = "{a=1}"
				}
				if before[part] == "" {
					delete(want, part)
				}
			}
		}
		if got := application.ask(""); !maps.Equal(got, want) {
			t.Fatalf("after %q\nit has %v,\n  want %v", next.files(), got, want)
		}
	}
	settings := slices.Sorted(maps.Keys(springChoices))
	for range must.Repetitions(1, 10) {
		// Each round changes each setting, four at a time.
		random.Shuffle(len(settings), func(i, j int) { settings[i], settings[j] = settings[j], settings[i] })
		for some := range slices.Chunk(settings, 4) {
			next := present
			for _, setting := range some {
				next = next.with(random.IntN(2), setting, springChoices[setting][random.IntN(len(springChoices[setting]))])
			}
			try(next)
		}
	}
	for _, bad := range []string{"static.folder=refused\nstatic.limit=0", "scoped.number=0", "effects.zone=north\neffects.rate=0"} {
		try(present.with(1, strings.Split(bad, ".")[0], bad))
	}
	// A random change may be refused as a whole. These two are good.
	for _, choice := range []int{1, 2} {
		all := present
		for _, setting := range settings {
			lines := springChoices[setting]
			if choice < len(lines) && (choice == 1 || strings.HasPrefix(setting, "rules")) {
				all = all.with(0, setting, "").with(1, setting, lines[choice])
			}
		}
		try(all)
	}
	// A cache may have entries with the value in between.
	try(present.with(0, "caches", "").with(1, "caches", ""))
	r.Has(strings.Join(needsRestart(r), " "), "mapped.text", "asked.text", "triggered.text", "effects.rate")
	// The later line wins.
	for _, lines := range []string{"org.hibernate.SQL=debug\nlogging.level.sql=warn", "sql=warn\nlogging.level.org.hibernate.SQL=debug"} {
		try(present.with(1, "group", "logging.level."+lines))
	}
	// A bad level stops a start only while it is in force.
	overridden := present.with(0, "logging.level", "logging.level.Till=loud").with(1, "logging.level", "logging.level.till=error")
	try(overridden)
	try(overridden.with(1, "logging.level", ""))
	// The first line sorts this document to the end of its file.
	try(present.with(0, "logging.level", "zz=1\n#---\nspring.config.activate.on-profile=dev\nlogging.level.till=loud").with(1, "logging.level", ""))
	try(present.with(0, "logging.level", ""))
	// Only a later instance of the bean reads this placeholder.
	for _, number := range []string{"7", "8"} {
		try(present.with(1, "scoped", "scoped.number=${indirect}\nindirect="+number))
	}
	try(present.with(1, "condition", "condition.on=false"))
	try(present.with(1, "rules.keys", "rules.keys.refused=1").with(1, "rules.range", "rules.min=x"))
	try(present.with(0, "plain.codes", "plain.codes[0]=b\nplain.codes[1]=c").with(1, "plain.codes", "plain.codes[0]=a"))
	try(present.with(0, "feature", "").with(1, "feature", ""))
	try(present.with(0, "feature", "feature.on=true"))
	try(present.with(0, "feature", "feature.on=true\nfeature.key=a"))
	for _, bad := range []string{"cron.at=0 3 * * *", "delay.ms=60 sec", "cached.txet=a", "spring.main.banner-mode=none",
		"job.cron=0 3 * * *", "key={cipher}cut", "wired.max-port=8o"} {
		try(present.with(1, "cron", "").with(1, "delay", "").with(1, "job", "").with(1, "last", bad))
	}
	try(present.with(0, "value.port", "").with(1, "value.port", ""))

	if strings.Contains(application.Printed(), "flushed elsewhere") {
		t.Fatal("a bean has ended after the pool that it uses")
	}

	// A refusal that nobody takes back outlasts Spring Cloud's refresh, and a restart.
	before, good := application.ask(""), fresh.ask(rig.Folder(t, present.files()))
	awaitCached(t, present.files()["application-prod.properties"], cacheFile)
	// A start must not get the condition or the log level of that change either.
	refused := present.with(1, "derived", "derived.words=bad ${outer}").with(1, "logging.level", "logging.level.till=trace").
		with(1, "feature", "feature.on=false")
	bad := rig.Folder(t, refused.files())
	r.Refused("the words are bad ***", "apply", bad, "--prefix=/kinds", "--wait")
	if hasCloud {
		// This refresh may bring what has waited for a restart. It gives a random id another value, runs no runner,
		// and starts a second thread.
		spoilt := regexp.MustCompile("^(effects|prepared|filled|polled|added|traced)")
		for part, got := range application.ask("refresh") {
			if got != before[part] && got != good[part] && !spoilt.MatchString(part) {
				t.Fatalf("after a refresh %s is %q, want %q or %q", part, got, before[part], good[part])
			}
		}
	}
	if strings.Contains(application.Printed(), "OUTBOUND HEADERS") {
		t.Fatal("the debug log has the frames of the connection, which may hold secrets")
	}
	application.Kill()
	application = p.startKinds(t, classPath, flags...)
	r.AwaitApplications("/kinds/", 1)
	r.Refused("the words are bad", "apply", bad, "--prefix=/kinds", "--wait")
	if got := application.ask(""); !maps.Equal(got, good) {
		t.Fatalf("after a restart it has %v, want %v", got, good)
	}

	// A start that refuses other content too late makes the next one use the cache file.
	application.Kill()
	r.Ctl("apply", rig.Folder(t, refused.with(1, "last", "other=1").with(1, "record", "record.number=x").files()), "--prefix=/kinds")
	failing := rig.Start(t, p.kindsCommand(classPath, flags))
	failing.Await("the next start uses")
	failing.Command.Wait()
	application = p.startKinds(t, classPath, flags...)
	if got := application.ask(""); !maps.Equal(got, good) {
		t.Fatalf("after a failed start it has %v, want %v", got, good)
	}
	// A harmless part of that content keeps no later change out of the cache file.
	mended := present.with(1, "last", "other=1").with(1, "value.host", "value.host=mended").files()
	r.Ctl("apply", rig.Folder(t, mended), "--prefix=/kinds")
	awaitCached(t, mended["application-prod.properties"], cacheFile)

	// A start that fails for another cause brings no old values back.
	application.Kill()
	later := rig.Folder(t, present.with(1, "value.host", "value.host=later").with(1, "early", "early.text=later").files())
	r.Ctl("apply", later, "--prefix=/kinds")
	failing = rig.Start(t, p.kindsCommand(classPath, append(flags, "--early.text=fatal")))
	failing.Await("a fatal text")
	failing.Command.Wait()
	application = p.startKinds(t, classPath, flags...)
	if got, want := application.ask(""), fresh.ask(later); !maps.Equal(got, want) {
		t.Fatalf("after an unrelated failure it has %v, want %v", got, want)
	}
	if hasCloud {
		changeBusyBeans(r, application, present)
	}
}

// A job runs only with accepted values, and a call that never ends holds up nobody.
func changeBusyBeans(r *rig.Rig, application kinds, present springFiles) {
	change := func(code int, lines string) string {
		return r.Says(code, "apply", rig.Folder(r, present.with(1, "scoped", "").with(1, "last", lines).files()), "--prefix=/kinds", "--wait")
	}
	r.AwaitApplications("/kinds/", 1)
	change(1, "billing.text=refused\nscoped.number=0")
	change(0, "other=1")
	// At the start, and after the refusal.
	must.Happen(r, "two runs", func() bool { return strings.Count(application.Printed(), "bills none") == 2 })
	r.Has(change(0, "never.text=a"), "never.text")
	application.ask("work")
	change(1, "worker.text=bad")
	r.Has(change(0, "billing.text=new\nworker.text=new"), "worker.text")
	must.Happen(r, "the job", func() bool { return strings.Contains(application.Printed(), "bills new") })
	if output := application.Printed(); strings.Count(output, "bills ") != 3 || application.ask("")["worker"] != "new" {
		r.Fatal(output)
	}
	application.ask("override")
	r.Has(change(0, "billing.text=new\nworker.text=new\nother=2"), "late.text")
}
