// SPDX-License-Identifier: Apache-2.0

package config

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"datum.dev/client/go/applicationspb"
)

func TestWhatIsReadOnlyAtTheStartIsNoEvidence(t *testing.T) {
	type change = applicationspb.Trial_Change
	get, list, nothing := func(v *View) { v.Get("a") }, func(v *View) { v.Names() }, func(*View) {}
	bound := func(read func(*View)) func(*View) { return func(v *View) { v.isBound = true; read(v) } }
	many := func(v *View) {
		for i := range 600 {
			v.Get(fmt.Sprint(i))
		}
		get(v)
	}
	for name, c := range map[string]struct {
		change         *change
		before, during func(*View)
		untried        string
	}{
		"one of too many":       {&change{ModRevision: 1}, many, nothing, "a"},
		"one of many, again":    {&change{ModRevision: 1}, many, get, ""},
		"one of many, bound":    {&change{ModRevision: 1}, bound(many), nothing, ""},
		"read again":            {&change{ModRevision: 1}, get, bound(get), ""},
		"only listed again":     {&change{ModRevision: 1}, get, list, "a"},
		"new in an old list":    {&change{}, list, bound(list), "a"},
		"new and listed again":  {&change{}, list, list, ""},
		"dropped by its reader": {&change{ModRevision: 1, Deleted: true}, bound(get), nothing, ""},
	} {
		var noted reads
		c.before(&View{reads: &noted})
		noted.beginTrial(&trial{changes: map[string]*change{"a": c.change}})
		c.during(&View{reads: &noted, rollout: 1})
		if got := noted.anyUntried(); got != c.untried {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestABindingThatIsGotOnlyAtTheStartIsNoEvidence(t *testing.T) {
	for name, c := range map[string]struct {
		key                         string
		hasCallback, before, during bool
		untried                     string
	}{
		"got once":        {"a", false, true, false, "a"},
		"got again":       {"a", false, true, true, ""},
		"never got":       {"a", false, false, false, ""},
		"with a callback": {"a", true, true, false, ""},
		"of another key":  {"b", false, true, false, ""},
	} {
		config := newConfig(Options{})
		config.publish(&View{revision: 1, values: map[string]string{"a": "", "b": ""}, reads: &config.reporter.reads}, nil)
		var callback func(string)
		if c.hasCallback {
			callback = func(string) {}
		}
		binding, _ := BindKey(config, c.key, callback)
		if c.before {
			binding.Get()
		}
		config.takeTrial(t.Context(), &applicationspb.Trial{Rollout: 1, Changes: []*applicationspb.Trial_Change{{Key: []byte("a"), ModRevision: 1}}})
		if c.during {
			binding.Get()
		}
		if got := config.reporter.reads.anyUntried(); got != c.untried {
			t.Errorf("%s: %q", name, got)
		}
		config.dropTrial()
	}
}

func TestTheEndOfATrialTakesItsAcceptanceBack(t *testing.T) {
	c := newConfig(Options{})
	c.publish(&View{revision: 1, values: map[string]string{}}, nil)
	var acceptedMeanwhile int64
	_, _ = Bind(c, func(*View) (int, error) {
		acceptedMeanwhile = c.reporter.report.AcceptedRevision
		return 0, nil
	}, nil)
	c.takeTrial(t.Context(), &applicationspb.Trial{Rollout: 1})
	c.publish(&View{revision: 2, values: map[string]string{}}, nil)
	c.takeTrial(t.Context(), &applicationspb.Trial{})
	if acceptedMeanwhile != 0 || c.reporter.report.AcceptedRevision != 2 {
		t.Fatal(acceptedMeanwhile, c.reporter.report)
	}
}

func TestTheReportSaysWhetherTheApplicationHadKeys(t *testing.T) {
	c := newConfig(Options{})
	for i, values := range []map[string]string{{}, {"a": ""}, {}} {
		c.publish(&View{revision: int64(i + 1), values: values}, nil)
		if c.reporter.report.HadKeys != (i > 0) {
			t.Fatal(i, c.reporter.report)
		}
	}
}

func TestATrialIsReportedWhileACallbackRuns(t *testing.T) {
	c := newConfig(Options{})
	c.mutex.Lock()
	defer c.mutex.Unlock()
	go c.takeTrial(t.Context(), &applicationspb.Trial{Rollout: 7})
	select {
	case <-c.reporter.changed:
	case <-time.After(time.Minute):
		t.Fatal("no report is due")
	}
	c.reporter.noteTrial(0, errors.New("of an earlier trial"))
	if report := c.reporter.current(); report.Rollout != 7 || report.TrialFailure != "" {
		t.Fatal(report)
	}
}

func TestABindingWithoutAGoodValueGetsNoTrial(t *testing.T) {
	c := newConfig(Options{OnError: func(error) {}})
	c.publish(&View{revision: 1, values: map[string]string{}}, nil)
	var got []string
	_, _ = BindKey(c, "a", func(value string) { got = append(got, value) })
	_, _ = BindKey(c, "b", func(value string) { got = append(got, value) })
	c.takeTrial(t.Context(), &applicationspb.Trial{Rollout: 1, Changes: []*applicationspb.Trial_Change{{Key: []byte("a")}}})
	if c.reporter.reads.anyUntried() == "" {
		t.Error("the trial would pass")
	}
	c.publish(&View{revision: 2, values: map[string]string{"b": "stored"}}, []string{"b"})
	if len(got) != 1 || got[0] != "stored" {
		t.Errorf("the callbacks have got %q", got)
	}
	c.takeTrial(t.Context(), &applicationspb.Trial{})
}
