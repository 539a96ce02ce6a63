// SPDX-License-Identifier: Apache-2.0

package inputs

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// post returns the response of HTTP/1.1 when it begins. The connection stays open.
func post(t *testing.T, member *launcher.Member, path string, request any) io.Reader {
	t.Helper()
	body, err := json.Marshal(request)
	must.Succeed(t, err)
	to := target{address: member.Endpoint(), path: path, http1: true, post: true}
	response, err := newSender(t.Context(), to, 0).start(bytes.NewReader(body), len(body))
	must.Succeed(t, err)
	if response.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(response.Body)
		t.Fatalf("%s: %d %s", path, response.StatusCode, text)
	}
	return response.Body
}

func TestTheGatewayTakesLargeValuesAndIdleConnectionsKeepNone(t *testing.T) {
	t.Setenv("MALLOC_CONF", freeAtOnce)
	r := rig{member: launcher.ForTest(t, 1, "--max-request-bytes=10485760").Member(0)}
	key := map[string][]byte{"key": []byte("k")}
	post(t, r.member, "/v3/kv/put", map[string][]byte{"key": key["key"], "value": make([]byte, 8*mib)})
	before := r.residentBytes(t)
	const connections = 10
	for range connections {
		read, err := io.Copy(io.Discard, post(t, r.member, "/v3/kv/range", key))
		if err != nil || read < 8*mib {
			t.Fatalf("read %d bytes: %v", read, err)
		}
	}
	if grown := r.residentBytes(t) - before; grown > connections*8*mib/2 {
		t.Errorf("%d idle connections keep %d MiB", connections, grown/mib)
	}
}

func TestAPausedWatcherHasAllOfTheUnreadTimeout(t *testing.T) {
	member := launcher.ForTest(t, 1, "--grpc-keepalive-timeout=100ms", "--unread-timeout=10m").Member(0)
	watch := post(t, member, "/v3/watch", map[string]any{"create_request": map[string][]byte{"key": []byte("k")}})
	const puts = 8
	for range puts {
		post(t, member, "/v3/kv/put", map[string][]byte{"key": []byte("k"), "value": make([]byte, mib)})
	}
	// The kernel looks at a full window after 0.2 s, and then at doubling intervals.
	time.Sleep(2 * time.Second)
	lines := bufio.NewReader(watch)
	for events := 0; events < puts; {
		line, err := lines.ReadString('\n')
		if err != nil {
			t.Fatalf("after %d events: %v", events, err)
		}
		events += strings.Count(line, `"kv":`)
	}
}

func TestAWaitingLockEndsAtItsDeadline(t *testing.T) {
	member := launcher.ForTest(t, 1).Member(0)
	post(t, member, "/v3/lock/lock", map[string][]byte{"name": []byte("l")})
	// The client itself waits longer, but not until the lease of the holder ends.
	ctx, cancel := context.WithTimeout(t.Context(), patience/2)
	defer cancel()
	for path, body := range map[string][]byte{"/v3/lock/lock": []byte(`{"name":"bA=="}`),
		"/v3lockpb.Lock/Lock": framed(3, []byte("\x0a\x01l"))} {
		request, err := http.NewRequestWithContext(ctx, http.MethodPost, member.ClientURL+path, bytes.NewReader(body))
		must.Succeed(t, err)
		request.Header.Set("grpc-timeout", "500m")
		if strings.Contains(path, "pb.") {
			request.Header.Set("content-type", "application/grpc")
		}
		response, err := newSender(ctx, target{}, mib).transport.RoundTrip(request)
		must.Succeed(t, err)
		if response.StatusCode == http.StatusOK && response.Header.Get("grpc-status") == "" {
			t.Errorf("%s: the call has not failed: %v", path, response.Header)
		}
	}
}
