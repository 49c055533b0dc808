package clients

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

type goDriver struct {
	client   *client.Client
	recorder *client.Recorder
	log      e2e.LockedBuffer
	logged   int // bytes of log that results have had

	token     atomic.Pointer[string]
	decisions atomic.Int64

	mu     sync.Mutex
	result result
}

var errProvider = errors.New("failed")

func (g *goDriver) do(s step) (result, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	g.result = result{Outcomes: map[string]int{}}
	var workers sync.WaitGroup
	var begun atomic.Int64
	for range max(s.Workers, 1) {
		workers.Go(func() {
			for begun.Add(1) <= int64(max(s.Times, 1)) {
				outcome, id, err := g.once(ctx, s)
				if err == nil && s.In == "invocation" {
					err = g.recorder.Flush(ctx)
				}
				g.mu.Lock()
				if err != nil {
					outcome, g.result.Error = outcomeOf(err), err.Error()
				}
				g.result.Outcomes[outcome]++
				if id != "" {
					g.result.IDs = append(g.result.IDs, id)
				}
				g.mu.Unlock()
			}
		})
	}
	workers.Wait()
	g.result.Log = g.log.String()[g.logged:]
	g.logged += len(g.result.Log)
	g.result.Decisions = int(g.decisions.Swap(0))
	if g.client != nil {
		g.result.Queued = g.client.Stats().QueuedCommits
	}
	return g.result, nil
}

func (g *goDriver) once(ctx context.Context, s step) (outcome, id string, err error) {
	switch s.Do {
	case "open":
		return "ok", "", g.open(s)
	case "token":
		g.token.Store(&s.Token)
		return "ok", "", nil
	case "check":
		d, err := g.client.Check(ctx, *s.Request)
		if err != nil {
			return "", "", err
		}
		g.mu.Lock()
		defer g.mu.Unlock()
		g.result.Remaining = d.Remaining
		return codeOf(d, string(d.Code)), "", nil
	case "call":
		return g.call(ctx, s)
	case "hold":
		r, err := g.client.Reserve(ctx, *s.Request, time.Duration(s.TTLMS)*time.Millisecond)
		if err != nil || s.Report == nil {
			return "ok", "", err
		}
		ended, cancel := context.WithCancel(ctx)
		cancel()
		e := client.Event{ID: client.NewEventID(), Usage: s.Report}
		if err := r.CommitEvent(ended, e); !errors.Is(err, context.Canceled) {
			return "committed", "", err
		}
		return "ok", e.ID, nil
	case "abandon":
		request := *s.Request
		request.OnExpiry = &client.OnExpiry{EventID: client.NewEventID()}
		_, err := g.client.Reserve(ctx, request, time.Duration(s.TTLMS)*time.Millisecond)
		return "ok", request.OnExpiry.EventID, err
	case "record":
		e := *s.Event
		e.ID = client.NewEventID()
		if err := g.recorder.Record(ctx, e); err != nil {
			return "", "", err
		}
		return "ok", e.ID, nil
	case "ingest":
		if s.Events != nil {
			return "ok", "", g.ingestAll(ctx, s.Events)
		}
		response, err := g.client.Ingest(ctx, []client.Event{*s.Event})
		if err == nil && len(response.Rejected) > 0 {
			return response.Rejected[0].Code, "", nil
		}
		return "ok", s.Event.ID, err
	default:
		return g.close(ctx)
	}
}

func (g *goDriver) ingestAll(ctx context.Context, sent []map[string]any) error {
	events := make([]client.Event, len(sent))
	for i, fields := range sent {
		if fields["at"] == year10000 { // which a time.Time can hold, but not parse
			delete(fields, "at")
			events[i].At = time.Date(10_000, 1, 1, 0, 0, 0, 0, time.UTC)
		}
		text, err := json.Marshal(fields)
		if err = errors.Join(err, json.Unmarshal(text, &events[i])); err != nil {
			return err
		}
	}
	response, err := g.client.Ingest(ctx, events)
	if err != nil {
		return err
	}
	for _, why := range response.Rejected {
		g.result.Rejected = append(g.result.Rejected, why.Index)
	}
	for i, e := range events {
		if !slices.Contains(g.result.Rejected, i) {
			g.result.IDs = append(g.result.IDs, e.ID)
		}
	}
	return nil
}

// close reads its outcome from the log, because Client.Close returns nothing.
func (g *goDriver) close(ctx context.Context) (outcome, id string, err error) {
	if err = g.recorder.Close(ctx); errors.Is(err, client.ErrClosed) {
		return "ok", "", nil
	}
	g.client.Close()
	if strings.Contains(g.log.String()[g.logged:], "events unsent") {
		return "unsent", "", err
	}
	return "ok", "", err
}

func (g *goDriver) open(s step) (err error) {
	timeout := time.Duration(s.TimeoutMS) * time.Millisecond
	ingestTimeout := time.Duration(s.IngestTimeoutMS) * time.Millisecond
	o := client.Options{
		Endpoints: s.Endpoints, Token: s.Token,
		Timeout: timeout, TryTimeout: timeout / 2, IngestTimeout: ingestTimeout, IngestTryTimeout: ingestTimeout / 2,
		OnDecision:       func(client.DecisionReport) { g.decisions.Add(1) },
		MaxQueuedCommits: 2 * s.MaxEvents, // as the other clients' settlements have
		UsageLog:         slog.New(slog.NewTextHandler(&g.log, nil)),
	}
	if s.Renewable {
		g.token.Store(&s.Token)
		o.Token = ""
		o.TokenSource = func() (string, error) { return *g.token.Load(), nil }
	}
	if s.FailOpen {
		o.WhenAway = client.FailOpen
	}
	if g.client, err = client.New(o); err == nil {
		g.recorder = g.client.NewRecorder(client.RecorderOptions{MaxEvents: s.MaxEvents, WhenFull: client.Refuse})
	}
	return err
}

func (g *goDriver) call(ctx context.Context, s step) (outcome, id string, err error) {
	ttl := time.Duration(s.TTLMS) * time.Millisecond
	r, err := g.client.Reserve(ctx, *s.Request, ttl)
	if err != nil {
		return "", "", err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer r.Release(ctx)
	if s.Cancel {
		cancel()
		err = errors.New("cancelled")
	}
	time.Sleep(time.Duration(s.SleepMS) * time.Millisecond)
	for _, add := range s.Grow {
		if err == nil {
			err = r.Grow(ctx, ttl, add)
		}
	}
	if err == nil && s.Extend {
		err = r.Extend(ctx, ttl)
	}
	if err == nil && s.Release {
		return "ok", "", r.Release(ctx)
	}
	if err == nil && s.Fail {
		err = errProvider
	}
	if reported := s.Report != nil || s.ProviderUsage != nil; err == nil && !reported {
		err = r.CommitUsage(ctx) // Go has no block whose end would do it
		id = r.Event(nil).ID
	}
	if s.ProviderUsage != nil {
		err = errors.Join(err, r.CommitUsage(ctx, s.ProviderUsage))
		id = r.Event(nil).ID
	}
	if s.Report != nil {
		id = client.NewEventID()
		if failure := r.CommitEvent(ctx, client.Event{ID: id, Usage: s.Report}); !errors.Is(failure, client.ErrQueued) {
			err = errors.Join(err, failure)
		}
	}
	return codeOf(r.Decision(), "ok"), id, err
}

func codeOf(d *client.CheckResponse, otherwise string) string {
	if d.Degraded {
		return "degraded"
	}
	return otherwise
}

func outcomeOf(err error) string {
	if errors.Is(err, client.ErrRecorderFull) {
		return "full"
	}
	if errors.Is(err, client.ErrUnavailable) {
		return "unavailable"
	}
	if rejected, ok := errors.AsType[*client.RejectedError](err); ok {
		return rejected.Rejection.Code
	}
	if denied, ok := errors.AsType[*client.DeniedError](err); ok {
		return string(denied.Decision.Code)
	}
	if problem, ok := errors.AsType[*client.Problem](err); ok {
		return problem.Code
	}
	return err.Error()
}
