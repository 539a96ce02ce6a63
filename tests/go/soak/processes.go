// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"time"

	"datum.dev/tests/launcher"
)

// It also matches a sanitizer that cannot do its work, and a report that a kill has cut short.
var reportLine = regexp.MustCompile(`[A-Za-z]Sanitizer\b|: runtime error: `)

const reportLinesMax = 400

// checkReports returns the reports of sanitizers in a log.
func checkReports(program, log string) error {
	var reports strings.Builder
	left := 0
	for line := range strings.Lines(log) {
		if reportLine.MatchString(line) {
			left = reportLinesMax
		}
		if left > 0 {
			reports.WriteString(line)
			left--
		}
		if strings.HasPrefix(line, "SUMMARY: ") {
			left = 0
		}
	}
	if reports.Len() == 0 {
		return nil
	}
	return fmt.Errorf("a sanitizer reports in %s:\n%s", program, &reports)
}

// checkProcesses covers all processes that the members have had. Their logs outlive a restore.
func checkProcesses(members []*launcher.Member) (err error) {
	for _, member := range members {
		log, readErr := os.ReadFile(member.LogPath())
		err = errors.Join(err, readErr, checkReports(member.Name, string(log)))
		if crashes := member.Crashes(); crashes != nil {
			err = errors.Join(err, fmt.Errorf("%w. Its log ends with:\n%s", crashes, member.LogTail(60)))
		}
	}
	return err
}

// The members inherit these variables.
func checkSanitizerOptions() error {
	for _, name := range []string{"ASAN_OPTIONS", "LSAN_OPTIONS", "TSAN_OPTIONS", "UBSAN_OPTIONS"} {
		if strings.Contains(os.Getenv(name), "log_path") {
			return fmt.Errorf("remove log_path from %s: reports must be in the members' logs", name)
		}
	}
	return nil
}

// untilACrash keeps the run from waiting for a member that will not come back.
func untilACrash(members []*launcher.Member) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		for ; ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
			for _, member := range members {
				if member.Crashes() != nil {
					cancel()
				}
			}
		}
	}()
	return ctx, cancel
}

// stopAll uses SIGTERM, because a sanitizer looks for leaks when the process exits.
func stopAll(members []*launcher.Member) (err error) {
	for _, member := range members {
		// A run that has failed may have left it paused.
		if member.Resume() == nil {
			err = errors.Join(err, member.Stop())
		}
	}
	return err
}
