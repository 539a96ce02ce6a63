// SPDX-License-Identifier: Apache-2.0

package archive

import (
	"encoding/json"
	"fmt"
	"regexp"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

type object = launcher.Object

// A leader corrects this count in the background, also that of a restored cluster.
var retainedBytes = regexp.MustCompile(`,"retained_bytes":"\d+"`)

// moment is what a server has answered for a revision.
type moment struct {
	revision int64
	answers  map[string]string
}

func call[T any](t *testing.T, server launcher.Gateway, path string, request object) (response T) {
	t.Helper()
	must.Succeed(t, server.Call(must.Context(t), path, request, &response))
	return response
}

func revisionOf(t *testing.T, server launcher.Gateway) int64 {
	t.Helper()
	type header struct {
		Revision int64 `json:",string"`
	}
	return call[struct{ Header header }](t, server, "/v3/kv/range",
		object{"key": []byte("/"), "serializable": true}).Header.Revision
}

// ask reads keys and history at the revision. All else is read as it is now.
func ask(t *testing.T, server launcher.Gateway, revision int64) moment {
	t.Helper()
	m := moment{revision, map[string]string{}}
	note := func(name, path string, request object) (lists struct {
		Users, Roles []string
		Leases       []struct{ ID string }
	}) {
		t.Helper()
		fields := call[map[string]json.RawMessage](t, server, path, request)
		delete(fields, "header")
		delete(fields, "TTL") // the time that is left
		text := must.Return[[]byte](t)(json.Marshal(fields))
		m.answers[name] = retainedBytes.ReplaceAllString(string(text), "")
		must.Succeed(t, json.Unmarshal(text, &lists))
		return lists
	}
	all := []byte{0}
	note("keys", "/v3/kv/range",
		object{"key": all, "range_end": all, "revision": revision, "with_writer": true, "serializable": true})
	m.answers["history"] = historyAt(t, server, revision)
	note("rules", "/datum/v1/retention/list", object{})
	note("policies", "/datum/v1/policy/list", object{})
	note("limits", "/datum/v1/limits/list", object{})
	for _, name := range note("users", "/v3/auth/user/list", object{}).Users {
		note("user "+name, "/v3/auth/user/get", object{"name": name})
	}
	for _, name := range note("roles", "/v3/auth/role/list", object{}).Roles {
		note("role "+name, "/v3/auth/role/get", object{"role": name})
	}
	for _, lease := range note("leases", "/v3/lease/leases", object{}).Leases {
		note("lease "+lease.ID, "/v3/lease/timetolive", object{"ID": lease.ID, "keys": true})
	}
	delete(m.answers, "leases") // their order is not defined
	return m
}

// historyAt joins the pages, because each server may end them elsewhere.
func historyAt(t *testing.T, server launcher.Gateway, revision int64) string {
	t.Helper()
	type page struct {
		Changes []json.RawMessage
		Next    []byte
	}
	request := object{"key": []byte("/"), "range_end": []byte("0"), "at": object{"revision": revision},
		"with_values": true, "limit": 1000}
	for changes := []json.RawMessage{}; ; {
		got := call[page](t, server, "/datum/v1/history", request)
		changes, request["page"] = append(changes, got.Changes...), got.Next
		if len(got.Next) == 0 {
			return fmt.Sprintf("%s", changes)
		}
	}
}

// expectAt requires that this is the newest moment of the server.
func (m moment) expectAt(t *testing.T, who string, server launcher.Gateway) {
	t.Helper()
	if revision := revisionOf(t, server); revision != m.revision {
		t.Fatalf("%s has revision %d, and not %d", who, revision, m.revision)
	}
	for _, difference := range Differences(m.answers, ask(t, server, m.revision).answers) {
		t.Errorf("%s at revision %d: %s", who, m.revision, difference)
	}
}
