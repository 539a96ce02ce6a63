// SPDX-License-Identifier: Apache-2.0

package surface

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
)

var (
	pathLiteral = regexp.MustCompile(`"(/[\w./-]+)"`)
	// Such a route is also served under the prefix of earlier versions.
	etcdRoute = regexp.MustCompile(`"/v3/([a-z/-]+)"`)
	// The name of a check of /livez or /readyz is some word in server/http/health.cc.
	word       = regexp.MustCompile(`"([a-z_]+)"`)
	grpcMethod = regexp.MustCompile(`^/[\w.]+\.[A-Z]\w+/\w+$`)
)

// pathsInSource returns every method and route that the server's code may serve, on each port.
// Most of them do not exist. The running server decides.
func pathsInSource(source string) ([]string, error) {
	files, err := filesBelow(source, "server", "")
	if err != nil {
		return nil, err
	}
	var paths []string
	for _, file := range files {
		if suffix := filepath.Ext(file); suffix != ".cc" && suffix != ".h" {
			continue
		}
		text, err := os.ReadFile(filepath.Join(source, file))
		if err != nil {
			return nil, err
		}
		add := func(pattern *regexp.Regexp, prefixes ...string) {
			for _, found := range pattern.FindAllSubmatch(text, -1) {
				for _, prefix := range prefixes {
					paths = append(paths, prefix+string(found[1]))
				}
			}
		}
		add(pathLiteral, "")
		add(etcdRoute, "/v3beta/")
		if file == "server/http/health.cc" {
			add(word, "/livez/", "/readyz/")
		}
	}
	slices.Sort(paths)
	var candidates []string
	for _, path := range slices.Compact(paths) {
		if grpcMethod.MatchString(path) {
			candidates = append(candidates, "grpc client "+path, "grpc peer "+path)
		} else {
			candidates = append(candidates, "http client "+path, "http peer "+path,
				"http metrics "+path)
		}
	}
	return candidates, nil
}
