// SPDX-License-Identifier: Apache-2.0

// Package recorded sends the same requests to Datum and to Nacos, and compares the answers and
// their effects. Without DATUM_NACOS, it takes Nacos's from the record (see CONTRIBUTING.md).
package recorded

import (
	"embed"
	"net/netip"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"datum.dev/tests/nacos"
)

// It has a folder for each major version of Nacos.
//
//go:embed testdata
var testdata embed.FS

// A rule allows an exact number of differences, so that a new one cannot hide behind it.
type rule struct {
	pattern    *regexp.Regexp
	want, seen int
}

func readRules(t *testing.T, differencesFile string) (rules []*rule) {
	for line := range strings.Lines(differencesFile) {
		if count, pattern, is := strings.Cut(strings.TrimSpace(line), " "); is && count != "#" {
			rules = append(rules, &rule{pattern: regexp.MustCompile(pattern), want: must.Return[int](t)(strconv.Atoi(count))})
		}
	}
	return rules
}

func logIn(t *testing.T, address, user, password string) server {
	client, err := nacos.HTTP{Address: address}.LogIn(user, password)
	must.Succeed(t, err)
	return server{HTTP: client, user: user, password: password}
}

func (s server) tryAll(t *testing.T, cases []testCase, atOnce int) map[string]outcome {
	all, turns := map[string]outcome{}, make(chan struct{}, atOnce)
	var running sync.WaitGroup
	var mutex sync.Mutex
	for _, c := range cases {
		turns <- struct{}{}
		running.Go(func() {
			result, err := s.try(c)
			<-turns
			mutex.Lock()
			defer mutex.Unlock()
			if _, twice := all[c.name()]; twice || err != nil {
				t.Errorf("%s on %s: named twice: %v, error: %v", c.name(), s.Address, twice, err)
			}
			all[c.name()] = result
		})
	}
	running.Wait()
	return all
}

// askNacos renews the record, for the cases that DATUM_NACOS_CASES matches.
func askNacos(t *testing.T, where, folder string, cases []testCase, record map[string]outcome) {
	target, err := url.Parse(where)
	must.Succeed(t, err)
	if address, err := netip.ParseAddrPort(target.Host); err != nil || !address.Addr().IsLoopback() {
		t.Fatal("DATUM_NACOS must be like http://USER:PASSWORD@127.0.0.1:8848, because the test leaves data there")
	}
	password, _ := target.User.Password()
	s := logIn(t, target.Host, target.User.Username(), password)
	s.isNacos = true
	wanted := regexp.MustCompile(os.Getenv("DATUM_NACOS_CASES"))
	chosen := slices.DeleteFunc(slices.Clone(cases), func(c testCase) bool { return !wanted.MatchString(c.name()) })
	// A new Nacos fails some of its first writes if they come together.
	must.Succeed(t, s.Publish(nacos.Named("first"), "one", nacos.With{"config_tags": "a"}))
	for name, result := range s.tryAll(t, chosen, 64) {
		if result != nil {
			record[name] = result
		}
	}
	writeRecord(t, folder, slices.DeleteFunc(slices.Clone(cases), func(c testCase) bool { return record[c.name()] == nil }), record)
}

func TestDatumAnswersAsNacos2Does(t *testing.T) { compare(t, "testdata/2/") }

// No instance has this address, so nothing is probed.
func TestDatumAnswersAsNacos3Does(t *testing.T) {
	compare(t, "testdata/3/", "--nacos-probe-networks=127.255.255.254")
}

func compare(t *testing.T, folder string, flags ...string) {
	file := func(name string) string { return string(must.Return[[]byte](t)(testdata.ReadFile(folder + name))) }
	cases, rules, theirs := allCases(file("requests.txt")), readRules(t, file("differences.txt")), readRecord(t, file(recordName))
	if where := os.Getenv("DATUM_NACOS"); where != "" {
		askNacos(t, where, folder, cases, theirs)
	}
	cluster := nacos.Start(t, 1, flags...)
	must.Succeed(t, cluster.TurnOnAuthentication(t.Context()))
	ours := logIn(t, cluster.Member(0).NacosAddress, "root", launcher.Password).tryAll(t, cases, 8)
	equal := 0
	for _, c := range cases {
		if theirs[c.name()] == nil {
			t.Errorf("the record lacks %s", c.name())
			continue
		}
		found := differences(theirs[c.name()], ours[c.name()])
		if len(found) == 0 {
			equal++
		}
		for _, difference := range found {
			line := c.name() + " | " + difference
			if i := slices.IndexFunc(rules, func(r *rule) bool { return r.pattern.MatchString(line) }); i >= 0 {
				rules[i].seen++
			} else {
				t.Errorf("not listed: %s", line)
			}
		}
	}
	for _, r := range rules {
		if r.seen != r.want || r.seen == 0 {
			t.Errorf("%d differences, not %d, match %s", r.seen, r.want, r.pattern)
		}
	}
	t.Logf("%d requests: %d equal, %d differ", len(cases), equal, len(cases)-equal)
}
