// SPDX-License-Identifier: Apache-2.0

package surface

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"datum.dev/tests/must"
	"datum.dev/tests/upgrade/release"
)

// lost names what is missing or different in a JSON value. An object may gain fields, and a
// null may get a value.
func lost(path string, old, now any) (all []string) {
	fields, isObject := now.(map[string]any)
	items, _ := now.([]any)
	if oldFields, was := old.(map[string]any); was && isObject {
		for name, value := range oldFields {
			all = append(all, lost(path+"."+name, value, fields[name])...)
		}
	} else if oldItems, was := old.([]any); was && items != nil && len(oldItems) == len(items) {
		for i := range items {
			all = append(all, lost(fmt.Sprintf("%s[%d]", path, i), oldItems[i], items[i])...)
		}
	} else if old != nil && fmt.Sprintf("%#v", old) != fmt.Sprintf("%#v", now) {
		all = []string{fmt.Sprintf("%s was %#v, and is %#v", path, old, now)}
	}
	return all
}

// breaks compares two results. Lines that are not JSON must be the same.
func breaks(old, now string) (all []string) {
	oldLines, lines := strings.Split(old, "\n"), strings.Split(now, "\n")
	if !slices.EqualFunc(oldLines, lines, func(a, b string) bool {
		var before, after any
		if json.Unmarshal([]byte(a), &before) != nil || json.Unmarshal([]byte(b), &after) != nil {
			return a == b
		}
		all = append(all, lost("", before, after)...)
		return true
	}) {
		return []string{fmt.Sprintf("the release gave:\n%.1500s\nthis build gives:\n%.1500s", old, now)}
	}
	return all
}

func TestOnlyNewFieldsAreNoBreak(t *testing.T) {
	const old = `{"a":[{"b":1}]}` + "\nexit 0"
	for _, change := range [][2]string{{"1", "2"}, {"1", `"1"`}, {"b", "c"}, {"]", ",1]"}, {"0", "1"}, {"\n", "\n\n"}} {
		if now := strings.Replace(old, change[0], change[1], 1); breaks(old, now) == nil {
			t.Errorf("the check is blind to %q", now)
		}
	}
	if found := breaks(old, strings.Replace(old, "1", `1,"c":2`, 1)); found != nil {
		t.Error(found)
	}
}

func TestReleasedBehaviourIsKept(t *testing.T) {
	source := filepath.Join(release.Path(t, "TEST_SRCDIR"), os.Getenv("TEST_WORKSPACE"))
	for _, topic := range topics {
		t.Run(topic, func(t *testing.T) {
			t.Parallel()
			records, err := filepath.Glob("testdata/???????/" + topic + ".txt")
			if err != nil || len(records) == 0 {
				t.Fatalf("the records are missing: %v", err)
			}
			built := t.TempDir()
			for _, record := range records {
				text, err := os.ReadFile(record)
				must.Succeed(t, err)
				var lines, results []string
				for _, step := range strings.Split("\n"+strings.TrimSuffix(string(text), "\n"), "\n$ ")[1:] {
					line, result, _ := strings.Cut(step, "\n")
					lines, results = append(lines, line), append(results, result+"\n")
				}
				must.Succeed(t, play(release.Current(t), source, built, lines, func(i int, result, stderr string) {
					if found := breaks(results[i], result); found != nil {
						t.Errorf("%s: $ %s\n%s\nstandard error: %s", record, lines[i], strings.Join(found, "\n"), stderr)
					}
				}))
			}
		})
	}
}
