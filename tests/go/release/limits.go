// SPDX-License-Identifier: Apache-2.0

package release

import (
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/emptypb"
)

// Limit is a LimitState of proto/limits.proto.
type Limit struct {
	Name, User, Prefix                   string
	KeysMax, BytesMax, RequestsPerSecond uint64
	Keys, Bytes                          uint64
}

// Limits calls Limits.List. It decodes the response itself, because this module has no code that
// is generated from Datum's protos.
func Limits(ctx context.Context, root *clientv3.Client) ([]Limit, error) {
	var response emptypb.Empty
	err := root.ActiveConnection().Invoke(ctx, "/datum.limits.Limits/List", &emptypb.Empty{},
		&response)
	if err != nil {
		return nil, err
	}
	var limits []Limit
	for rest := []byte(response.ProtoReflect().GetUnknown()); len(rest) > 0; {
		_, _, length := protowire.ConsumeField(rest)
		if length < 0 {
			return nil, protowire.ParseError(length)
		}
		entry, _ := fieldsOf(rest[:length])
		state, used := fieldsOf([]byte(entry[1]))
		texts, maxima := fieldsOf([]byte(state[1]))
		limits = append(limits, Limit{texts[1], texts[2], texts[3], maxima[4], maxima[5], maxima[6],
			used[2], used[3]})
		rest = rest[length:]
	}
	return limits, nil
}

// IsAboveLimit returns true for the error with which a limit refuses a request.
func IsAboveLimit(err error) bool { return status.Code(err) == codes.ResourceExhausted }

// The message must be valid.
func fieldsOf(message []byte) (map[protowire.Number]string, map[protowire.Number]uint64) {
	texts, numbers := map[protowire.Number]string{}, map[protowire.Number]uint64{}
	for len(message) > 0 {
		number, kind, length := protowire.ConsumeTag(message)
		message = message[length:]
		switch kind {
		case protowire.BytesType:
			texts[number], _ = protowire.ConsumeString(message)
		case protowire.VarintType:
			numbers[number], _ = protowire.ConsumeVarint(message)
		}
		message = message[protowire.ConsumeFieldValue(number, kind, message):]
	}
	return texts, numbers
}
