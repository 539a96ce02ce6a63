// SPDX-License-Identifier: Apache-2.0

package release

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"datum.dev/tests/launcher"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/emptypb"
)

// FormatOfHistory is the first format with Apply and retention.
const FormatOfHistory = 4

// History returns a line for each change with the prefix. It has all fields, by their numbers.
func History(ctx context.Context, client *clientv3.Client, prefix string) ([]string, error) {
	const key, rangeEnd, withValues, page = 1, 2, 5, 6
	const changes, next = 2, 3
	var lines []string
	texts := map[protowire.Number]string{key: prefix, rangeEnd: clientv3.GetPrefixRangeEnd(prefix)}
	for {
		encoded := append(protowire.AppendTag(nil, withValues, protowire.VarintType), 1)
		for number, text := range texts {
			encoded = protowire.AppendTag(encoded, number, protowire.BytesType)
			encoded = protowire.AppendString(encoded, text)
		}
		var request, response emptypb.Empty
		request.ProtoReflect().SetUnknown(encoded)
		err := client.ActiveConnection().Invoke(ctx, "/datum.config.Configuration/History",
			&request, &response)
		if err != nil {
			return nil, err
		}
		for _, change := range repeated(response.ProtoReflect().GetUnknown(), changes) {
			lines = append(lines, fmt.Sprint(fieldsOf(change)))
		}
		answer, _ := fieldsOf(response.ProtoReflect().GetUnknown())
		if texts[page] = answer[next]; texts[page] == "" {
			return lines, nil
		}
	}
}

// Apply makes these files the keys of the prefix, in one revision.
func (b Build) Apply(user string, member *launcher.Member, prefix, message string,
	files map[string]string) error {
	folder, err := os.MkdirTemp("", "datum-apply-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(folder)
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(content), 0o600); err != nil {
			return err
		}
	}
	_, err = b.Run(user, member, "apply", folder, "--prefix", prefix, "--prune", "-m", message)
	return err
}
