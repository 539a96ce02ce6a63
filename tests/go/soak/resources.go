// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"datum.dev/tests/launcher"
)

// In a shorter run, the caches and the log are still filling.
const lengthForTrends = 5 * time.Minute

const (
	peakMemory = iota
	memory
	descriptors
	files
	disk
	resourceCount
)

var resources = [resourceCount]struct {
	name string
	max  int64
	// How much its median may rise. Flushes and log segments make it swing.
	swing int64
}{
	peakMemory:  {"MiB of memory at the peak", memoryBytes >> 20, memoryBytes >> 20},
	memory:      {"MiB of anonymous memory", memoryBytes >> 20, 20},
	descriptors: {"open files and sockets", 400, 40},
	files:       {"files on disk", 400, 40},
	disk:        {"MiB on disk", 1024, 80},
}

// A sanitizer adds shadow memory, and holds back what is freed.
func (o Options) bounds(resource int) bool {
	return !o.Sanitized || resource != peakMemory && resource != memory
}

// sample is what one member uses at one time.
type sample struct {
	member string
	at     time.Time
	used   [resourceCount]int64
}

// measure fails for a member that does not run.
func measure(member *launcher.Member) (sample, error) {
	peak, peakErr := member.Memory("VmHWM")
	anonymous, anonymousErr := member.Memory("RssAnon")
	open, openErr := os.ReadDir(fmt.Sprintf("/proc/%d/fd", member.Pid()))
	var count, bytes int64
	walkErr := filepath.Walk(member.DataDir(), func(_ string, info fs.FileInfo, err error) error {
		// The member deletes files meanwhile.
		if err == nil {
			count++
			bytes += 512 * info.Sys().(*syscall.Stat_t).Blocks
		}
		return nil
	})
	used := [...]int64{peakMemory: peak >> 20, memory: anonymous >> 20, descriptors: int64(len(open)),
		files: count, disk: bytes >> 20}
	return sample{member.Name, time.Now(), used}, errors.Join(peakErr, anonymousErr, openErr, walkErr)
}

// meter measures the members each second.
type meter struct{ stop func() []sample }

func startMeter(members []*launcher.Member) meter {
	result := make(chan []sample)
	go func() {
		var samples []sample
		for {
			select {
			case result <- samples:
				return
			case <-time.After(time.Second):
			}
			for _, member := range members {
				if measured, err := measure(member); err == nil {
					samples = append(samples, measured)
				}
			}
		}
	}()
	return meter{sync.OnceValue(func() []sample { return <-result })}
}

func sorted(samples []sample, resource int) []int64 {
	var values []int64
	for _, each := range samples {
		values = append(values, each.used[resource])
	}
	slices.Sort(values)
	return values
}

func checkPeaks(samples []sample, options Options) (err error) {
	if len(samples) == 0 {
		return errors.New("no member could be measured")
	}
	for i, resource := range resources {
		if !options.bounds(i) {
			continue
		}
		peak := slices.Max(sorted(samples, i))
		options.Print("at most %d %s", peak, resource.name)
		if peak > resource.max {
			err = errors.Join(err, wrong("%d %s are more than %d", peak, resource.name, resource.max))
		}
	}
	return err
}

// checkTrends takes the samples of one process. It may warm up during their first third.
func checkTrends(samples []sample, options Options) (err error) {
	third := len(samples) / 3
	if third == 0 {
		return errors.New("too few samples for a trend")
	}
	for i, resource := range resources {
		if !options.bounds(i) {
			continue
		}
		median := func(part int) int64 { return sorted(samples[part*third:][:third], i)[third/2] }
		options.Print("medians of %s: %d, %d, %d %s", samples[0].member, median(0), median(1), median(2), resource.name)
		if median(2) > median(1)+resource.swing {
			err = errors.Join(err, wrong("%d %s have grown to %d", median(1), resource.name, median(2)))
		}
	}
	return err
}
