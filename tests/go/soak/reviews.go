// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

const reviewedPrefix, reviewedKey = "/reviewed/", "/reviewed/release.json"

func planOf(key, value string, revision int64) object {
	return object{"plan": object{"edits": []object{{"key": []byte(key), "value": []byte(value), "mod_revision": revision}}}}
}

// addPolicy also leaves a proposal open, for the backups and the archive.
func addPolicy(ctx context.Context, c *cluster) error {
	policy := object{"prefix": []byte(reviewedPrefix), "approvals": 1, "approver_roles": []string{"root"},
		"schema": `{"$schema": "https://json-schema.org/draft/2020-12/schema", "type": "integer"}`}
	return errors.Join(c.root.Call(ctx, "/datum/v1/policy/set", object{"policy": policy}, nil),
		c.root.Call(ctx, "/datum/v1/proposal/propose", planOf(reviewedPrefix+"waiting.json", "1", 0), nil))
}

// refusedWith is nil for the wanted refusal, and wrong for a success.
func refusedWith(text string, err error) error {
	if err == nil {
		return wrong("a write was not refused with %q", text)
	}
	if strings.Contains(err.Error(), text) {
		return nil
	}
	return err
}

// reviews counts up a key that is under review. Its version equals its value only if each proposal
// is written exactly once, and nothing else is.
func reviews() workload {
	var acknowledged int64
	release := func(ctx context.Context, via *session) error {
		held, _, err := list(ctx, via.etcd, reviewedKey)
		if err != nil {
			return err
		}
		now := held[reviewedKey]
		if now.GetVersion() < acknowledged || now != nil && string(now.Value) != fmt.Sprint(now.Version) {
			return wrong("release %d was approved, but the key is %v", acknowledged, now)
		}
		var answer struct {
			Proposal struct{ ID, Digest, State string }
		}
		propose := func(value string) error {
			return via.gateway.Call(ctx, "/datum/v1/proposal/propose", planOf(reviewedKey, value, now.GetModRevision()), &answer)
		}
		if err := errors.Join(refusedWith("breaks its policy", propose(`"text"`)),
			refusedWith("needs a review", errorOf(via.etcd.Put(ctx, reviewedKey, "0"))),
			propose(fmt.Sprint(now.GetVersion()+1))); err != nil {
			return err
		}
		approval := object{"id": answer.Proposal.ID, "digest": answer.Proposal.Digest}
		for _, member := range []*session{via.next, via} {
			if err := member.root.Call(ctx, "/datum/v1/proposal/approve", approval, &answer); err != nil {
				return err
			}
			if answer.Proposal.State != "WRITTEN" {
				return wrong("an approved proposal is %v", answer.Proposal)
			}
			acknowledged = now.GetVersion() + 1
		}
		return nil
	}
	return workload{name: "reviews", clients: []step{release}, pause: 200 * time.Millisecond, check: checkApprovers}
}

func checkApprovers(ctx context.Context, c *cluster) error {
	var history struct {
		Changes []struct {
			User   string `json:"written_by"`
			Review struct{ Approvers []string }
		}
	}
	if err := c.root.Call(ctx, "/datum/v1/history", object{"key": []byte(reviewedKey)}, &history); err != nil {
		return err
	}
	if len(history.Changes) == 0 {
		return wrong("%s has no history", reviewedKey)
	}
	for _, change := range history.Changes {
		if change.User != appUser || !slices.Equal(change.Review.Approvers, []string{"root"}) {
			return wrong("a change has another author or approver: %v", change)
		}
	}
	return nil
}
