// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"bytes"
	"crypto/rand"
	"encoding/pem"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"datum.dev/tests/must"
)

// A Proxy stands in front of the server for one test. It adds faults and temporary credentials.
type Proxy struct {
	Endpoint
	// CAFile has the authority of a proxy with TLS.
	CAFile                string
	Connections, Requests atomic.Int64

	server http.Handler
	fault  atomic.Pointer[Fault]
	// The valid temporary Credentials, by their tokens.
	issued sync.Map
}

// Proxy starts a proxy that speaks plain HTTP.
func (s *Server) Proxy(t testing.TB) *Proxy {
	p, _ := s.newProxy(t, (*httptest.Server).Start)
	return p
}

// ProxyWithTLS starts a proxy that speaks HTTPS.
func (s *Server) ProxyWithTLS(t testing.TB) *Proxy {
	p, front := s.newProxy(t, (*httptest.Server).StartTLS)
	p.CAFile = filepath.Join(t.TempDir(), "ca.pem")
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: front.Certificate().Raw})
	must.Succeed(t, os.WriteFile(p.CAFile, text, 0o600))
	return p
}

func (s *Server) newProxy(t testing.TB, start func(*httptest.Server)) (*Proxy, *httptest.Server) {
	back := httputil.NewSingleHostReverseProxy(must.Return[*url.URL](t)(url.Parse(string(s.Endpoint))))
	back.Transport = &http.Transport{DisableCompression: true}
	back.ErrorLog = log.New(io.Discard, "", 0)
	p := &Proxy{server: back}
	p.Set(nil)
	front := httptest.NewUnstartedServer(http.HandlerFunc(p.serve))
	front.Config.ErrorLog = back.ErrorLog
	front.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			p.Connections.Add(1)
		}
	}
	start(front)
	t.Cleanup(func() {
		p.Set(nil)
		front.CloseClientConnections()
		front.Close()
	})
	p.Endpoint = Endpoint(front.URL)
	return p, front
}

// Set gives all later requests to the fault. nil ends that.
func (p *Proxy) Set(fault Fault) { p.fault.Store(&fault) }

// Issue returns new temporary credentials with the rights of User.
func (p *Proxy) Issue() Credentials {
	issued := Credentials{ID: rand.Text(), Secret: rand.Text(), Token: rand.Text() + "+/="}
	p.issued.Store(issued.Token, issued)
	return issued
}

// Expire ends all credentials that were issued so far.
func (p *Proxy) Expire() { p.issued.Clear() }

func (p *Proxy) serve(w http.ResponseWriter, r *http.Request) {
	p.Requests.Add(1)
	if fault := *p.fault.Load(); fault != nil {
		fault(w, r, p.forward)
	} else {
		p.forward(w, r)
	}
}

func (p *Proxy) forward(w http.ResponseWriter, r *http.Request) {
	// Otherwise an early response would race with the copying of the body, and cut the connection.
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	r.Header.Del("Expect")
	if token := r.Header.Get(tokenHeader); token != "" {
		issued, isValid := p.issued.Load(token)
		if !isValid {
			WriteError(w, http.StatusBadRequest, "ExpiredToken", token+" has expired")
			return
		}
		if !isSigned(r, issued.(Credentials), tokenHeader) {
			WriteError(w, http.StatusForbidden, "SignatureDoesNotMatch", "says the proxy")
			return
		}
		r.Header.Del(tokenHeader)
		sign(r, User)
	}
	p.server.ServeHTTP(w, r)
}
