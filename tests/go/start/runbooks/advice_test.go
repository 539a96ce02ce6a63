// SPDX-License-Identifier: Apache-2.0

package runbooks

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"datum.dev/tests/must"
)

var (
	wayPattern  = regexp.MustCompile(`(?:^|\(\d+\) )(.*?): (.*?)\. Cost: .+?\.(?: |$)`)
	stepPattern = regexp.MustCompile("^on (.+?): (stop the member|start the member|restart the member with|restart the member without|run)(?: `(.*)`)?$")
	// After the cause, in the last line of a start that was refused.
	refusalPattern = regexp.MustCompile(`(?m)^datum-server: .*?\. ((?:\(1\) |To |If ).*) reason=(\w+)$`)
)

// A way is one of those that a message offers, with the outcome that it promises.
type way struct {
	// The beginning of its condition.
	begins string
	// Does a step that has no command. It also sets the hosts and keys that must serve.
	do func(s *site)
}

// A situation brings real members to a message. It returns the host that gives it.
type situation struct {
	reason, name string
	arise        func(t *testing.T) (*site, *host)
	ways         []way
	// Slow, or needs etcd or root.
	isFurther bool
}

// advice waits for the message, and returns its help. The newest message with that reason counts,
// once it has this way.
func (s *site) advice(h *host, reason, begins string) (steps []string) {
	s.Helper()
	must.Happen(s, fmt.Sprintf("%s gives the advice %s with %q", h.name(), reason, begins), func() bool {
		runs, help := h.Running(), ""
		log := h.LogOfThisProcess()
		if refusal := refusalPattern.FindStringSubmatch(log); refusal != nil && refusal[2] == reason {
			help = refusal[1]
		}
		for _, line := range regexp.MustCompile(`reason=`+reason+` .* help=(".*")`).FindAllStringSubmatch(log, -1) {
			help = must.Return[string](s)(strconv.Unquote(strings.ReplaceAll(line[1], `\'`, "'")))
		}
		for _, text := range regexp.MustCompile(`\(\d+\) `).Split(help, -1) {
			if way := wayPattern.FindStringSubmatch(text); way != nil && strings.HasPrefix(way[1], begins) {
				s.Logf("%s says: %s", h.name(), text)
				steps = strings.Split(way[2], "; ")
				return true
			}
		}
		if !runs {
			s.Fatalf("%s has ended without that advice", h.name())
		}
		return false
	})
	return steps
}

func (s *site) named(names string, speaker *host) (hosts []*host) {
	for name := range strings.SplitSeq(names, ", ") {
		candidates := slices.Concat([]*host{speaker}, s.hosts, s.all)
		hosts = append(hosts, candidates[slices.IndexFunc(candidates, func(h *host) bool { return h.name() == name })])
	}
	return hosts
}

// follow does each step as it is printed. Only words in capitals stand for something.
func (s *site) follow(steps []string, speaker *host) {
	s.Helper()
	for _, text := range steps {
		text = strings.NewReplacer("=SECRET_KEY_FILE", "=key", "=FILE", "="+s.path("backup.db"), "=URL", "=file://"+s.path("archive")).Replace(text)
		step := stepPattern.FindStringSubmatch(text)
		if step == nil {
			continue
		}
		for _, h := range s.named(step[1], speaker) {
			switch words := strings.Fields(step[3]); step[2] {
			case "run":
				s.run(step[3], h)
			case "stop the member":
				s.stop(h)
			case "restart the member without":
				for _, name := range words {
					delete(h.flags, name)
				}
				s.start(h)
			default:
				h.set(words...)
				s.start(h)
			}
		}
	}
}

func followAll(t *testing.T, further bool) {
	for _, one := range situations {
		for _, way := range one.ways {
			if one.isFurther != further {
				continue
			}
			t.Run(fmt.Sprint(one.reason, ": ", one.name, ": ", way.begins), func(t *testing.T) {
				t.Parallel()
				s, speaker := one.arise(t)
				steps := s.advice(speaker, one.reason, way.begins)
				if way.do != nil {
					way.do(s)
				}
				s.follow(steps, speaker)
				s.serves()
			})
		}
	}
}

func TestTheAdviceLeadsToAServingCluster(t *testing.T) { followAll(t, false) }

func TestTheAdviceOfRareSituationsLeadsToAServingCluster(t *testing.T) { followAll(t, true) }

// The server cannot wait or refuse without one of these reasons.
func TestEachReasonHasASituation(t *testing.T) {
	proto := string(must.Return[[]byte](t)(os.ReadFile(os.Getenv("INSPECT_PROTO"))))
	_, reasons, _ := strings.Cut(proto, "NO_REASON = 0;")
	reasons, _, _ = strings.Cut(reasons, "}")
	found := regexp.MustCompile(`(\w+) = \d+;`).FindAllStringSubmatch(reasons, -1)
	if len(found) == 0 {
		t.Fatal("found no reasons")
	}
	for _, reason := range found {
		if !slices.ContainsFunc(situations, func(one situation) bool { return one.reason == reason[1] && len(one.ways) > 0 }) {
			t.Errorf("add a situation for %s", reason[1])
		}
	}
}
