// SPDX-License-Identifier: Apache-2.0

package surface

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/upgrade/release"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"
)

var web = http.Client{Timeout: 30 * time.Second,
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}

// servedItems starts a member. It returns its metrics, and the candidates that it serves.
func servedItems(build release.Build, candidates []string) ([]string, error) {
	ports, err := launcher.FreePorts(1)
	if err != nil {
		return nil, err
	}
	metricsURL := fmt.Sprintf("http://127.0.0.1:%d", ports[0])
	cluster, err := launcher.Start(1, build.Server, "--metrics=extensive",
		"--listen-metrics-urls="+metricsURL)
	if err != nil {
		return nil, err
	}
	defer cluster.Close()
	urls := map[string]string{"client": cluster.Member(0).ClientURL,
		"peer": cluster.Member(0).PeerURL, "metrics": metricsURL}
	probes := map[string]func(url, path string) (bool, error){"grpc": hasMethod, "http": hasRoute}
	var items []string
	for _, candidate := range candidates {
		words := strings.Fields(candidate)
		if len(words) != 3 || probes[words[0]] == nil {
			continue
		}
		served, err := probes[words[0]](urls[words[1]], words[2])
		if err != nil {
			return nil, fmt.Errorf("%s: %w", candidate, err)
		}
		if served {
			items = append(items, candidate)
		}
	}
	metrics, err := metricsAt(metricsURL)
	return append(items, metrics...), err
}

// hasMethod sends a message that cannot be decoded, so that the call has no effect.
func hasMethod(url, path string) (bool, error) {
	connection, err := grpc.NewClient(strings.TrimPrefix(url, "http://"),
		grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return false, err
	}
	defer connection.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	request := &emptypb.Empty{}
	request.ProtoReflect().SetUnknown([]byte{0xff})
	err = connection.Invoke(ctx, path, request, &emptypb.Empty{}, grpc.WaitForReady(true))
	if status.Code(err) == codes.DeadlineExceeded {
		return false, err
	}
	return status.Code(err) != codes.Unimplemented, nil
}

// hasRoute sends JSON that cannot be decoded. A route for GET answers 405, which counts too.
func hasRoute(url, path string) (bool, error) {
	response, err := web.Post(url+path, "application/json", strings.NewReader("?"))
	if err != nil {
		return false, err
	}
	response.Body.Close()
	redirected := response.StatusCode/100 == 3
	return response.StatusCode != http.StatusNotFound && !redirected, nil
}
