// SPDX-License-Identifier: Apache-2.0

package runbooks

import (
	"context"
	"os"
	"regexp"
	"strings"
	"testing"

	"datum.dev/tests/must"
)

const fingerprint = `find $DATA | sort; find $DATA -type f | sort | xargs -r cksum`

// inspect repeats the command until its output matches.
func (s *site) inspect(h *host, flags, pattern string) (said string) {
	s.Helper()
	must.Eventually(s, "inspect prints "+pattern, func(context.Context) error {
		if said, _ = s.try(h, `datumctl --endpoints=$CLIENT inspect `+flags); !regexp.MustCompile(pattern).MatchString(said) {
			return must.NotYet("%s", said)
		}
		return nil
	})
	return said
}

// firstWay returns the steps under the first condition.
func firstWay(report string) []string {
	steps := regexp.MustCompile(`(?s):\n    (on .*?)\n    Cost`).FindStringSubmatch(report)[1]
	return strings.Split(steps, "\n    ")
}

func TestInspectShowsAllMembersAndItsFirstWayKeepsTheNewestData(t *testing.T) {
	t.Parallel()
	s, waits := returnToForced(t)
	const rows = `n1 .* serves .* 29 . 20.*\n.*n2 .* does not serve .* 2\d . 20.*\n.*n3 .* does not serve (?s:.*)\nn2, n3: `
	said := s.inspect(waits, "", rows)
	// The member keeps its RocksDB open, and that flushes its own file LOG after some seconds.
	const files = `(` + fingerprint + `) | sed '/\/LOG$/s/^[0-9 ]*//'`
	before := s.run(files, waits)
	if other := s.inspect(s.hosts[0], "", rows); strings.Join(firstWay(other), "") != strings.Join(firstWay(said), "") {
		t.Errorf("two members give different commands:\n%s\n%s", said, other)
	}
	if alone := s.run(`datumctl inspect $DATA`, waits); strings.Contains(alone, "Newest:") || !strings.Contains(alone, "n1, n3 may have newer") {
		t.Errorf("one directory: %s", alone)
	}
	if after := s.run(files, waits); after != before {
		t.Errorf("the files were:\n%s\nThey are:\n%s", before, after)
	}
	s.follow(firstWay(said), waits)
	s.serves()
	s.inspect(waits, "", `The cluster serves`)
}

func TestInspectFindsMembersThatHaveAllMovedAndKeptTheirList(t *testing.T) {
	t.Parallel()
	s := serving(t, datum(), 3)
	moved(s, s.hosts...)
	s.start(s.hosts...)
	list := "--initial-cluster=" + listOf(s.hosts...)
	if said := s.inspect(s.hosts[0], "--endpoints=$ENDPOINTS", regexp.QuoteMeta(list)); strings.Contains(said, "--restore-id") {
		t.Errorf("a restore would split the cluster: %s", said)
	}
	s.set(list)
	s.start(s.hosts...)
	s.serves()
}

func TestInspectWarnsOfAMemberThatHasFoundedAnotherClusterAlone(t *testing.T) {
	t.Parallel()
	s := serving(t, datum(), 3)
	s.stop(s.hosts...)
	wiped := s.hosts[0]
	s.lose(wiped)
	wiped.set("--initial-cluster=" + listOf(wiped))
	s.start(wiped)
	s.write(1)
	s.keys--
	s.start(s.hosts[1:]...)
	_, rest, _ := strings.Cut(s.inspect(s.hosts[1], "", `data of n1, although .* lose ALL keys of n2, n3:`), "\n(2) ")
	s.follow(firstWay(rest), s.hosts[1])
	s.serves()
}

func TestWithAuthenticationInspectIsForRoot(t *testing.T) {
	t.Parallel()
	s := serving(t, datum(), 3)
	runs, waits, empty := s.hosts[0], s.hosts[1], s.hosts[2]
	s.run(`etcdctl --endpoints=$CLIENT user add app:secret`, runs)
	s.turnOnAuthentication()
	s.serves()
	s.lose(empty)
	waits.set("--restore-id=first", "--restore-from=members")
	s.start(waits)
	s.inspect(waits, "--user=root:secret", `(?s)n1 .* has no leader .*n2 .* waits to restore .*n3 is silent`)
	s.inspect(runs, "--user=root:secret", `(?s)n2 .* waits to restore .*n3 is silent`)
	s.start(empty)
	s.inspect(empty, "", `cannot check who you are`)
	for _, h := range s.hosts {
		for _, user := range []string{"", "--user=app:secret", "--user=root:wrong"} {
			if said, err := s.try(h, `datumctl --endpoints=$CLIENT --command-timeout=2s inspect `+user); err == nil || strings.Contains(said, "REVISION") {
				t.Errorf("%s answers %q: %s", h.name(), user, said)
			}
		}
	}
	// A client that knows all members must not take one that waits for one that serves.
	s.run(`! datumctl --endpoints=$CLIENT --dial-timeout=300ms --command-timeout=500ms get k; ! curl -fs --noproxy '*' $CLIENT/version`, waits)
}

func TestOnlyAPodOfTheChartSpeaksOfHelm(t *testing.T) {
	t.Parallel()
	s := serving(t, datum(), 3)
	s.hosts[0].Place.Environment = []string{"DATUM_HELM_RELEASE=shop"}
	s.lose(s.hosts[:2]...)
	s.start(s.hosts[:2]...)
	s.hosts[0].AwaitMatch(t, "Helm release shop with `--reuse-values --set restore.id=r\\w+,restore.from=members`")
	s.hosts[1].AwaitMatch(t, "--restore-from=members")
	if strings.Contains(s.hosts[1].Log(), "Helm release") {
		t.Error("another member speaks of Helm")
	}
}

func TestADryRunBesideAConfigurationFileChangesNothingAndEndsAsTheStartWould(t *testing.T) {
	t.Parallel()
	s := serving(t, datum(), 1)
	h := s.hosts[0]
	s.save()
	s.stop(h)
	h.set("--backup-dir="+s.path("backups"), "--archive-url=file://"+s.path("archive"), "--audit-log="+s.path("audit.log"))
	file := regexp.MustCompile(`(?m)^--(.*?)=`).ReplaceAllString(strings.Join(h.line(), "\n"), "$1: ")
	must.Succeed(t, os.WriteFile(s.path("datum.yaml"), []byte(file), 0o600))
	dryRun := func(flags, want string, fails bool) {
		t.Helper()
		const everything = `DATA=.; ` + fingerprint
		before := s.run(everything, h)
		if said, err := s.try(h, `server --config-file datum.yaml --dry-run `+flags); (err != nil) != fails || !strings.Contains(said, want) {
			t.Errorf("%s: want %q, got %v: %s", flags, want, err, said)
		}
		if s.run(everything, h) != before {
			t.Errorf("%s: files have changed", flags)
		}
	}
	dryRun(``, "would open", false)
	dryRun(`--force-new-cluster`, "would force", false)
	dryRun(`--restore-id=first --restore-from=$PWD/backup.db`, "would restore", false)
	dryRun(`--restore-id=first --restore-from=$PWD/backup.db --initial-cluster=other=$PEER`, "--initial-cluster", true)
	s.run(`printf 'damaged!%.0s' 1 2 3 4 | dd of=$DATA/log/0000000000000001.log bs=1 seek=2600 conv=notrunc`, h)
	dryRun(``, "the log is damaged: raft log: "+h.data(), true)
	s.run(`rm -r $DATA/member; `+restore+`--data-dir $DATA`, h)
	dryRun(``, "would set the data aside", false)
}

func TestARestoreByFlagsLeavesNoOtherBehaviourBehind(t *testing.T) {
	t.Parallel()
	s, _ := ordered("members", everybody)(t)
	s.serves()
	removed := s.hosts[2]
	s.remove(removed)
	// Even with the flags of the restore, and without its data.
	s.stop(removed)
	s.lose(removed)
	s.start(removed)
	removed.AwaitMatch(t, "reason=NOT_A_MEMBER")
}
