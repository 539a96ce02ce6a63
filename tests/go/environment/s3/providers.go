// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"time"
)

// These faults imitate what providers do differently, as their manuals and users describe it.

func bodyOf(r *http.Request) []byte {
	body, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(body))
	return body
}

// translate passes a changed request on, and holds the response back.
func translate(r *http.Request, server http.HandlerFunc) *httptest.ResponseRecorder {
	sign(r, User)
	response := httptest.NewRecorder()
	server(response, r)
	return response
}

func relay(w http.ResponseWriter, response *httptest.ResponseRecorder) {
	maps.Copy(w.Header(), response.Header())
	w.WriteHeader(response.Code)
	_, _ = w.Write(response.Body.Bytes())
}

// ObjectLock demands a checksum of each object and part, like AWS with a default retention.
func ObjectLock(w http.ResponseWriter, r *http.Request, server http.HandlerFunc) {
	sum := md5.Sum(bodyOf(r))
	if r.Method == "PUT" && r.Header.Get("Content-MD5") != base64.StdEncoding.EncodeToString(sum[:]) {
		WriteError(w, 400, "InvalidRequest", "no checksum")
		return
	}
	server(w, r)
}

// VirtualHost demands the bucket in the host name. libcurl takes all of *.localhost for loopback.
func VirtualHost(w http.ResponseWriter, r *http.Request, server http.HandlerFunc) {
	host, hasBucket := strings.CutPrefix(r.Host, Bucket+".")
	if !hasBucket || !isSigned(r, User, "host") {
		WriteError(w, 403, "SecondLevelDomainForbidden", "wrong host or signature")
		return
	}
	r.Host, r.URL.Path = host, strings.TrimSuffix("/"+Bucket+r.URL.Path, "/")
	relay(w, translate(r, server))
}

// OSS is Alibaba's storage, apart from VirtualHost.
func OSS(hasVersions bool) Fault {
	return func(w http.ResponseWriter, r *http.Request, server http.HandlerFunc) {
		isQuiet := r.URL.Query().Has("delete") && bytes.Contains(bodyOf(r), []byte("<Quiet>true"))
		switch {
		case !isSigned(r, User, payloadHeader):
			WriteError(w, 403, "SignatureDoesNotMatch", "says the proxy")
			return
		case r.Header.Get("If-None-Match") != "", r.Method == "GET" && r.URL.Query().Has("uploads"):
			WriteError(w, 400, "NotImplemented", "says the proxy")
			return
		case r.Header.Get("x-oss-forbid-overwrite") == "true" && !hasVersions:
			r.Header.Set("If-None-Match", "*")
		}
		if response := translate(r, server); response.Code == 412 {
			WriteError(w, 409, "FileAlreadyExists", "says the proxy")
		} else if !isQuiet {
			relay(w, response)
		}
	}
}

func hasHeaders(r *http.Request, prefix string) bool {
	for name := range r.Header {
		if strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return false
}

// Google is the XML API of Google's storage.
func Google() Fault {
	var written sync.Map
	return func(w http.ResponseWriter, r *http.Request, server http.HandlerFunc) {
		isWrite := r.Method == "PUT" && r.URL.RawQuery == ""
		last, wasWritten := written.Load(r.URL.Path)
		onlyNew := r.Header.Get("x-goog-if-generation-match") == "0"
		switch {
		case hasHeaders(r, "X-Amz-") && hasHeaders(r, "X-Goog-"):
			WriteError(w, 400, "ExcessHeaderValues", "headers of two providers")
		case !isSigned(r, User, "host"):
			WriteError(w, 403, "SignatureDoesNotMatch", "says the proxy")
		case r.URL.Query().Has("delete"):
			WriteError(w, 400, "InvalidArgument", "no batches")
		case isWrite && wasWritten && !onlyNew && time.Since(last.(time.Time)) < time.Second:
			WriteError(w, 429, "SlowDown", "one write a second")
		default:
			r.Header.Del("If-None-Match")
			if onlyNew {
				r.Header.Set("If-None-Match", "*")
				r.Header.Set(payloadHeader, r.Header.Get(googlePayloadHeader))
			}
			if isWrite {
				written.Store(r.URL.Path, time.Now())
			}
			relay(w, translate(r, server))
		}
	}
}
