// SPDX-License-Identifier: Apache-2.0

// Package admin tests the routes for Nacos's tools, and `datumctl nacos import`.
package admin

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	configs    = "/v1/cs/configs"
	namespaces = "/v1/console/namespaces"
	prefix     = "/nacos/config/"
)

// A rig is one member that serves Nacos's API.
type rig struct {
	*testing.T
	cluster *launcher.Cluster
	client  *clientv3.Client
	url     string
	// If it is set, each request has this user and its password.
	user string
}

func newRig(t *testing.T) *rig {
	t.Parallel()
	return startRig(t)
}

func startRig(t *testing.T, flags ...string) *rig {
	r := &rig{T: t}
	port, err := launcher.FreeNacosPort()
	must.Succeed(r, err)
	url := fmt.Sprintf("http://127.0.0.1:%d", port)
	r.url = url
	r.cluster = launcher.ForTest(t, 1, append(flags, "--bcrypt-cost=4", "--nacos-listen-urls="+url)...)
	r.connect()
	return r
}

func (r *rig) connect() {
	client, err := r.cluster.Connect(r.cluster.Endpoints()...)
	must.Succeed(r, err)
	r.Cleanup(func() { client.Close() })
	r.client = client
}

// addReader turns authentication on, and adds the user "reader", who may read the prefix.
func (r *rig) addReader(readable string) {
	ctx := r.Context()
	_, err := r.client.RoleAdd(ctx, "reader")
	must.Succeed(r, err)
	_, err = r.client.RoleGrantPermission(ctx, "reader", readable, clientv3.GetPrefixRangeEnd(readable),
		clientv3.PermissionType(clientv3.PermRead))
	must.Succeed(r, err)
	_, err = r.client.UserAdd(ctx, "reader", launcher.Password)
	must.Succeed(r, err)
	_, err = r.client.UserGrantRole(ctx, "reader", "reader")
	must.Succeed(r, err)
	must.Succeed(r, r.cluster.TurnOnAuthentication(ctx))
	r.client, err = r.cluster.ConnectAs("root", r.cluster.Endpoints()...)
	must.Succeed(r, err)
	r.Cleanup(func() { r.client.Close() })
}

func (r *rig) equal(got, want any) {
	r.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		r.Fatalf("got  %.2000q\nwant %.2000q", fmt.Sprint(got), fmt.Sprint(want))
	}
}

func (r *rig) has(text string, parts ...string) {
	r.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			r.Fatalf("no %q in:\n%.2000s", part, text)
		}
	}
}

// put writes keys below /nacos/config/ and their values, as one revision.
func (r *rig) put(keysAndValues ...string) {
	r.Helper()
	var puts []clientv3.Op
	for i := 0; i < len(keysAndValues); i += 2 {
		puts = append(puts, clientv3.OpPut(prefix+keysAndValues[i], keysAndValues[i+1]))
	}
	_, err := r.client.Txn(r.Context()).Then(puts...).Commit()
	must.Succeed(r, err)
}

// stored returns "key=value" for the keys below /nacos/config/ that begin with start.
func (r *rig) stored(start string) []string {
	r.Helper()
	read, err := r.client.Get(r.Context(), prefix+start, clientv3.WithPrefix())
	must.Succeed(r, err)
	var found []string
	for _, kv := range read.Kvs {
		found = append(found, strings.TrimPrefix(string(kv.Key), prefix+start)+"="+string(kv.Value))
	}
	return found
}

func (r *rig) revision() int64 {
	r.Helper()
	read, err := r.client.Get(r.Context(), "any")
	must.Succeed(r, err)
	return read.Header.Revision
}

// send requires the status, and returns the body. The route is like "GET /v1/cs/configs?a=b".
func (r *rig) send(status int, route, contentType string, body []byte) string {
	r.Helper()
	method, path, _ := strings.Cut(route, " ")
	request, err := http.NewRequestWithContext(r.Context(), method, r.url+"/nacos"+path, bytes.NewReader(body))
	must.Succeed(r, err)
	if r.user != "" {
		request.URL.RawQuery += "&username=" + r.user + "&password=" + launcher.Password
	}
	request.Header.Set("Content-Type", contentType)
	answer, err := (&http.Client{Timeout: time.Minute}).Do(request)
	must.Succeed(r, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	must.Succeed(r, err)
	if answer.StatusCode != status {
		r.Fatalf("%.200s: status %d, want %d: %.500s", route, answer.StatusCode, status, text)
	}
	return string(text)
}

func (r *rig) call(status int, route string) string {
	r.Helper()
	return r.send(status, route, "application/x-www-form-urlencoded", nil)
}

func (r *rig) get(path string) string {
	r.Helper()
	return r.call(http.StatusOK, "GET "+path)
}

func (r *rig) upload(status int, query string, archive []byte) string {
	r.Helper()
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	file, err := form.CreateFormFile("file", "export.zip")
	must.Succeed(r, err)
	_, err = file.Write(archive)
	must.Succeed(r, err)
	must.Succeed(r, form.Close())
	return r.send(status, "POST "+configs+"?import=true&"+query, form.FormDataContentType(), body.Bytes())
}

// column returns one field of each item of a page, or of the list in "data".
func (r *rig) column(body, field string) []string {
	r.Helper()
	var lists struct{ PageItems, Data []map[string]any }
	must.Succeed(r, json.Unmarshal([]byte(body), &lists))
	var values []string
	for _, item := range append(lists.PageItems, lists.Data...) {
		values = append(values, fmt.Sprint(item[field]))
	}
	return values
}

// ctl runs `datumctl nacos import`, requires the exit code, and returns all output.
func (r *rig) ctl(code int, arguments ...string) string {
	r.Helper()
	return r.datumctl(code, append([]string{"nacos", "import"}, arguments...)...)
}

func (r *rig) datumctl(code int, arguments ...string) string {
	r.Helper()
	return r.cluster.Member(0).Datumctl().Exits(r, code, arguments...)
}

// zipOf packs names and contents. As in Java, the sizes follow the data.
func (r *rig) zipOf(namesAndContents ...string) []byte {
	r.Helper()
	return r.zipWith(func(*zip.FileHeader) {}, namesAndContents...)
}

func (r *rig) zipWith(change func(*zip.FileHeader), namesAndContents ...string) []byte {
	r.Helper()
	var packed bytes.Buffer
	writer := zip.NewWriter(&packed)
	for i := 0; i < len(namesAndContents); i += 2 {
		header := &zip.FileHeader{Name: namesAndContents[i], Method: zip.Deflate}
		change(header)
		file, err := writer.CreateHeader(header)
		must.Succeed(r, err)
		_, err = io.WriteString(file, namesAndContents[i+1])
		must.Succeed(r, err)
	}
	must.Succeed(r, writer.Close())
	return packed.Bytes()
}

// unzipped returns "name=content" for each file.
func (r *rig) unzipped(archive string) []string {
	r.Helper()
	reader, err := zip.NewReader(strings.NewReader(archive), int64(len(archive)))
	must.Succeed(r, err)
	var files []string
	for _, file := range reader.File {
		opened, err := file.Open()
		must.Succeed(r, err)
		content, err := io.ReadAll(opened)
		must.Succeed(r, err)
		files = append(files, file.Name+"="+string(content))
	}
	return files
}
