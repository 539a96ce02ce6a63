// SPDX-License-Identifier: Apache-2.0

package inputs

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"
)

// patience is how long a test waits for what must happen.
const patience = time.Minute

// A sender sends requests to one target. Its HTTP/2 requests share one connection. The sender keeps
// its connections and streams open until `ctx` ends.
type sender struct {
	target
	ctx       context.Context
	transport *http.Transport
}

// newSender returns a sender that gives the server this much credit for each response.
func newSender(ctx context.Context, to target, credit int) *sender {
	protocols := &http.Protocols{}
	protocols.SetUnencryptedHTTP2(true)
	transport := &http.Transport{Protocols: protocols, MaxConnsPerHost: 1,
		HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: credit}}
	transport.DialContext = func(_ context.Context, _, address string) (net.Conn, error) {
		return dial(ctx, address)
	}
	return &sender{to, ctx, transport}
}

func dial(ctx context.Context, address string) (net.Conn, error) {
	connection, err := net.Dial("tcp", address)
	if err == nil {
		context.AfterFunc(ctx, func() { connection.Close() })
	}
	return connection, err
}

func (s *sender) method() string {
	if s.post {
		return http.MethodPost
	}
	return http.MethodGet
}

func (s *sender) head(length int) []byte {
	return fmt.Appendf(nil, "%s %s HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n", s.method(), s.path, length)
}

// start returns the response as soon as it begins. `length` is the size that HTTP/1.1 announces.
func (s *sender) start(body io.Reader, length int) (*http.Response, error) {
	if s.http1 {
		connection, err := dial(s.ctx, s.address)
		if err != nil {
			return nil, err
		}
		// The server may respond before it has read everything.
		go func() { _, _ = io.Copy(connection, io.MultiReader(bytes.NewReader(s.head(length)), body)) }()
		return http.ReadResponse(bufio.NewReader(connection), nil)
	}
	request, err := http.NewRequestWithContext(s.ctx, s.method(), "http://"+s.address+s.path, body)
	if err != nil {
		return nil, err
	}
	if s.grpc {
		request.Header.Set("content-type", "application/grpc")
	}
	return s.transport.RoundTrip(request)
}

// outcome sends a whole request. It returns the HTTP status, and the text of an error.
func (s *sender) outcome(t testing.TB, body []byte, length int) (int, string) {
	response, err := s.start(bytes.NewReader(body), length)
	if err != nil {
		t.Fatalf("%v: %v", s.target, err)
	}
	defer response.Body.Close()
	// An error ends the response. Other responses may be streams that never end.
	if response.StatusCode == http.StatusOK {
		return response.StatusCode, response.Header.Get("grpc-message")
	}
	text, _ := io.ReadAll(response.Body)
	return response.StatusCode, string(text)
}

// stalled is the end of a body that never ends. It reports when everything before it was sent.
type stalled struct {
	ctx     context.Context
	reached func()
}

func (s stalled) Read([]byte) (int, error) {
	s.reached()
	<-s.ctx.Done()
	return 0, s.ctx.Err()
}

// leaveIncomplete returns when each request has been sent but for its end, or was refused.
func (s *sender) leaveIncomplete(requests, size int) {
	var all sync.WaitGroup
	begun := s.begun(2*size, size)
	for range requests {
		all.Add(1)
		done := sync.OnceFunc(all.Done)
		go func() {
			response, err := s.start(io.MultiReader(bytes.NewReader(begun), stalled{s.ctx, done}), 2*size)
			if err == nil {
				_, _ = io.Copy(io.Discard, response.Body)
			}
			done()
		}()
	}
	all.Wait()
}

// leaveUnread sends requests, and reads none of their responses.
func (s *sender) leaveUnread(requests int, body []byte) {
	if s.http1 {
		if connection, err := dial(s.ctx, s.address); err == nil {
			go func() { _, _ = connection.Write(bytes.Repeat(append(s.head(len(body)), body...), requests)) }()
		}
		return
	}
	begun := make(chan struct{}, requests)
	for range requests {
		go func() {
			_, _ = s.start(bytes.NewReader(body), len(body))
			begun <- struct{}{}
		}()
	}
	// Locks and elections wait for each other, and so never begin their responses.
	for range requests {
		select {
		case <-begun:
		case <-time.After(200 * time.Millisecond):
			return
		}
	}
}
