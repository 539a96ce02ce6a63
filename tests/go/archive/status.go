// SPDX-License-Identifier: Apache-2.0

package archive

import (
	"context"
	"net/http"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// Status has fields of StatusResponse in proto/archive.proto.
type Status struct {
	Role, Error     string
	Damage          string
	WindowMs        int64 `json:"window_ms,string"`
	VerifiedAtMs    int64 `json:"verified_at_ms,string"`
	Encrypted       bool
	Timeline        int
	Revision        int64 `json:",string"`
	RecoverableFrom int64 `json:"recoverable_from_revision,string"`
	Gaps            int64 `json:",string"`
}

// GatewayOf is for a server without TLS.
func GatewayOf(server *launcher.Member) launcher.Gateway {
	return launcher.Gateway{URL: server.ClientURL, Client: http.DefaultClient}
}

// StatusOf returns what a server has last seen of its archive.
func StatusOf(ctx context.Context, server launcher.Gateway) (status Status, err error) {
	err = server.Call(ctx, "/datum/v1/archive/status", launcher.Object{}, &status)
	return status, err
}

// WaitFor waits until a standby has applied the revision, or a member says that it can be restored.
func WaitFor(ctx context.Context, server launcher.Gateway, revision int64) (status Status, err error) {
	err = must.Poll(ctx, func(ctx context.Context) (err error) {
		status, err = StatusOf(ctx, server)
		if err == nil && (status.Revision < revision || status.Role != "STANDBY" && status.RecoverableFrom == 0) {
			return must.NotYet("waited for revision %d, and %s has %+v", revision, server.URL, status)
		}
		return err
	})
	return status, err
}
