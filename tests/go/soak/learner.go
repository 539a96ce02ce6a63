// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"context"
	"errors"

	clientv3 "go.etcd.io/etcd/client/v3"

	"datum.dev/tests/environment/issuer"
	"datum.dev/tests/launcher"
)

// prepareMember lets the third voter stand for a small site.
func prepareMember(pods *issuer.Issuer, c *launcher.Cluster, member *launcher.Member) error {
	if member == c.Member(2) {
		member.AddFlags("--avoid-leadership")
	}
	return errors.Join(launcher.ServeNacos(c, member), trustIssuer(pods, c, member))
}

// roundWithLearner kills a member while a learner has its share of all workloads.
func (s *soak) roundWithLearner() error {
	s.options.Print("with a serving learner")
	if err := s.judge("add a learner", addLearner); err != nil {
		return err
	}
	if err := s.round("kill"); err != nil {
		return err
	}
	return s.judge("remove the learner", removeLearner)
}

func addLearner(ctx context.Context, c *cluster) error {
	learner, err := c.AddLearner(ctx, c.UnusedPlace())
	if err != nil {
		return err
	}
	learner.AddFlags("--learner-serves")
	return errors.Join(prepareMember(c.issuer, c.Cluster, learner), learner.Restart())
}

func removeLearner(ctx context.Context, c *cluster) error {
	learner := c.Member(3)
	listed, err := c.Registered(ctx, learner)
	if err = errors.Join(err, learner.Stop(), checkProcesses(c.Members[3:]), c.Forget(learner)); err != nil {
		return err
	}
	return c.Ask(ctx, func(ctx context.Context, client *clientv3.Client) error {
		return errorOf(client.MemberRemove(ctx, listed.ID))
	})
}
