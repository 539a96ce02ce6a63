// SPDX-License-Identifier: Apache-2.0

package loads

import "fmt"

const (
	memoryRise             = "memory rose by"
	pauseOfCompaction      = "pause that compacting adds"
	pauseOfDefragmentation = "pause that defragmenting adds"
	peakMemory             = "peak memory"
	pageOf500              = "page of 500"
	countOfAll             = "count of all"
	oldestVersion          = "one key, first version"
	restartTime            = "restart until the first read"
)

// The highest allowed results of Datum at full scale, in the units of the figures.
var bounds = map[string]map[string]float64{
	"ranges":    {memoryRise: 256},
	"many-keys": {peakMemory: 1000, pageOf500: 2, countOfAll: 5, oldestVersion: 2, restartTime: 8},
	"compact":   {pauseOfCompaction: 50, pauseOfDefragmentation: 50},
}

// BrokenBounds describes the figures that are above their bound. Smaller scales are not checked.
func (l Load) BrokenBounds(figures []Figure, scale Scale) []string {
	var broken []string
	if scale < 1 {
		return nil
	}
	for _, figure := range figures {
		bound, ok := bounds[l.Name][figure.Name]
		if ok && figure.Value > bound {
			broken = append(broken, fmt.Sprintf("%s %.2f %s, which is more than %g %s", figure.Name,
				figure.Value, figure.Unit, bound, figure.Unit))
		}
	}
	return broken
}
