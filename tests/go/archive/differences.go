// SPDX-License-Identifier: Apache-2.0

package archive

import (
	"fmt"
	"maps"
	"slices"
)

// Differences compares answers by their names, and quotes where each one begins to differ.
func Differences(before, after map[string]string) (found []string) {
	both := maps.Clone(before)
	maps.Copy(both, after)
	for _, name := range slices.Sorted(maps.Keys(both)) {
		if was, is := before[name], after[name]; was != is {
			same := 0
			for same < min(len(was), len(is)) && was[same] == is[same] {
				same++
			}
			from := max(0, same-40)
			found = append(found, fmt.Sprintf("%s: `%.120s` became `%.120s`", name, was[from:], is[from:]))
		}
	}
	return found
}
