// SPDX-License-Identifier: Apache-2.0

package applications

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/must"
)

// The cases that both libraries must pass. The name chooses the format and the call. want is the
// result as JSON, or "!" and a part of the error.
var valueCases = []struct{ name, value, want string }{
	{".yaml", "\ufeff---\r\nhost: a\r\nport: 5\r\nnew: 1\r\n---\r\n# end", `{"host": "a", "port": 5}`},
	{".yaml", "---\n---\nhost: a", `{"host": "a"}`},
	{".yaml", "host: a\n---\nport: 5", "!2 documents"},
	{".yaml", "host: a\n---\n[", "!line"},
	{"all.yaml", "host: a\n---\n---\nport: 5", `[{"host": "a"}, {"port": 5}]`},
	{".yaml", "a: &a {url: x}\ndb: {<<: *a}\nmany: [" + strings.Repeat("*a, ", 60) + "]", `{"db": {"url": "x"}}`},
	{".yaml", "a: &a {port: 1}\nb: &b {port: 2, host: b}\nhost: own\n<<: [*a, *b]", `{"host": "own", "port": 1}`},
	{".yaml", "&a {<<: *a}", "!"},
	{".yaml", "labels: {a: 1.10, b: no, c: 010, d: 0x1F, e: 1_000, f: True, g: 2026-01-02, h: 1:30, i: 1e3, 404: '', j: 'null'}",
		`{"labels": {"a": "1.10", "b": "no", "c": "010", "d": "0x1F", "e": "1_000", "f": "True", "g": "2026-01-02",
		"h": "1:30", "i": "1e3", "404": "", "j": "null"}}`},
	{".yaml", "host: |\n  a  \n   b\n", `{"host": "a  \n b\n"}`},
	{".yaml", "host: a" + strings.Repeat("😀", 2000), `{"host": "a` + strings.Repeat("😀", 2000) + `"}`},
	{".yaml", "host: NULL\nport: 5", `{"port": 5}`},
	{".yaml", "ports: [0x10, 1_000, 0644, -5, +5]", `{"ports": [16, 1000, 420, -5, 5]}`},
	{".yaml", "debug: yes", `{"debug": true}`},
	{".yaml", "debug: Off", `{"debug": false}`},
	{".yaml", "debug: 2", "!"},
	{".yaml", "ratio: 0.5\nhost: !!str 5\nother: !Ref x", `{"ratio": 0.5, "host": "5"}`},
	{".yaml", "ratio: 1e50", "!ratio"},
	{".yaml", "host: !env HOST", "!a tag"},
	{".yaml", "labels:\n  password: !important", "!a tag"},
	// No error may have Qx7.
	{".yaml", "host: !Qx7pass", "!a tag"},
	{".yaml", "link: 'ht tp://u:Qx7 pass@h'", "!"},
	{".yaml", "host: !!Qx7pass\nport: !!int Qx7", "!"},
	{".yaml", "port: 1\nhost: !Qx7!pass", "!line"},
	{".yaml", "port: 1\nhost: *Qx7pass", "!line 2"},
	{".yaml", "host: \"\\uQx7p\"", "!"},
	{".yaml", "host: Qx7: pass", "!"},
	{".yaml", "port: Qx7", "!"},
	{".yaml", "port: a`\"'Qx7 pass and more", "!"},
	{".yaml", "debug: Qx7pass", "!"},
	{".yaml", "db: Qx7pass", "!"},
	{".yaml", "pause: Qx7pass", "!"},
	{".yaml", "Qx7pass", "!"},
	{".json", "{\n\"host\": Qx7pass}", "!line 2"},
	{".json", `{"port": "a\"Qx7pass"}`, "!port"},
	{".json", `{"pause": "1Qx7"}`, "!"},
	{".json", `{"db": "Qx7pass"}`, "!db"},
	{".properties", "port=Qx7pass", "!port"},
	{".properties", "pause=Qx7pass", "!"},
	{".yaml", "small: 200", "!"},
	{".yaml", "port: 5.5", "!port"},
	{".yaml", "a: &a {port: 5.5}\n<<: *a", "!port"},
	{".yaml", "port: 99999999999999999999", "!"},
	{".yaml", "port: 1:30", "!"},
	{".yaml", "port: 1\nport: 2", "!port"},
	{".yaml", "ports: [1, ~, 3]", "!ports[1]"},
	{".yaml", "host: [a]", "!"},
	{".yaml", "pause: 1.5h", `{"pause": 5400e9}`},
	{".yaml", "pause: -1s500ms", `{"pause": -1.5e9}`},
	{".yaml", "pause: 2.5ms500us1µs1ns", `{"pause": 3001001}`},
	{".yaml", "pause: 5", "!"},
	{".yaml", "pause: 1d", "!"},
	{".yaml", "# nothing", "!empty"},
	{".yaml", "host: Z\xfcrich", "!UTF-8"},
	{".yaml", "\xff\xfeh\x00o\x00s\x00t\x00:\x00 \x00\xfc\x00", `{"host": "ü"}`},
	{".yaml", "\xff\xfeh\x00o", "!UTF-16"},

	{".JSON", "\ufeff" + `{"host": "\"a\"", "pause" : "1m30s", "db": {"url": "5s"}}`, `{"host": "\"a\"", "pause": 90e9, "db": {"url": "5s"}}`},
	{".json", `{"port": 1, "port": 2}`, "!port"},
	{".json", `{"port": 1} {"port": 2}`, "!"},
	{".json", `{"port": 1, "port": 2, "port": 2}`, "!port occurs twice"},
	{".json", `{"shards": {"eu": {"url": "a", "url": "b"}}}`, "!url occurs twice"},
	{"strict.json", `{"host": "a", "host": "a", "port": 5}`, "!host occurs twice"},
	{".json", "{\"labels\": {\"Z\xfcrich\": \"a\"}}", "!UTF-8"},
	{".json", `{"port": 5.5}`, "!port"},
	{".json", `{"ports": [null]}`, "!ports[0]"},
	{".json", "{\"host\": \"Z\xfcrich\"}", "!UTF-8"},
	{".json", "null", "!empty"},
	{".json", " ", "!empty"},

	{".properties", "host=a\r\nhost.note=new\r\nport : 010 \r\ndb.url x=y\r\npause=5s\r\ndebug=on",
		`{"host": "a", "port": 10, "db": {"url": "x=y"}, "pause": 5e9, "debug": true}`},
	{".properties", "ports[1]=2\nports[0]=1\nlabels.a.b=no\nshards.eu.url=x\nshards[a.b].url=y",
		`{"ports": [1, 2], "labels": {"a.b": "no"}, "shards": {"eu": {"url": "x"}, "a.b": {"url": "y"}}}`},
	{"flat.properties", "# c \\\na=1\na.b[0]=2\nc\\ \\=d=x\\\n   #y\\\\\n! c\ne\nf=\\t\\u00fc\\ud83d\\ude00\\q \\",
		`{"a": "1", "a.b[0]": "2", "c =d": "x#y\\", "e": "", "f": "\tü😀q "}`},
	{".properties", "host=Z\xfcrich", `{"host": "Zürich"}`},
	{".properties", "\ufeffhost=Zürich", `{"host": "Zürich"}`},
	{".properties", "host=5 \x80", "!ISO 8859-1"},
	{".properties", `host=C:\users`, `!\u`},
	{".properties", "ports=1,2", "!ports"},
	{".properties", "ports[1]=2", "!ports[0] is missing"},
	{".properties", "db=a\ndb.url=b", "!both a value and parts"},
	{".properties", "host=a\n#---\nhost=b", "!2 documents"},
	{"all.properties", "host=a\r\n#---\r\nhost=b", `[{"host": "a"}, {"host": "b"}]`},
	{".properties", "host=a\n#---\nport=5", `{"host": "a", "port": 5}`},
	{".properties", "host=a\n#---\nspring.config.activate.on-profile=b\nport=5", "!2 documents"},
	{"all.properties", "host=a\n#---\nport=5", `[{"host": "a"}, {"port": 5}]`},
	{"strict.properties", "host=a\n#---\nport=5", "!2 documents"},
	{"strict.properties", "\n", "!empty"},
	{"flat.properties", "# no overrides\n", "{}"},

	{"strict.yaml", "host: a\n<<: {port: 5}\nlabels: {any: x}", `{"host": "a", "port": 5, "labels": {"any": "x"}}`},
	{"strict.yaml", "host: a\nport: 5\ndb: {url: x, ulr: y}", "!db.ulr is unknown"},
	{"strict.yaml", "host: a\nport:", "!port is missing"},
	{"strict.yaml", "host: a\nport: 5\ndb: {url: x,Qx7rest}", "!db.*** is unknown"},
	{"strict.properties", "host=a\nQx7rest\nport=5", "!*** is unknown"},
	{"strict.yaml", "host: a\nport: 5\nlables: {}", "!lables is unknown"},
	{"strict.yaml", "host: a\nport: 5\nshards: {eu: {}}", "!shards.eu.url is missing"},
	{"strict.json", `{"host": "a", "port": 5, "prot": 6}`, "!prot is unknown"},
	{"strict.json", `{"port": 5}`, "!host is missing"},
	{"strict.properties", "host=a\nport=5\ndb.ulr=x", "!db.ulr is unknown"},
	{"strict.properties", "host=a\nport=", "!port is missing"},
}

func TestBothLibrariesDecodeValuesAlike(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	for i, one := range valueCases {
		r.Write(fmt.Sprint("/values/", i, one.name), one.value)
	}
	for project, line := range map[string]string{goProject(t): "./app", javaProject(t): "java -XX:TieredStopAtLevel=1 -cp 'lib/*:classes' App"} {
		results := map[string]any{}
		for printed := range strings.Lines(rig.Shell(t, project, line+" decode", "ETCDCTL_ENDPOINTS="+r.Member(0).Endpoint())) {
			if strings.HasPrefix(printed, "{") {
				must.Succeed(t, json.Unmarshal([]byte(printed), &results))
			}
		}
		for i, one := range valueCases {
			got := results[fmt.Sprint(i, one.name)]
			refusal, isRight := got.(string)
			if cause, isError := strings.CutPrefix(one.want, "!"); isError {
				isRight = isRight && strings.Contains(refusal, cause) && !strings.Contains(refusal, "Qx7")
			} else {
				var want any
				must.Succeed(t, json.Unmarshal([]byte(one.want), &want))
				isRight = reflect.DeepEqual(got, want)
			}
			if !isRight {
				t.Errorf("%.5s: %s %.100q gives %.300s, want %.300s", line, one.name, one.value, fmt.Sprint(got), one.want)
			}
		}
	}
}

func TestJavaDecodesARecordFromEachFormat(t *testing.T) {
	t.Parallel()
	r := rig.New(t, 1)
	good := map[string]string{
		"plain.yaml":   "size: 5\nversion: 1.10\ntimeout: 90s\nnew: 1\n---\n",
		"aliases.yaml": "\ufeffa: &a {size: 4, timeout: 1m30s}\r\nb: &b 1.10\r\nsize: 5\r\n<<: *a\r\nversion: *b\r\n",
		"a.json":       "\ufeff" + `{"size": 5, "version": "1.10", "timeout": "PT90S"}`,
		"a.properties": "size=5\nversion=1.10\ntimeout=90000ms",
	}
	bad := map[string]string{"empty": "", "misspelled": "sise: 5", "no-value": "size:", "fraction": "size: 5.5",
		"endless": "&a {size: 5, a: *a}", "duration": "size: 5\ntimeout: 5"}
	r.Ctl("apply", rig.Folder(t, good), "--prefix=/values")
	r.Ctl("apply", rig.Folder(t, bad), "--prefix=/values")
	output := rig.Shell(t, javaProject(t), "java -XX:TieredStopAtLevel=1 -cp 'lib/*:classes' Probe decode", "ETCDCTL_ENDPOINTS="+r.Member(0).Endpoint())
	for name := range good {
		r.Has(output, name+" Pool[size=5, version=1.10, timeout=PT1M30S]")
	}
	for name := range bad {
		r.Has(output, name+" refused")
	}
}
