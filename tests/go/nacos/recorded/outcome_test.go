// SPDX-License-Identifier: Apache-2.0

package recorded

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"

	"datum.dev/tests/nacos"
)

// An outcome has the values of an answer by their paths. Of an error, it has only the status, with
// the code of v2 after a slash. "#" is the length of a list.
type outcome map[string]string

// Only the type of these is compared.
var changing = strings.Fields(`id createTime modifyTime createdTime lastModified lastModifiedTime
	lastRefTime accessToken username createUser srcUser connectionId extInfo tokenTtl`)

func outcomeOf(response *http.Response, id string, onlyOwn bool) (outcome, error) {
	body, err := io.ReadAll(response.Body)
	o := outcome{"status": fmt.Sprint(response.StatusCode)}
	if response.StatusCode != http.StatusOK {
		var result struct{ Code int }
		if json.Unmarshal(body, &result) == nil && result.Code != 0 {
			o["status"] += fmt.Sprint("/", result.Code)
		}
		return o, err
	}
	for _, name := range []string{"Content-MD5", "Config-Type", "isBeta", "tag", "Probe-Modify-Response-New"} {
		if value := response.Header.Get(name); value != "" {
			o["^"+name] = strings.ReplaceAll(value, id, "$")
		}
	}
	archive, notZip := zip.NewReader(bytes.NewReader(body), int64(len(body)))
	if notZip != nil {
		o.addBody(string(body), id, onlyOwn)
		return o, err
	}
	o["zip#"] = fmt.Sprint(len(archive.File))
	for _, file := range archive.File {
		// The metadata are YAML, which has many spellings.
		if file.Name[0] == '.' {
			file.CRC32 = 0
		}
		o["zip/"+strings.ReplaceAll(file.Name, id, "$")] = fmt.Sprint(file.CRC32)
	}
	return o, err
}

func (o outcome) addBody(body, id string, onlyOwn bool) {
	body = strings.NewReplacer(id, "$", nacos.MD5("x"+id), "md5(x$)").Replace(body)
	var value any
	if json.Unmarshal([]byte(body), &value) != nil {
		value = body
	}
	o.add("body", value, onlyOwn)
}

func (o outcome) add(path string, value any, onlyOwn bool) {
	name := path[strings.LastIndex(path, ".")+1:]
	switch value := value.(type) {
	case map[string]any:
		if name == "metadata" || name == "labels" {
			o[path] = fmt.Sprint(value)
			return
		}
		// Sentences are not compared, and all cases share the default namespace.
		delete(value, "message")
		// The other fields are figures about the server.
		if status, has := value["status"]; has {
			value = map[string]any{"state": status}
		}
		if value["namespaceShowName"] == "public" {
			delete(value, "configCount")
		}
		for field, inner := range value {
			o.add(strings.TrimPrefix(path+"."+field, "body."), inner, onlyOwn)
		}
	case []any:
		value = slices.DeleteFunc(value, func(item any) bool { return onlyOwn && !strings.Contains(fmt.Sprint(item), "$") })
		// Only a history has an order, and its items have equal names.
		slices.SortStableFunc(value, func(a, b any) int { return strings.Compare(nameOf(a), nameOf(b)) })
		o[path+"#"] = fmt.Sprint(len(value))
		for i, item := range value {
			o.add(fmt.Sprint(path, ".", i), item, false)
		}
	case nil:
		o[path] = ""
	default:
		o[path] = fmt.Sprint(value)
		if o[path] != "" && slices.Contains(changing, name) {
			o[path] = fmt.Sprintf("%T", value)
		}
	}
}

func nameOf(item any) string {
	if fields, is := item.(map[string]any); is {
		return fmt.Sprint(fields["dataId"], fields["ip"], fields["namespace"])
	}
	return fmt.Sprint(item)
}

// differences returns "PATH: THEIRS -> OURS". Datum may add fields. What follows from another
// status, or from another length of a list, is left out.
func differences(theirs, ours outcome) (found []string) {
	describe := func(path string) string { return fmt.Sprintf("%s: %q -> %q", path, theirs[path], ours[path]) }
	if (theirs["status"] == "200") != (ours["status"] == "200") {
		return []string{describe("status")}
	}
	list := "\x00"
	for _, path := range slices.Sorted(maps.Keys(theirs)) {
		status := path[:strings.Index(path, ":")+1] + "status"
		if theirs[path] == ours[path] || strings.HasPrefix(path, list) || (path != status && theirs[status] != ours[status]) {
			continue
		}
		if name, isLength := strings.CutSuffix(path, "#"); isLength {
			list = name
		}
		found = append(found, describe(path))
	}
	return found
}
