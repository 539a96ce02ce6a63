// SPDX-License-Identifier: Apache-2.0

package config

import (
	"testing"

	"datum.dev/client/go/applicationspb"
)

func TestWhatIsReadOnlyAtTheStartIsNoEvidence(t *testing.T) {
	type change = applicationspb.Trial_Change
	get, list, nothing := func(v *View) { v.Get("a") }, func(v *View) { v.Names() }, func(*View) {}
	bound := func(read func(*View)) func(*View) { return func(v *View) { v.isBound = true; read(v) } }
	for name, c := range map[string]struct {
		change         *change
		before, during func(*View)
		untried        string
	}{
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
