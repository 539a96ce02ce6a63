// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func optionsFor(t *testing.T) Options {
	return Options{Server: launcher.ServerBinary(), Datumctl: launcher.DatumctlBinary(),
		Length: time.Minute, Seed: must.Seed(t), Local: !must.IsRoot(),
		Print: t.Logf}
}

func TestAMinuteWithEverythingOn(t *testing.T) {
	t.Parallel()
	if !must.IsRoot() {
		t.Run("partitions", func(t *testing.T) { must.BeRoot(t, "it makes network namespaces") })
	}
	must.Succeed(t, Run(optionsFor(t)))
}

func expectWrong(t *testing.T, err error, text string) {
	t.Helper()
	if !errors.Is(err, errWrong) || !strings.Contains(err.Error(), text) {
		t.Errorf("want a wrong answer with %q, got: %v", text, err)
	}
}

func asRoot(path string, request object) action {
	return func(ctx context.Context, c *cluster) error { return c.root.Call(ctx, path, request, nil) }
}

func overwrite(key string) action {
	return asRoot("/v3/kv/put", object{"key": []byte(key), "value": []byte("0")})
}

func purgeRetained(ctx context.Context, c *cluster) error {
	_, revision, err := list(ctx, c.etcd, retainedFolder.prefix)
	return errors.Join(err, c.compact(ctx, revision), asRoot("/datum/v1/retention/purge",
		object{"key": []byte("/"), "range_end": []byte("0")})(ctx, c))
}

func writeWithoutReview(ctx context.Context, c *cluster) error {
	return errors.Join(asRoot("/datum/v1/policy/remove", object{"prefix": []byte(reviewedPrefix)})(ctx, c),
		overwrite(reviewedKey)(ctx, c))
}

func addBackups(_ context.Context, c *cluster) (err error) {
	for i := range 3 * backupsKept {
		name := fmt.Sprintf("n9-20000101T000000Z-0-%d.db.age", i)
		err = errors.Join(err, os.MkdirAll(filepath.Join(c.Home(), backupDirectory, name), 0o700))
	}
	return err
}

// An administrator does behind the back of each workload what a bug would do.
func TestTheChecksFindDamage(t *testing.T) {
	t.Parallel()
	options := optionsFor(t)
	options.Local = true
	c, err := startCluster(options)
	must.Succeed(t, err)
	defer c.end()
	ctx, cancel := context.WithTimeout(t.Context(), 5*patience())
	defer cancel()
	stepOnce := func(w workload) error {
		if len(w.clients) == 0 {
			return nil
		}
		var mended load
		mended.mendedAt.Store(new(time.Now()))
		return mended.repeat(ctx, w.clients[0], c.sessions[0], 0)
	}
	for _, each := range []struct {
		workload workload
		damage   action
		finding  string
	}{
		{registers(), overwrite("/register/1/0"), "no order"},
		{ledger(), overwrite("/ledger/000000001"), "is lost"},
		{releases(retainedFolder), purgeRetained, "of 2 versions"},
		{releases(retainedFolder), overwrite("/retained/1"), "is not of release"},
		{configurations(), overwrite(counterConfig.Key()), "was acknowledged"},
		{instances(), overwrite(servicePrefix + "DEFAULT#10.0.0.1#80+overlay"), "is listed as"},
		{providers(), asRoot("/v3/kv/put", object{"key": []byte(providersPrefix + "x"), "value": []byte(`{"ip":"x","port":1}`)}), "is listed as"},
		{keyLimit(), overwrite(keysLimited + "uncounted"), "and the limits are"},
		{watchers(), overwrite("unwatched"), "follows revision"},
		{reviews(), writeWithoutReview, "another author or approver"},
		{signOn(), overwrite(podKey), "another writer"},
		{backups(), addBackups, "too many"},
		{leases(), asRoot("/v3/kv/deleterange", object{"key": []byte("/lease/renewed")}), "lost its key"},
		{rights(), asRoot("/v3/auth/user/grant", object{"user": appUser, "role": "root"}), "may read"},
	} {
		w := each.workload
		if w.begin != nil {
			must.Succeed(t, w.begin(ctx, c))
		}
		must.Succeed(t, errors.Join(stepOnce(w), stepOnce(w), each.damage(ctx, c), overwrite("/next")(ctx, c)))
		if w.check != nil && w.name != "leases" && w.name != "instances" && w.name != "providers" {
			expectWrong(t, w.check(ctx, c), each.finding)
		} else {
			expectWrong(t, stepOnce(w), each.finding)
		}
		if w.name == "providers" {
			must.Succeed(t, w.check(ctx, c))
		}
	}
	removeLimit := asRoot("/datum/v1/limits/remove", object{"name": "history"})
	expectWrong(t, checkSameAnswers(ctx, c, removeLimit), "limits: ")
	expectWrong(t, historyLimit().begin(ctx, c), "has taken 10")

	// Without its key, the standby stays behind.
	must.Succeed(t, waitForStandby(ctx, c))
	must.Succeed(t, errors.Join(os.Remove(c.archive.IdentityFile),
		exec.Command("age-keygen", "-o", c.archive.IdentityFile).Run(), c.standby.Restart(), overwrite("/next")(ctx, c)))
	expectWrong(t, compareStandby(ctx, c), "keys with their times")
	expectWrong(t, verifyArchive(ctx, c), "no key that was given fits")
}

func TestGrowthIsFoundAndASwingIsNot(t *testing.T) {
	quiet := Options{Print: func(string, ...any) {}}
	sanitized := Options{Print: quiet.Print, Sanitized: true}
	for i, resource := range resources {
		swings, grows := make([]sample, 300), make([]sample, 300)
		for second := range int64(len(swings)) {
			swings[second].used[i] = resource.max * (second % 20) / 20
			grows[second].used[i] = swings[second].used[i] + resource.swing*second/50
		}
		must.Succeed(t, errors.Join(checkTrends(swings, quiet), checkPeaks(swings, quiet)))
		expectWrong(t, checkTrends(grows, quiet), resource.name)
		expectWrong(t, checkPeaks(grows, quiet), resource.name)
		for _, err := range []error{checkTrends(grows, sanitized), checkPeaks(grows, sanitized)} {
			if (err == nil) != strings.Contains(resource.name, "memory") {
				t.Errorf("%s with a sanitizer: %v", resource.name, err)
			}
		}
	}
}
