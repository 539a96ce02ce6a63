// SPDX-License-Identifier: Apache-2.0

// Package console tests the methods Cluster, Health and Watchers of the console, through the JSON
// gateway of real members.
package console

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

var flags = []string{"--election-timeout=2000", "--heartbeat-interval=100", "--bcrypt-cost=4"}

// The gateway leaves out fields that are zero, so an empty outcome means ANSWERED.
type source struct {
	ID      uint64 `json:"id,string"`
	Name    string `json:"name"`
	Outcome string `json:"outcome"`
}

// refusal is an error of the gateway.
type refusal struct {
	Code    int    `json:"code"`
	Message string `json:"message"`
}

func (r *refusal) Error() string { return fmt.Sprintf("code %d: %s", r.Code, r.Message) }

// caller is a user of one member's gateway.
type caller struct {
	member *launcher.Member
	token  string
}

func (c caller) post(path string, request, response any) error {
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	post, err := http.NewRequest(http.MethodPost, c.member.ClientURL+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	post.Header.Set("Content-Type", "application/json")
	if c.token != "" {
		post.Header.Set("Authorization", c.token)
	}
	transport := &http.Transport{DisableKeepAlives: true}
	if c.member.Certificates != nil {
		transport.TLSClientConfig = c.member.Certificates.ForClients()
	}
	answer, err := (&http.Client{Transport: transport, Timeout: must.Patience}).Do(post)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if body, err = io.ReadAll(answer.Body); err != nil {
		return err
	}
	if answer.StatusCode == http.StatusOK {
		return json.Unmarshal(body, response)
	}
	refused := &refusal{}
	if json.Unmarshal(body, refused) != nil {
		return fmt.Errorf("%s: %s", answer.Status, body)
	}
	return refused
}

func logIn(t *testing.T, member *launcher.Member, user string) caller {
	t.Helper()
	var response struct{ Token string }
	must.Succeed(t, caller{member: member}.post("/v3/auth/authenticate",
		map[string]string{"name": user, "password": launcher.Password}, &response))
	return caller{member, response.Token}
}

func codeOf(err error) int {
	if refused, ok := err.(*refusal); ok {
		return refused.Code
	}
	return -1
}

func inTime(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), 5*must.Patience)
	t.Cleanup(cancel)
	return ctx
}

// connect returns a client that ends with the test. `user` is empty without authentication.
func connect(t *testing.T, cluster *launcher.Cluster, member *launcher.Member, user string) *clientv3.Client {
	t.Helper()
	var client *clientv3.Client
	var err error
	if user == "" {
		client, err = cluster.Connect(member.Endpoint())
	} else {
		client, err = cluster.ConnectAs(user, member.Endpoint())
	}
	must.Succeed(t, err)
	t.Cleanup(func() { _ = client.Close() })
	return client
}
