// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"time"
)

// A Fault handles a request in a proxy. It may pass the request on to the server.
type Fault func(w http.ResponseWriter, r *http.Request, server http.HandlerFunc)

// WriteError responds with an error in S3's form.
func WriteError(w http.ResponseWriter, status int, code, message string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", code, message)
}

// Refuse responds with an error, such as 503 SlowDown.
func Refuse(status int, code string) Fault {
	return func(w http.ResponseWriter, _ *http.Request, _ http.HandlerFunc) {
		WriteError(w, status, code, "a fault of the test")
	}
}

// Pass is no fault.
func Pass(w http.ResponseWriter, r *http.Request, server http.HandlerFunc) { server(w, r) }

// Hang never responds.
func Hang(_ http.ResponseWriter, r *http.Request, _ http.HandlerFunc) {
	_, _ = io.Copy(io.Discard, r.Body)
	<-r.Context().Done()
}

// CutRequest closes the connection in the middle of the request, which the server never sees.
func CutRequest(_ http.ResponseWriter, r *http.Request, _ http.HandlerFunc) {
	_, _ = io.CopyN(io.Discard, r.Body, r.ContentLength/2)
	panic(http.ErrAbortHandler)
}

// CutResponse lets the server act, and closes the connection in the middle of the response. One
// without a body is lost entirely.
func CutResponse(w http.ResponseWriter, r *http.Request, server http.HandlerFunc) {
	response := httptest.NewRecorder()
	server(response, r)
	if body := response.Body.Bytes(); len(body) > 0 {
		maps.Copy(w.Header(), response.Header())
		w.WriteHeader(response.Code)
		_, _ = w.Write(body[:len(body)/2])
		w.(http.Flusher).Flush()
	}
	panic(http.ErrAbortHandler)
}

// Trickle sends each response at that rate.
func Trickle(bytesPerSecond int) Fault {
	return func(w http.ResponseWriter, r *http.Request, server http.HandlerFunc) {
		response := httptest.NewRecorder()
		server(response, r)
		maps.Copy(w.Header(), response.Header())
		w.WriteHeader(response.Code)
		for ; response.Body.Len() > bytesPerSecond && r.Context().Err() == nil; time.Sleep(time.Second) {
			_, _ = w.Write(response.Body.Next(bytesPerSecond))
			w.(http.Flusher).Flush()
		}
		_, _ = response.Body.WriteTo(w)
	}
}

// Ignore acts like a server that does not know the header. It checks no signature.
func Ignore(header string) Fault {
	return func(w http.ResponseWriter, r *http.Request, server http.HandlerFunc) {
		r.Header.Del(header)
		if r.Header.Get(payloadHeader) != "" {
			sign(r, User)
		}
		server(w, r)
	}
}

// InTurn gives each request to the next fault, and then begins again.
func InTurn(faults ...Fault) Fault {
	var count atomic.Int64
	return func(w http.ResponseWriter, r *http.Request, server http.HandlerFunc) {
		faults[int(count.Add(1)-1)%len(faults)](w, r, server)
	}
}
