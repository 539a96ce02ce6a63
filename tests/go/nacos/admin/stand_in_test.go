// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"cmp"
	"crypto/md5"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
)

type fields map[string]string

// A standIn has the group G of the default namespace. Unlike Datum, it refuses what Nacos refuses
// (../recorded has the record), and its export has no more than Nacos's.
type standIn struct {
	*rig
	base string
	// 1 knows only the old export, and 3 only the routes of v3.
	major int
	// Beside Nacos's fields: "beta", and "later" for the content after the import has read it.
	configs []fields
}

func (s *standIn) start() string {
	server := httptest.NewServer(s)
	s.Cleanup(server.Close)
	return server.URL
}

func (s *standIn) routeOf(request *http.Request) string {
	path, isBelow := strings.CutPrefix(request.URL.Path, s.base+"/v")
	switch {
	case !isBelow:
		return ""
	case s.major == 3:
		return fields{"3/admin/core/namespace/list": "namespaces", "3/admin/cs/config": "show",
			"3/admin/cs/config/list": "search", "3/admin/cs/config/export": "exportV2", "3/admin/cs/config/beta": "beta"}[path]
	case "/v"+path == namespaces:
		return "namespaces"
	case "/v"+path != configs:
		return ""
	}
	for _, name := range []string{"show", "search", "beta", "export", "exportV2"} {
		if request.URL.Query().Has(name) && (name != "exportV2" || s.major > 1) {
			return name
		}
	}
	return "read"
}

func (s *standIn) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	query, route, group := request.URL.Query(), s.routeOf(request), "group"
	if s.major == 3 {
		group = "groupName"
	}
	for _, name := range map[string][]string{"export": {"ids"}, "exportV2": {"ids"}, "show": {"dataId", group},
		"beta": {"dataId", group}, "search": {"dataId", group, "pageNo", "pageSize"}}[route] {
		if !query.Has(name) {
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
	}
	if route == "read" || strings.ContainsFunc(query.Get("dataId"), func(c rune) bool { return c <= '*' || c > 'z' }) {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	var chosen []fields
	for i, config := range s.configs {
		item := fields{"id": fmt.Sprint(i + 1), group: "G", "md5": fmt.Sprintf("%x", md5.Sum([]byte(config["content"])))}
		maps.Copy(item, config)
		if query.Get("tenant") == "" && cmp.Or(query.Get("dataId"), item["dataId"]) == item["dataId"] &&
			slices.Contains(strings.Split(cmp.Or(query.Get("ids"), item["id"]), ","), item["id"]) {
			chosen = append(chosen, item)
		}
	}
	var answer any
	switch route {
	case "":
		w.WriteHeader(http.StatusNotFound)
	case "namespaces":
		answer = []fields{{"namespace": ""}}
	case "show":
		answer = chosen[0]
	case "beta":
		if chosen[0]["beta"] != "" {
			answer = chosen[0]
		}
	case "search":
		number, _ := strconv.Atoi(query.Get("pageNo"))
		size, _ := strconv.Atoi(query.Get("pageSize"))
		for _, item := range chosen {
			item["content"], item["md5"] = cmp.Or(item["later"], item["content"]), ""
			if s.major == 3 {
				delete(item, "content")
			}
		}
		answer = map[string]any{"totalCount": len(chosen), "pageItems": chosen[(number-1)*size : min(number*size, len(chosen))]}
	default:
		w.Write(s.export(chosen, route == "exportV2"))
		return
	}
	if s.major == 3 || route == "namespaces" || route == "beta" {
		answer = map[string]any{"code": 0, "data": answer}
	}
	json.NewEncoder(w).Encode(answer)
}

func (s *standIn) export(chosen []fields, isListed bool) []byte {
	var files []string
	metadata := "metadata:\n"
	for _, item := range chosen {
		files = append(files, "G/"+item["dataId"], item["content"])
		metadata += fmt.Sprintf("- {group: G, dataId: %s, type: text}\n", item["dataId"])
	}
	if isListed {
		files = append(files, ".metadata.yml", metadata)
	}
	return s.zipOf(files...)
}
