// SPDX-License-Identifier: Apache-2.0

package nacos

import (
	"net/http"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

const publishOfA = ConfigsPath + "?dataId=a&group=DEFAULT_GROUP&content=one"

func statusOf(client *http.Client, url, host string) (int, error) {
	request, err := http.NewRequest(http.MethodPost, url, nil)
	if err != nil {
		return 0, err
	}
	request.Host = host
	response, err := client.Do(request)
	if err != nil {
		return 0, err
	}
	return response.StatusCode, response.Body.Close()
}

func wantStatus(t *testing.T, client *http.Client, url, host string, want int) {
	t.Helper()
	status, err := statusOf(client, url, host)
	if err != nil || status != want {
		t.Fatalf("%s: status %d, want %d: %v", url, status, want, err)
	}
}

// A web page that has pointed its own name to the member passes the check of origins.
func TestOnlyWhitelistedHostsAreServed(t *testing.T) {
	t.Parallel()
	cluster := Start(t, 1, "--host-whitelist=127.0.0.1")
	url := "http://" + cluster.Member(0).NacosAddress + publishOfA
	wantStatus(t, web, url, "page.example", http.StatusMisdirectedRequest)
	wantNoKeys(t, cluster)
	wantStatus(t, web, url, "", http.StatusOK)
}

func TestBothPortsUseTheCertificatesForClients(t *testing.T) {
	t.Parallel()
	cluster := StartWith(t, launcher.Options{Members: 1, TLS: true})
	address := cluster.Member(0).NacosAddress
	url := "https://" + address + publishOfA
	known, stranger := cluster.Certificates.ForClients(), cluster.Certificates.ForClients()
	stranger.Certificates, stranger.GetClientCertificate = nil, nil

	wantStatus(t, &http.Client{Transport: &http.Transport{TLSClientConfig: known}}, url, "", http.StatusOK)
	connection, err := Open(address, grpc.WithTransportCredentials(credentials.NewTLS(known)))
	must.Succeed(t, err)
	defer connection.Close()
	wantContent(t, connection, Named("a"), "one")

	if status, err := statusOf(&http.Client{Transport: &http.Transport{TLSClientConfig: stranger}}, url, ""); err == nil {
		t.Errorf("HTTP without a certificate has the status %d", status)
	}
	if status, _ := statusOf(web, "http://"+address+publishOfA, ""); status == http.StatusOK {
		t.Error("HTTP works without TLS")
	}
	for _, options := range [][]grpc.DialOption{nil, {grpc.WithTransportCredentials(credentials.NewTLS(stranger))}} {
		refused, err := Open(address, options...)
		must.Succeed(t, err)
		if value, err := refused.Get(Named("a"), ""); err == nil {
			t.Errorf("gRPC without a certificate has read %+v", value)
		}
		refused.Close()
	}
}
