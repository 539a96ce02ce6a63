// SPDX-License-Identifier: Apache-2.0

package disturb

import (
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"
)

// Datum is worse if its number is above etcd's * factor + extra. Each of the four callers of a client
// may lose one call by chance. Elections, TCP and gRPC wait for random or doubling times.
var margins = [metrics]struct {
	name          string
	factor, extra float64
}{
	failedCalls:   {"failed calls", 1.25, 4},
	endedWatches:  {"ended watches", 1, 0},
	endedLeases:   {"ended leases", 1, 0},
	interruptions: {"interruptions", 1, 0},
	staleReads:    {"stale reads", 1, 0},
	staleEvents:   {"stale events", 1, 0},
	callPause:     {"pause of calls", 1.5, 1},
	eventDelay:    {"delay of events", 1.5, 1},
	timeToReady:   {"time until ready", 1.5, 1},
	timeFailing:   {"time in failed calls", 1, math.Inf(1)},
}

const marginsInWords = "The margin for noise is 25% and 4 for failed calls, 50% and 1 s for times, and none for the rest.\n" +
	"More failed calls are not worse if they took less time than etcd's."

// A side is the mean of the rounds of one cell on one server.
type side struct {
	scores   Scores
	failures []string // of runs that have no scores
}

type row struct {
	title       string
	datum, etcd side
}

func (s *side) add(scores Scores, rounds int) {
	if s.scores == nil {
		s.scores = Scores{}
	}
	for client, score := range scores {
		sum := s.scores[client]
		if sum.Texts == nil {
			sum.Texts = map[string]int{}
		}
		for what, number := range score.Numbers {
			sum.Numbers[what] += number / float64(rounds)
		}
		for text, count := range score.Texts {
			sum.Texts[text] += count
		}
		s.scores[client] = sum
	}
}

// column adds the counts of all clients, or takes their longest time.
func (s side) column(parts ...metric) string {
	total := 0.0
	for _, score := range s.scores {
		for _, what := range parts {
			if what < callPause {
				total += score.Numbers[what]
			} else {
				total = max(total, score.Numbers[what])
			}
		}
	}
	switch {
	case len(s.failures) > 0:
		return "?"
	case parts[0] < callPause:
		return short(total)
	case total == 0:
		return "-"
	}
	return fmt.Sprintf("%.1f", total)
}

func short(number float64) string { return fmt.Sprint(math.Round(number*100) / 100) }

// findings lists where Datum is worse. A run that has failed is a finding too, as it proves nothing.
func (r row) findings() (found []string) {
	for _, failure := range slices.Concat(r.datum.failures, r.etcd.failures) {
		found = append(found, r.title+": "+failure)
	}
	for _, client := range slices.Sorted(maps.Keys(r.datum.scores)) {
		theirs, has := r.etcd.scores[client]
		var worse []string
		for what, ours := range r.datum.scores[client].Numbers {
			// A caller that is refused at once makes a hundred calls while another waits for one timeout.
			if metric(what) == failedCalls && r.datum.scores[client].Numbers[timeFailing] < theirs.Numbers[timeFailing] {
				continue
			}
			// Means of equal counts may differ in their last bit.
			if m := margins[what]; has && ours > theirs.Numbers[what]*m.factor+m.extra+1e-9 {
				worse = append(worse, fmt.Sprintf("%s %s / %s", m.name, short(ours), short(theirs.Numbers[what])))
			}
		}
		if worse != nil {
			found = append(found, fmt.Sprintf("%s, %s: %s", r.title, client, strings.Join(worse, ", ")))
		}
	}
	return found
}

func (s side) printDetails(out io.Writer, title string) {
	fmt.Fprintf(out, "%s\n", title)
	for _, client := range slices.Sorted(maps.Keys(s.scores)) {
		var numbers []string
		for what, number := range s.scores[client].Numbers {
			if number != 0 {
				numbers = append(numbers, margins[what].name+" "+short(number))
			}
		}
		fmt.Fprintf(out, "  %s: %s\n", client, strings.Join(numbers, ", "))
		for _, text := range slices.Sorted(maps.Keys(s.scores[client].Texts)) {
			fmt.Fprintf(out, "    %d x %.300s\n", s.scores[client].Texts[text], text)
		}
	}
}

// report returns whether there is no finding.
func report(out io.Writer, rows []row, details bool) bool {
	var found []string
	for _, r := range rows {
		if found = append(found, r.findings()...); details {
			r.datum.printDetails(out, r.title+", on Datum")
			r.etcd.printDetails(out, r.title+", on etcd")
		}
	}
	fmt.Fprint(out, "\nEach pair is Datum / etcd.\n\n| members: disturbance | failed calls | ended watches | ",
		"ended leases, locks | stale answers | longest pause, s | ready after, s |\n|---|---|---|---|---|---|---|\n")
	for _, r := range rows {
		fmt.Fprintf(out, "| %s |", r.title)
		for _, parts := range [][]metric{{failedCalls}, {endedWatches}, {endedLeases}, {staleReads, staleEvents},
			{callPause, eventDelay}, {timeToReady}} {
			fmt.Fprintf(out, " %s / %s |", r.datum.column(parts...), r.etcd.column(parts...))
		}
		fmt.Fprintln(out)
	}
	if fmt.Fprintf(out, "\n%s\n", marginsInWords); found == nil {
		fmt.Fprintln(out, "In no cell is Datum worse than etcd.")
	} else {
		fmt.Fprintf(out, "Datum is worse, or a run has failed:\n\n* %s\n", strings.Join(found, "\n* "))
	}
	return found == nil
}
