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
	for _, entry := range repeated(response.ProtoReflect().GetUnknown(), 1) {
		state, used := fieldsOf(entry)
		texts, maxima := fieldsOf([]byte(state[1]))
		limits = append(limits, Limit{texts[1], texts[2], texts[3], maxima[4], maxima[5], maxima[6],
			used[2], used[3]})
	}
	return limits, nil
}

// IsAboveLimit returns true for the error with which a limit refuses a request.
func IsAboveLimit(err error) bool { return status.Code(err) == codes.ResourceExhausted }

// repeated returns the elements of a field whose type is a message. The message must be valid.
func repeated(message []byte, field protowire.Number) (elements [][]byte) {
	for len(message) > 0 {
		number, _, length := protowire.ConsumeField(message)
		if texts, _ := fieldsOf(message[:length]); number == field {
			elements = append(elements, []byte(texts[field]))
		}
		message = message[length:]
	}
	return elements
}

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
