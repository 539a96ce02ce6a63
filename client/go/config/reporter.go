// SPDX-License-Identifier: Apache-2.0

package config

import (
	"cmp"
	"context"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"datum.dev/client/go/applicationspb"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
)

const reportInterval = time.Duration(applicationspb.ReportRequest_REPEAT_SECONDS) * time.Second

// No acceptance is reported for this long, or until the first binding, which may refuse the view.
// An application without a binding just reads the views.
const bindingWait = 15 * time.Second

// Reports that come at once would slow down the member while it sends the change to the others.
const reportDelay = 100 * time.Millisecond

// The ids of one process differ only in their last 16 bits, so a stage can take them together.
var (
	firstID   = rand.Uint64() << 16
	reporters atomic.Uint64
)

// A reporter tells the member which revision the application has accepted or refused.
type reporter struct {
	changed chan struct{}
	reads   reads
	// Gets a value when the member has answered a call, or the call has ended.
	answered chan struct{}
	// The requests that are not in the report yet.
	served, failed atomic.Int64

	mutex  sync.Mutex
	report *applicationspb.ReportRequest
	// The rollout of a trial that has arrived, and waits for a long callback. Reports name it,
	// because the application will load the trial even if the rollout ends meanwhile.
	arrived int64
	// Until then, no acceptance is sent.
	acceptsFrom time.Time
	// An application without any callback may have read its settings only at its start.
	hasCallback bool
	// The keys whose values the start has taken from a trial that was not written.
	kept string
	// Closed when the newest Report call ends.
	ended    <-chan struct{}
	halvedAt time.Time
}

func newReporter(options *Options) *reporter {
	// The name is only a hint, so it may lack either part.
	program, _ := os.Executable()
	host, _ := os.Hostname()
	name := cmp.Or(options.Name, filepath.Base(program)+"@"+host)
	var labels []string
	for label, value := range options.Labels {
		labels = append(labels, strings.ToValidUTF8(label+"="+value, "?"))
	}
	return &reporter{changed: make(chan struct{}, 1), answered: make(chan struct{}, 1),
		halvedAt: time.Now(), acceptsFrom: time.Now().Add(bindingWait),
		hasCallback: options.OnChange != nil || options.Health != nil, report: &applicationspb.ReportRequest{
			Id: firstID + reporters.Add(1), Labels: labels, Prefixes: [][]byte{[]byte(options.Prefix)},
			Name:   cut(name, applicationspb.ReportRequest_NAME_BYTES_MAX),
			Before: &applicationspb.Health{}, During: &applicationspb.Health{}}}
}

func cut(text string, limit applicationspb.ReportRequest_Limit) string {
	if len(text) > int(limit) {
		text = text[:limit-3] + "..."
	}
	return strings.ToValidUTF8(text, "?")
}

func (r *reporter) judge(view *View, refusal error) {
	if view.stale {
		return
	}
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.report.Tries = true
	if refusal == nil {
		r.report.AcceptedRevision, r.report.RefusedRevision, r.report.Refusal = view.revision, 0, ""
	} else {
		r.report.RefusedRevision = view.revision
		r.report.Refusal = cut(refusal.Error(), applicationspb.ReportRequest_REFUSAL_BYTES_MAX)
		// A new binding can refuse a revision that was accepted already.
		if r.report.AcceptedRevision >= view.revision {
			r.report.AcceptedRevision = 0
		}
	}
	r.wake()
}

func (r *reporter) wake() { signal(r.changed) }

func signal(waiter chan<- struct{}) {
	select {
	case waiter <- struct{}{}:
	default:
	}
}

func (r *reporter) noteView(view *View) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if !r.report.HadKeys && len(view.values) > 0 {
		r.report.HadKeys = true
		r.wake()
	}
}

func (r *reporter) noteBinding() {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.acceptsFrom, r.hasCallback = time.Time{}, true
	r.wake()
}

func (r *reporter) needsRestart(settings string) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.report.NeedsRestart = cut(settings, applicationspb.ReportRequest_REFUSAL_BYTES_MAX)
	r.wake()
}

func (r *reporter) noteKept(names string) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.kept = cut(names, applicationspb.ReportRequest_REFUSAL_BYTES_MAX)
}

func (r *reporter) noteArrival(id int64) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.arrived = id
	r.wake()
}

// current needs the mutex.
func (r *reporter) current() *applicationspb.ReportRequest {
	r.addRequests()
	report := proto.CloneOf(r.report)
	report.NeedsRestart = cmp.Or(report.NeedsRestart, r.kept)
	if r.arrived != 0 && report.Rollout == 0 && report.TriedMs == 0 {
		report.Rollout, report.TrialFailure = r.arrived, ""
	}
	return report
}

// noteRollout returns true if the application has failed its trial already.
func (r *reporter) noteRollout(sent *applicationspb.Trial) bool {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.report.Rollout != sent.Rollout {
		r.addRequests()
		r.report.Rollout, r.report.TrialFailure, r.report.During = sent.Rollout, "", &applicationspb.Health{}
		if sent.Before != nil {
			r.report.Before = sent.Before
		}
		r.setTried(0)
		r.wake()
	}
	return r.report.TrialFailure != ""
}

func (r *reporter) noteTrial(tried time.Duration, failure error) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.setTried(tried)
	r.report.Starts = r.report.Starts && tried == time.Millisecond
	if failure != nil {
		r.report.TrialFailure = cut(cmp.Or(failure.Error(), "refused"), applicationspb.ReportRequest_REFUSAL_BYTES_MAX)
	}
	r.wake()
}

// setTried needs the mutex.
func (r *reporter) setTried(tried time.Duration) {
	// The application has accepted the revision only together with the trial's values.
	if tried == 0 && r.report.TriedMs > 0 {
		r.report.AcceptedRevision = 0
	}
	r.report.TriedMs = tried.Milliseconds()
}

func (r *reporter) endStart() {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.report.Starts = false
	r.wake()
}

// sayStop waits a moment until the member has the last report.
func (r *reporter) sayStop() {
	r.mutex.Lock()
	ended := r.ended
	r.report.Stops = (r.hasCallback || r.report.Rollout != 0) && ended != nil
	stops := r.report.Stops
	r.mutex.Unlock()
	if !stops {
		return
	}
	r.wake()
	select {
	case <-ended:
	case <-time.After(time.Second):
	}
}

// forget is for a new connection. After a restore, the same numbers mean other revisions.
func (r *reporter) forget() {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.report.AcceptedRevision, r.report.RefusedRevision, r.report.Refusal = 0, 0, ""
}

// send returns why the call has ended.
func (r *reporter) send(ctx context.Context, connection *grpc.ClientConn, take func(context.Context, *applicationspb.Trial)) error {
	var listener sync.WaitGroup
	defer signal(r.answered)
	defer listener.Wait()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	call, err := applicationspb.NewApplicationsClient(connection).Report(ctx, grpc.MaxCallRecvMsgSize(math.MaxInt32))
	if err != nil {
		return err
	}
	listener.Go(func() {
		for ctx.Err() == nil {
			if response, err := call.Recv(); err != nil {
				end(err)
			} else if response.Trial != nil {
				take(ctx, response.Trial)
			}
			signal(r.answered)
		}
	})
	for ctx.Err() == nil {
		r.mutex.Lock()
		report, held := r.current(), time.Until(r.acceptsFrom)
		report.Tries = report.Tries && r.hasCallback && held <= 0 || report.TriedMs > 0
		r.ended = ctx.Done()
		r.mutex.Unlock()
		if !report.Starts {
			report.ReadKeys = r.reads.checksums(string(report.Prefixes[0]))
		}
		if report.TriedMs > 0 && report.NeedsRestart == "" {
			report.NeedsRestart = cut(r.reads.anyUntried(), applicationspb.ReportRequest_REFUSAL_BYTES_MAX)
		}
		repeat := reportInterval
		if held > 0 {
			report.AcceptedRevision, repeat = 0, min(held, repeat)
		}
		// Recv has the cause of a failure.
		_ = call.Send(report)
		if report.Stops {
			_ = call.CloseSend()
			<-ctx.Done()
		}
		select {
		case <-r.changed:
			if !report.Starts {
				pause(ctx, reportDelay)
			}
		case <-time.After(repeat):
		case <-ctx.Done():
		}
	}
	return context.Cause(ctx)
}
