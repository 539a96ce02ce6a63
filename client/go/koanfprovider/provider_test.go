// SPDX-License-Identifier: Apache-2.0

package koanfprovider

import (
	"fmt"
	"testing"
	"time"

	"datum.dev/client/go/config"
)

func TestMapsWithNumbersAsKeysAreMerged(t *testing.T) {
	all := map[string]any{}
	layOver(all, map[string]any{"pages": map[any]any{404: "lost", 500: "sorry"}})
	layOver(all, map[string]any{"pages": map[any]any{404: "gone"}})
	if got := fmt.Sprint(all); got != "map[pages:map[404:gone 500:sorry]]" {
		t.Fatal(got)
	}
}

func TestALaterNameWithDotsOverridesANestedOne(t *testing.T) {
	all := map[string]any{"db": map[string]any{"user": "base"}}
	layOver(all, map[string]any{"db.user": "later"})
	if got := fmt.Sprint(all); got != "map[db:map[user:later] db.user:later]" {
		t.Fatal(got)
	}
}

func TestBrokenYAMLIsNotTakenForAnotherFormat(t *testing.T) {
	if isForeign("prod.env", []byte("size: [7\n")) || !isForeign("prod.env", []byte("# a\nexport SIZE=7\n")) {
		t.Fatal("the content of a key with the ending .env must decide")
	}
}

func TestWatchTellsOfAChangeSinceTheLastRead(t *testing.T) {
	live, told := &Live{loads: &config.Binding[bool]{}}, make(chan bool)
	live.changes.Add(1)
	live.keys()
	live.changes.Add(1)
	live.Watch(func(any, error) { close(told) })
	select {
	case <-told:
	case <-time.After(time.Minute):
		t.Fatal("the callback has not run")
	}
}
