// SPDX-License-Identifier: Apache-2.0

package disturb

import (
	"io"
	"strings"
	"sync"
	"testing"
)

func TestTheTallyCountsOnlyWhatIsWrong(t *testing.T) {
	// Member 1 acknowledges revision 7, and the last write of the run has revision 9.
	const written = "begin put; answer put 1 7 7; "
	for script, want := range map[string][metrics]float64{
		written + "begin serializable; answer serializable 1 6 5": {staleReads: 1},
		written + "begin serializable; answer serializable 2 6 5": {},
		written + "begin get; answer get 2 8 5":                   {staleReads: 1},
		written + "begin get; answer get 2 7 7":                   {},
		"begin get; " + written + "answer get 1 6 5":              {},
		written + "begin new-watch; answer new-watch 0 0 7":       {staleEvents: 1},
		written + "begin new-watch; answer new-watch 0 0 8":       {},
		"watch w; event w 8; event w 7; event w 9":                {staleEvents: 1},
		"watch w; event w 8":                                      {endedWatches: 1},
		"watch w; ended w closed":                                 {endedWatches: 1},
		"watch w; interrupted w a; interrupted w b; event w 9":    {interruptions: 1},
		"lease alive 1; lease gone 2":                             {endedLeases: 1},
		"begin put; failed put timeout":                           {failedCalls: 1},
	} {
		counter := newTally(&sync.Map{})
		for line := range strings.SplitSeq(script, "; ") {
			words := strings.SplitN(line+" ", " ", 3)
			counter.tell(words[0], words[1], words[2])
		}
		got := counter.finish(9, func(lease int64) bool { return lease == 1 }).Numbers
		if got[callPause], got[timeFailing] = 0, 0; got != want {
			t.Errorf("%s: counted %v, want %v", script, got, want)
		}
	}
}

func TestTheVerdictFailsOnlyBeyondTheMargin(t *testing.T) {
	for _, c := range []struct {
		datum, etcd [metrics]float64
		passes      bool
	}{
		{[metrics]float64{failedCalls: 4, callPause: 2.4}, [metrics]float64{callPause: 1}, true},
		{[metrics]float64{failedCalls: 5}, [metrics]float64{}, false},
		{[metrics]float64{failedCalls: 99, timeFailing: 5}, [metrics]float64{failedCalls: 2, timeFailing: 10}, true},
		{[metrics]float64{failedCalls: 99, timeFailing: 5}, [metrics]float64{failedCalls: 2, timeFailing: 1}, false},
		{[metrics]float64{callPause: 2.6}, [metrics]float64{callPause: 1}, false},
		{[metrics]float64{endedLeases: 1}, [metrics]float64{}, false},
		{[metrics]float64{staleReads: 1}, [metrics]float64{staleEvents: 5}, false},
		{[metrics]float64{}, [metrics]float64{failedCalls: 50}, true},
	} {
		var r row
		r.datum.add(Scores{"Go": {Numbers: c.datum}}, 1)
		r.etcd.add(Scores{"Go": {Numbers: c.etcd}}, 1)
		if report(io.Discard, []row{r}, true) != c.passes {
			t.Errorf("%v against %v: the findings are %q", c.datum, c.etcd, r.findings())
		}
	}
	if report(io.Discard, []row{{etcd: side{failures: []string{"no start"}}}}, false) {
		t.Error("a run that has failed passes")
	}
}
