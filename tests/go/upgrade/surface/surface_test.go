// SPDX-License-Identifier: Apache-2.0

package surface

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"datum.dev/tests/upgrade/release"
)

// Items that no build has, one of each kind. Some differ from a real one only in a detail.
var planted = []string{
	"command datumctl member planted",
	"documented-metric datum_limit_keys counter",
	"enum mvccpb.Event.EventType.PUT 7",
	"field mvccpb.KeyValue.key 1 string",
	"field mvccpb.KeyValue.key 9 bytes",
	"field mvccpb.KeyValue.planted 1 bytes",
	"flag datumctl put --prefix",
	"flag server --planted",
	"grpc client /datum.Peer/Introduce",
	"grpc client /etcdserverpb.KV/Planted",
	"grpc peer /datum.Peer/Planted",
	"http client /readyz/planted",
	"http client /v3/kv/planted",
	"http metrics /v3/kv/put",
	"http peer /planted",
	"label datum_raft_term planted",
	"metric datum_raft_term counter",
	"rpc etcdserverpb.KV.Put stream etcdserverpb.PutRequest -> etcdserverpb.PutResponse",
	"variable datumctl PLANTED",
}

func TestNothingReleasedHasDisappeared(t *testing.T) {
	lists, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(lists) == 0 {
		t.Fatalf("the lists of released items are missing: %v", err)
	}
	releasedIn := map[string]string{}
	candidates := slices.Clone(planted)
	for _, list := range lists {
		text, err := os.ReadFile(list)
		if err != nil {
			t.Fatal(err)
		}
		for item := range strings.SplitSeq(strings.TrimSpace(string(text)), "\n") {
			if releasedIn[item] == "" {
				releasedIn[item] = strings.TrimSuffix(filepath.Base(list), ".txt")
				candidates = append(candidates, item)
			}
		}
	}
	source := filepath.Join(release.Path(t, "TEST_SRCDIR"), os.Getenv("TEST_WORKSPACE"))
	present, err := itemsOf(release.Current(t), source, candidates)
	if err != nil {
		t.Fatal(err)
	}
	for _, item := range candidates {
		_, found := slices.BinarySearch(present, item)
		switch {
		case found && releasedIn[item] == "":
			t.Errorf("the check is blind: it finds %q, which does not exist", item)
		case !found && releasedIn[item] != "":
			t.Errorf("%q of release %s is gone; bring it back", item, releasedIn[item])
		}
	}
}
