// SPDX-License-Identifier: Apache-2.0

package objects

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strings"
	"testing"

	"datum.dev/tests/environment/s3"
	"datum.dev/tests/must"
)

func (s *store) doesAllJobs() {
	s.ok("create", "a/small", s.file([]byte("abc")))
	s.fails("ALREADY_EXISTS", "", "create", "a/small", os.DevNull)
	content := random(part + 1)
	s.begin("a/large", content)
	s.ok("complete")
	s.reads("a/large", all, content)
	s.ok("delete", "a/missing", "a/large")
	s.lists("", "", 10, "a/small:3")
	s.ok("tidy", 0)
}

func TestProvidersNeedNoSettings(t *testing.T) {
	t.Parallel()
	for name, provider := range map[string]s3.Fault{
		"lock": s3.ObjectLock, "oss": s3.OSS(false), "google": s3.Google()} {
		t.Run(name, func(t *testing.T) {
			s, proxy := openBehindProxy(t)
			proxy.Set(provider)
			s.doesAllJobs()
		})
	}
}

func TestTheBucketMayBeInTheHostName(t *testing.T) {
	t.Parallel()
	proxy, config := server.Proxy(t), t.TempDir()+"/config"
	proxy.Set(s3.VirtualHost)
	named := s3.Endpoint(strings.Replace(string(proxy.Endpoint), "127.0.0.1", "localhost", 1))
	write(t, config, "[default]\ns3 =\n  addressing_style = virtual\n")
	open(t, named.URL(t.Name()), append(s3.User.Environment(), "AWS_CONFIG_FILE="+config)).doesAllJobs()
	open(t, named.URL(t.Name())+"&addressing_style=virtual", s3.User.Environment()).lists("", "", 10, "a/small:3")
	// The server itself knows only paths.
	direct := s3.Endpoint(strings.Replace(string(server.Endpoint), "127.0.0.1", "localhost", 1))
	open(t, direct.URL(t.Name()), append(s3.User.Environment(), "AWS_CONFIG_FILE="+config)).lists("", "", 10, "a/small:3")
}

func TestOSSWithVersioningIsRefused(t *testing.T) {
	s, proxy := openBehindProxy(t)
	proxy.Set(s3.OSS(true))
	s.fails("FAILED_PRECONDITION", "versioning", "create", "a", os.DevNull)
	proxy.Set(s3.OSS(false))
	s.ok("create", "a", os.DevNull)
	proxy.Set(s3.OSS(true))
	for i := range 32 {
		s.call("create", i, os.DevNull)
	}
	s.fails("FAILED_PRECONDITION", "versioning", "create", "a", os.DevNull)
}

func TestABackupMayHaveAnyName(t *testing.T) {
	s := open(t, server.URL(t.Name()), s3.User.Environment())
	for _, name := range []string{"etcd-2026-03-01T12:00:00+01:00.db", "a b=(c)~", "a%3A?#", "备份"} {
		path := "/" + t.Name() + "/" + strings.ReplaceAll(url.QueryEscape(name), "+", "%20")
		must.Return[string](t)(server.Do(t.Context(), "PUT", path, name))
		s.reads(name, all, []byte(name))
	}
}

func TestAColdObjectIsAskedForOnce(t *testing.T) {
	s, proxy := openBehindProxy(t)
	proxy.Set(s3.Refuse(403, "InvalidObjectState"))
	s.isDenied("InvalidObjectState")
	if got := proxy.Requests.Load(); got != 1 {
		t.Errorf("%d requests", got)
	}
}

func TestADeletionGoesOnAfterARefusal(t *testing.T) {
	t.Run("folder", func(t *testing.T) {
		s := open(t, "file://"+t.TempDir(), nil)
		s.ok("create", "a/kept", os.DevNull)
		s.ok("create", "b", os.DevNull)
		s.fails("FAILED_PRECONDITION", "/a", "delete", "a", "b")
		s.lists("", "", 10, "a/kept:0")
	})
	t.Run("batches", func(t *testing.T) {
		s, proxy := openBehindProxy(t)
		s.ok("create", "b", os.DevNull)
		locked := answer(200, "<DeleteResult><Error><Code>AccessDenied</Code></Error></DeleteResult>")
		proxy.Set(s3.InTurn(locked, s3.Pass, s3.Pass))
		s.fails("PERMISSION_DENIED", "", "delete", strings.Repeat("a\t", 1000)+"b")
		s.lists("", "", 10)
	})
	t.Run("singly", func(t *testing.T) {
		s, proxy := openBehindProxy(t)
		s.ok("create", "b", os.DevNull)
		locked := s3.Refuse(http.StatusForbidden, "RetentionPolicyNotMet")
		proxy.Set(s3.InTurn(s3.Refuse(501, "NotImplemented"), locked, locked,
			s3.Refuse(404, "NoSuchKey"), s3.Pass, s3.Pass))
		s.fails("PERMISSION_DENIED", fmt.Sprint(t.Name(), "/a"), "delete", "a", "missing", "b")
		s.lists("", "", 10)
	})
}
