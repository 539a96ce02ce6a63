// SPDX-License-Identifier: Apache-2.0

package objects

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"datum.dev/tests/environment/s3"
	"datum.dev/tests/must"
)

func answer(status int, body string) s3.Fault {
	return func(w http.ResponseWriter, r *http.Request, _ http.HandlerFunc) {
		_, _ = io.Copy(io.Discard, r.Body)
		w.Header().Set("ETag", `"1"`)
		w.WriteHeader(status)
		fmt.Fprint(w, body)
	}
}

func TestEachRequestSurvivesTwoFaults(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]s3.Fault{"503": s3.Refuse(503, "SlowDown"),
		"409":     s3.Refuse(409, "ConditionalRequestConflict"),
		"request": s3.CutRequest, "response": s3.CutResponse} {
		t.Run(name, func(t *testing.T) {
			s, proxy := openBehindProxy(t)
			proxy.Set(s3.InTurn(fault, fault, s3.Pass))
			if name == "response" {
				s.fails("ALREADY_EXISTS", "", "create", "a/small", s.file([]byte("abc")))
			} else {
				s.ok("create", "a/small", s.file([]byte("abc")))
			}
			content := random(part + 1000)
			s.begin("a/large", content)
			s.ok("complete")
			s.reads("a/large", all, content)
			s.reads("a/large", 5000, content[:5000])
			s.ok("delete", "a/large")
			s.lists("a/", "", 10, "a/small:3")
		})
	}
}

func TestOnlyLongTransfersArePatient(t *testing.T) {
	s, proxy := openBehindProxy(t)
	busy, content := s3.Refuse(503, "SlowDown"), random(part+1)
	proxy.Set(busy)
	s.fails("UNAVAILABLE", "503 SlowDown", "create", "a", os.DevNull)
	if got := proxy.Requests.Load(); got != 4 {
		t.Errorf("%d attempts", got)
	}
	proxy.Set(s3.InTurn(s3.Pass, busy, busy, busy, busy, s3.Pass))
	s.begin("a", content)
	proxy.Set(s3.InTurn(s3.Pass, s3.Refuse(200, "InternalError"), s3.CutResponse,
		s3.Refuse(404, "NoSuchUpload")))
	s.ok("complete")
	proxy.Set(s3.InTurn(s3.CutResponse, busy, busy, busy, busy, s3.Ignore("Range")))
	s.reads("a", part/2, content[:part/2])
}

func TestARequestThatHangsIsRepeatedOrCancelled(t *testing.T) {
	s, proxy := openBehindProxy(t)
	proxy.Set(s3.InTurn(s3.Hang, s3.Pass))
	s.lists("a/", "", 1)
	s.ok("cancel-soon")
	s.fails("CANCELLED", "GET s3://", "list", "a/", "", 1)
}

func TestAServerThatOverwritesIsRefused(t *testing.T) {
	s, proxy := openBehindProxy(t)
	proxy.Set(s3.Ignore("If-None-Match"))
	for range 2 {
		s.fails("FAILED_PRECONDITION", "ignores If-None-Match", "create", "a", os.DevNull)
	}
	s.lists("", "", 10)
}

func TestAMissingBucketIsNoEmptyArchive(t *testing.T) {
	s := open(t, "s3://missing/a?endpoint="+string(server.Endpoint), s3.User.Environment())
	s.fails("FAILED_PRECONDITION", "NoSuchBucket", "list", "a/", "", 1)
	s.fails("FAILED_PRECONDITION", "NoSuchBucket", "read", "a", all, s.scratch)
}

func TestOddAnswersAreErrors(t *testing.T) {
	s, proxy := openBehindProxy(t)
	proxy.Set(answer(404, "<html>no such page</html>"))
	s.fails("FAILED_PRECONDITION", "HTTP 404", "read", "a", all, s.scratch)
	proxy.Set(s3.Refuse(404, "NoSuchKey"))
	s.fails("FAILED_PRECONDITION", "check the endpoint", "list", "a/", "", 1)
	proxy.Set(answer(200, "<html>welcome</html>"))
	s.fails("UNAVAILABLE", "no ListBucketResult", "list", "a/", "", 1)
	proxy.Set(answer(200, strings.Repeat(" ", 5<<20)))
	s.fails("FAILED_PRECONDITION", "more than", "list", "a/", "", 1)
	proxy.Set(answer(200, "<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>"))
	s.fails("FAILED_PRECONDITION", "has no end", "list", "a/", "", 1)
	proxy.Set(answer(200, "<DeleteResult><Error><Code>AccessDenied</Code></Error></DeleteResult>"))
	s.fails("PERMISSION_DENIED", "AccessDenied", "delete", "a")
	proxy.Set(s3.Refuse(403, "QuotaExceeded"))
	s.fails("RESOURCE_EXHAUSTED", "", "create", "a", os.DevNull)
}

func TestTLSIsVerifiedAndItsConnectionKept(t *testing.T) {
	proxy := server.ProxyWithTLS(t)
	s := open(t, proxy.URL(t.Name()), append(s3.User.Environment(), "AWS_CA_BUNDLE="+proxy.CAFile))
	for i := range 10 {
		name, content := fmt.Sprint(i), random(100)
		s.fails("NOT_FOUND", "", "read", name, all, s.scratch)
		s.ok("create", name, s.file(content))
		s.reads(name, 50, content[:50])
	}
	// libcurl may close the connection after the refused check for conditional writes.
	if got := proxy.Connections.Load(); got > 2 {
		t.Errorf("%d connections", got)
	}
	s = open(t, proxy.URL(t.Name()), s3.User.Environment())
	s.fails("FAILED_PRECONDITION", "certificate", "list", "a/", "", 1)
}

func (s *store) peakKiB() (peak int) {
	status := must.Return[[]byte](s)(os.ReadFile(fmt.Sprint("/proc/", s.process.Pid, "/status")))
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	must.Return[int](s)(fmt.Sscan(rest, &peak))
	return peak
}

func TestAnUploadKeepsOnePartInMemory(t *testing.T) {
	s, proxy := openBehindProxy(t)
	s.ok("create", "first", s.file(random(1<<20)))
	before := s.peakKiB()
	proxy.Set(answer(200,
		"<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>"))
	s.ok("begin", "large", 50<<30)
	for range 256 {
		s.ok("add", s.scratch)
	}
	if grown := s.peakKiB() - before; grown > 16<<10 {
		t.Errorf("the upload took %d KiB", grown)
	}
}
