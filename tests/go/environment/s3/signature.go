// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"
)

const (
	payloadHeader = "x-amz-content-sha256"
	dateHeader    = "x-amz-date"
	tokenHeader   = "x-amz-security-token"

	googlePayloadHeader = "x-goog-content-sha256"
)

var authorization = regexp.MustCompile(
	`^(?:AWS4|GOOG4)-HMAC-SHA256 Credential=([^/]+)/(\S+), ?SignedHeaders=(\S+), ?Signature=(\w+)$`)

func hashOf(text string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(text))) }

// signatureOf computes AWS's Signature Version 4, or Google's form of it if the scope says so.
func signatureOf(r *http.Request, secret, scope, signed string) string {
	family, payload, date := "AWS4", payloadHeader, dateHeader
	if strings.HasSuffix(scope, "/storage/goog4_request") {
		family, payload, date = "GOOG4", googlePayloadHeader, "x-goog-date"
	}
	query := strings.ReplaceAll(r.URL.Query().Encode(), "+", "%20")
	lines := []string{r.Method, r.URL.EscapedPath(), query}
	headers := r.Header.Clone()
	headers.Set("host", r.Host)
	for _, name := range slices.Sorted(strings.SplitSeq(signed, ";")) {
		lines = append(lines, name+":"+headers.Get(name))
	}
	canonical := strings.Join(append(lines, "", signed, headers.Get(payload)), "\n")
	text := family + "-HMAC-SHA256\n" + headers.Get(date) + "\n" + scope + "\n" + hashOf(canonical)
	key := []byte(family + secret)
	for _, step := range append(strings.Split(scope, "/"), text) {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(step))
		key = mac.Sum(nil)
	}
	return fmt.Sprintf("%x", key)
}

func sign(r *http.Request, as Credentials) {
	date := time.Now().UTC().Format("20060102T150405Z")
	r.Header.Set(dateHeader, date)
	scope, signed := date[:8]+"/us-east-1/s3/aws4_request", "host;"+payloadHeader+";"+dateHeader
	r.Header.Set("Authorization", fmt.Sprintf(
		"AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=%s",
		as.ID, scope, signed, signatureOf(r, as.Secret, scope, signed)))
}

func isSigned(r *http.Request, by Credentials, header string) bool {
	parts := authorization.FindStringSubmatch(r.Header.Get("Authorization"))
	return parts != nil && parts[1] == by.ID && strings.Contains(parts[3], header) &&
		parts[4] == signatureOf(r, by.Secret, parts[2], parts[3])
}
