// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// page runs the commands of docs/operations/etcd-migration.md.
type page struct {
	t       *testing.T
	cluster *launcher.Cluster
	// The blocks that have not run yet, by their heading.
	blocks map[string][]string
	tools  string
}

func readPage(t *testing.T, cluster *launcher.Cluster) *page {
	text, err := os.ReadFile(os.Getenv("PAGE"))
	must.Succeed(t, err)
	p := &page{t, cluster, map[string][]string{}, t.TempDir()}
	heading := ""
	for _, found := range regexp.MustCompile("(?m)^#+ (.*)$|(?s)^```sh\n(.*?)^```").FindAllStringSubmatch(string(text), -1) {
		if found[1] != "" {
			heading = found[1]
		} else {
			p.blocks[heading] = append(p.blocks[heading], found[2])
		}
	}
	for name, path := range map[string]string{"datum-server": datum(), "datumctl": launcher.DatumctlBinary(),
		"etcd": stock(t, "server"), "etcdctl": stock(t, "etcdctl"), "etcdutl": stock(t, "etcdutl")} {
		must.Succeed(t, os.Symlink(path, filepath.Join(p.tools, name)))
	}
	return p
}

// run runs the next block under the heading. If it starts a server, that replaces the member's.
func (p *page) run(heading string, members ...*launcher.Member) {
	p.t.Helper()
	if len(p.blocks[heading]) == 0 {
		p.t.Fatalf("no commands are left under %q", heading)
	}
	block := p.blocks[heading][0]
	if p.blocks[heading] = p.blocks[heading][1:]; len(p.blocks[heading]) == 0 {
		delete(p.blocks, heading)
	}
	serving := regexp.MustCompile(`(?m)^(etcd|datum-server) `).ReplaceAllString(block, "exec $0")
	if serving != block {
		kill(p.t, "the flags", members...)
	}
	for _, member := range members {
		script := strings.Join([]string{`PATH=` + p.tools + `:$PATH FLAGS=$* DATA=` + member.DataDir(),
			"NAME=" + member.Name, "CLUSTER=" + p.cluster.InitialCluster(), "PEER_URL=" + member.PeerURL,
			"export {ETCD,DATUM}CTL_ENDPOINTS=" + member.Endpoint(), "cd " + p.cluster.Home(), serving}, "\n")
		if serving == block {
			shell(p.t, member, script)
			continue
		}
		member.Place.Prefix = []string{"bash", "-euc", script}
		must.Succeed(p.t, member.Launch())
		member.Place.Prefix = nil
	}
}

func TestTheCommandsOfThePage(t *testing.T) {
	t.Parallel()
	cluster := start(t, launcher.Options{Members: 3, Binary: stock(t, "server")})
	all, one := cluster.Members, cluster.Member(0)
	put(t, one, "etcd")
	p := readPage(t, cluster)
	takeOver := p.blocks["Take over"][1]
	takeOverAgain := func() {
		p.blocks["Take over"] = []string{takeOver}
		p.run("Take over", all...)
	}

	p.run("Take over", one)
	p.run("Take over", all...)
	requireValue(t, "etcd", all...)
	put(t, one, "given up")
	requireEtcdEnds(t, one)
	p.run("Back without the new writes", all...)
	requireValue(t, "etcd", all...)

	put(t, one, "etcd again")
	takeOverAgain()
	requireValue(t, "etcd again", all...)
	put(t, one, "datum")
	p.run("Free the space", all...)
	p.run("Replace a member", one)
	requireValue(t, "datum", one)
	one.AwaitLog(t, "data set aside")

	p.run("Restore with etcdutl", all...)
	restored := requireValue(t, "etcd", all...)
	requireEqual(t, "revision", restored.Header.Revision, 1_000_000_000+restored.Kvs[0].ModRevision)

	put(t, one, "kept")
	revision := requireValue(t, "kept", one).Header.Revision
	p.run("Back with the new writes", one)
	p.run("Back with the new writes", all...)
	requireEqual(t, "revision", requireValue(t, "kept", all...).Header.Revision, revision)
	requireEqual(t, "commands that have not run", p.blocks, map[string][]string{})
}
