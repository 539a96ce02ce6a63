// SPDX-License-Identifier: Apache-2.0

package config

import (
	"context"
	"errors"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

func TestTheAnswerOfAMemberOutlivesItsConnection(t *testing.T) {
	lost := errors.New("lost")
	for _, c := range []struct{ answer, want error }{
		{rpctypes.ErrAuthFailed, rpctypes.ErrAuthFailed}, {errStandby, errStandby}, {context.Canceled, lost},
	} {
		got := inSession(t.Context(), &Options{}, "unix://"+t.TempDir()+"/absent", time.Hour, func(s *session) error {
			s.end(lost)
			return c.answer
		})
		if !errors.Is(got, c.want) {
			t.Errorf("%v became %v", c.answer, got)
		}
	}
}
