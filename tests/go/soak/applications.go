// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"datum.dev/tests/launcher"
)

// applications come, report and go. Each is listed while its call is open, and not afterwards.
func applications() workload {
	return workload{name: "applications", clients: []step{reportOnce}, pause: 200 * time.Millisecond}
}

// beginReports opens a call that ends with ctx.
func beginReports(ctx context.Context, gateway launcher.Gateway, first object) (io.WriteCloser, *http.Response, error) {
	reports, sender := io.Pipe()
	context.AfterFunc(ctx, func() { sender.CloseWithError(ctx.Err()) })
	go json.NewEncoder(sender).Encode(first)
	post, err := http.NewRequestWithContext(ctx, http.MethodPost, gateway.URL+"/datum/v1/applications/report", reports)
	if err != nil {
		return nil, nil, err
	}
	post.Header.Set("Authorization", gateway.Token)
	response, err := gateway.Client.Do(post)
	return sender, response, err
}

func reportOnce(ctx context.Context, via *session) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	prefix := fmt.Appendf(nil, "/application/%d/", rand.Uint64())
	sender, response, err := beginReports(ctx, via.gateway, object{"prefixes": [][]byte{prefix}, "refusal": "by the soak"})
	if err != nil {
		return err
	}
	defer response.Body.Close()
	during, err := countRefusals(ctx, via.gateway, prefix)
	sender.Close()
	// Only a call that has ended well was open all the time.
	if body, cut := io.ReadAll(response.Body); err != nil || cut != nil || strings.TrimSpace(string(body)) != `{"result":{}}` {
		return fmt.Errorf("the report has ended with %q: %v, %v", body, err, cut)
	}
	after, err := countRefusals(ctx, via.gateway, prefix)
	if err == nil && (during != 1 || after != 0) {
		return wrong("an application is listed %d times during its call, and %d times after it", during, after)
	}
	return err
}

func countRefusals(ctx context.Context, gateway launcher.Gateway, key []byte) (int, error) {
	var list json.RawMessage
	err := gateway.Call(ctx, "/datum/v1/applications/list", object{"key": key}, &list)
	return strings.Count(string(list), "by the soak"), err
}
