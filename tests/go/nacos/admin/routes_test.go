// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"crypto/md5"
	"fmt"
	"strings"
	"testing"

	"datum.dev/tests/must"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	list    = configs + "?search=blur&pageNo=1&pageSize=100"
	chinese = "名称: 配置\r\n"
)

func TestListDetailAndDelete(t *testing.T) {
	r := newRig(t)
	r.put("public/G/a.yaml", chinese, "public/G/a.yaml+beta", `{"content":"b"}`,
		"public/G/a.yaml+meta", `{"type":"yaml","appName":"shop","configTags":"x,y"}`,
		"public/G/b.txt", strings.Repeat("large ", 50000), "public/G/c.yaml", "c\xff",
		"public/H/a.yaml", "h", "public/H/only+beta", `{"content":"b"}`, "dev/G/d", "d")
	for query, want := range map[string]string{
		"&dataId=&group=":         "[a.yaml b.txt c.yaml a.yaml]",
		"&tenant=public&group=H":  "[a.yaml]",
		"&dataId=*.yaml&group=G*": "[a.yaml c.yaml]",
		"&dataId=yaml":            "[]",
		"&appName=shop":           "[a.yaml]",
		"&config_tags=y,z":        "[a.yaml]",
		"&config_detail=rge+l":    "[b.txt]",
		"&tenant=dev":             "[d]",
	} {
		r.equal(query+fmt.Sprint(r.column(r.get(list+query), "dataId")), query+want)
	}
	r.equal(r.column(r.get(list+"&dataId=*.yaml"), "content"), []string{chinese, "c\ufffd", "h"})
	r.equal(r.column(r.get(list+"&dataId=c.yaml"), "md5"), fmt.Sprintf("[%x]", md5.Sum([]byte("c\ufffd"))))
	r.has(r.get(configs+"?search=accurate&dataId=*.yaml"), `"totalCount":0`)
	second := r.get(configs + "?search=accurate&pageNo=2&pageSize=3")
	r.has(second, `"totalCount":4,"pageNumber":2,"pagesAvailable":2`)
	r.equal(r.column(second, "content"), "[h]")
	r.has(r.get(configs+"?search=accurate&pageNo=9999999999&pageSize=9999999999"), `"pageItems":[]`)
	r.has(r.call(400, "GET "+configs+"?search=blur&pageNo=0"), "pageNo")
	r.call(400, "GET "+list+"&tenant=public/G")
	r.has(r.get("/v3/admin/cs/config/list?groupName=H"), `"code":0`, `"totalCount":1`)
	r.has(r.get("/v1/cs/history/configs?tenant=dev"), `[{"dataId":"d"`)

	ids := r.column(r.get(list), "id")
	r.has(r.get(configs+"?show=all&dataId=a.yaml&group=G"), `"id":"`+ids[0]+`"`, `"type":"yaml"`,
		fmt.Sprintf(`"md5":"%x"`, md5.Sum([]byte(chinese))), `"configTags":"x,y"`)
	r.equal(r.get(configs+"?show=all&dataId=absent&group=G"), "")
	r.has(r.call(200, "DELETE "+configs+"?delType=ids&ids=1,"+ids[0]+","+ids[1]), `"data":true`)
	r.equal(r.stored("public/G/"), "[c.yaml=c\xff]")
	r.has(r.get("/v1/console/server/state"), `"auth_enabled":"false"`)
}

func TestHistoryHasWhatARollbackNeeds(t *testing.T) {
	r := newRig(t)
	r.put("public/G/a", "one", "public/G/a+meta", `{"appName":"first"}`)
	r.put("public/G/a", "two", "public/G/a+meta", `{"appName":"second"}`)
	_, err := r.client.Delete(r.Context(), prefix+"public/G/a")
	must.Succeed(r, err)
	r.put("public/G/a", "three")
	r.put("public/G/other", "other")
	const history = "/v1/cs/history?dataId=a&group=G"
	page := r.get(history + "&search=accurate")
	r.equal(r.column(page, "opType"), "[I D U I]")
	ids := r.column(page, "id")
	for i, content := range []string{"three", "two", "one", "one"} {
		r.has(r.get(history+"&nid="+ids[i]), `"content":"`+content+`"`)
	}
	r.has(r.get(history+"&nid="+ids[2]), `"appName":"first"`)
	r.equal(r.column(r.get(history+"&search=accurate&pageNo=2&pageSize=3"), "id"), ids[3:])
	r.has(r.get("/v1/cs/history/previous?dataId=a&group=G&id=1"), `"content":"three"`)
	r.equal(r.get(history+fmt.Sprint("&nid=", r.revision())), "")
	r.equal(r.get(history+"&nid=9007199254740993"), "")
	r.has(r.get("/v2/cs/history/list?dataId=a&group=G"), `"code":0`, `"totalCount":4`)
	r.has(r.call(404, "GET /v2/cs/history?dataId=a&group=G&nid=1"), `"code":20004`)
	r.has(r.call(400, "GET /v2/cs/history?dataId=a&group=G"), `"code":10000`, "nid")
	r.has(r.call(400, "GET /v2/cs/config?dataId=a"), `"code":10000`, "group")
	r.has(r.call(400, "GET /v2/cs/config?dataId=a&group=a/b"), `"code":20002`)
}

func TestNamespaces(t *testing.T) {
	r := newRig(t)
	create := "POST " + namespaces + "?customNamespaceId=dev&namespaceName=Dev&namespaceDesc=d"
	r.equal(r.call(200, create), "true")
	r.equal(r.call(200, create), "false")
	r.call(400, "POST "+namespaces+"?customNamespaceId=a/b&namespaceName=n")
	r.equal(r.call(200, "PUT "+namespaces+"?namespace=dev&namespaceShowName=New"), "true")
	r.equal(r.call(200, "PUT "+namespaces+"?namespace=absent&namespaceShowName=New"), "false")
	r.put("dev/G/a", "1", "dev/G/a+meta", "{}", "dev/G/b", "2", "ghost/G/a", "3")
	r.equal(r.column(r.get(namespaces), "namespaceShowName"), "[public New ghost]")
	r.equal(r.column(r.get(namespaces), "configCount"), "[0 2 1]")
	r.equal(r.column(r.get("/v3/admin/core/namespace/list"), "namespace"), "[public dev ghost]")
	r.has(r.get(namespaces+"?show=all&namespaceId=dev"), `"configCount":2`)

	r.equal(r.call(200, "POST "+namespaces+"?namespaceName=unnamed"), "true")
	var made string
	for _, id := range r.column(r.get(namespaces), "namespace") {
		if len(id) == 36 {
			made = id
		}
	}
	exists := namespaces + "?checkNamespaceIdExist=true&customNamespaceId=" + made
	r.equal(r.get(exists), "true")
	r.equal(r.call(200, "DELETE "+namespaces+"?namespaceId="+made), "true")
	r.equal(r.get(exists), "false")
}

func TestExportImportAndClone(t *testing.T) {
	r := newRig(t)
	r.put("public/G/a", chinese, "public/G/a+meta", `{"type":"yaml","desc":"d"}`, "public/H/b", "b")
	exported := r.get(configs + "?exportV2=true&dataId=&group=&tenant=&ids=")
	r.equal(r.unzipped(exported)[1:], []string{"G/a=" + chinese, "H/b=b"})
	ids := r.column(r.get(list), "id")
	r.equal(r.unzipped(r.get(configs+"?export=true&ids="+ids[1])), "[H/b=b]")

	r.has(r.upload(200, "namespace=dev", []byte(exported)), `"code":100001`)
	r.put("dev/H/b", "mine", "dev/H/b+meta", `{"desc":"old","configTags":"t"}`)
	r.has(r.upload(200, "namespace=dev", r.zipOf()), `"code":100005`)
	before := r.revision()
	r.has(r.upload(200, "namespace=dev&policy=ABORT", []byte(exported)),
		`"succCount":0`, `"failData":[{"dataId":"b","group":"H"}]`)
	r.equal(r.revision(), before)
	r.has(r.upload(200, "namespace=dev&policy=SKIP", []byte(exported)), `"succCount":1,"skipCount":1`)
	r.equal(r.revision(), before+1)
	r.equal(r.stored("dev/G/"), r.stored("public/G/"))
	r.equal(r.stored("dev/H/")[0], "b=mine")
	r.has(r.upload(200, "namespace=dev&policy=OVERWRITE", []byte(exported)), `"succCount":2`)
	r.equal(r.stored("dev/H/"), `[b=b b+meta={"desc":"old","configTags":"t"}]`)
	const meta = `{"type":"json","desc":"d","encryptedDataKey":"k"}`
	r.put("dev/K/cipher-c", "c", "dev/K/cipher-c+meta", meta)
	old := r.get(configs + "?export=true&tenant=dev&group=K")
	r.has(r.upload(200, "namespace=&tenant=dev&policy=OVERWRITE", []byte(old)), `"succCount":1`)
	r.equal(r.stored("dev/K/"), "[cipher-c=c cipher-c+meta="+meta+"]")
	r.equal(r.stored("public/K/"), "[]")
	r.put("dev/K/._x", "x")
	r.has(r.call(400, "GET "+configs+"?export=true&tenant=dev"), "._x", "exportV2")

	clone := func(status int, body string) string {
		return r.send(status, "POST "+configs+"?clone=true&tenant=dev", "application/json", []byte(body))
	}
	r.has(clone(200, `[{"cfgId":`+ids[0]+`,"dataId":"a","group":"COPY"}]`), `"succCount":1`)
	r.equal(r.stored("dev/COPY/"), r.stored("public/G/"))
	r.has(clone(400, `[{"cfgId":"`+ids[0]+`","dataId":"a+beta"}]`), "illegal")
	r.has(clone(400, `[{"cfgId":1}]`), "names no configuration")
}

func TestAUserSeesWhatItMayRead(t *testing.T) {
	r := newRig(t)
	r.put("dev/G/a", "open", "dev/H/b", "secret", "prod/G/c", "secret")
	secretID := r.column(r.get(list+"&tenant=prod"), "id")[0]
	r.addReader(prefix + "dev/G/")
	before := r.revision()
	for _, path := range []string{list, namespaces, namespaces + "?show=all", configs + "?exportV2=true",
		namespaces + "?checkNamespaceIdExist=true&customNamespaceId=dev", "/v2/console/namespace/list",
		"/v1/cs/history/configs", "/v1/cs/history?search=accurate&tenant=dev&group=G&dataId=a"} {
		r.call(403, "GET "+path)
	}
	r.upload(403, "", []byte("no zip"))

	r.user = "reader"
	r.equal(r.column(r.get(list+"&tenant=dev"), "content"), "[open]")
	r.has(r.get(list+"&tenant=dev&config_detail=secret"), `"totalCount":0`)
	r.equal(r.column(r.get(namespaces), "namespaceShowName"), "[public dev]")
	r.equal(r.unzipped(r.get(configs+"?export=true&tenant=dev")), "[G/a=open]")
	r.call(403, "GET "+configs+"?show=all&tenant=dev&group=H&dataId=b")
	r.call(403, "GET /v1/cs/history/previous?tenant=dev&group=H&dataId=b")
	r.call(403, "POST "+namespaces+"?namespaceName=n")
	r.call(403, "DELETE "+configs+"?delType=ids&ids="+r.column(r.get(list+"&tenant=dev"), "id")[0])
	// An answer that is empty, or a delete that does nothing, would pass for a success.
	r.call(403, "DELETE "+configs+"?delType=ids&ids="+secretID)
	for _, path := range []string{list + "&tenant=prod", list + "&tenant=dev&group=H",
		configs + "?exportV2=true&tenant=prod", "/v1/cs/history/configs?tenant=prod",
		"/v1/ns/service/list?pageNo=1&pageSize=9"} {
		r.call(403, "GET "+path)
	}
	r.call(400, "GET "+configs+"?exportV2=true&tenant=dev&ids="+secretID)
	r.upload(403, "namespace=dev", r.zipOf("G/new", "1"))
	r.send(400, "POST "+configs+"?clone=true&tenant=dev", "application/json", []byte(`[{"cfgId":`+secretID+`}]`))
	r.equal(r.revision(), before)
}

func TestAnExportCountsAsTheClientsMemory(t *testing.T) {
	t.Parallel()
	r := startRig(t, "--rpc-memory-bytes=67108864")
	for i := range 18 {
		r.put(fmt.Sprint("public/G", i%2, "/", i), strings.Repeat("x", 1<<20))
	}
	r.has(r.call(429, "GET "+configs+"?export=true"), "--rpc-memory-bytes")
	r.equal(len(r.unzipped(r.get(configs+"?export=true&group=G0"))), 9)
}

func TestARightToTheContentAloneIsNotEnough(t *testing.T) {
	r := newRig(t)
	r.put("dev/G/a", "a", "dev/G/a+beta", `{"content":"b"}`, "dev/H/b", "b")
	id := r.column(r.get(list+"&tenant=dev"), "id")[0]
	r.addReader(prefix + "dev/H/")
	_, err := r.client.RoleGrantPermission(r.Context(), "reader", prefix+"dev/G/a", "",
		clientv3.PermissionType(clientv3.PermReadWrite))
	must.Succeed(r, err)
	r.user = "reader"
	r.equal(r.column(r.get(list+"&tenant=dev"), "dataId"), "[b]")
	r.call(403, "DELETE "+configs+"?delType=ids&ids="+id)
	r.equal(len(r.stored("dev/G/")), 2)
}
