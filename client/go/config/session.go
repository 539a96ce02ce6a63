// SPDX-License-Identifier: Apache-2.0

package config

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"datum.dev/client/go/archivepb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/stats"
	"google.golang.org/grpc/status"
)

var errStandby = errors.New("this server is a standby")

// A session is a connection to one member. It ends as soon as the member fails or is silent.
// clientv3 alone would wait for it, and would stay with a frozen one.
type session struct {
	client   *clientv3.Client
	ctx      context.Context
	end      context.CancelCauseFunc
	patience atomic.Int64 // a time.Duration
	watchdog *time.Timer
	// How often the member is asked for a sign of life.
	interval time.Duration
	// Makes reads serializable, which a standby requires.
	stale bool
	// Applications that share a limit of requests would never finish a load if each began anew.
	waitsForLimit bool
}

// inSession returns why the session has ended.
func inSession(life context.Context, options *Options, endpoint string, patience time.Duration,
	work func(*session) error) error {
	// A member without a leader may miss changes, so it must end the watch.
	ctx, end := context.WithCancelCause(clientv3.WithRequireLeader(life))
	defer end(nil)
	s := &session{ctx: ctx, end: end, interval: options.Timeout / 3}
	s.patience.Store(int64(patience))
	s.watchdog = time.AfterFunc(patience, func() {
		end(fmt.Errorf("no answer for %v", time.Duration(s.patience.Load())))
	})
	defer s.watchdog.Stop()
	settings, err := options.loadTLS()
	if err != nil {
		return err
	}
	token, err := options.loadToken()
	if err != nil {
		return err
	}
	s.client, err = clientv3.New(clientv3.Config{
		Context: ctx, Endpoints: []string{endpoint}, Logger: zap.NewNop(),
		TLS: settings, Username: options.Username, Password: options.Password, Token: token,
		DialOptions: []grpc.DialOption{
			grpc.WithChainUnaryInterceptor(s.call), grpc.WithStatsHandler(s),
			// To size its windows, gRPC would answer each change with a ping.
			grpc.WithStaticStreamWindowSize(pageBytes), grpc.WithStaticConnWindowSize(pageBytes),
		},
	})
	if err == nil {
		defer s.client.Close()
		err = work(s)
	}
	// clientv3 closes the connection after a refused login, and that ends the session too.
	if ctx.Err() != nil && !isRefusal(err) && !errors.Is(err, errStandby) {
		return context.Cause(ctx)
	}
	return err
}

func (s *session) get(key string, options ...clientv3.OpOption) (*clientv3.GetResponse, error) {
	const triesMax = 60
	if s.stale {
		options = append(options, clientv3.WithSerializable())
	}
	for tries := 1; ; tries++ {
		s.watchdog.Reset(time.Duration(s.patience.Load()))
		response, err := s.client.Get(s.ctx, key, options...)
		if !isOverRequestLimit(err) || !s.waitsForLimit || tries == triesMax {
			return response, err
		}
		s.unwatched(func() { rest(s.ctx) })
	}
}

// newestRevision also fails if the user may not read the prefix. Unless the session is stale, only a
// cluster in charge answers, and a standby causes errStandby.
func (s *session) newestRevision(prefix string) (int64, error) {
	now, err := s.get(prefix, clientv3.WithPrefix(), clientv3.WithLimit(1), clientv3.WithKeysOnly())
	if err == nil {
		return now.Header.Revision, nil
	}
	if !isReadOnly(err) {
		return 0, err
	}
	archive, statusErr := archivepb.NewArchiveClient(s.client.ActiveConnection()).
		Status(s.ctx, &archivepb.StatusRequest{})
	if archive.GetRole() == archivepb.StatusResponse_STANDBY {
		return 0, errStandby
	}
	return 0, cmp.Or(statusErr, err)
}

// isReadOnly is true for the refusal of a standby or of a fenced cluster.
func isReadOnly(err error) bool {
	return err != nil && strings.Contains(err.Error(), "datum: read-only:")
}

func isOverRequestLimit(err error) bool {
	return status.Code(err) == codes.ResourceExhausted && strings.HasSuffix(err.Error(), " a second")
}

func isTooLarge(err error) bool {
	return status.Code(err) == codes.ResourceExhausted && !isOverRequestLimit(err)
}

// watch also asks for progress until the channel's reader stops, so a healthy member is never silent.
func (s *session) watch(prefix string, from int64) func(yield func(clientv3.WatchResponse) bool) {
	return func(yield func(clientv3.WatchResponse) bool) {
		ctx, stop := context.WithCancel(s.ctx)
		defer stop()
		responses := s.client.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithRev(from))
		silence := time.NewTicker(max(s.interval, 1))
		defer silence.Stop()
		go func() {
			for s.client.RequestProgress(ctx) == nil && ctx.Err() == nil {
				select {
				case <-silence.C:
				case <-ctx.Done():
				}
			}
		}()
		for response := range responses {
			silence.Reset(max(s.interval, 1))
			if !yield(response) {
				return
			}
		}
	}
}

// unwatched runs the application's callbacks, whose time does not count as the member's silence.
func (s *session) unwatched(work func()) {
	s.watchdog.Stop()
	work()
	s.watchdog.Reset(time.Duration(s.patience.Load()))
}

func (s *session) call(ctx context.Context, method string, request, response any,
	connection *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	err := invoke(ctx, method, request, response, connection, append(options, grpc.WaitForReady(false))...)
	if status.Code(err) == codes.Unavailable {
		s.end(err)
	}
	return err
}

// These four make a stats.Handler.

func (s *session) HandleConn(_ context.Context, event stats.ConnStats) {
	if _, ended := event.(*stats.ConnEnd); ended {
		// The pending call may fail with a better cause.
		time.AfterFunc(10*time.Millisecond, func() { s.end(errors.New("the connection was lost")) })
	}
}

func (s *session) HandleRPC(_ context.Context, event stats.RPCStats) {
	// A fenced cluster ends a watch in this way, and clientv3 would open it there again and again.
	if end, ok := event.(*stats.End); ok && status.Code(end.Error) == codes.Unavailable && isReadOnly(end.Error) {
		s.end(end.Error)
	}
}

func (*session) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }
func (*session) TagRPC(ctx context.Context, _ *stats.RPCTagInfo) context.Context   { return ctx }
