// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"archive/zip"
	"bytes"
	"encoding/pem"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	configuration "datum.dev/tests/configuration/rig"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func (r *rig) fileOf(content []byte) string {
	r.Helper()
	path := filepath.Join(r.TempDir(), "export.zip")
	must.Succeed(r, os.WriteFile(path, content, 0o600))
	return path
}

func TestImportOfAFile(t *testing.T) {
	r := newRig(t)
	file := r.fileOf(r.zipOf("G/", "", "G/a.yml", chinese, "G/b", "new"))
	r.put("dev/G/b", "mine")
	before := r.revision()
	r.has(r.ctl(1, file, "--namespace=dev"), "exist, and differ", "/nacos/config/dev/G/b")
	r.has(r.ctl(0, file, "--namespace=dev", "--policy=overwrite", "--dry-run"),
		"create /nacos/config/dev/G/a.yml\n", "update /nacos/config/dev/G/b\n", "Nothing was written")
	r.equal(r.revision(), before)
	r.has(r.ctl(0, file, "--namespace=dev", "--policy=skip"), "skip /nacos/config/dev/G/b", "create /nacos/namespace/dev")
	r.equal(r.revision(), before+1)
	r.equal(r.stored("dev/G/"), []string{"a.yml=" + chinese, `a.yml+meta={"type":"yaml"}`, "b=mine"})
	r.ctl(0, file, "--namespace=dev", "--policy=overwrite")
	r.equal(r.stored("dev/G/b"), "[=new]")
	r.has(r.ctl(0, file, "--namespace=dev"), "3 unchanged", "Nothing was written")
	r.has(r.ctl(1, file+".absent"), "No such file")
	r.has(r.ctl(1, file, "--all-namespaces"), "needs a URL")
}

func TestNoWayOfNacosWritesPlainTextWhereASecretBelongs(t *testing.T) {
	r, keys := newRig(t), configuration.Identities(t, "own", "spare")
	r.ctl(0, r.fileOf(r.zipOf("other/a", "b")), "--namespace=dev")
	r.datumctl(0, "policy", "set", prefix+"dev/G/", "--recipients-file="+keys+"all.pub")
	const publish = "POST /v1/cs/configs?tenant=dev&group=G&dataId=db.json&type=json&content="
	plain, before := r.zipOf("G/db.json", configuration.Marker), r.revision()
	for _, refusal := range []string{r.ctl(1, r.fileOf(plain), "--namespace=dev"),
		r.upload(400, "namespace=dev", plain), r.call(400, publish+configuration.Marker)} {
		r.has(refusal, "is not sealed")
		configuration.HasNoSecret(t, "the refusal", refusal)
	}
	r.equal(r.revision(), before)
	sealed := configuration.Aged(t, configuration.Marker, keys+"all", "-a")
	r.call(200, publish+url.QueryEscape(sealed))
	r.equal(r.get("/v1/cs/configs?tenant=dev&group=G&dataId=db.json"), sealed)
}

func TestABadArchiveWritesNothing(t *testing.T) {
	r := newRig(t)
	stored := r.zipWith(func(h *zip.FileHeader) { h.Method = zip.Store }, "G/ok", "1", "G/a", "content")
	before := r.revision()
	for reason, archive := range map[string][]byte{
		"no complete zip archive":    stored[:len(stored)-30],
		"CRC error":                  bytes.Replace(stored, []byte("content"), []byte("contend"), 1),
		"is in the archive twice":    r.zipOf("G/a", "1", "G/a", "2"),
		"no plain relative path":     r.zipOf("G/ok", "1", "../a", "2"),
		"has an illegal name":        r.zipOf("G/ok", "1", "G/ok+beta", "2"),
		"is encrypted":               r.zipWith(func(h *zip.FileHeader) { h.Flags |= 1 }, "G/a", "1"),
		"is a symbolic link":         r.zipWith(func(h *zip.FileHeader) { h.SetMode(fs.ModeSymlink) }, "G/a", "b"),
		"200 times its size":         r.zipOf("G/a", strings.Repeat("x", 2<<20)),
		"more than 25165824 bytes":   r.zipOf("G/a", strings.Repeat("x", 25<<20)),
		"more than 50000 entries":    bytes.Repeat([]byte("PK\x01\x02"), 50001),
		".metadata.yml, but missing": r.zipOf(".metadata.yml", "metadata: [{group: G, dataId: a}]"),
	} {
		r.has(r.ctl(1, r.fileOf(archive)), reason, "Nothing was written")
		r.has(r.upload(400, "", archive), reason)
	}
	r.equal(r.revision(), before)
}

func TestImportFromARunningServer(t *testing.T) {
	source := newRig(t)
	target := startRig(t)
	source.put("public/G/a", chinese, "public/G/a+meta", `{"type":"yaml","appName":"shop","desc":"说明"}`,
		"dev/G/cipher-b", "b", "dev/G/cipher-b+meta", `{"encryptedDataKey":"k"}`, "prod/G/c", "c")
	source.call(200, "POST "+namespaces+"?customNamespaceId=empty&namespaceName=Empty")
	source.addReader(prefix)
	user := "--nacos-user=root:" + launcher.Password
	target.has(target.ctl(1, source.url), "status 403", "--nacos-user")
	if said := target.ctl(1, source.url, "--nacos-user=root:mistyped"); strings.Contains(said, "mistyped") {
		t.Fatalf("the password is in the output: %s", said)
	}
	target.has(target.ctl(1, source.url, user, "--namespace=absent"), "no namespace with the id absent")
	target.ctl(0, source.url+"/nacos/", user, "--namespace=prod")
	target.equal(target.stored(""), "[prod/G/c=c]")
	before := target.revision()
	target.ctl(0, source.url, user, "--all-namespaces")
	target.equal(target.revision(), before+1)
	target.equal(target.stored(""), source.stored(""))
	target.equal(target.column(target.get(namespaces), "namespaceShowName"), "[public dev Empty prod]")
}

func TestImportByAUserOfOneNamespace(t *testing.T) {
	source := newRig(t)
	target := startRig(t)
	source.put("public/G/a", "a", "dev/G/b", "b")
	source.addReader(prefix + "dev/")
	user := "--nacos-user=reader:" + launcher.Password
	target.has(target.ctl(1, source.url, user), "the export of public", "status 403")
	target.has(target.ctl(0, source.url, user, "--all-namespaces"), "public is left out")
	target.equal(target.stored(""), "[dev/G/b=b]")
}

// The first part of the path chooses how the mock behaves.
func TestImportFromOtherServers(t *testing.T) {
	r := newRig(t)
	three := &standIn{rig: r, base: "/three", major: 3, configs: []fields{{"dataId": "a", "content": "from v3"}}}
	mock := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		switch request.URL.Path {
		case "/odd" + namespaces:
			io.WriteString(w, `{"data":[{"namespace":"a/b"}]}`)
		case "/large" + namespaces:
			w.Write(make([]byte, 33<<20))
		case "/slow" + namespaces:
			for i := 0; i < 600 && request.Context().Err() == nil; i++ {
				io.WriteString(w, " ")
				w.(http.Flusher).Flush()
				time.Sleep(50 * time.Millisecond)
			}
		default:
			three.ServeHTTP(w, request)
		}
	}))
	defer mock.Close()
	trust := "--nacos-cacert=" + r.fileOf(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: mock.Certificate().Raw}))
	r.has(r.ctl(1, mock.URL+"/three"), "its certificate is not trusted")
	r.has(r.ctl(1, mock.URL+"/odd", trust, "--all-namespaces"), "'namespace' is illegal")
	r.has(r.ctl(1, mock.URL+"/large", trust), "more than 33554432 bytes")
	r.has(r.ctl(1, mock.URL+"/slow", trust, "--nacos-timeout=300ms"), "not answered within 300ms")
	r.equal(r.stored(""), "[]")
	r.ctl(0, mock.URL+"/three", trust)
	r.equal(r.stored(""), "[public/G/a=from v3]")
}
