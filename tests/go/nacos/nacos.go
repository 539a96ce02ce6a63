// SPDX-License-Identifier: Apache-2.0

// Package nacos has small clients for Nacos's protocols, HTTP and gRPC, and tests real members with
// them. Unlike Nacos's own clients they have no cache, no retries and no timers, so they hide no
// fault of the server.
package nacos

import (
	"cmp"
	"crypto/md5"
	"encoding/hex"
	"errors"
	"fmt"
	"testing"
	"time"

	"datum.dev/tests/fault"
	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// Patience limits each wait. It is long, because the tests run beside the compiler.
const Patience = time.Minute

// Config names a configuration.
type Config struct {
	DataID    string `json:"dataId"`
	Group     string `json:"group"`
	Namespace string `json:"tenant"`
}

// Named returns a configuration of the default group and namespace.
func Named(dataID string) Config { return Config{DataID: dataID, Group: "DEFAULT_GROUP"} }

// Key returns the key of the datum that has the content.
func (c Config) Key() string {
	return "/nacos/config/" + cmp.Or(c.Namespace, "public") + "/" + c.Group + "/" + c.DataID
}

// Known is a configuration with the md5 that a listener has. The md5 of an absent one is "".
type Known struct {
	Config
	MD5 string `json:"md5"`
}

// With has the optional fields of a publish, by their names in the protocol: casMd5, betaIps, tag,
// type, and so on.
type With map[string]string

// Value is the result of a read. All fields are empty if the configuration is absent.
type Value struct {
	Content string `json:"content"`
	MD5     string `json:"md5"`
	Type    string `json:"contentType"`
	Tag     string `json:"tag"`
	Beta    bool   `json:"beta"`
}

// Client has the calls that both protocols offer.
type Client interface {
	Publish(config Config, content string, with With) error
	// Get reads the version with this tag. The tag may be empty.
	Get(config Config, tag string) (Value, error)
	Remove(config Config) error
	// Differing returns at once those configurations whose md5 is another one.
	Differing(known ...Known) ([]Config, error)
	// Await returns those configurations whose md5 is another one, as soon as there are any. It
	// may also return none.
	Await(known ...Known) ([]Config, error)
}

// Refusal is an error that the server has sent: an HTTP status, or the errorCode of a gRPC response.
type Refusal struct {
	Code    int
	Message string
}

func (r *Refusal) Error() string { return fmt.Sprintf("refused with %d: %.300s", r.Code, r.Message) }

// CodeOf returns the code of a Refusal, and 0 for other errors.
func CodeOf(err error) int {
	if refusal, ok := errors.AsType[*Refusal](err); ok {
		return refusal.Code
	}
	return 0
}

// MD5 returns the md5 as Nacos's clients compute it.
func MD5(content string) string {
	if content == "" {
		return ""
	}
	sum := md5.Sum([]byte(content))
	return hex.EncodeToString(sum[:])
}

// Start runs n members that serve Nacos's clients, until the test ends.
func Start(t testing.TB, n int, flags ...string) *launcher.Cluster {
	t.Helper()
	return StartWith(t, launcher.Options{Members: n, Flags: flags})
}

// StartInNetwork is Start with a network namespace for each member. It skips the test without root.
func StartInNetwork(t testing.TB, n int) (*launcher.Cluster, *fault.Network) {
	t.Helper()
	must.BeRoot(t, "it makes network namespaces")
	network, err := fault.NewNetwork(n)
	must.Succeed(t, err)
	t.Cleanup(func() { network.Close() })
	options := launcher.Options{Members: n}
	for i := range n {
		options.Places = append(options.Places, network.Place(i))
	}
	return StartWith(t, options), network
}

// StartWith is Start with more options. It sets Prepare.
func StartWith(t testing.TB, options launcher.Options) *launcher.Cluster {
	t.Helper()
	options.Prepare = launcher.ServeNacos
	// With a shorter timeout, a busy machine causes elections that no test has asked for.
	options.Flags = append([]string{"--election-timeout=2000", "--bcrypt-cost=4"}, options.Flags...)
	return launcher.ForTestWith(t, options)
}
