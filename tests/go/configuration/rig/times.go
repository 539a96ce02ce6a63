// SPDX-License-Identifier: Apache-2.0

package rig

import (
	"slices"
	"time"
)

func Percentile(all []time.Duration, percent int) float64 {
	slices.Sort(all)
	return float64(all[(len(all)-1)*percent/100]) / float64(time.Millisecond)
}

func Measure(times int, work func(i int)) (all []time.Duration) {
	for i := range times {
		began := time.Now()
		work(i)
		all = append(all, time.Since(began))
	}
	return all
}
