// SPDX-License-Identifier: Apache-2.0

package nacos

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// Fields are the JSON of a request.
type Fields map[string]any

// GRPC is one connection with its stream of pushes. It does not connect again. Several goroutines
// may call it, but only one may wait for pushes.
type GRPC struct {
	Token string // sent as the header accessToken
	// Nacos itself serves instances only on a connection that was set up with "naming".
	Module string
	// The name of the client's library. By default it is Java's.
	Version string
	// Has each push, after it was acknowledged. It is closed when the stream ends.
	Pushes chan Payload

	// The client acknowledges nothing any more, like a frozen one.
	Mute atomic.Bool

	connection *grpc.ClientConn
}

// Open connects to the gRPC port that belongs to an HTTP address, but opens no stream.
func Open(address string, options ...grpc.DialOption) (*GRPC, error) {
	parsed, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	target := netip.AddrPortFrom(parsed.Addr(), parsed.Port()+launcher.NacosGRPCOffset)
	connection, err := grpc.NewClient("passthrough:///"+target.String(), append([]grpc.DialOption{
		grpc.WithNoProxy(),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		// Small buffers allow thousands of connections, and fixed windows save the pings.
		grpc.WithReadBufferSize(4096), grpc.WithWriteBufferSize(4096),
		grpc.WithInitialWindowSize(1 << 20), grpc.WithInitialConnWindowSize(1 << 20),
		grpc.WithDefaultCallOptions(grpc.ForceCodec(codec{}))}, options...)...)
	return &GRPC{connection: connection, Pushes: make(chan Payload, 256)}, err
}

// Dial connects as Nacos's clients do. Beta releases know the client by `clientIP`.
func Dial(address, clientIP string) (*GRPC, error) {
	g, err := Open(address)
	if err != nil {
		return nil, err
	}
	if err = g.Call("ServerCheckRequest", Fields{}, nil); err == nil {
		err = g.SetUp(clientIP)
	}
	if err != nil {
		g.Close()
		return nil, err
	}
	return g, nil
}

// Connect is Dial for a connection that ends with the test.
func Connect(t testing.TB, address, clientIP string) *GRPC {
	t.Helper()
	g, err := Dial(address, clientIP)
	must.Succeed(t, err)
	t.Cleanup(g.Close)
	return g
}

// SetUp opens the stream.
func (g *GRPC) SetUp(clientIP string) error {
	stream, err := g.connection.NewStream(context.Background(),
		&grpc.StreamDesc{ServerStreams: true, ClientStreams: true},
		"/BiRequestStream/requestBiStream")
	if err != nil {
		return err
	}
	err = stream.SendMsg(&Payload{Type: "ConnectionSetupRequest", ClientIP: clientIP, Body: fmt.Appendf(nil,
		`{"clientVersion":%q,"tenant":"","labels":{"source":"sdk","module":%q}}`, cmp.Or(g.Version, "Nacos-Java-Client:v2.5.2"), g.Module)})
	if err != nil {
		return err
	}
	go g.acknowledge(stream)
	return nil
}

func (g *GRPC) acknowledge(stream grpc.ClientStream) {
	defer close(g.Pushes)
	for {
		var push Payload
		var request struct{ RequestID string }
		if stream.RecvMsg(&push) != nil || json.Unmarshal(push.Body, &request) != nil {
			return
		}
		// If this fails, RecvMsg fails too.
		if !g.Mute.Load() {
			_ = stream.SendMsg(&Payload{Type: strings.TrimSuffix(push.Type, "Request") + "Response",
				Body: fmt.Appendf(nil, `{"resultCode":200,"requestId":%q}`, request.RequestID)})
		}
		if push.Type != "ClientDetectionRequest" {
			g.Pushes <- push
		}
	}
}

// Close ends the connection.
func (g *GRPC) Close() { g.connection.Close() }

// Send sends any body. A resultCode other than 200 is a Refusal, which comes with the response.
func (g *GRPC) Send(kind string, body []byte) (Payload, error) {
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	var response Payload
	request := &Payload{Type: kind, Token: g.Token, Body: body}
	if err := g.connection.Invoke(ctx, "/Request/request", request, &response); err != nil {
		return response, err
	}
	var result struct {
		ResultCode, ErrorCode int
		Message               string
	}
	if err := json.Unmarshal(response.Body, &result); err != nil {
		return response, fmt.Errorf("%w: %.300q", err, response.Body)
	}
	if result.ResultCode != 200 {
		return response, &Refusal{result.ErrorCode, result.Message}
	}
	return response, nil
}

// Call sends a request, and decodes the response into `result` unless that is nil.
func (g *GRPC) Call(kind string, fields Fields, result any) error {
	body, err := json.Marshal(fields)
	if err != nil {
		return err
	}
	response, err := g.Send(kind, body)
	if err != nil {
		return err
	}
	// Nacos's clients choose the class of the response by this name.
	want := map[string]string{
		"ConfigBatchListenRequest":  "ConfigChangeBatchListenResponse",
		"PersistentInstanceRequest": "InstanceResponse",
		"ServiceQueryRequest":       "QueryServiceResponse",
	}[kind]
	if want == "" {
		want = strings.TrimSuffix(kind, "Request") + "Response"
	}
	if response.Type != want {
		return fmt.Errorf("the response to %s has the type %q", kind, response.Type)
	}
	if result == nil {
		return nil
	}
	return json.Unmarshal(response.Body, result)
}

// NextPush waits for a push of this type, and decodes it.
func (g *GRPC) NextPush(kind string, result any) error {
	select {
	case push, open := <-g.Pushes:
		if !open {
			return ErrStreamEnded
		}
		if push.Type != kind {
			return fmt.Errorf("the server pushed %s %s", push.Type, push.Body)
		}
		return json.Unmarshal(push.Body, result)
	case <-time.After(Patience):
		return errors.New("the server pushed no " + kind)
	}
}

// ErrStreamEnded means that no more pushes will come.
var ErrStreamEnded = errors.New("the stream has ended")

// Register replaces the ephemeral instances that this connection has in a service of the default group.
func (g *GRPC) Register(service string, instances ...Fields) error {
	fields := Fields{"namespace": "public", "groupName": "DEFAULT_GROUP", "serviceName": service}
	if len(instances) == 1 {
		fields["type"], fields["instance"] = "registerInstance", instances[0]
		return g.Call("InstanceRequest", fields, nil)
	}
	fields["type"], fields["instances"] = "batchRegisterInstance", instances
	return g.Call("BatchInstanceRequest", fields, nil)
}

// At returns an ephemeral instance on port 80.
func At(ip string, metadata Fields) Fields {
	return Fields{"ip": ip, "port": 80, "weight": 1.0, "healthy": true, "enabled": true, "ephemeral": true,
		"clusterName": "DEFAULT", "metadata": metadata}
}

// Publish implements Client.
func (g *GRPC) Publish(config Config, content string, with With) error {
	additions := With{}
	for name, value := range with {
		if name != "casMd5" {
			additions[name] = value
		}
	}
	return g.Call("ConfigPublishRequest", Fields{"dataId": config.DataID, "group": config.Group,
		"tenant": config.Namespace, "content": content, "casMd5": with["casMd5"],
		"additionMap": additions}, nil)
}

// Get implements Client.
func (g *GRPC) Get(config Config, tag string) (value Value, err error) {
	err = g.Call("ConfigQueryRequest", Fields{"dataId": config.DataID, "group": config.Group,
		"tenant": config.Namespace, "tag": tag}, &value)
	if CodeOf(err) == 300 {
		return Value{}, nil
	}
	return value, err
}

// Remove implements Client.
func (g *GRPC) Remove(config Config) error {
	return g.Call("ConfigRemoveRequest", Fields{"dataId": config.DataID, "group": config.Group,
		"tenant": config.Namespace}, nil)
}

// Differing implements Client. The connection listens to these configurations afterwards.
func (g *GRPC) Differing(known ...Known) ([]Config, error) {
	var result struct{ ChangedConfigs []Config }
	err := g.Call("ConfigBatchListenRequest",
		Fields{"listen": true, "configListenContexts": known}, &result)
	return result.ChangedConfigs, err
}

// Await implements Client.
func (g *GRPC) Await(known ...Known) ([]Config, error) {
	if configs, err := g.Differing(known...); err != nil || len(configs) > 0 {
		return configs, err
	}
	if err := g.NextPush("ConfigChangeNotifyRequest", &Config{}); err != nil {
		return nil, err
	}
	return g.Differing(known...)
}
