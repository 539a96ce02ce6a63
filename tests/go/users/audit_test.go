// SPDX-License-Identifier: Apache-2.0

package users

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	reflection "google.golang.org/grpc/reflection/grpc_reflection_v1alpha"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

const secretValue = "a-value-that-no-log-may-have"

type auditLine struct {
	User, Certificate, Method, Code string
	Request                         json.RawMessage
	Revision                        int64
}

// Each RPC that the server lists is called by an administrator and by a user without rights, with a
// token and with a certificate.
func TestEachCallHasOneAuditLine(t *testing.T) {
	path := filepath.Join(t.TempDir(), "audit.log")
	cluster, err := launcher.StartWith(launcher.Options{Members: 1, TLS: true,
		Binary: os.Getenv(launcher.ServerVariable),
		Flags:  []string{"--audit-log=" + path, "--audit-log-methods=/", "--log-level=debug"}})
	if err != nil {
		t.Fatal(err)
	}
	cluster.EndWith(t)
	g := guard(t, cluster)
	g.add("admin")
	_, err = g.root.UserGrantRole(g.ctx, "admin", "root")
	must.Succeed(g.t, err)
	secrets := []string{launcher.Password, secretValue,
		base64.StdEncoding.EncodeToString([]byte(secretValue))}
	methods := g.methods()
	for _, caller := range []struct{ user, certificate string }{
		{"limited", "limited"}, {"limited", "first"}, {"admin", "admin"}, {"admin", "second"},
	} {
		connection, denied := g.withCertificate(caller.certificate), 0
		for i, method := range methods {
			ctx := g.ctx
			if caller.certificate != caller.user {
				login, err := g.root.Authenticate(g.ctx, caller.user, launcher.Password)
				must.Succeed(g.t, err)
				ctx, secrets = g.with(login.Token), append(secrets, login.Token)
			}
			key := caller.certificate + "-" + string(method.Parent().Name())
			request := dynamicpb.NewMessage(method.Input())
			keys := fill(request, key)
			revision, code := g.call(ctx, connection, method, request)
			line := g.auditLines(path, caller.certificate, i+1)[i]
			// The client leaves a stream after its first response.
			left := method.IsStreamingServer() && code == codes.OK && line.Code == "CANCELLED"
			if line.User != caller.user || line.Method != pathOf(method) || line.Revision != revision ||
				!hasExactly(string(line.Request), key, keys) ||
				!left && !strings.EqualFold(strings.ReplaceAll(line.Code, "_", ""), code.String()) {
				t.Errorf("%v got %v at revision %d; the log has %+v", caller, code, revision, line)
			}
			if code == codes.PermissionDenied {
				denied++
			} else if method.Name() == "AuthDisable" {
				_, err := g.root.AuthEnable(g.ctx)
				must.Succeed(g.t, err)
			}
		}
		if len(methods) < 50 || (denied > 20) != (caller.user == "limited") {
			t.Errorf("%v: %d of %d calls were denied", caller, denied, len(methods))
		}
	}
	audit, err := os.ReadFile(path)
	must.Succeed(g.t, err)
	logs := string(audit) + g.Member(0).Log()
	for _, secret := range secrets {
		if strings.Contains(logs, secret) {
			t.Errorf("a log has the secret %s", secret)
		}
	}
}

func pathOf(method protoreflect.MethodDescriptor) string {
	return "/" + string(method.Parent().FullName()) + "/" + string(method.Name())
}

// hasExactly is true if the logged request has these keys, and no others with the prefix.
func hasExactly(request, prefix string, keys []string) bool {
	for _, key := range keys {
		if !strings.Contains(request, `"`+key+`"`) {
			return false
		}
	}
	return strings.Count(request, prefix) == len(keys)
}

// fillTxn adds a comparison, and each kind of operation to both branches. Each has its own key.
func fillTxn(txn protoreflect.Message, key string, depth int) []string {
	add := func(list protoreflect.Name) protoreflect.Message {
		return txn.Mutable(txn.Descriptor().Fields().ByName(list)).List().AppendMutable().Message()
	}
	keys := fill(add("compare"), key+"/compare")
	for _, branch := range []protoreflect.Name{"success", "failure"} {
		operation := func(kind protoreflect.Name) protoreflect.Message {
			added := add(branch)
			return added.Mutable(added.Descriptor().Fields().ByName(kind)).Message()
		}
		prefix := key + "/" + string(branch)
		for _, kind := range []protoreflect.Name{"request_range", "request_put", "request_delete_range"} {
			keys = append(keys, fill(operation(kind), prefix+"/"+string(kind))...)
		}
		if depth > 0 {
			keys = append(keys, fillTxn(operation("request_txn"), prefix, depth-1)...)
		}
	}
	return keys
}

// fill sets the keys, names and secrets of a request. It returns the keys and names.
func fill(request protoreflect.Message, key string) []string {
	if request.Descriptor().Name() == "TxnRequest" {
		return fillTxn(request, key, 1)
	}
	var keys []string
	fields := request.Descriptor().Fields()
	for _, name := range []protoreflect.Name{"create_request", "leader", "perm"} {
		if inner := fields.ByName(name); inner != nil {
			keys = append(keys, fill(request.Mutable(inner).Message(), key)...)
		}
	}
	// Without a revision, Proclaim fails before the right is checked.
	if revision := fields.ByName("rev"); revision != nil {
		request.Set(revision, protoreflect.ValueOfInt64(1))
	}
	for name, text := range map[protoreflect.Name]string{
		"key": key, "prefix": key, "name": key, "value": secretValue, "password": launcher.Password,
	} {
		switch field := fields.ByName(name); {
		case field == nil:
			continue
		case field.Kind() == protoreflect.BytesKind:
			request.Set(field, protoreflect.ValueOfBytes([]byte(text)))
		default:
			request.Set(field, protoreflect.ValueOfString(text))
		}
		if text == key {
			keys = append(keys, key)
		}
	}
	return keys
}

// call returns the revision of the first response, and the result.
func (g *guarded) call(parent context.Context, connection *grpc.ClientConn,
	method protoreflect.MethodDescriptor, request proto.Message) (int64, codes.Code) {
	ctx, cancel := context.WithTimeout(parent, 20*time.Second)
	defer cancel()
	stream, err := connection.NewStream(ctx, &grpc.StreamDesc{
		ServerStreams: method.IsStreamingServer(), ClientStreams: method.IsStreamingClient()}, pathOf(method))
	must.Succeed(g.t, err)
	_ = stream.SendMsg(request) // RecvMsg returns the error
	response := dynamicpb.NewMessage(method.Output())
	code := status.Code(stream.RecvMsg(response))
	if reason := method.Output().Fields().ByName("cancel_reason"); reason != nil &&
		strings.Contains(response.Get(reason).String(), "permission denied") {
		code = codes.PermissionDenied
	}
	return revisionIn(response), code
}

// The header is the first field of a response, or of the response that it wraps.
func revisionIn(message protoreflect.Message) int64 {
	fields := message.Descriptor().Fields()
	if name := message.Descriptor().Name(); name == "ResponseHeader" || name == "Header" {
		return message.Get(fields.ByName("revision")).Int()
	}
	if first := fields.ByNumber(1); first != nil && first.Message() != nil && !first.IsList() {
		return revisionIn(message.Get(first).Message())
	}
	return 0
}

// auditLines waits until the log has the ends of exactly this many calls with a certificate.
func (g *guarded) auditLines(path, certificate string, count int) []auditLine {
	for ; ; time.Sleep(5 * time.Millisecond) {
		text, err := os.ReadFile(path)
		must.Succeed(g.t, err)
		var lines []auditLine
		for each := range strings.Lines(string(text)) {
			var line auditLine
			if json.Unmarshal([]byte(each), &line) == nil && line.Certificate == certificate &&
				line.Code != "STARTED" {
				lines = append(lines, line)
			}
		}
		if len(lines) == count {
			return lines
		}
		if len(lines) > count || g.ctx.Err() != nil {
			g.t.Fatalf("%d calls gave %d lines:\n%s", count, len(lines), text)
		}
	}
}

func (g *guarded) withCertificate(name string) *grpc.ClientConn {
	config, err := g.Certificates.ClientNamed(name)
	must.Succeed(g.t, err)
	return g.withTLS(config)
}

func (g *guarded) withTLS(config *tls.Config) *grpc.ClientConn {
	connection, err := grpc.NewClient(g.Endpoints()[0],
		grpc.WithTransportCredentials(credentials.NewTLS(config)))
	must.Succeed(g.t, err)
	g.t.Cleanup(func() { connection.Close() })
	return connection
}

// methods asks the server for its RPCs. It leaves out those of gRPC itself.
func (g *guarded) methods() []protoreflect.MethodDescriptor {
	stream, err := reflection.NewServerReflectionClient(g.root.ActiveConnection()).ServerReflectionInfo(g.ctx)
	must.Succeed(g.t, err)
	ask := func(request *reflection.ServerReflectionRequest) *reflection.ServerReflectionResponse {
		must.Succeed(g.t, stream.Send(request))
		response, err := stream.Recv()
		must.Succeed(g.t, err)
		return response
	}
	var methods []protoreflect.MethodDescriptor
	list := &reflection.ServerReflectionRequest_ListServices{}
	for _, service := range ask(&reflection.ServerReflectionRequest{MessageRequest: list}).GetListServicesResponse().Service {
		if strings.HasPrefix(service.Name, "grpc.") {
			continue
		}
		symbol := &reflection.ServerReflectionRequest_FileContainingSymbol{FileContainingSymbol: service.Name}
		var set descriptorpb.FileDescriptorSet
		for _, encoded := range ask(&reflection.ServerReflectionRequest{MessageRequest: symbol}).GetFileDescriptorResponse().FileDescriptorProto {
			file := new(descriptorpb.FileDescriptorProto)
			must.Succeed(g.t, proto.Unmarshal(encoded, file))
			set.File = append(set.File, file)
		}
		files, err := protodesc.NewFiles(&set)
		must.Succeed(g.t, err)
		found, err := files.FindDescriptorByName(protoreflect.FullName(service.Name))
		must.Succeed(g.t, err)
		all := found.(protoreflect.ServiceDescriptor).Methods()
		for i := range all.Len() {
			methods = append(methods, all.Get(i))
		}
	}
	return methods
}
