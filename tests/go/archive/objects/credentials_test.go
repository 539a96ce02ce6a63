// SPDX-License-Identifier: Apache-2.0

package objects

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"datum.dev/tests/environment/s3"
	"datum.dev/tests/must"
)

func write(t *testing.T, path, text string) {
	must.Succeed(t, os.WriteFile(path, []byte(text), 0o600))
}

func mock(t *testing.T, handler http.HandlerFunc) (url string, requests *atomic.Int64) {
	requests = new(atomic.Int64)
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		handler(w, r)
	}))
	t.Cleanup(service.Close)
	return service.URL, requests
}

func inAnHour() string { return time.Now().Add(time.Hour).Format(time.RFC3339) }

func (s *store) isDenied(cause string) {
	s.Helper()
	s.fails("PERMISSION_DENIED", cause, "read", "a", all, s.scratch)
}

func TestWrongKeysAreNamed(t *testing.T) {
	for cause, keys := range map[string]s3.Credentials{
		"SignatureDoesNotMatch": {ID: s3.User.ID, Secret: "wrong"},
		"secret is missing":     {ID: s3.User.ID},
		"invalid character":     {ID: "two\nlines", Secret: "a"}} {
		open(t, server.URL(t.Name()), keys.Environment()).isDenied(cause)
	}
}

func TestAFileIsReadAgainWhenItsKeysExpire(t *testing.T) {
	proxy, path := server.Proxy(t), t.TempDir()+"/credentials"
	write(t, path, s3.User.Profile("default")+proxy.Issue().Profile("backup"))
	s := open(t, proxy.URL(t.Name()),
		[]string{"AWS_SHARED_CREDENTIALS_FILE=" + path, "AWS_PROFILE=backup"})
	content := random(part + 1)
	s.begin("a", content)
	proxy.Expire()
	write(t, path, proxy.Issue().Profile("backup"))
	s.ok("complete")
	s.reads("a", all, content)
	proxy.Expire()
	s.isDenied("ExpiredToken: ... has expired")
	write(t, path, "[backup]\ncredential_process = vault\n")
	s.isDenied("credential_process are not supported")
}

func TestAWebIdentityIsExchangedAgain(t *testing.T) {
	const role = "arn:aws:iam::1:role/a+b"
	proxy, path := server.Proxy(t), t.TempDir()+"/token"
	sts, requests := mock(t, func(w http.ResponseWriter, r *http.Request) {
		token := r.PostFormValue("WebIdentityToken")
		if token != "good" || r.PostFormValue("RoleArn") != role ||
			r.PostFormValue("Action") != "AssumeRoleWithWebIdentity" {
			w.WriteHeader(http.StatusBadRequest)
			fmt.Fprintf(w, `<ErrorResponse><Error><Code>InvalidIdentityToken</Code>
				<Message>%s</Message></Error></ErrorResponse>`, token)
			return
		}
		keys := proxy.Issue()
		fmt.Fprintf(w, `<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult>
			<Credentials><AccessKeyId>%s</AccessKeyId><SecretAccessKey>%s</SecretAccessKey>
			<SessionToken>%s</SessionToken><Expiration>%s</Expiration></Credentials>
			</AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`,
			keys.ID, keys.Secret, keys.Token, inAnHour())
	})
	s := open(t, proxy.URL(t.Name()), []string{"AWS_ENDPOINT_URL_STS=" + sts,
		"AWS_WEB_IDENTITY_TOKEN_FILE=" + path, "AWS_ROLE_ARN=" + role})
	s.isDenied(path)
	write(t, path, "good\n")
	s.ok("create", "a", os.DevNull)
	proxy.Expire()
	s.lists("", "", 10, "a:0")
	if got := requests.Load(); got != 2 {
		t.Errorf("%d requests to STS", got)
	}
	proxy.Expire()
	write(t, path, "revoked")
	s.isDenied("InvalidIdentityToken: ...")
}

func TestTheMetadataServiceIsAskedOnlyIfAllowed(t *testing.T) {
	proxy := server.Proxy(t)
	service, requests := mock(t, func(w http.ResponseWriter, r *http.Request) {
		role := strings.TrimPrefix(r.URL.Path, "/latest/meta-data/iam/security-credentials/")
		switch {
		case r.Method == "PUT" && r.URL.Path == "/latest/api/token" &&
			r.Header.Get("X-aws-ec2-metadata-token-ttl-seconds") != "":
			fmt.Fprint(w, "ticket")
		case r.Header.Get("X-aws-ec2-metadata-token") != "ticket":
			w.WriteHeader(http.StatusUnauthorized)
		case role == "":
			fmt.Fprintln(w, "archiver")
		case role == "archiver":
			keys := proxy.Issue()
			fmt.Fprintf(w, `{"AccessKeyId":%q, "SecretAccessKey":%q, "Token":%q, "Expiration":%q}`,
				keys.ID, keys.Secret, keys.Token, inAnHour())
		}
	})
	environment := []string{"AWS_EC2_METADATA_SERVICE_ENDPOINT=" + service}
	open(t, proxy.URL(t.Name()), environment).isDenied("no credentials")
	if requests.Load() != 0 {
		t.Error("the service was asked")
	}
	s := open(t, proxy.URL(t.Name()), environment, "instance")
	s.ok("create", "a", os.DevNull)
	proxy.Expire()
	s.ok("delete", "a")
}

// containerAgent takes the token "good".
func containerAgent(t *testing.T, proxy *s3.Proxy) (variable string, requests *atomic.Int64) {
	url, requests := mock(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/keys" || r.Header.Get("Authorization") != "good" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		keys := proxy.Issue()
		fmt.Fprintf(w, `{"AccessKeyId":%q, "SecretAccessKey":%q, "Token":%q, "Expiration":%q}`,
			keys.ID, keys.Secret, keys.Token, inAnHour())
	})
	return "AWS_CONTAINER_CREDENTIALS_FULL_URI=" + url + "/keys", requests
}

func TestAContainerReadsItsTokenAgain(t *testing.T) {
	proxy, path := server.Proxy(t), t.TempDir()+"/token"
	agent, _ := containerAgent(t, proxy)
	s := open(t, proxy.URL(t.Name()), []string{agent, "AWS_CONTAINER_AUTHORIZATION_TOKEN=weaker",
		"AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE=" + path})
	s.isDenied(path)
	write(t, path, "good\n")
	s.ok("create", "a", os.DevNull)
	proxy.Expire()
	s.lists("", "", 10, "a:0")
	proxy.Expire()
	write(t, path, "revoked")
	s.isDenied("HTTP 401")
	write(t, path, "good\r\nOther: header")
	s.isDenied("control character")
}
