// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"archive/zip"
	"fmt"
	"strings"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func TestImportFromEachNacos(t *testing.T) {
	r := newRig(t)
	for major, base := range map[int]string{1: "/nacos", 2: "", 3: "/nacos"} {
		name := fmt.Sprint("cipher-", major)
		source := standIn{r, base, major, []fields{{"dataId": name, "content": "c", "encryptedDataKey": "k", "configTags": "t"}}}
		r.has(r.ctl(0, source.start()+"/", "--all-namespaces", "--strict"), "Compared: 1 of 1 ")
		r.equal(r.stored("public/G/"+name), `[=c +meta={"configTags":"t","encryptedDataKey":"k"}]`)
	}
}

func TestAnImportListsWhatItDidNotCopy(t *testing.T) {
	r := newRig(t)
	source := standIn{r, "/nacos", 2, []fields{
		{"dataId": "订单", "content": "1"},
		{"dataId": "a b", "content": "2"},
		{"dataId": "gray", "content": "3", "beta": "4"},
		{"dataId": "busy", "content": "5", "later": "6"},
		{"dataId": "cipher-a", "content": "decrypted", "md5": "of the ciphertext", "encryptedDataKey": "k"},
	}}
	url := source.start()
	r.has(r.ctl(1, url, "--strict"), "gray: its beta release")
	r.equal(r.stored(""), "[]")
	const group = prefix + "public/G/"
	r.has(r.ctl(1, url), "Not copied: "+group+"gray: its beta", `"G/a b" has an illegal name`, "only decrypted",
		"Missing in Datum: "+group+"cipher-a", "Differs: "+group+"busy", "Compared: 2 of 5 ")
	r.equal(r.stored("public/G/"), "[busy=5 gray=3 订单=1]")

	keyless := r.zipOf("H/cipher-b", "c")
	r.has(r.ctl(1, r.fileOf(keyless), "--strict"), "cipher-b: its encryptedDataKey")
	r.has(r.upload(200, "", keyless), "have no encryptedDataKey")
}

func TestALargeNamespaceIsImportedInParts(t *testing.T) {
	r := newRig(t)
	files := []string{"H/small", "h"}
	for i := range 21 {
		files = append(files, fmt.Sprint("G/large", i), strings.Repeat("x", 1<<20))
	}
	file := r.fileOf(r.zipWith(func(h *zip.FileHeader) { h.Method = zip.Store }, files...))
	r.has(r.ctl(1, file), "--group or --data-id")
	r.has(r.ctl(1, file, "--group=absent"), "no configuration matches")
	r.ctl(0, file, "--group=H")
	r.equal(r.stored(""), "[public/H/small=h]")

	source := standIn{rig: r, base: "/nacos", major: 2}
	for i := range 130 {
		source.configs = append(source.configs, fields{"dataId": fmt.Sprint("c", i), "content": "c"})
	}
	r.has(r.ctl(0, source.start(), "--data-id=*7"), "Compared: 13 of 13 ")
	r.equal(len(r.stored("public/G/")), 13)
}

func TestAGrantOpensOnlyWhatItNames(t *testing.T) {
	r := newRig(t)
	r.addReader("/other/")
	r.user = "reader"
	const instances = "/v1/ns/instance/list?namespaceId=dev&groupName=G&serviceName="
	paths := []string{configs + "?show=all&tenant=dev&group=G&dataId=shop", configs + "?show=all&tenant=dev&group=G&dataId=shop-admin",
		configs + "?show=all&tenant=dev&group=G2&dataId=shop", configs + "?show=all&tenant=dev2&group=G&dataId=shop",
		instances + "shop", instances + "shop/admin"}
	change := func(code int, words string) {
		r.datumctl(code, strings.Fields("--user=root:"+launcher.Password+" nacos "+words+" --namespace=dev")...)
	}
	for flags, open := range map[string]string{"": "yyy-yy", "--group=G": "yy--yy", "--only=configs": "yyy---",
		"--only=services": "----yy", "--group=G --data-id=shop": "y-----", "--group=G --service=shop": "----y-"} {
		change(0, "grant reader read "+flags)
		for i, path := range paths {
			r.call(map[byte]int{'y': 200, '-': 403}[open[i]], "GET "+path)
		}
		r.call(403, "POST "+configs+"?tenant=dev&group=G&dataId=shop&content=c")
		change(0, "revoke reader "+flags)
	}
	change(1, "revoke reader")
	change(2, "grant reader read --data-id=shop*")
	r.datumctl(2, "nacos", "grant", "reader", "read", "--namespace=dev", "--group", "")
	change(0, "grant reader readwrite --data-id=shop")
	r.call(200, "POST "+configs+"?tenant=dev&group=DEFAULT_GROUP&dataId=shop&content=c&type=yaml")
}

func TestALaterPageDoesNotReadTheWholeNamespace(t *testing.T) {
	r := newRig(t)
	// One read gives up to 10,000 keys.
	const count = 10_100
	var files []string
	for i := range count {
		files = append(files, fmt.Sprintf("G/%05d", i), "c")
	}
	r.upload(200, "", r.zipOf(files...))
	page := func(number, total int, want string) {
		t.Helper()
		body := r.get(fmt.Sprint(configs, "?search=accurate&pageSize=3&pageNo=", number))
		r.has(body, fmt.Sprintf(`"totalCount":%d,`, total))
		r.equal(r.column(body, "dataId"), want)
	}
	reads := func() float64 {
		return must.Return[float64](t)(r.cluster.Member(0).Metric(`grpc_server_started_total\{[^}]*grpc_method="Read"[^}]*\}`))
	}
	page(1, count, "[00000 00001 00002]")
	_, err := r.client.Put(t.Context(), "no configuration", "")
	must.Succeed(t, err)
	before := reads()
	page(67, count, "[00198 00199 00200]")
	r.equal(reads()-before, 2)
	page(3367, count, "[10098 10099]")
	page(9999, count, "[]")
	r.put("public/A/first", "c")
	page(67, count+1, "[00197 00198 00199]")
	r.has(r.get(list+"&dataId=0000*"), `"totalCount":10,`)
	r.addReader(prefix + "public/A/")
	r.user = "reader"
	page(1, 1, "[first]")
}
