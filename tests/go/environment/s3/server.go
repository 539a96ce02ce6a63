// SPDX-License-Identifier: Apache-2.0

// Package s3 runs a real S3 server on loopback, and proxies that make it fail. A target that uses
// it needs the setup //tests:find_seaweedfs.sh.
package s3

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// Bucket exists on each server.
const Bucket = "datum"

// Credentials sign requests. Only temporary ones have a token.
type Credentials struct{ ID, Secret, Token string }

// User may use buckets, but not create them.
var User = Credentials{ID: "user", Secret: "user/secret+key"}
var admin = Credentials{ID: "admin", Secret: "admin-secret"}

// Environment returns AWS's variables for the credentials.
func (c Credentials) Environment() []string {
	return []string{"AWS_ACCESS_KEY_ID=" + c.ID, "AWS_SECRET_ACCESS_KEY=" + c.Secret,
		"AWS_SESSION_TOKEN=" + c.Token}
}

// Profile returns a section of AWS's credentials file.
func (c Credentials) Profile(name string) string {
	return fmt.Sprintf("[%s]\naws_access_key_id = %s\naws_secret_access_key = %s\n"+
		"aws_session_token = %s\n", name, c.ID, c.Secret, c.Token)
}

// An Endpoint is the URL of a server or a proxy.
type Endpoint string

// URL names the archive with this prefix.
func (e Endpoint) URL(prefix string) string {
	return fmt.Sprintf("s3://%s/%s?endpoint=%s", Bucket, prefix, e)
}

// A Server is SeaweedFS or MinIO. It checks all signatures, and takes seconds to start, so share it.
type Server struct {
	Endpoint
	process *launcher.Member
	home    string
	admin   Credentials
	// SeaweedFS puts these into /tmp, whatever its flags say.
	sockets []string
}

const identities = `{"identities": [
  {"name": "admin", "actions": ["Admin"], "credentials": [{"accessKey": %q, "secretKey": %q}]},
  {"name": "user", "actions": ["Read", "Write", "List"],
   "credentials": [{"accessKey": %q, "secretKey": %q}]}]}`

// Start returns when Bucket takes objects.
func Start() (*Server, error) {
	ports, err := launcher.FreePorts(8)
	if err != nil {
		return nil, err
	}
	home, err := os.MkdirTemp(os.Getenv("TEST_TMPDIR"), "seaweedfs")
	if err != nil {
		return nil, err
	}
	flags := []string{"-logtostderr", "server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
		"-master.telemetry=false", "-master.electionTimeout=200ms", "-master.heartbeatInterval=50ms",
		"-volume.max=64", "-volume.minFreeSpace=0", "-filer.localSocket=filer.sock",
		"-s3", "-s3.config=s3.json", "-s3.localSocket=s3.sock", "-s3.port.iceberg=0"}
	var sockets []string
	for i, part := range []string{"s3", "master", "volume", "filer"} {
		flags = append(flags, fmt.Sprintf("-%s.port=%d", part, ports[2*i]),
			fmt.Sprintf("-%s.port.grpc=%d", part, ports[2*i+1]))
		sockets = append(sockets, fmt.Sprintf("/tmp/seaweedfs-%s-grpc-%d.sock", part, ports[2*i+1]))
	}
	s := &Server{Endpoint: Endpoint(fmt.Sprint("http://127.0.0.1:", ports[0])), home: home,
		sockets: sockets, admin: admin,
		process: launcher.Program("weed", "weed", home, flags, []string{"HOME=" + home})}
	if err := s.launch(); err != nil {
		defer s.Close()
		return nil, fmt.Errorf("SeaweedFS: %w\n%s", err, s.process.LogTail(30))
	}
	return s, nil
}

func (s *Server) launch() error {
	users := fmt.Appendf(nil, identities, admin.ID, admin.Secret, User.ID, User.Secret)
	if err := os.WriteFile(filepath.Join(s.home, "s3.json"), users, 0o600); err != nil {
		return err
	}
	if err := s.process.Launch(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	return must.Poll(ctx, func(ctx context.Context) error {
		// An administrator's first object creates the bucket. A new master may then hold the second
		// one for 15 s, to wait for more volume servers.
		_, err := s.Do(ctx, "PUT", "/ready", "1")
		if err == nil {
			_, err = s.Do(ctx, "PUT", "/ready", "2")
		}
		if err != nil && s.process.Running() {
			return must.NotYet("%v", err)
		}
		return err
	})
}

// Do sends an administrator's request for the path in Bucket, and returns the response's body.
func (s *Server) Do(ctx context.Context, method, path, body string) (string, error) {
	return s.do(ctx, method, path, body, http.Header{})
}

func (s *Server) do(ctx context.Context, method, path, body string, header http.Header) (string, error) {
	request, err := http.NewRequestWithContext(ctx, method, string(s.Endpoint)+"/"+Bucket+path,
		strings.NewReader(body))
	if err != nil {
		return "", err
	}
	request.Header = header
	request.Header.Set(payloadHeader, hashOf(body))
	sign(request, s.admin)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode/100 != 2 {
		err = fmt.Errorf("%s %s: %s: %s", method, path, response.Status, answer)
	}
	return string(answer), err
}

// Close ends the server, and deletes its data.
func (s *Server) Close() {
	_ = s.process.Kill9()
	for _, path := range append(s.sockets, s.home) {
		_ = os.RemoveAll(path)
	}
}
