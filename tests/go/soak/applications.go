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

func reportOnce(ctx context.Context, via *session) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	prefix := fmt.Appendf(nil, "/application/%d/", rand.Uint64())
	reports, sender := io.Pipe()
	context.AfterFunc(ctx, func() { sender.CloseWithError(ctx.Err()) })
	go json.NewEncoder(sender).Encode(object{"prefixes": [][]byte{prefix}, "refusal": "by the soak"})
	post, err := http.NewRequestWithContext(ctx, http.MethodPost, via.gateway.URL+"/datum/v1/applications/report", reports)
	if err != nil {
		return err
	}
	post.Header.Set("Authorization", via.gateway.Token)
	response, err := via.gateway.Client.Do(post)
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
