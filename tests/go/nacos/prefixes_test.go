// SPDX-License-Identifier: Apache-2.0

package nacos

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// It has the configuration `writable`, and not `hidden`.
const chosenPrefix = "/nacos/config/dev/"

func TestTheRateLimitOfAPrefixCountsItsListens(t *testing.T) {
	t.Parallel()
	member := Start(t, 1).Member(0)
	limit := fmt.Sprintf(`{"limit": {"name": "dev", "prefix": %q, "requests_per_second": 1}}`,
		base64.StdEncoding.EncodeToString([]byte(chosenPrefix)))
	response, err := http.Post(member.ClientURL+"/datum/v1/limits/set",
		"application/json", strings.NewReader(limit))
	must.Succeed(t, err)
	must.Succeed(t, response.Body.Close())
	if response.StatusCode != http.StatusOK {
		t.Fatal(response.Status)
	}
	for _, client := range clientsWith(t, member, "") {
		var refusal error
		for i := 0; i < 100 && refusal == nil; i++ {
			_, refusal = client.Differing(Known{hidden, "x"}, Known{writable, "x"})
		}
		if refusal == nil || !strings.Contains(refusal.Error(), "1 request a second") {
			t.Errorf("100 listens in a row with %T: %v", client, refusal)
		}
		wantDiffering(t, client, Known{hidden, "x"}, hidden)
	}
}

func TestTheRefusedCallsOfAReaderAreAuditedAndLimited(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "audit.log")
	cluster, root := startWithRights(t, 1, "--audit-log="+path)
	administer(t, root, "--user=root:"+launcher.Password, "nacos", "grant", "team", "read", "--namespace=public")
	team := must.Return[HTTP](t)(HTTP{Address: cluster.Member(0).NacosAddress}.LogIn("team", launcher.Password))
	must.Return[Response](t)(team.Call("GET", instancePath+"/list", url.Values{"serviceName": {"orders"}}, nil))
	wantCode(t, "register", changeByHTTP(team, "POST", "a", ""), 403)
	administer(t, root, "--user=root:"+launcher.Password, "limit", "set", "few", "--prefix=/nacos/", "--requests=1")
	for range 20 {
		_, err := beat(team, "a", "")
		wantCode(t, "beat", err, 403)
	}
	must.Succeed(t, cluster.Member(0).Stop())
	log := string(must.Return[[]byte](t)(os.ReadFile(path)))
	if denied := strings.Count(log, "PERMISSION_DENIED"); denied == 0 || denied > 20 {
		t.Errorf("%d calls have reached the check of rights", denied)
	}
}

func TestTheAuditLogHasOnlyTheListensOfItsPrefixes(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "audit.log")
	member := Start(t, 1, "--audit-log="+path, "--audit-log-prefixes="+chosenPrefix).Member(0)
	for _, client := range clientsWith(t, member, "") {
		wantDiffering(t, client, Known{hidden, "x"}, hidden)
		wantDiffering(t, client, Known{writable, "x"}, writable)
	}
	must.Succeed(t, member.Stop())
	log, err := os.ReadFile(path)
	must.Succeed(t, err)
	if strings.Count(string(log), writable.Key()) != 2 || strings.Contains(string(log), hidden.Key()) {
		t.Errorf("want two listens of %s and no other:\n%s", writable.Key(), log)
	}
}
