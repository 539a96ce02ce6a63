// SPDX-License-Identifier: Apache-2.0

package recorded

import (
	"encoding/json"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"datum.dev/tests/must"
)

// A line has a case, a tab, and JSON. A variant has only what differs from the plain request, with
// the paths that it lacks in "-". There, "PREFIX*" stands for all that begin so.
const recordName = "nacos.txt"

func drop(o outcome, pattern string) {
	prefix, isPrefix := strings.CutSuffix(pattern, "*")
	maps.DeleteFunc(o, func(path, _ string) bool { return path == pattern || isPrefix && strings.HasPrefix(path, prefix) })
}

func readRecord(t *testing.T, recordFile string) map[string]outcome {
	all, plain := map[string]outcome{}, outcome{}
	for line := range strings.Lines(recordFile) {
		name, text, _ := strings.Cut(line, "\t")
		var changes outcome
		must.Succeed(t, json.Unmarshal([]byte(text), &changes))
		if strings.HasSuffix(name, "| plain") {
			plain = changes
		}
		all[name] = maps.Clone(plain)
		for pattern := range strings.FieldsSeq(changes["-"]) {
			drop(all[name], pattern)
		}
		delete(changes, "-")
		maps.Copy(all[name], changes)
	}
	return all
}

// lacking returns the shortest patterns for the paths that only `plain` has.
func lacking(plain, variant outcome) (patterns []string) {
	kept := "\n" + strings.Join(slices.Collect(maps.Keys(variant)), "\n")
	for _, path := range slices.Sorted(maps.Keys(plain)) {
		if _, has := variant[path]; has {
			continue
		}
		for i, c := range path {
			if (c == '.' || c == ':') && !strings.Contains(kept, "\n"+path[:i+1]) {
				path = path[:i+1] + "*"
				break
			}
		}
		patterns = append(patterns, path)
	}
	return slices.Compact(patterns)
}

func writeRecord(t *testing.T, folder string, cases []testCase, all map[string]outcome) {
	var text strings.Builder
	for _, c := range cases {
		changes := maps.Clone(all[c.name()])
		if plain := all[c.route+" | plain"]; c.variant != "plain" {
			if patterns := lacking(plain, changes); len(patterns) > 0 {
				changes["-"] = strings.Join(patterns, " ")
			}
			maps.DeleteFunc(changes, func(path, value string) bool {
				old, has := plain[path]
				return has && old == value
			})
		}
		text.WriteString(c.name() + "\t")
		must.Succeed(t, json.NewEncoder(&text).Encode(changes))
	}
	must.Succeed(t, os.WriteFile(folder+recordName, []byte(text.String()), 0o644))
}
