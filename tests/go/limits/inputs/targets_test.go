// SPDX-License-Identifier: Apache-2.0

package inputs

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	reflection "google.golang.org/grpc/reflection/grpc_reflection_v1alpha"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

// A target is a gRPC method, or an HTTP route with one version of HTTP.
type target struct {
	port, address, path string
	grpc, http1         bool
	// False for the routes that are for GET.
	post bool
	// The type of the request. Nil if the target takes no message of protobuf.
	request protoreflect.MessageDescriptor
}

func (t target) String() string {
	protocol := "HTTP/2"
	if t.grpc {
		protocol = "gRPC"
	} else if t.http1 {
		protocol = "HTTP/1.1"
	}
	return fmt.Sprintf("%s on the %s port, by %s", t.path, t.port, protocol)
}

var servedLine = regexp.MustCompile(`serves (method|route) port=(\w+) path=(\S+)(?: method=(\S+))?`)

// targetsOf returns everything that the member has registered. It must log at the level debug.
func targetsOf(t testing.TB, member *launcher.Member, metricsURL string) []target {
	urls := map[string]string{"client": member.ClientURL, "peer": member.PeerURL, "metrics": metricsURL}
	connection, err := grpc.NewClient(member.Endpoint(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	must.Succeed(t, err)
	defer connection.Close()
	stream, err := reflection.NewServerReflectionClient(connection).ServerReflectionInfo(t.Context())
	must.Succeed(t, err)
	var targets []target
	for _, line := range servedLine.FindAllStringSubmatch(member.Log(), -1) {
		found := target{port: line[2], address: strings.TrimPrefix(urls[line[2]], "http://"), path: line[3],
			grpc: line[1] == "method", post: line[1] == "method" || line[4] != ""}
		if found.grpc {
			found.request = requestOf(t, stream, found.path)
		} else if line[4] != "" {
			found.request = requestOf(t, stream, line[4])
		}
		targets = append(targets, found)
		if !found.grpc {
			found.http1 = true
			targets = append(targets, found)
		}
	}
	return targets
}

func requestOf(t testing.TB, stream reflection.ServerReflection_ServerReflectionInfoClient,
	path string) protoreflect.MessageDescriptor {
	name := strings.ReplaceAll(path[1:], "/", ".")
	must.Succeed(t, stream.Send(&reflection.ServerReflectionRequest{
		MessageRequest: &reflection.ServerReflectionRequest_FileContainingSymbol{FileContainingSymbol: name}}))
	response, err := stream.Recv()
	must.Succeed(t, err)
	set := &descriptorpb.FileDescriptorSet{}
	for _, encoded := range response.GetFileDescriptorResponse().GetFileDescriptorProto() {
		file := &descriptorpb.FileDescriptorProto{}
		must.Succeed(t, proto.Unmarshal(encoded, file))
		set.File = append(set.File, file)
	}
	files, err := protodesc.NewFiles(set)
	must.Succeed(t, err)
	method, err := files.FindDescriptorByName(protoreflect.FullName(name))
	if err != nil {
		return nil
	}
	return method.(protoreflect.MethodDescriptor).Input()
}

// fill gives each text of the message this size, and each list ten items. Numbers stay 0, so that
// no request removes a member or raises an alarm.
func fill(message protoreflect.Message, size, depth int) {
	fields := message.Descriptor().Fields()
	for i := range fields.Len() {
		field := fields.Get(i)
		oneof := field.ContainingOneof()
		if field.IsMap() || oneof != nil && message.WhichOneof(oneof) != nil {
			continue
		}
		value := func() (protoreflect.Value, bool) {
			switch field.Kind() {
			case protoreflect.BytesKind:
				return protoreflect.ValueOfBytes(bytes.Repeat([]byte{'/'}, size)), true
			case protoreflect.StringKind:
				return protoreflect.ValueOfString(strings.Repeat("a.", size/2)), true
			case protoreflect.MessageKind:
				if depth > 0 {
					inner := dynamicpb.NewMessage(field.Message())
					fill(inner, size, depth-1)
					return protoreflect.ValueOfMessage(inner), true
				}
			}
			return protoreflect.Value{}, false
		}
		if !field.IsList() {
			if item, ok := value(); ok {
				message.Set(field, item)
			}
			continue
		}
		for range 10 {
			if item, ok := value(); ok {
				message.Mutable(field).List().Append(item)
			}
		}
	}
}

func framed(length int, content []byte) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(length)), content...)
}

// filled returns a body whose texts have this size.
func (t target) filled(tb testing.TB, size int) []byte {
	if t.request == nil {
		return t.begun(size, size)
	}
	message := dynamicpb.NewMessage(t.request)
	fill(message, size, 2)
	if !t.grpc {
		json, err := protojson.Marshal(message)
		must.Succeed(tb, err)
		return json
	}
	encoded, err := proto.Marshal(message)
	must.Succeed(tb, err)
	return framed(len(encoded), encoded)
}

// dense returns a body of about this size, with as many parts as fit. Such a body takes the longest
// to decode.
func (t target) dense(size int) []byte {
	name, number := "unknown", protowire.Number(15)
	for i := 0; t.request != nil && i < t.request.Fields().Len(); i++ {
		if field := t.request.Fields().Get(i); field.IsList() && field.Message() != nil {
			name, number = string(field.Name()), field.Number()
		}
	}
	if !t.grpc {
		return []byte(`{"` + name + `":[` + strings.Repeat("{},", size/3) + "{}]}")
	}
	part := append(protowire.AppendTag(nil, number, protowire.BytesType), 0)
	parts := bytes.Repeat(part, size/len(part))
	return framed(len(parts), parts)
}

// begun returns the first `size` bytes of a request of `length` bytes.
func (t target) begun(length, size int) []byte {
	if t.grpc {
		return framed(length, make([]byte, size))
	}
	return []byte(`{"x":"` + strings.Repeat("a", size))
}
