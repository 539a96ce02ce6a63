// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"datum.dev/tests/environment/issuer"
	"datum.dev/tests/fault"
	"datum.dev/tests/launcher"
)

const podKey = "/pod"

func trustIssuer(pods *issuer.Issuer, c *launcher.Cluster, member *launcher.Member) error {
	listener, err := fault.ListenAt(member.Place)
	if err != nil {
		return err
	}
	flag, err := pods.Serve(listener, appUser, filepath.Join(c.Home(), member.Name+"-issuers.yaml"))
	member.AddFlags(flag)
	return err
}

// signOn has a new key in each round, and new tokens in each step. So the members must forget both.
func signOn() workload {
	var current, withdrawn, forged issuer.Key
	rotate := func(_ context.Context, c *cluster) error {
		current, withdrawn, forged = issuer.NewKey(), c.issuer.Key(), issuer.NewKey()
		forged.ID = current.ID
		c.issuer.Publish(current)
		return nil
	}
	put := func(ctx context.Context, via *session, key, token string) error {
		pod := via.gateway
		pod.Token = "Bearer " + token
		return pod.Call(ctx, "/v3/kv/put", object{"key": []byte(key)}, nil)
	}
	write := func(ctx context.Context, via *session) error {
		token := current.Token(time.Hour)
		if err := put(ctx, via, podKey, token); err != nil {
			return err
		}
		return errors.Join(refusedWith("permission denied", put(ctx, via, "secret", token)),
			refusedWith("has expired", put(ctx, via, podKey, current.Token(-time.Hour))),
			refusedWith("signature is wrong", put(ctx, via, podKey, forged.Token(time.Hour))))
	}
	check := func(ctx context.Context, c *cluster) error {
		if err := checkPodWrote(ctx, c); err != nil {
			return err
		}
		// A member that accepts the current key has dropped the one before.
		return errors.Join(write(ctx, c.sessions[0]),
			refusedWith("has no key", put(ctx, c.sessions[0], podKey, withdrawn.Token(time.Hour))))
	}
	return workload{name: "sign-on", begin: rotate, clients: []step{write, write}, pause: 100 * time.Millisecond,
		check: check}
}

func checkPodWrote(ctx context.Context, c *cluster) error {
	var read struct {
		Kvs []struct {
			User string `json:"written_by"`
		}
	}
	err := c.root.Call(ctx, "/v3/kv/range", object{"key": []byte(podKey), "with_writer": true}, &read)
	if err == nil && (len(read.Kvs) != 1 || read.Kvs[0].User != issuer.User) {
		return wrong("%s has another writer than the pod: %v", podKey, read.Kvs)
	}
	return err
}
